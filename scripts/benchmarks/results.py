"""The cost of checking each result: a node with default settings beside one with `check_results = no`."""
import os
import statistics
import subprocess

import tables
from hsm import EVERY_CALL, OPERATIONS
from layers import Layers
from clusters import read, write

SECONDS = 0.4
SIGNATURES = 200
SLOW_GOAL, VERIFICATION_GOAL = 1.15, 1.2
TASKS = {"ecdsa": "ECDSA P-256", "hmac": "HMAC-SHA256", "gcm": "AES-GCM encryption, 1 KiB", "decrypt": "AES-CBC decryption, 1 KiB", "wrap": "a wrapped AES key"}
KEY_TASKS = {"session-key": "session AES key: created, used once, destroyed", "unwrapped-key": "session AES key: unwrapped, used once, destroyed"}
SLOW_TOKENS = {"1 ms for each call": EVERY_CALL, "1 ms, but Init takes no time": OPERATIONS}


class NodePair:
    """Two clusters of one node, which differ only in the setting."""

    def __init__(self, layers: Layers, name: str, *options: str) -> None:
        self.layers, self.names = layers, (f"{name}-checked", f"{name}-unchecked")
        for each in self.names:
            layers.start(each, 1, "--transport", "unix", *options)

        unchecked = self.names[1]
        layers.stop(unchecked)
        conf = layers.path(unchecked, "a", "cratond.conf")
        write(conf, read(conf).replace("[token]\n", "[token]\ncheck_results = no\n"))
        layers.start(unchecked, None)

    def set_token(self, settings: str) -> None:
        for name in self.names:
            self.layers.cluster(name).set_token("a", settings)

    def time_calls(self, task: str) -> dict[str, float]:
        checked, unchecked = (self.layers.run(name, task, 1, SECONDS)["p50_us"] for name in self.names)
        return {"checked": checked, "unchecked": unchecked, "ratio": checked / unchecked}

    def destroy(self) -> None:
        for name in self.names:
            self.layers.destroy(name)


def format_row(token: str, title: str, found: dict[str, float], goal: float | None) -> list[str]:
    verdict = "–" if goal is None else tables.ratio(goal) + ", missed" * (found["ratio"] > goal)
    return [token, title, tables.duration(found["checked"]), tables.duration(found["unchecked"]), tables.ratio(found["ratio"]), verdict]


def count_token_calls(layers: Layers, name: str) -> float:
    """The calls for one signature of a series. The median of some series leaves out the node's own periodic calls."""
    path, counts = layers.path(name, "a", "shim.conf.calls"), []
    command = [f"{layers.build}/scripts/benchmarks/bench", "repeat", "ecdsa"]
    with subprocess.Popen(command, env=os.environ | layers.environment(name), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as bench:
        assert bench.stdin and bench.stdout
        for _ in range(9):
            write(path, "")
            print("ecdsa", SIGNATURES, file=bench.stdin, flush=True)
            bench.stdout.readline()
            counts.append(len(read(path).split()) / SIGNATURES)
    return statistics.median(counts)


def measure_fast_token(layers: Layers, rounds: int) -> tuple[list[list[str]], str]:
    nodes = NodePair(layers, "fast")

    def time_ecdsa() -> dict[str, float]:
        with layers.one_processor(nodes.names[0]), layers.one_processor(nodes.names[1]):
            found, verification = nodes.time_calls("ecdsa"), layers.run(None, "verification", SECONDS)["p50_us"]
        return found | {"verification": verification, "cost": (found["checked"] - found["unchecked"]) / verification}

    rows = [format_row("SoftHSM", title, tables.medians([nodes.time_calls(task) for _ in range(rounds)]), None) for task, title in (TASKS | KEY_TASKS).items()]
    ecdsa = tables.medians([time_ecdsa() for _ in range(3 * rounds)])
    rows.insert(1, format_row("SoftHSM", "ECDSA P-256, pinned", ecdsa, None))
    nodes.destroy()

    verdict = f"the goal is {VERIFICATION_GOAL} ×" + ", which is missed" * (ecdsa["cost"] > VERIFICATION_GOAL)
    cost = f"{tables.ratio(ecdsa['cost'])} OpenSSL's verification of {tables.duration(ecdsa['verification'])}"
    return rows, f"Pinned, the check of an ECDSA signature adds {cost}; {verdict}."


def measure_slow_token(layers: Layers, rounds: int) -> tuple[list[list[str]], str]:
    nodes, rows = NodePair(layers, "slow", "--module", layers.shim), []
    for token, settings in SLOW_TOKENS.items():
        nodes.set_token(settings)
        for task, title in (TASKS | (KEY_TASKS if settings == EVERY_CALL else {})).items():
            rows.append(format_row(token, title, tables.medians([nodes.time_calls(task) for _ in range(rounds)]), SLOW_GOAL if task in TASKS else None))

    nodes.set_token("list_calls = yes\n")
    checked, unchecked = (count_token_calls(layers, name) for name in nodes.names)
    nodes.destroy()
    return rows, f"A signature takes {checked:.2f} token calls with the check, and {unchecked:.2f} without."


def measure(layers: Layers, rounds: int) -> str:
    (fast_rows, verification), (slow_rows, calls) = measure_fast_token(layers, rounds), measure_slow_token(layers, rounds)
    return tables.table(["token", "one thread, p50", "checked", "unchecked", "ratio", "goal"], fast_rows + slow_rows) + f"\n{verification}\n{calls}\n"
