"""The slot beside a bare round trip plus the token, and beside p11-kit's remoting."""
import os

import chart
import tables

SECONDS = 0.3
RATE_SECONDS = 0.7
# the task, the title, and the round trips of its baseline
LATENCY = [
    ("random", "32 random bytes", 1),
    ("hmac", "HMAC-SHA256, 64 bytes", 1),
    ("gcm", "AES-GCM, 1 KiB", 1),
    ("ecdsa", "ECDSA P-256", 1),
    ("session-key", "session AES key: created, used once, destroyed", 2),
    ("unwrapped-key", "session AES key: unwrapped, used once, destroyed", 2),
    ("unused-key", "session AES key: created and destroyed", 1),
]
REMOTED = ("random", "hmac", "ecdsa", "unused-key")   # p11-kit does not pass on the parameters of AES modes
PEERS = {"softhsm": "SoftHSM in process", "one": "Craton HA", "one-tls": "Craton HA, TLS", "p11-kit": "p11-kit's remoting"}
PROCESSOR = [("hmac", 16, "HMAC-SHA256, 16 threads"), ("ecdsa", 4, "ECDSA P-256, 4 threads")]


def time_call(layers, layer, what):
    # The peers get session keys, with which SoftHSM is fastest: it checks the file of a persistent key at each use.
    has_session_keys = layer in ("softhsm", "p11-kit") or what == "unused-key"
    return layers.run(layer, *(["--session"] if has_session_keys else []), what, 1, SECONDS)["p50_us"]


def latency(layers, rounds):
    def measure_round(what):
        return {layer: time_call(layers, layer, what) for layer in PEERS if layer != "p11-kit" or what in REMOTED}
    rows = {title: tables.medians([measure_round(what) for _ in range(rounds)]) for what, title, _ in LATENCY}

    groups = {title: {name: found[layer] for layer, name in PEERS.items()} for title, found in rows.items() if "p11-kit" in found}
    layers.pictures["peers.svg"] = chart.draw_times("Median time of one operation; shorter is better", groups, PEERS["one"])
    return tables.table(["one thread, one local member", *PEERS.values()],
                        [[title, *(tables.duration(found[layer]) if layer in found else "–" for layer in PEERS)] for title, found in rows.items()])


def baseline(layers, rounds):
    def measure_round(what, trips):
        with layers.one_processor("one"):
            slot = time_call(layers, "one", what)
            bare = trips * layers.run(None, "floor", SECONDS)["floor_us"] + time_call(layers, "softhsm", what)
        return {"slot": slot, "bare": bare, "ratio": slot / bare}

    def measure_row(what, title, trips):
        found = tables.medians([measure_round(what, trips) for _ in range(rounds)])
        return [title, tables.duration(found["slot"]), tables.duration(found["bare"]), tables.ratio(found["ratio"])]
    return tables.table(["p50, all on one processor", "slot", "baseline", "slot / baseline"], [measure_row(*row) for row in LATENCY])


def persistent_round(layers, slot):
    found = {"token": layers.run("softhsm", "--session", "seal", 1, SECONDS)["p50_us"], "sync": layers.run(None, "floor", SECONDS, layers.folder)["fdatasync_us"],
             "pair": layers.run(slot, "create", 1, RATE_SECONDS)["p50_us"]}
    return found | {"ratio": found["pair"] / found["sync"]} | layers.run_cpu(slot, "cpu", "create-aes", 8, RATE_SECONDS)


def persistent(layers, rounds):
    def row(slot, title):
        layers.environment(slot)
        os.sync()    # so that creations don't wait for what others have written
        found = tables.medians([persistent_round(layers, slot) for _ in range(rounds)])
        return [title, *(tables.duration(found[name]) for name in ("pair", "token", "sync")), tables.ratio(found["ratio"]),
                tables.rate(found["per_second"]), tables.duration(found["cpu_us"])]
    return tables.table(["persistent keys", "EC pair, p50", "token's work", "`fdatasync`", "pair / `fdatasync`", "AES keys, 8 threads", "processor per AES key"],
                        [row("one", "one node"), row("three", "three nodes")])


