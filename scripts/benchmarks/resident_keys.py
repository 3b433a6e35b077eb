"""Resident keys: the cost of a call, the gain from more holders, the calls that miss a holder, and many keys."""
import collections
import os
import re
import shutil
import time

import tables
from hsm import EVERY_CALL
from layers import Layers, processor_us
from clusters import must, read, run, until, write
from cryptoki import encode_template
from resident import OwnerKey, OwnerToken, offer, open_slot

# The tasks `ecdsa` and `hmac` of the bench program look for these labels.
SIGNING_KEY, HMAC_KEY = OwnerKey("ec", "bench-sign"), OwnerKey("hmac", "bench-hmac")
SECONDS = 0.5
THREADS, RATE_SECONDS = 12, 1.5
SERIAL_TOKEN = "latency_us = 10000\nat_once = 1"
SLOW_PROOF_US = 20000


def create(layers: Layers, name: str, nodes: int, *options: str) -> None:
    layers.start(name, nodes, *options)
    layers.stop(name)


def administer(layers: Layers, name: str, *words: str) -> None:
    run([f"{layers.product}/craton", *words], env=os.environ | layers.environment(name))


def start_and_attach(layers: Layers, name: str, holders: str) -> float:
    """Returns the microseconds that offering and attaching all keys take."""
    layers.start(name, None)
    began = time.monotonic()
    for holder in holders:
        offer(layers.cluster(name), holder)
    administer(layers, name, "key", "attach", "--all", "--slot", "craton")
    return (time.monotonic() - began) * 1e6


# ---- One call

def measure_call_row(layers: Layers, rounds: int, task: str, title: str) -> list[str]:
    def measure_round() -> dict[str, float]:
        found = {layer: layers.run(layer, task, 1, SECONDS)["p50_us"] for layer in ("bare-hsm", "own", "second")}
        return found | {f"{layer} ratio": found[layer] / found["bare-hsm"] for layer in ("own", "second")}

    found = tables.medians([measure_round() for _ in range(rounds)])
    return [title, tables.ratio(found["own ratio"]), tables.ratio(found["second ratio"])]


def measure_call(layers: Layers, rounds: int) -> str:
    create(layers, "own", 1, "--transport", "unix", "--module", layers.shim)
    create(layers, "second", 1, "--transport", "unix")
    bare = layers.environment("bare-hsm")
    tokens = [OwnerToken(bare["SOFTHSM2_CONF"], bare["CRATON_SLOT_LABEL"], bare["CRATON_PIN"]), OwnerToken.of_node(layers.cluster("own"), "a"),
              OwnerToken.add_second(layers.cluster("second"), "a", layers.shim)]
    for token in tokens:
        token.put(SIGNING_KEY, HMAC_KEY)

    for name in ("own", "second"):
        start_and_attach(layers, name, "a")
    for token in tokens:
        with open(os.path.join(os.path.dirname(token.conf), "shim.conf"), "w", encoding="utf-8") as file:
            file.write(EVERY_CALL)

    rows = [measure_call_row(layers, rounds, "ecdsa", "ECDSA P-256"), measure_call_row(layers, rounds, "hmac", "HMAC-SHA256")]

    # A token with one session has none on which the next signature could be initialised.
    for name, section in ("own", "[token]\n"), ("second", "[resident]\n"):
        cluster, path = layers.cluster(name), layers.path(name, "a", "cratond.conf")
        cluster.dev("stop", "a")
        write(path, read(path).replace(section, section + "sessions = 1\n"))
        cluster.dev("start", "a")
    rows.append(measure_call_row(layers, rounds, "ecdsa", "ECDSA P-256, no C_SignInit in advance"))
    return tables.table(["token: 1 ms for each call", "in the node's own token / bare", "in a second token / bare"], rows)


# ---- Three holders beside one

def read_processor_us(layers: Layers, name: str) -> collections.Counter[str]:
    """The processor time of the processes that the cluster's supervisor runs, and of the second tokens' processes, by program."""
    supervisor = read(layers.path(name, "supervisor.pid")).strip()
    lines = run(["pgrep", "--list-name", "--parent", supervisor])
    lines += run(["pgrep", "--list-name", "--parent", ",".join(map(str, layers.pids(name))), "--exact", "cratond-second"])

    times: collections.Counter[str] = collections.Counter()
    for pid, program in map(str.split, lines.splitlines()):
        times[program] += processor_us([pid])[0]
    return times


def measure_rate(layers: Layers, name: str) -> dict[str, float]:
    """The signatures in a second, and the number of processors that each program keeps busy."""
    before = read_processor_us(layers, name)
    found = layers.run(name, "ecdsa", THREADS, RATE_SECONDS)
    after = read_processor_us(layers, name)

    # Each thread makes one call before the measurement.
    call_us = {program: (after[program] - before[program]) / (found["calls"] + THREADS) for program in after} | {"application": found["cpu_us"]}
    busy = {program: us * found["per_second"] / 1e6 for program, us in call_us.items()}
    return busy | {"all": sum(busy.values()), "rate": found["per_second"]}


def compare_holders(layers: Layers, rounds: int, title: str) -> str:
    """Measures the clusters `single` and `triple` in turn, and destroys them."""
    pairs = [(measure_rate(layers, "single"), measure_rate(layers, "triple")) for _ in range(rounds)]
    one, three = (tables.medians(each) for each in zip(*pairs))
    gain = tables.medians([{"gain": triple["rate"] / single["rate"]} for single, triple in pairs])["gain"]
    layers.destroy("single")
    layers.destroy("triple")

    rows = [[f"ECDSA P-256, {THREADS} threads", tables.rate(one["rate"]), tables.rate(three["rate"]), tables.ratio(gain)]]
    for program in sorted(set(three) - {"rate"}, key=three.get, reverse=True):
        heading = f"busy processors, of {os.cpu_count()}" if program == "all" else f"of these: {program}"
        rows.append([heading, tables.number(one[program]), tables.number(three[program]), ""])
    return tables.table([title, "one", "three", "three / one"], rows)


