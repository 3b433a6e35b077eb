"""Applications that meet in a node's queues, or meet its orderly stop (queue_client.c).

Nothing has failed in these situations, so every call must succeed."""

import contextlib
import os
import re
import select
import signal
import subprocess

from cluster import PATIENCE_SECONDS, Trouble, read, write
from faults_device import said
from isolation import dies_with_us
from network import CLIENTS
from world import fault

# The queue lasts 8 s. That is longer than the application's `command`, the tokens' `answer_limit`,
# and the time after which the library misses a heartbeat.
BURST_CALLS = 160
BURST_TOKEN = "latency_us = 50000\nat_once = 1\n"
BURST_COMMAND = "2s"

# The quiet application is at most three times slower if two other calls end during one of its own.
BUSY_THREADS = 64
QUIET_CALLS = 40
QUIET_TOKEN = "latency_us = 20000\nat_once = 1\n"
PASSING_CALLS_MAX = 2

STREAMS = "gcm", "gcm-decrypt", "hmac", "hmac-verify", "cmac"


class Application:
    """A run of queue_client.c that knows only one member."""

    def __init__(self, cluster, node, words, command=None, key=None):
        self.name = " ".join(map(str, words))
        conf = read(node.path("craton.conf"))
        if command:
            conf = re.sub(r"(?m)^\[timeouts\]\ncommand = .*\n", "", conf)
            conf += f"\n[timeouts]\ncommand = {command}\n"
        write(node.path("queue.conf"), conf)

        environment = {**os.environ, **cluster.environment, "CRATON_CONF": node.path("queue.conf")}
        if key:
            environment["QUEUE_KEY"] = key

        inside = cluster.network.inside(CLIENTS) if cluster.network else dies_with_us()
        self.process = subprocess.Popen(
            [*inside, cluster.build + "/tests/fault/fault-queue", *map(str, words)],
            env=environment,
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )

    def await_pause(self):
        if not select.select([self.process.stdout], [], [], PATIENCE_SECONDS)[0]:
            raise Trouble(f"the application does not reach its pause: {self.name}")
        if not self.process.stdout.readline():
            self.finish()

    def finish(self):
        """Ends the application's pause, and returns its further output."""
        try:
            output, errors = self.process.communicate("\n", PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise Trouble(f"the application does not end: {self.name}") from None

        if self.process.returncode:
            raise Trouble(f"the application has failed: {self.name}: {errors.strip()}")
        return output


@contextlib.contextmanager
def start_application(*arguments, **options):
    application = Application(*arguments, **options)
    try:
        application.await_pause()
        yield application
    finally:
        application.process.kill()
        application.process.wait()


def call_slow_token(world, dice, orders, words, command=None):
    """Returns the application's output. In a run with resident keys, it uses one of them.

    The key cache of such a run is tiny (owner.py). It would evict a quiet process's own key, and
    each signature would then take several token calls. So both processes use the same resident
    key, which stays in the cache because the busy one always has it in use."""
    choose = world.pick("token", dice)
    node = choose()
    place, key = (world.owner.place, "resident-ec") if world.owner else ("own", None)
    control = node.path("second/shim.conf" if place == "second" else "shim.conf")

    with start_application(world.cluster, node, words, command, key) as application:
        world.begins(node, "token=" + place)
        with said(control, orders):
            return application.finish()


@fault("token-queue", "token")
def token_queue(world, dice):
    """Many threads call at once, and the token does one call at a time."""
    call_slow_token(world, dice, BURST_TOKEN, ["burst", BURST_CALLS], BURST_COMMAND)


@fault("busy-neighbour", "token")
def busy_neighbour(world, dice):
    """One application keeps a token busy that does one call at a time, and a second one is quiet."""
    output = call_slow_token(world, dice, QUIET_TOKEN, ["quiet", BUSY_THREADS, QUIET_CALLS])
    passing = int(output.split()[0])
    world.detail += f" passing={passing}"
    if passing > PASSING_CALLS_MAX:
        raise Trouble(f"a quiet application's call waits for {passing} calls of a busy one")


@fault("restart-in-stream")
def restart_in_stream(world, dice):
    """A node is stopped in order during an operation that is too long to begin again elsewhere."""
    choose, kind = world.pick("token", dice), dice.choice(STREAMS)
    node = choose()
    stops = node.times_said('state="stopping"')

    with start_application(world.cluster, node, ["stream", kind]) as application:
        world.begins(node, "operation=" + kind)
        node.tell_to_end(signal.SIGTERM)
        world.cluster.until(
            f"node {node.name} is stopping", lambda: node.times_said('state="stopping"') > stops
        )
        application.finish()

    node.await_end()
    world.start_again(node)
