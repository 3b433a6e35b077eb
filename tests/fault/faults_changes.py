"""Faults that meet a change at its apply barrier: a disk that hangs, and the loss of the member that serves the change.

No time is judged. Instead each fault lasts until the changes are done, and they are so many, or so patient, that a cluster which
keeps waiting exceeds the run's patience."""
import contextlib
import os
import re
import select

from cluster import PATIENCE_SECONDS, Trouble, read, read_json, run, write
from clusters import Teller
from faults_device import disk_is
from faults_members import Harm, NoHarm, cut_off, join, leave
from network import CLIENTS
from world import fault, now_us

HANG = "fsync_us = 3600000000\n"
CHANGES = PATIENCE_SECONDS     # too many, if each waits for a lease
COMMAND_SECONDS = 16 * PATIENCE_SECONDS     # even one member's share of it exceeds the patience


def administer(cluster, *words):
    run([cluster.craton, "-c", cluster.conf_of_all(), *words])


# ---- a disk that hangs

def make_changes(cluster):
    """One after another. Returns the median of their times in ms."""
    times_us = []

    def are_all_made():
        began_us = now_us()
        administer(cluster, "cluster", "set", "minority", cluster.settings["minority"])
        times_us.append(now_us() - began_us)
        return len(times_us) == CHANGES

    cluster.until("%d changes are made" % CHANGES, are_all_made, look_seconds=0)
    return sorted(times_us)[CHANGES // 2] // 1000


def list_findings(cluster, node):
    status = read_json([cluster.craton, "-c", cluster.folder + "/status.conf", "status", "--json"], succeeds=None)
    return [finding["code"] for finding in status["findings"] if finding.get("member") == node.name]


def hang_disk(world, role, dice):
    node = world.pick(role, dice)()
    world.begins(node)
    with disk_is(node, HANG):
        world.detail = "median_ms=%d" % make_changes(world.cluster)
        world.cluster.until("status names the disk of node %s" % node.name, lambda: "disk_hangs" in list_findings(world.cluster, node))
        if "member_isolated" in list_findings(world.cluster, node):
            raise Trouble("status blames the network or the clock for the disk of node %s" % node.name)


@fault("disk-hang", "disk")
def disk_hang(world, dice):
    """A follower's fsync does not return. Changes go on without it, and status names its disk."""
    hang_disk(world, "follower", dice)


@fault("disk-hang-leader", "disk")
def disk_hang_leader(world, dice):
    """The same for the leader, which has to hand over."""
    hang_disk(world, "leader", dice)


# ---- the member that serves a change

@contextlib.contextmanager
def preferred(cluster, node):
    """Applications use the other members only when this one cannot serve."""
    others = [other for other in cluster.with_tokens() if other is not node]
    for other in others:
        administer(cluster, "member", "set", other.name, "standby")
    yield
    for other in others:
        administer(cluster, "member", "set", other.name, "active")


def write_patient_conf(cluster):
    """It lists the present members, so that a new process uses one that has joined, too."""
    path = cluster.folder + "/patient.conf"
    others = re.sub(r"(?ms)^\[(timeouts\]|member ).*?(?=^\[|\Z)", "", read(cluster.folder + "/craton.conf"))
    members = [re.search(r"(?ms)^\[member .*?(?=^\[|\Z)", read(node.path("craton.conf")))[0] for node in cluster.with_tokens()]
    write(path, "\n".join([others, *members]) + "\n[timeouts]\ncommand = %ds\n" % COMMAND_SECONDS)
    return path


def start_teller(world, conf):
    command = world.network.inside(CLIENTS) + [world.cluster.build + "/tests/support/programs/teller"]
    return Teller(command, {**os.environ, **world.cluster.environment, "CRATON_CONF": conf})


def pick_follower_with_token(world, dice):
    leader = world.cluster.leader()
    return dice.choice([node for node in world.cluster.with_tokens() if node is not leader])


class HeldChange:
    """An application's creation or destruction, which `node` serves."""

    def __init__(self, world, node, dice):
        self.label = "held-%d" % now_us()
        self.world, self.node, self.command = world, node, dice.choice(("make", "destroy"))
        world.cluster.await_room()
        self.teller = start_teller(world, write_patient_conf(world.cluster))
        self.observer = start_teller(world, node.path("craton.conf"))

    def is_seen_by(self, teller):
        return teller.count(self.label) == int(self.command == "make")

    def has_returned(self):
        return bool(select.select([self.teller.process.stdout], [], [], 0)[0])

    def is_applied(self):
        has_returned = self.has_returned()     # asked first, because a change may be applied and return between the two questions
        if self.is_seen_by(self.observer):
            return True
        if has_returned:
            raise Trouble("the application's change returns %s, and node %s has not applied it" % (self.teller.end().rv, self.node.name))
        return False

    @contextlib.contextmanager
    def at_barrier(self):
        """The change is applied on the node, and waits for the lease of another member whose disk hangs."""
        cluster, label = self.world.cluster, self.label
        leader = cluster.leader()
        others = [other for other in cluster.with_tokens() if other is not self.node]
        slow = next((other for other in others if other is not leader), leader)
        if self.command == "destroy":
            self.teller.must("make", label)

        with disk_is(slow, HANG):
            self.teller.begin(self.command, label)
            cluster.until("node %s has applied the change" % self.node.name, self.is_applied, look_seconds=0.01)
            yield

    def finish(self):
        self.world.cluster.until("the application's change returns", self.has_returned)
        reply = self.teller.end()
        if not reply.ok:
            raise Trouble("the application's change fails: %s" % reply.rv)
        if not self.is_seen_by(self.teller):
            raise Trouble("the application's change has not happened exactly once")

        self.world.detail += " took_ms=%d" % ((reply.ended_us - reply.began_us) // 1000)
        for teller in (self.teller, self.observer):
            teller.process.communicate()


def cut_off_at_barrier(world, node, dice):
    with preferred(world.cluster, node):
        change = HeldChange(world, node, dice)
        world.begins(node, change.command)
        with contextlib.ExitStack() as partition:
            with change.at_barrier():
                partition.enter_context(cut_off(world, node))
            change.finish()
        world.cluster.settle()


@fault("partition-at-barrier", "network", "disk")
def partition_at_barrier(world, dice):
    """A follower is cut off from the other nodes while it waits at the apply barrier. The application still reaches it."""
    cut_off_at_barrier(world, pick_follower_with_token(world, dice), dice)


@fault("partition-leader-at-barrier", "network", "disk")
def partition_leader_at_barrier(world, dice):
    """The same for the leader."""
    cut_off_at_barrier(world, world.cluster.leader_with_token(), dice)


@fault("member-removed-at-barrier", "network", "disk")
def member_removed_at_barrier(world, dice):
    """A member is removed while it waits at the apply barrier. It answers its application before it stops."""
    if len(world.cluster.nodes) <= world.hosts.size:
        join(world, world.hosts.take(), Harm(dice))
    node = world.hosts.one_that_may_leave(pick_follower_with_token(world, dice))
    aborted = node.times_said("aborted at shutdown")

    with preferred(world.cluster, node):
        change = HeldChange(world, node, dice)
        world.begins(node, change.command)
        with change.at_barrier():
            leave(world, node, NoHarm())
        change.finish()

    world.hosts.must_end(node)
    if node.times_said("aborted at shutdown") > aborted:
        raise Trouble("node %s kept its application waiting until it stopped" % node.name)
    world.hosts.give(node)
