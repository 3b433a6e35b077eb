"""The cost of `craton cluster verify`, for two numbers of keys."""
import os
import re
import subprocess
import time
from collections.abc import Callable

import tables
from layers import Layers
from clusters import must, read, run

OBJECTS = int(os.environ.get("BENCH_OBJECTS", 100_000))
ORIGINALS = 8


def format_row(title: str, goal: float, figures: tuple[float, ...], show: Callable[[float], str]) -> list[str]:
    many, few = figures
    return [title, show(many), show(few), tables.ratio(many / few), f"{goal} ×" + ", missed" * (many / few > goal)]


def start_node(layers: Layers, name: str) -> None:
    """The first change after a start waits for a second. A verification records one, and must not include that wait."""
    layers.start(name, None)
    layers.craton("-c", layers.path(name, "admin.conf"), "cluster", "set", "reads", "session")


def fill_with_keys(layers: Layers, name: str, objects: int) -> None:
    """Leaves a running node with that many keys, half of them private."""
    conf = layers.path(name, "a", "cratond.conf")
    layers.start(name, 1, "--transport", "unix")
    layers.run(name, "keys", ORIGINALS)
    layers.stop(name)
    run([f"{layers.build}/scripts/benchmarks/craton-objects", "--keys", conf, str(objects)])
    run([f"{layers.product}/cratond", "-c", conf, "recover", "--yes"])
    start_node(layers, name)
    os.sync()


def read_peak_bytes(pid: int) -> int:
    """0 for a process that has ended."""
    return sum(1024 * int(kib) for kib in re.findall(r"VmHWM:\s*(\d+)", read(f"/proc/{pid}/status")))


def measure_verification(layers: Layers, name: str) -> tuple[float, float, float]:
    """The time, and the peak memory of the node and of the command. The rusage of a child would include this script's memory."""
    layers.stop(name)
    start_node(layers, name)
    command, peak = [f"{layers.product}/craton", "-c", layers.path(name, "admin.conf"), "cluster", "verify"], 0

    start = time.monotonic()
    with open(layers.path("output"), "w", encoding="utf-8") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        while process.poll() is None:
            peak = read_peak_bytes(process.pid) or peak
            time.sleep(0.01)
    took_us = (time.monotonic() - start) * 1e6

    must(process.returncode == 0, f"craton cluster verify: {read(layers.path('output'))}")
    return took_us, read_peak_bytes(layers.pids(name)[0]), peak


def measure(layers: Layers, _rounds: int) -> str:
    fill_with_keys(layers, "many", OBJECTS)
    fill_with_keys(layers, "few", OBJECTS // 10)
    times, nodes, commands = zip(measure_verification(layers, "many"), measure_verification(layers, "few"))

    rows = [format_row("time", 11, times, tables.duration), format_row("the node's peak memory", 2, nodes, tables.size),
            format_row("the command's peak memory", 2, commands, tables.size)]
    return tables.table(["`cluster verify`, one run", f"{OBJECTS:,} keys", f"{OBJECTS // 10:,} keys", "ratio", "goal"], rows)
