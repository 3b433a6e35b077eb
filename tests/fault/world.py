"""What faults act on: the cluster, its network, its clients and the log of what was done to them (nemesis.log)."""
import collections
import random
import time

KINDS = {}     # name: Kind, in the order they are defined


class Kind:
    def __init__(self, name, needs, act):
        self.name, self.needs, self.act = name, needs, act


def fault(name, *needs):
    """Marks a function as a kind of fault. act(world, dice) draws from the dice before it looks at the cluster, says
    world.begins(...) at the moment it does harm, and has put everything right when it returns. `needs` of: network (namespaces),
    token and disk (the shims), clock (libfaketime), space (a small file system for the state), power (a record of the state's syncs),
    wait (applications that wait while more members are lost than may be), witness (a run with --witness), resident (a run with --resident),
    second (a run with --resident second)."""
    def keep(act):
        KINDS[name] = Kind(name, set(needs), act)
        return act
    return keep


def now_us():
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC) // 1000


class World:
    def __init__(self, cluster, network, clients, log_path, hosts=None, victim=None, owner=None):
        self.owner = owner     # of the resident keys, if the run has any
        self.cluster, self.network, self.clients, self.hosts = cluster, network, clients, hosts
        self.victim = victim     # the name of a node that is picked whenever it has the role
        self.log = open(log_path, "a", buffering=1)
        self.injected = collections.Counter()     # kind of fault: how often
        self.name, self.node, self.detail = "nothing", "-", ""

    def pick(self, role, dice):
        """A way to choose a node, drawn now and resolved when it is called: `leader`, `follower`, `token` (not the witness) or `any`."""
        rank = dice.random()

        def resolve():
            leader = self.cluster.leader()
            choice = {"leader": [leader], "any": self.cluster.nodes, "token": self.cluster.with_tokens(),
                      "follower": [node for node in self.cluster.nodes if node is not leader]}[role]
            choice = [node for node in choice if node.name == self.victim] or choice
            return choice[int(rank * len(choice))]
        return resolve

    def others(self, node):
        return [other for other in self.cluster.nodes if other is not node]

    def begins(self, node, detail=""):
        self.began_us, self.node, self.detail = now_us(), node if isinstance(node, str) else node.name, detail
        self.calls_before = self.clients.sizes()

    def lasts(self, node, seconds, harm, detail="", met=None):
        """The fault is on for so long. `harm` is a context: its beginning does harm, its end undoes it. `met`: see felt."""
        self.begins(node, ("seconds=%.1f %s" % (seconds, detail)).rstrip())
        with harm:
            if met:
                self.felt(*met)
            self.hold(seconds)

    def felt(self, what, count):
        """The fault takes hold: count() of these have met it, once one has."""
        self.detail += " %s=%d" % (what, self.cluster.until("the fault is met by %s" % what, count))

    def hold(self, seconds):
        """How long things are as they are."""
        self.cluster.wait(seconds)

    def start_again(self, *nodes):
        """From here on it is nodes that start. That is work for the processors which the fault itself is not, and told by itself."""
        self.note()
        self.name, self.began_us, self.detail = "start", now_us(), self.detail + " after=" + self.name
        for node in nodes:
            node.start()
        for node in nodes:
            self.until_serving(node)

    def until_serving(self, node):
        self.cluster.until("node %s serves" % node.name, lambda: self.cluster.serves(node))

    def note(self):
        self.log.write("%d\t%d\t%s\t%s\t%s\n" % (self.began_us, now_us(), self.name, self.node, self.detail))

    def note_meanwhile(self, name, node, began_us):
        """Another fault, which came during this one: it is over once the cluster is well."""
        self.cluster.settle()
        self.log.write("%d\t%d\t%s\t%s\tduring=%s\n" % (began_us, now_us(), name, node.name, self.name))

    def do(self, kind, seed, number):
        """One fault, that calls of applications meet; the cluster is well before and after. What comes of it until then is the fault's."""
        dice = random.Random("%d/%d/%s" % (seed, number, kind.name))
        pause = dice.uniform(0.2, 0.8)
        self.name, self.began_us, self.node, self.detail = kind.name, None, "-", ""
        asked_us = now_us()
        kind.act(self, dice)
        done_us = now_us()
        self.cluster.settle()
        self.clients.until_called(self.calls_before)
        self.note()
        if "space" in kind.needs:
            self.cluster.note_freed_disks()
        self.injected[kind.name] += 1
        print("%4d  %-20s %-8s %5.1f s, well again after %4.1f s  %s"
              % (number, kind.name, self.node, (done_us - asked_us) / 1e6, (now_us() - done_us) / 1e6, self.detail), flush=True)
        self.hold(pause)