def processor_row(layers, rounds, what, threads, title):
    words = ("cpu", what, threads, 3 * SECONDS)
    found = tables.medians([{layer: layers.run_cpu(layer, *words)["cpu_us"] for layer in ("one", "softhsm", "p11-kit")} for _ in range(rounds)])
    return [title, *map(tables.duration, found.values())]


def processor(layers, rounds):
    return tables.table(["processor time of all processes, per call", "slot", "SoftHSM in process", "p11-kit's remoting"],
                        [processor_row(layers, rounds, *row) for row in PROCESSOR])


# ---- where the time of a call goes

def path_row(layers, rounds, what, title):
    found = tables.medians([layers.run_cpu("one", "cpu", what, 1, 3 * SECONDS) |
                            {"token": layers.run("softhsm", "--session", "cpu", what, 1, SECONDS)["cpu_us"]} for _ in range(rounds)])
    library = found["cpu_us"] - found["daemons_us"] - found["system_us"]
    node = found["daemons_us"] - found["daemons_system_us"]
    return [title, *map(tables.duration, (library, found["system_us"], found["daemons_system_us"], node, found["cpu_us"], found["token"]))]


def path(layers, rounds):
    return tables.table(["processor time of one call", "library", "kernel, for the application", "kernel, for the node", "node and token", "total", "SoftHSM in process"],
                        [path_row(layers, rounds, what, title) for what, title, *_ in LATENCY[:4]])


# ---- rates, side by side

def compared(layers, rounds, title, ours, theirs, *words):
    pairs = [(layers.run(ours, *words)["per_second"], layers.run(theirs, *words)["per_second"]) for _ in range(rounds)]
    return compared_row(title, pairs)


def compared_row(title, pairs):
    found = tables.medians([{"ours": ours, "theirs": theirs, "ratio": ours / theirs} for ours, theirs in pairs])
    return [title, tables.rate(found["ours"]), tables.rate(found["theirs"]), tables.number(found["ratio"])]


def members_conf(layers, count):
    """A craton.conf with the first so many members of the cluster "slow"."""
    with open(layers.path("slow", "craton.conf"), encoding="utf-8") as file:
        sections = file.read().split("[member ")
    path = layers.path("members.conf")
    with open(path, "w", encoding="utf-8") as file:
        file.write("[member ".join(sections[:count + 1]))
    return path


def scaling(layers, rounds):
    """Tokens that take 5 ms for an operation and do one at a time; eight calls at once for each."""
    layers.start("slow", 8, "--transport", "unix", "--module", layers.shim)
    for node in "abcdefgh":
        with open(layers.path("slow", node, "shim.conf"), "w", encoding="utf-8") as file:
            file.write("at_once = 1\nlatency_us = 5000\n")

    def rate(count):
        return layers.run("slow", "sign", 8 * count, RATE_SECONDS, conf=members_conf(layers, count))["per_second"]
    found = [{count: rate(count) for count in (1, 2, 4, 8)} for _ in range(rounds)]
    layers.destroy("slow")
    return tables.table(["members", "signatures", "beside one member, in the worst round"],
                        [[str(count), tables.rate(median), tables.ratio(min(each[count] / each[1] for each in found))]
                         for count, median in tables.medians(found).items()])


def many_threads(layers, layer):
    """The rate with 64 threads, and the better one of 2 and 4."""
    rates = [layers.run(layer, "hmac", threads, RATE_SECONDS)["per_second"] for threads in (2, 64, 4)]
    return rates[1], max(rates[0], rates[2])


def compare(layers, rounds):
    rows = [compared_row("HMAC-SHA256, one member: 64 threads / the better of 2 and 4", [many_threads(layers, "one") for _ in range(rounds)]),
            compared(layers, rounds, "ECDSA P-256, 4 threads: three members / one member", "three", "one", "sign", 4, RATE_SECONDS)]
    layers.run("memory", "fill", 10000)
    layers.fill("one", 10000)
    rows += [compared(layers, rounds, "find 1 of 10,000 by label: slot / SoftHSM in memory", "one", "memory", "find", 1, RATE_SECONDS, 10000),
             compared(layers, rounds, "persistent EC pair: three nodes / SoftHSM on its own disk", "three", "softhsm", "create", 1, RATE_SECONDS)]
    return tables.table(["operation: slot / baseline", "slot", "baseline", "ratio"], rows)
