"""A cluster of real daemons on the loopback whose state folders can lose power. It needs no privileges."""
import os
import re
import signal

from cluster import QUICK, Cluster, Node, Trouble, write
from faults_power import Disk
from isolation import dies_with_us
from joining import Command

TRAILING_ENTRIES = 64    # the least that a node accepts


def equip_disk(build, root):
    """A new folder that can lose power, and the environment for the programs that write into it."""
    os.mkdir(root, 0o700)
    libraries = os.environ.get("LD_PRELOAD", "").split() + [build + "/tests/fault/libfault-disk.so"]
    return Disk(build, root), {"LD_PRELOAD": ":".join(libraries), "CRATON_DISK_POWER": root}


class PowerCluster(Cluster):
    """Founded by `craton dev start`. Each state folder is NODE/disk/state, so that its own creation can be lost too."""

    def __init__(self, count, folder, build):
        self.folder, self.build, self.network, self.craton = folder, build, None, build + "/craton"
        self.commands, self.nodes = [], []
        self.create("--nodes", count)
        self.reservations = self.reserve_ports()
        self.environment = self.read_environment()
        self.nodes = [self.equip_node(name) for name in "abc"[:count]]
        self.write_members([node.name for node in self.nodes])
        self.acknowledged = folder + "/acknowledged"    # the labels of all keys whose creation has returned CKR_OK
        write(self.acknowledged, "")

    def equip_node(self, name):
        node = Node(name, os.path.join(self.folder, name), self.build, dies_with_us())
        node.disk, node.environment = equip_disk(self.build, node.path("disk"))
        os.rename(node.path("state"), node.path("disk/state"))
        node.disk.begin()
        with open(node.path("cratond.conf")) as file:
            text = re.sub(r"(?m)^state = .*", "state = " + node.path("disk/state"), file.read())
        write(node.path("cratond.conf"), text.replace("[raft]\n", "[raft]\ntrailing_entries = %d\n" % TRAILING_ENTRIES))
        write(node.path("admin.conf"), QUICK + self.members(name))
        self.write_only(name)
        return node

    def launch(self, name, words):
        command = Command(self, words, "%s/%s.out" % (self.folder, name))
        self.commands.append(command)
        command.start()
        return command

    def administer(self, name, *words, environment=None):
        variables = ["%s=%s" % pair for pair in (environment or {}).items()]
        return self.launch(name, dies_with_us() + ["env", *variables, self.craton, "-c", self.conf_of_all(), *words])

    def run_keys(self, *words, through=None):
        """tests/support/programs/keys.c, through all nodes or one."""
        conf = through.path("craton.conf") if through else self.folder + "/craton.conf"
        return self.launch("keys", dies_with_us() + ["env", "CRATON_CONF=" + conf, self.build + "/tests/support/programs/keys", *words])

    def start(self):
        """All nodes that don't run."""
        for node in self.nodes:
            if not node.process or node.has_ended():
                node.start()
        self.settle()

    def kill(self, *nodes):
        for node in nodes:
            node.is_wanted = False
            node.tell_to_end(signal.SIGKILL)
        for node in nodes:
            node.await_end()

    def until(self, what, is_so, look_seconds=0.02):
        """Sooner than Cluster's: a run waits for hundreds of short commands."""
        return super().until(what, is_so, look_seconds)

    def settle(self):
        self.until("all nodes serve and follow one leader", self.is_settled, 0.1)

    def check_keys(self):
        """Each node starts with its own folder, keeps its vote, and signs with every acknowledged key."""
        self.start()
        for node in self.nodes:
            self.run_keys("find", self.acknowledged, through=node).must_succeed()
            if node.times_said("voting suspended"):
                raise Trouble("node %s takes its state folder for a copy" % node.name)

    def close(self):
        for command in self.commands:
            command.kill()
        self.kill(*self.nodes)
