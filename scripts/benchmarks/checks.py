"""The cost of the checks against silent damage, beside the last release without them."""
import os
import re
import signal
import statistics
import subprocess
import time
from collections.abc import Callable

import instructions
import tables
from hsm import EVERY_CALL
from layers import Layers
from clusters import must, read, run, until

RELEASE_COMMIT = "076eaf83"    # 0.5.0
OBJECTS = int(os.environ.get("BENCH_OBJECTS", 100_000))
ORIGINALS = 8
SECONDS = 0.5
CREATIONS = {"create-aes": "a persistent AES key", "create": "a persistent EC pair"}


def format_row(title: str, goal: float, pairs: list[tuple[float, float]], show: Callable[[float], str] = tables.duration) -> list[str]:
    found = tables.medians([{"first": first, "second": second, "ratio": first / second} for first, second in pairs])
    return [title, show(found["first"]), show(found["second"]), tables.ratio(found["ratio"]), f"{goal} ×" + ", missed" * (found["ratio"] > goal)]


def time_call(layers: Layers, layer: str, task: str) -> float:
    return layers.run(layer, task, 1, SECONDS)["p50_us"]


def time_rsa(layers: Layers) -> float:
    with layers.one_processor("one"):
        return time_call(layers, "one", "rsa")


def compare_calls(ours: Layers, theirs: Layers, rounds: int) -> list[list[str]]:
    for layers in (ours, theirs):
        layers.environment("one")
        layers.set_hsm(EVERY_CALL)
    os.sync()

    rows = [format_row("an RSA-2048 signature, pinned", 1.07, [(time_rsa(ours), time_rsa(theirs)) for _ in range(3 * rounds)])]
    for layer, token in (("one", "SoftHSM"), ("hsm", "a token of 1 ms")):
        for task, title in CREATIONS.items():
            pairs = [(time_call(ours, layer, task), time_call(theirs, layer, task)) for _ in range(rounds)]
            rows.append(format_row(f"{title}, on {token}", 2, pairs))
        for layers in (ours, theirs):
            layers.destroy(layer)
    return rows


def start_node(layers: Layers, name: str) -> None:
    """The first change after a start waits for a second. A backup and a verification each record one, and must not include that wait."""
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


def time_backup(layers: Layers) -> float:
    start = time.monotonic()
    layers.craton("-c", layers.path("many", "admin.conf"), "backup", "save", layers.path("backup"), "--force")
    return (time.monotonic() - start) * 1e6


def compare_during_check(ours: Layers, theirs: Layers) -> list[str]:
    """Signs in short periods throughout one check. The mean of their p99 shows a phase of the check that a median would hide."""
    def measure_p99(layers: Layers) -> float:
        return layers.run("many", "ecdsa", 1, SECONDS)["p99_us"]

    def measure_pair() -> tuple[float, float]:
        """Our node is frozen while theirs signs, so that the check does not slow theirs too."""
        during = measure_p99(ours)
        os.kill(pid, signal.SIGSTOP)
        try:
            return during, measure_p99(theirs)
        finally:
            os.kill(pid, signal.SIGCONT)

    def read_new_log() -> str:
        return ours.cluster("many").log("a")[log_start:]

    for layers in (ours, theirs):
        measure_p99(layers)    # creates the key
    log_start = len(ours.cluster("many").log("a"))
    pid = ours.pids("many")[0]
    os.kill(pid, signal.SIGUSR2)
    until("the check starts", lambda: "state check started" in read_new_log())

    pairs = [measure_pair()]
    while not re.search("state (check passed|check not finished|damaged)", read_new_log()):
        pairs.append(measure_pair())
    must("state check passed" in read_new_log(), f"the check has not passed: {read_new_log()}")
    during, without = zip(*(pairs[:-1] or pairs))    # the last period outlasts the check
    return format_row(f"p99 of ECDSA during the background check of {OBJECTS:,} objects", 1.2, [(statistics.mean(during), statistics.mean(without))])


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


def compare_verification(layers: Layers) -> str:
    fill_with_keys(layers, "few", OBJECTS // 10)
    times, nodes, commands = zip(measure_verification(layers, "many"), measure_verification(layers, "few"))
    rows = [format_row("time", 11, [times]), format_row("the node's peak memory", 2, [nodes], tables.size),
            format_row("the command's peak memory", 2, [commands], tables.size)]
    return tables.table(["`cluster verify`, one run", f"{OBJECTS:,} keys", f"{OBJECTS // 10:,} keys", "ratio", "goal"], rows)


def compare(ours: Layers, theirs: Layers, rounds: int) -> str:
    rows = compare_calls(ours, theirs, rounds)

    for layers in (theirs, ours):
        fill_with_keys(layers, "many", OBJECTS)
    rows.append(format_row(f"a backup of {OBJECTS:,} objects", 1.3, [(time_backup(ours), time_backup(theirs)) for _ in range(rounds)]))
    rows.append(compare_during_check(ours, theirs))
    theirs.destroy("many")

    return tables.table(["one local member", "with the checks", "without", "ratio", "goal"], rows) + "\n" + compare_verification(ours)


def measure(ours: Layers, rounds: int) -> str:
    with instructions.provide_product(RELEASE_COMMIT, ours.build) as product, Layers(ours.build, product) as theirs:
        return compare(ours, theirs, rounds)
