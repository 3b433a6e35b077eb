"""The longest call that an application sees when one of three nodes is killed or stopped."""
import contextlib
import os
import statistics
import subprocess
import time

import tables
from layers import PATIENCE_SECONDS, until

CLUSTER = "three-tls"
WATCH_SECONDS = 0.3     # after the first call that follows the event, for stalls that come later
TASKS = {"sign": "signature", "create-aes": "creation", "unused-key": "creation and destruction"}
# the command of `craton dev`, the role of its node, how often in a round, the title
EVENTS = [("kill", "leader", 10, "the leader is killed"), ("kill", "follower", 2, "a follower is killed"),
          ("stop", "leader", 2, "the leader is stopped"), ("stop", "follower", 2, "a follower is stopped")]


def read_longest(clients):
    """For each task, its longest call since the last reading."""
    for client in clients.values():
        client.stdin.write(b"\n")
    lines = {what: client.stdout.readline() for what, client in clients.items()}
    if not all(lines.values()):
        raise SystemExit("bench: a call failed")
    return {what: float(line.partition(b"=")[2]) for what, line in lines.items()}


def are_serving(nodes):
    return sorted(str(node.get("role")) for node in nodes) == ["follower", "follower", "leader"] and all(node.get("state") == "serving" for node in nodes)


def await_node(layers, role):
    """The name of a node in that role, once all three serve."""
    nodes = until("the three nodes serve", lambda: layers.nodes(CLUSTER), are_serving, pause_seconds=0.01, limit_seconds=PATIENCE_SECONDS)
    return next(node["name"] for node in nodes if node["role"] == role)


def measure_event(layers, clients, command, role):
    node = await_node(layers, role)
    time.sleep(WATCH_SECONDS)
    read_longest(clients)
    layers.craton("dev", command, node, "--dir", layers.path(CLUSTER))
    first = read_longest(clients)
    time.sleep(WATCH_SECONDS)
    later = read_longest(clients)
    layers.craton("dev", "start", node, "--dir", layers.path(CLUSTER))
    return {what: max(first[what], later[what]) for what in clients}


def failover(layers, rounds):
    def measure_row(command, role, times, title):
        found = [measure_event(layers, clients, command, role) for _ in range(rounds * times)]
        return [title, str(len(found)), *(" / ".join(tables.duration(pick([each[what] for each in found])) for pick in (statistics.median, max)) for what in TASKS)]
    environment = os.environ | layers.environment(CLUSTER)
    with contextlib.ExitStack() as stack:
        clients = {what: stack.enter_context(subprocess.Popen([layers.build + "/scripts/benchmarks/bench", "stalls", what], env=environment, bufsize=0,
                                                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)) for what in TASKS}
        return tables.table(["longest call: median / worst", "times", *TASKS.values()], [measure_row(*event) for event in EVENTS])
