"""How the cost of a call grows with threads, members, objects and the size of data."""
import os

import tables
from layers import resident_bytes

SECONDS = 1
OBJECTS_HEAD = ["objects", "find one by its label", "ECDSA", "persistent EC pair", "list all, per object", "application memory, per object",
                "node start", "node memory", "directory on disk"]


def threads(layers, rounds):
    """One member; the application, the node and its token share this machine's processors."""
    def row(count):
        found = {what: tables.medians([layers.run_cpu("one", "cpu", what, count, SECONDS) for _ in range(rounds)]) for what in ("hmac", "ecdsa")}
        return [str(count), *(cell for each in found.values() for cell in (f"{each['per_second']:.0f}/s", tables.duration(each["p50_us"]),
                                                                         tables.duration(each["p99_us"]), tables.duration(each["cpu_us"])))]
    return tables.table(["threads", "HMAC", "p50", "p99", "processor", "ECDSA", "p50", "p99", "processor"],
                        [row(1 << i) for i in range(7)])


def members(layers, rounds):
    """All members are on this machine and write to its one disk."""
    def row(count):
        layers.start("members", count, "--transport", "unix")
        made = tables.medians([layers.run_cpu("members", "cpu", "create", 1, SECONDS) for _ in range(rounds)])
        signed = tables.medians([layers.run("members", "ecdsa", 4, SECONDS) for _ in range(rounds)])
        layers.destroy("members")
        return [str(count), tables.duration(made["p50_us"]), tables.duration(made["p99_us"]), tables.duration(made["cpu_us"]),
                f"{signed['per_second']:.0f}/s", tables.duration(signed["p50_us"])]
    return tables.table(["members", "persistent EC pair, p50", "p99", "processor", "ECDSA, 4 threads", "p50"], [row(count) for count in (1, 3, 5, 7, 9)])


def objects_row(layers, rounds, count):
    start_seconds = layers.fill("objects", count)
    node = layers.pids("objects")[0]
    found = {what: tables.medians([layers.run("objects", what, 1, SECONDS, count) for _ in range(rounds)])["p50_us"] for what in ("find", "ecdsa", "create")}
    listed = layers.run("objects", "list")
    return [f"{count:,}", *map(tables.duration, found.values()), tables.duration(listed["object_us"]), f"{listed['object_bytes']:.0f} B",
            tables.duration(start_seconds * 1e6), tables.size(resident_bytes(node)),
            tables.size(os.path.getsize(layers.path("objects", "a", "state", "directory.db")))]


def objects(layers, rounds):
    rows = [objects_row(layers, rounds, 10 ** i) for i in range(2, 7)]
    layers.destroy("objects")
    return tables.table(OBJECTS_HEAD, rows)


def sizes(layers, rounds):
    def cells(what, count):
        found = tables.medians([{layer: layers.run(layer, "--session", "--size", count, what, 1, SECONDS / 2)["p50_us"] for layer in ("one", "softhsm")}
                                for _ in range(rounds)])
        return [tables.duration(found["one"]), tables.duration(found["softhsm"])]
    return tables.table(["data", "HMAC-SHA256", "SoftHSM in process", "AES-GCM", "SoftHSM in process", "AES-CBC", "SoftHSM in process"],
                        [[tables.size(count), *(cell for what in ("hmac", "gcm", "cbc") for cell in cells(what, count))]
                         for count in (1 << i for i in range(4, 25, 4))])