def measure_holders(layers: Layers, rounds: int) -> str:
    for name, holders in (("single", "a"), ("triple", "abc")):
        create(layers, name, len(holders))
        for holder in holders:
            OwnerToken.add_second(layers.cluster(name), holder, layers.shim).put(SIGNING_KEY)
            layers.cluster(name).set_token(f"{holder}/second", SERIAL_TOKEN)
        start_and_attach(layers, name, holders)
    return compare_holders(layers, rounds, "second tokens: 10 ms, one call at a time")


def measure_tpms(layers: Layers, rounds: int) -> str:
    layers.token = "swtpm " + re.findall(r"\d[\d.]+", run(["swtpm", "--version"]))[0]
    for name, nodes in (("single", 1), ("triple", 3)):
        layers.start(name, nodes, "--resident", "tpm")
        with open_slot(layers.cluster(name)) as session:
            for handle in session.find({"label": b"demo"}):
                session.call("SetAttributeValue", handle, *encode_template({"label": SIGNING_KEY.label.encode()}))
    return compare_holders(layers, rounds, "simulated TPMs")


# ---- One holder of three

def count_requests(layers: Layers, member: str) -> int:
    metrics = layers.cluster("routing").get(member, "/metrics")[1]
    return sum(map(int, re.findall(r'(?m)^craton_requests_total\{kind="sign".*\} (\d+)$', metrics)))


def measure_routing_row(layers: Layers, rounds: int, threads: int) -> list[str]:
    def measure_round() -> dict[str, float]:
        before = {member: count_requests(layers, member) for member in "abc"}
        calls = layers.run("routing", "ecdsa", threads, SECONDS)["calls"] + threads
        until("the holder has counted all calls", lambda: count_requests(layers, "c") - before["c"], lambda counted: counted >= calls)
        missed = sum(count_requests(layers, member) - before[member] for member in "ab")
        return {"calls": calls, "missed": missed, "percent": 100 * missed / calls}

    found = tables.medians([measure_round() for _ in range(rounds)])
    return [f"a new process with {threads} thread{'s' * (threads > 1)}", f"{found['calls']:.0f}", f"{found['missed']:.0f}", f"{found['percent']:.2f} %"]


def measure_routing(layers: Layers, rounds: int) -> str:
    create(layers, "routing", 3)
    for member in "abc":
        with open(layers.path("routing", member, "cratond.conf"), "a", encoding="utf-8") as file:
            file.write("[http]\nlisten = 0\n")
    OwnerToken.of_node(layers.cluster("routing"), "c").put(SIGNING_KEY)
    start_and_attach(layers, "routing", "c")

    rows = [measure_routing_row(layers, rounds, threads) for threads in (1, THREADS)]
    return tables.table(["a key with one holder of three", "calls", "requests to other members", "share"], rows)


# ---- Many keys

def time_many_keys(layers: Layers, count: int) -> list[float]:
    """The microseconds to attach `count` keys, and from a node's start to a first signature with a sealed key and with a resident one."""
    create(layers, "many", 3)
    cluster = layers.cluster("many")
    keys = [OwnerKey("ec", f"key-{number}") for number in range(count)]
    tokens = [OwnerToken.add_second(cluster, holder, layers.shim) for holder in "abc"]
    tokens[0].put(*keys)
    for holder in "bc":
        shutil.rmtree(layers.path("many", holder, "second", "tokens"))
        shutil.copytree(layers.path("many", "a", "second", "tokens"), layers.path("many", holder, "second", "tokens"))
    times = [start_and_attach(layers, "many", "abc")]

    with open_slot(cluster) as session:
        HMAC_KEY.create_in(session, sign=True)
    cluster.dev("stop", "c")
    cluster.set_token("c/second", f"latency_us = {SLOW_PROOF_US}\nlatency_function = C_Sign")

    began = time.monotonic()
    cluster.dev("start", "c")
    with open_slot(cluster, "c") as session:
        for key in (HMAC_KEY, keys[-1]):
            must(key.answers(session), f"{key.label} gives a wrong signature")
            times.append((time.monotonic() - began) * 1e6)

    os.unlink(layers.path("many", "only-c.conf"))
    layers.destroy("many")
    return times


def measure_many(layers: Layers, rounds: int) -> str:
    titles = ["offering on three nodes, and `key attach --all`", "a node's start to a sealed key's signature",
              f"the same to a resident key's, if each proof takes {SLOW_PROOF_US // 1000} ms"]
    runs = [list(zip(time_many_keys(layers, 100), time_many_keys(layers, 1000))) for _ in range(rounds)]

    rows = []
    for title, pairs in zip(titles, zip(*runs)):
        found = tables.medians([{"few": few, "many": many, "ratio": many / few} for few, many in pairs])
        rows.append([title, tables.duration(found["few"]), tables.duration(found["many"]), tables.ratio(found["ratio"])])
    return tables.table(["EC keys in second tokens", "100", "1,000", "1,000 / 100"], rows)


PARTS = {"call": measure_call, "holders": measure_holders, "tpms": measure_tpms, "routing": measure_routing, "many": measure_many}
