"""`cratond domain replace` beside `cratond recover`, for a growing number of RSA-2048 key pairs."""
import os
import subprocess
import time

import tables
from layers import Layers
from clusters import must, read, run, write

PAIRS = (100, 1_000, 10_000, 100_000)
ORIGINALS = 8
TRIED = 20
HEAD = ["key pairs", "`domain replace`", "peak memory", "`recover`", "peak memory"]


def time_command(layers: Layers, *words: str) -> dict[str, float]:
    """Runs an offline command of cratond, and returns its time and its peak memory."""
    command = [f"{layers.product}/cratond", "-c", layers.path("replaced", "a", "cratond.conf"), *words, "--yes"]
    with open(layers.path("output"), "w", encoding="utf-8") as output:
        start = time.monotonic()
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        _, process.returncode, usage = os.wait4(process.pid, 0)
        seconds = time.monotonic() - start

    must(process.returncode == 0, f"cratond {' '.join(words)}: {read(layers.path('output'))}")
    return {"us": seconds * 1e6, "bytes": usage.ru_maxrss * 1024}


def try_keys(layers: Layers, pairs: int) -> None:
    layers.start("replaced", None)
    layers.run("replaced", "try-keys", TRIED, pairs)
    layers.stop("replaced")


def measure_once(layers: Layers, pairs: int) -> tuple[dict[str, float], dict[str, float]]:
    layers.start("replaced", 1, "--transport", "unix")
    run([f"{layers.build}/scripts/benchmarks/bench", "keys", str(ORIGINALS)], env=os.environ | layers.environment("replaced"))
    layers.stop("replaced")
    run([f"{layers.build}/scripts/benchmarks/craton-objects", "--keys", layers.path("replaced", "a", "cratond.conf"), str(2 * pairs)])

    recovered = time_command(layers, "recover")
    try_keys(layers, pairs)

    pins = layers.path("pins.conf")
    write(pins, "[slot *]\nuser_pin_file = replaced/slot.pin\nso_pin_file = replaced/slot.so-pin\n")
    replaced = time_command(layers, "domain", "replace", "--pins", pins, "--so-pin-file", layers.path("replaced", "a", "token.so-pin"))
    try_keys(layers, pairs)

    layers.destroy("replaced")
    return replaced, recovered


def measure_sizes(layers: Layers, rounds: int) -> str:
    rows = []
    for pairs in PAIRS:
        row = [f"{pairs:,}"]
        for results in zip(*(measure_once(layers, pairs) for _ in range(rounds))):
            median = tables.medians(results)
            row += [tables.duration(median["us"]), tables.size(median["bytes"])]
        rows.append(row)
    return tables.table(HEAD, rows)
