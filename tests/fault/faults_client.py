"""A client with a certificate of its own, but without a PIN, that takes as much as it gets (greedy.c)."""
import os
import re
import subprocess

from cluster import PATIENCE_SECONDS, Trouble, run, write
from isolation import dies_with_us
from world import fault

OBJECT_SIZES = 1 << 20, 1 << 16, 1 << 12    # bytes; the small ones take the room that the large ones leave
WRITERS = 8
PRESS_SECONDS = 3


def make_conf(cluster):
    """The applications' craton.conf with another certificate."""
    path = cluster.folder + "/greedy.conf"
    if not os.path.exists(path):
        run([cluster.craton, "dev", "client", "greedy", "--dir", cluster.folder])
    with open(cluster.folder + "/craton.conf") as file:
        write(path, re.sub(r"/certificates/client\.(pem|key)\b", r"/certificates/client-greedy.\1", file.read()))
    return path


def run_greedy(cluster, *words):
    """The number that it prints."""
    inside = cluster.network.inside("clients") if cluster.network else dies_with_us()
    environment = {name: value for name, value in {**os.environ, **cluster.environment}.items() if not name.endswith("_PIN")}
    command = [cluster.build + "/tests/fault/fault-greedy", *map(str, words)]
    try:
        done = subprocess.run(inside + command, env={**environment, "CRATON_CONF": make_conf(cluster)}, text=True, capture_output=True, timeout=PATIENCE_SECONDS)
    except subprocess.TimeoutExpired:
        raise Trouble("the greedy client does not end: %s" % words[0]) from None
    if done.returncode:
        raise Trouble("the greedy client ended with status %d: %s: %s" % (done.returncode, words[0], done.stderr.strip()))
    return int(done.stdout)


@fault("greedy-client", "space")
def greedy_client(world, dice):
    """Stores until it is refused, then sends large requests and slow generations on many connections. The others may be refused new objects, nothing else."""
    cluster = world.cluster
    cluster.await_room()
    world.begins("-")
    stored = sum(run_greedy(cluster, "store", size, WRITERS) for size in OBJECT_SIZES)
    if not stored:
        raise Trouble("the greedy client could store no object")
    calls = run_greedy(cluster, "press", PRESS_SECONDS)
    cleared = run_greedy(cluster, "clear")
    # The destroyed objects would still fill the disks.
    run([cluster.craton, "slot", "purge", "craton", "--yes", "--force", "--socket", cluster.with_tokens()[0].path("socket")])
    world.detail = "stored=%d calls=%d" % (stored, calls)
    if cleared != stored:
        raise Trouble("the greedy client stored %d objects, and destroyed %d" % (stored, cleared))
