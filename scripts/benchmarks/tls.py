"""The cost of TLS: for a call on an open connection, and for a new process."""
import os
import resource
import statistics
import subprocess
import time

import tables
from layers import processor_us
from speed import LATENCY, SECONDS

STARTS = 10
PROCESSOR_STARTS = 100    # the kernel counts the time of a node in ticks of 10 ms


def measure_call(layers, what):
    def measure_both():
        return [layers.run(layer, what, 1, SECONDS)["p50_us"] for layer in ("one", "one-tls")]
    unpinned = measure_both()
    with layers.one_processor("one"):
        bare = layers.run(None, "floor", SECONDS)
        unix, tls = measure_both()
    tcp = bare["tcp_us"] - bare["unix_us"]
    return {"unpinned": unpinned[1] - unpinned[0], "pinned": tls - unix, "tcp": tcp, "tls": tls - unix - tcp}


def calls(layers, rounds):
    rows = [[title, *map(tables.duration, tables.medians([measure_call(layers, what) for _ in range(rounds)]).values())] for what, title, _ in LATENCY[:4]]
    return tables.table(["added to a call on a Unix socket", "by TLS", "by TLS, pinned", "of that, bare TCP", "TLS itself"], rows)


def run_tool(layers, layer, *words):
    """Runs pkcs11-tool, logged in, and returns the microseconds that it took. The PIN is the bench's public one."""
    environment = os.environ | layers.environment(layer)
    command = ["pkcs11-tool", "--module", environment["CRATON_MODULE"], "--token-label", environment["CRATON_SLOT_LABEL"], "--login", "--pin", "env:CRATON_PIN", *words]
    begin = time.perf_counter()
    done = subprocess.run(command, env=environment, input=bytes(32), capture_output=True)
    if done.returncode:
        raise SystemExit(f"bench: pkcs11-tool {' '.join(words)}: {done.stderr.decode(errors='replace')}")
    return (time.perf_counter() - begin) * 1e6


def make_key(layers, layer):
    run_tool(layers, layer, "--keypairgen", "--key-type", "EC:prime256v1", "--id", "01")


def measure_start(layers, layer):
    return statistics.median(run_tool(layers, layer, "--sign", "--mechanism", "ECDSA", "--id", "01") for _ in range(STARTS))


def measure_start_processor(layers, layer):
    """Returns the microseconds of processor time that one new process costs, in itself and in the nodes."""
    pids = layers.pids(layer)

    def read_us():
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (children.ru_utime + children.ru_stime) * 1e6 + processor_us(pids)[0]

    before_us = read_us()
    for _ in range(PROCESSOR_STARTS):
        run_tool(layers, layer, "--sign", "--mechanism", "ECDSA", "--id", "01")
    return (read_us() - before_us) / PROCESSOR_STARTS


def start(layers, rounds):
    def measure_round(layer):
        found = {"slot": measure_start(layers, layer), "softhsm": measure_start(layers, "softhsm")}
        return found | {"ratio": found["slot"] / found["softhsm"]}

    def measure_row(layer, title):
        found = tables.medians([measure_round(layer) for _ in range(rounds)])
        return [title, tables.duration(found["slot"]), tables.duration(found["softhsm"]), tables.ratio(found["ratio"])]
    for layer in ("softhsm", "one", "three-tls"):
        make_key(layers, layer)
    return tables.table(["`pkcs11-tool --login --sign`, ECDSA P-256", "slot", "SoftHSM in process", "slot / SoftHSM"],
                        [measure_row("one", "one member, Unix socket"), measure_row("one-tls", "one member, TLS"), measure_row("three-tls", "three members, TLS")])
