"""The first contact with a slow token: `cratond init`, the node's survey within it, and `cratond domain check`, from the stand-in's trace of their calls."""
import os
import socket
import subprocess
import time
from typing import NamedTuple

import tables
from layers import LABEL, PIN, Layers

TOKEN = "trace,slow-calls=5,slow-rsa=1000"
WORKER = "cratond-probe"


class Call(NamedTuple):
    """A line of the trace (tests/support/standin/meter.c)."""
    ms: int
    pid: int
    thread: str
    rsa_bits: int
    session_objects: int
    token_objects: int


def read_trace(path: str) -> list[Call]:
    with open(path, encoding="utf-8") as file:
        lines = [line.split() for line in file]
    return [Call(int(line[0]), int(line[1]), line[2], *map(int, line[-3:])) for line in lines]


def summarise(title: str, seconds: float, calls: list[Call]) -> list[str]:
    pairs = ", ".join(str(call.rsa_bits) for call in calls if call.rsa_bits)
    return [title, tables.duration(seconds * 1e6), str(len(calls)), pairs or "none", str(max(call.session_objects for call in calls)),
            str(max(call.token_objects for call in calls))]


def find_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return int(listener.getsockname()[1])


def run_traced(layers: Layers, token: str, name: str, words: list[str]) -> tuple[float, list[Call]]:
    environment = {"CRATON_STANDIN": token, "CRATON_STANDIN_TRACE": layers.path(name + ".trace"), "SOFTHSM2_CONF": layers.path("softhsm2.conf")}
    start = time.monotonic()
    subprocess.run([layers.product + "/cratond", *words], env=os.environ | environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - start, read_trace(environment["CRATON_STANDIN_TRACE"])


def stop_node(layers: Layers) -> None:
    """The node that init leaves in the background holds a lock in its state folder."""
    locks = subprocess.run(["lslocks", "-nru", "-o", "PATH,PID"], stdout=subprocess.PIPE, check=True, text=True).stdout
    for path, _, pid in (line.rpartition(" ") for line in locks.splitlines()):
        if path == layers.path("nodes", "a", "state", "background"):
            subprocess.run(["kill", pid], check=True)
            subprocess.run(["tail", "--pid", pid, "--sleep-interval", "0.1", "-f", os.devnull], check=True)


def measure(layers: Layers, _rounds: int, token: str = TOKEN) -> str:
    """One round, because the counts hardly vary, and the time follows from them."""
    module, pin_file = layers.build + "/tests/support/standin/standin-token.so", layers.path("pin")
    layers.environment("softhsm")
    with open(os.open(pin_file, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(PIN)
    try:
        seconds, calls = run_traced(layers, token, "init", [
            "init", "--dir", layers.path("nodes"), "--authority", layers.path("authority"), "--name", "a", "--address", "127.0.0.1", "--listen", "127.0.0.1",
            "--port", str(find_port()), "--client-port", str(find_port()), "--http-port", "off", "--module", module, "--token", LABEL, "--pin-file", pin_file,
            "--level", "user", "--environment", "SOFTHSM2_CONF=" + layers.path("softhsm2.conf")])
    finally:
        stop_node(layers)
    workers = {call.pid for call in calls if call.thread == WORKER}
    survey = [call for call in calls if call.pid in workers]
    rows = [summarise("the survey", (survey[-1].ms - survey[0].ms) / 1000, survey), summarise("`init`, with the survey", seconds, calls),
            summarise("`domain check`", *run_traced(layers, token, "check", ["-c", layers.path("nodes", "a", "cratond.conf"), "domain", "check"]))]
    return tables.table(["token: 5 ms a call, RSA-2048 1 s, RSA-4096 8 s", "time", "calls", "RSA pairs", "most session objects", "most token objects"], rows)
