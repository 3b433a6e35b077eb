"""Power failures of one folder (disk/power.h), and the kinds of fault that use them. A node's token stands for an HSM, and keeps its power."""
import os
import signal
import subprocess
import time

from cluster import Unable, run
from world import fault

SURVIVORS = ("nothing", "names", "removals", "additions", "blocks")    # the unsynced changes that reach the disk all the same
UNSUPPORTED = "the file system keeps no birth times"


class Disk:
    """The folder `root`, as written by processes that have libfault-disk.so preloaded and CRATON_DISK_POWER=root."""

    def __init__(self, build, root):
        self.program, self.root = build + "/tests/fault/cut-power", root

    def begin(self):
        """Counts its present contents as synced. False if its file system is not supported."""
        status = subprocess.run([self.program, "begin", self.root]).returncode
        if status not in (0, 77):
            raise Unable("power begin %s: status %d" % (self.root, status))
        return status == 0

    def cut_at(self, sync):
        """That sync, counted from now, kills its process; 0: none."""
        run([self.program, "cut", self.root, str(sync)])

    def is_cut(self):
        path = self.root + ".synced/cut"
        if not os.path.exists(path):
            return False
        with open(path) as file:
            return int(file.read()) == 0

    def fail(self, survivors, seed):
        run([self.program, "fail", self.root, survivors, str(seed)])


def fail_power(world, dice, nodes):
    """The power fails for all of them when one reaches a drawn sync, or after a drawn time. The first failure of a kind loses everything unsynced."""
    sync, seed, seconds, survivors = dice.randint(1, 12), dice.randrange(1000), dice.uniform(0.1, 1), dice.choice(SURVIVORS)
    first, takes_snapshot, limit_seconds = dice.choice(nodes), dice.random() < 0.5, dice.uniform(0.3, 1.5)
    if not world.injected[world.name]:
        survivors, takes_snapshot = "nothing", False
    world.begins(",".join(node.name for node in nodes), "sync=%d survivors=%s snapshot=%d" % (sync, survivors, takes_snapshot))
    first.is_wanted = False
    first.disk.cut_at(sync)
    snapshot = first.ask("snapshot", first.name) if takes_snapshot else None
    end = time.monotonic() + limit_seconds
    world.cluster.until("the power fails", lambda: first.has_ended() or time.monotonic() > end, 0.005)
    for node in nodes:
        node.tell_to_end(signal.SIGKILL)
    for node in nodes:
        node.await_end()
        node.must_have_ended_with(-signal.SIGKILL)
        node.disk.fail(survivors, seed)
    if snapshot:
        snapshot.communicate()
    world.hold(seconds)
    world.start_again(*nodes)


@fault("power-one", "power")
def power_one(world, dice):
    """A node loses power, and with it the writes that it has not synced."""
    choose = world.pick("any", dice)
    fail_power(world, dice, [choose()])


@fault("power-all", "power", "wait")
def power_all(world, dice):
    """All nodes lose power at once."""
    fail_power(world, dice, world.cluster.nodes)
