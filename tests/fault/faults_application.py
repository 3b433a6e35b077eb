"""Applications that start in a burst, are paused, or cancel their threads (application.c), and one that meets a slow generator.

None of these is a failure of the cluster, so any error fails the run."""
import contextlib
import os
import select
import signal
import subprocess

from cluster import PATIENCE_SECONDS, Trouble, read, write
from equipment import WAIT
from faults_device import token_is
from faults_process import end_at_once
from isolation import dies_with_us
from network import CLIENTS
from world import fault

BURST = 500
COMMAND_SECONDS = 3     # of the application that is paused
CANCEL_ROUNDS = 5     # each takes a second, in which C_WaitForSlotEvent notices its cancellation
GENERATIONS = 100


class Application:
    def __init__(self, cluster, *words, settings=""):
        """It has the default timeouts, because those of a run that can lose all members would hide an error."""
        self.cluster, self.name = cluster, words[0]
        conf = cluster.folder + "/application.conf"
        write(conf, read(cluster.folder + "/craton.conf").replace(WAIT, "") + "\n" + settings)

        inside = cluster.network.inside(CLIENTS) if cluster.network else dies_with_us()
        command = inside + [cluster.build + "/tests/fault/fault-application", *map(str, words)]
        self.process = subprocess.Popen(command, env={**os.environ, **cluster.environment, "CRATON_CONF": conf}, text=True, bufsize=1,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def await_signatures(self):
        self.cluster.until("the application signs", lambda: select.select([self.process.stdout], [], [], 0)[0], look_seconds=0.01)
        line = self.process.stdout.readline()
        if line != "signing\n":
            raise Trouble("the application has stopped signing: %s" % line.strip())

    def finish(self):
        """Returns what the application has printed."""
        try:
            output, _ = self.process.communicate(timeout=PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise Trouble("the application does not end: %s" % self.name) from None
        if self.process.returncode:
            raise Trouble("the application ended with status %d: %s: %s" % (self.process.returncode, self.name, " | ".join(output.splitlines()[-3:])))
        return output


@fault("start-burst")
def start_burst(world, dice):
    """500 processes start at once, as the workers of a prefork server do."""
    world.begins("-", "processes=%d" % BURST)
    Application(world.cluster, "burst", BURST).finish()


@fault("start-burst-kill")
def start_burst_kill(world, dice):
    """The same while a member is down."""
    node = world.pick("token", dice)()
    world.begins(node, "processes=%d" % BURST)
    end_at_once([node])
    Application(world.cluster, "burst", BURST).finish()
    world.start_again(node)


@fault("pause-client", "token")
def pause_client(world, dice):
    """An application is frozen for longer than [timeouts] command, with signatures in flight."""
    seconds = COMMAND_SECONDS + dice.uniform(0.5, 2)
    world.begins("-", "seconds=%.1f" % seconds)
    with contextlib.ExitStack() as slow_tokens:
        for node in world.cluster.with_tokens():     # so that the pause finds the threads waiting
            slow_tokens.enter_context(token_is(node, "latency_us = 20000\nlatency_function = C_Sign\n"))
        application = Application(world.cluster, "sign", settings="[timeouts]\ncommand = %ds\n" % COMMAND_SECONDS)
        application.await_signatures()

        application.process.send_signal(signal.SIGSTOP)
        world.hold(seconds)
        application.process.send_signal(signal.SIGCONT)

        application.process.stdin.write("\n")
        application.await_signatures()
        application.finish()


@fault("cancel-threads")
def cancel_threads(world, dice):
    """An application cancels threads that are inside the library. Its other calls and C_Finalize must return."""
    world.begins("-", "rounds=%d" % CANCEL_ROUNDS)
    Application(world.cluster, "cancel", CANCEL_ROUNDS).finish()


@fault("slow-generator", "token")
def slow_generator(world, dice):
    """A token takes a second for an AES key, and is quick at all else. It must get under a tenth of an application's generations."""
    node = world.pick("token", dice)()
    world.begins(node)
    with token_is(node, "latency_us = 1000000\nlatency_function = C_GenerateKey\n"):
        count = int(Application(world.cluster, "generate", GENERATIONS).finish())

    world.detail = "slow=%d" % count
    if count >= GENERATIONS / 10:
        raise Trouble("the slow token of node %s got %d of %d generations" % (node.name, count, GENERATIONS))
