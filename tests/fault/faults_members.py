"""Nodes that join the cluster, leave it, come back without their disk or move, while other members fail and commands are ended in the middle."""
import contextlib
import signal

from faults_network import between, changed
from faults_process import stopped
from joining import Joining
from network import PEER_PORT
from world import fault, now_us


@contextlib.contextmanager
def killed(_, node):
    node.end(signal.SIGKILL)
    yield
    node.start()


def cut_off(world, node):
    return changed(world, world.network.block, *between([[node], world.others(node)]))


# What may happen to the leader meanwhile, under the name of the fault that it is by itself.
OF_LEADER = {"kill-leader": killed, "stop-leader": stopped, "partition-leader": cut_off}
OF_COMMAND = "command-killed"
OF_HOST = "host-killed"


class Harm:
    """What happens in the middle of a change of members; drawn beforehand."""

    def __init__(self, dice, *kinds):
        self.kind, self.after, self.seconds = dice.choice((None,) + kinds), dice.uniform(0, 1.5), dice.uniform(0.2, 2)

    def __str__(self):
        return "meanwhile=%s after=%.1f" % (self.kind or "nothing", self.after)

    def come(self, world, node, repeat):
        """While `node` joins, leaves or moves. repeat: what ends the commands, and gives them again, by the kind of harm."""
        world.hold(self.after)
        if self.kind in repeat:
            repeat[self.kind]()
        elif self.kind in OF_LEADER:
            self.come_to_leader(world, node)

    def come_to_leader(self, world, node):
        """Another member's turn if the leader is the one that changes."""
        leader = world.cluster.leader()
        victim = leader if leader is not node else world.others(node)[0]
        self.victim, self.began_us = victim, now_us()
        with OF_LEADER[self.kind](world, victim):
            world.hold(self.seconds)

    def note(self, world):
        if self.kind in OF_LEADER:
            world.note_meanwhile(self.kind, self.victim, self.began_us)


class NoHarm:
    def come(self, world, node, repeat):
        pass

    def note(self, world):
        pass


def join(world, node, harm):
    """Both commands succeed whatever happens; then the node's service starts."""
    joining = Joining(world.hosts, node, world.cluster.leader_with_token())
    joining.start()
    harm.come(world, node, {OF_COMMAND: joining.repeat_add, OF_HOST: joining.repeat_both})
    joining.must_succeed()
    world.hosts.serve(node)
    harm.note(world)


def leave(world, node, harm):
    """The cluster goes on with the others."""
    node.is_wanted = False
    removal = world.hosts.administrator("remove", node.name, "--yes", "--keep-certificate")
    removal.start()
    harm.come(world, node, {OF_COMMAND: removal.repeat})
    removal.must_succeed()
    world.cluster.exclude(node)
    harm.note(world)


@fault("member-added", "network")
def member_added(world, dice):
    """A new host joins, or one that was removed comes back with an empty disk."""
    harm = Harm(dice, OF_COMMAND, OF_HOST, *OF_LEADER)
    node = world.hosts.take()
    world.begins(node, str(harm))
    join(world, node, harm)


@fault("member-removed", "network")
def member_removed(world, dice):
    """The leader as often as another; a cluster that is no larger than at first gets a further member before."""
    choose, harm = world.pick(dice.choice(("leader", "follower")), dice), Harm(dice, OF_COMMAND, *OF_LEADER)
    if len(world.cluster.nodes) <= world.hosts.size:
        join(world, world.hosts.take(), Harm(dice))
    node = world.hosts.one_that_may_leave(choose())
    world.begins(node, str(harm))
    leave(world, node, harm)
    world.hosts.must_end(node)
    node.start()
    world.hosts.must_end(node)
    world.hosts.give(node)


@fault("member-replaced", "network")
def member_replaced(world, dice):
    """A node has lost its disk, and perhaps its token: it is removed while it is down, and joins under a new id."""
    choose, harm, loses_token = world.pick("any", dice), Harm(dice, OF_COMMAND, OF_HOST), dice.random() < 0.5
    node = world.hosts.one_that_may_leave(choose())
    loses_token = loses_token and not node.is_witness
    world.begins(node, "%s token=%s" % (harm, "lost" if loses_token else "kept"))
    node.end(signal.SIGKILL)
    leave(world, node, Harm(dice, OF_COMMAND))
    node.start()
    world.hosts.must_end(node)
    world.hosts.lose_disk(node)
    if loses_token:
        world.hosts.make_token(node)
    join(world, node, harm)


@fault("member-moved", "network")
def member_moved(world, dice):
    """The other nodes reach it at another port: the cluster is told before the node starts there, or after."""
    choose, harm, is_told_first = world.pick("any", dice), Harm(dice, OF_COMMAND, OF_HOST), dice.random() < 0.5
    node = choose()
    world.begins(node, "%s told=%s" % (harm, "first" if is_told_first else "last"))
    world.network.peer_ports[node.name] = PEER_PORT + (world.network.peer_ports[node.name] - PEER_PORT + 1) % 50
    move = world.hosts.administrator("move", node.name, "--address", world.hosts.peer_address(node))
    steps = [move.start, lambda: move_host(world, node)]
    for step in steps if is_told_first else reversed(steps):
        step()
    harm.come(world, node, {OF_COMMAND: move.repeat, OF_HOST: lambda: kill_once(world, node)})
    move.must_succeed()
    world.until_serving(node)


def move_host(world, node):
    node.end(signal.SIGTERM)
    world.hosts.set_peer_port(node)
    node.start()


def kill_once(world, node):
    with killed(world, node):
        pass
