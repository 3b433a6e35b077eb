"""Hosts that join a run's cluster, leave it and come back, by the commands of the manual (docs/operations.md).

A command that is ended in the middle is repeated, and has to succeed."""
import contextlib
import os
import re
import select
import shutil
import subprocess

from certificates import issue
from cluster import QUICK, WITNESS, Node, Trouble, read, write

FINGERPRINT = re.compile(r"(?m)^ +([0-9a-f]{8}(?: [0-9a-f]{8}){7})$")
KEPT_ID = "state/member"    # docs/disk-format.md, "Files"


class Command:
    def __init__(self, cluster, words, log):
        self.cluster, self.words, self.log, self.process = cluster, words, log, None

    def start(self):
        read_end, write_end = os.pipe()     # every process of the command inherits the write end
        self.lifeline = open(read_end, "rb")
        with open(self.log, "wb") as log, open(write_end, "wb"):
            self.process = subprocess.Popen(self.words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[write_end])

    def have_all_ended(self):
        return bool(select.select([self.lifeline], [], [], 0)[0])

    def has_ended(self):
        return self.process.poll() is not None

    def said(self):
        with open(self.log, errors="replace") as log:
            return log.read()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def repeat(self):
        self.kill()
        self.start()

    def must_succeed(self):
        try:
            self.cluster.until("`%s` ends" % " ".join(self.words), self.has_ended)
        except Trouble as trouble:
            raise Trouble("%s; the command says: %s" % (trouble, self.said()))
        if self.process.returncode:
            raise Trouble("`%s` ended with status %d: %s" % (" ".join(self.words), self.process.returncode, self.said()))


class Joining:
    """`cratond join` on the new host, and `craton member add` on the administrator's machine."""

    def __init__(self, hosts, node, through, *more):
        self.hosts, self.node, self.through = hosts, node, through
        options = [] if node.is_witness else ["--so-pin-file", node.path("token.so-pin")]
        self.join = Command(hosts.cluster, node.command("join", *options, *more), node.path("join.log"))
        self.add = None

    def start(self):
        """The administrator gives the fingerprint that the host shows; a token that has the domain's keys needs none."""
        self.join.start()
        self.hosts.cluster.until("node %s can be called by the cluster" % self.node.name, self.can_be_called)
        words = ["add", self.node.name, "--address", self.hosts.peer_address(self.node)]
        fingerprint = FINGERPRINT.search(self.join.said())
        if fingerprint:
            words += ["--fingerprint", fingerprint[1], "--through", self.through.name, "--so-pin-file", self.through.path("token.so-pin")]
        self.add = self.hosts.administrator(*words)
        self.add.start()

    def can_be_called(self):
        return (FINGERPRINT.search(self.join.said()) or "waiting for a call" in self.join.said() or os.path.exists(self.node.path(KEPT_ID))
                or self.join.has_ended())

    def repeat_add(self):
        self.add.repeat()

    def repeat_both(self):
        """The transport key was that of the process that is gone, and so was the fingerprint."""
        self.join.kill()
        self.add.kill()
        self.hosts.cluster.until("nothing is left of `cratond join`, or it had done its work", self.is_free_or_done)
        self.start()

    def is_free_or_done(self):
        return self.join.have_all_ended() or os.path.exists(self.node.path("state/background"))

    def must_succeed(self):
        self.add.must_succeed()
        self.join.must_succeed()


class Hosts:
    def __init__(self, cluster, equip, owner=None):
        self.cluster, self.equip, self.owner = cluster, equip, owner
        self.founders, self.size, self.count, self.spare = set(cluster.names), len(cluster.names), len(cluster.names), []

    def administrator(self, *words):
        """`craton member …`, through any node."""
        return Command(self.cluster, [self.cluster.craton, "-c", self.cluster.conf_of_all(), "member", *words], self.cluster.folder + "/member.log")

    def peer_address(self, node):
        network = self.cluster.network
        return "%s:%d" % (network.addresses[node.name], network.peer_ports[node.name])

    def one_that_may_leave(self, node):
        """This one, unless no founder would stay: applications begin with the founders' addresses."""
        others = [other for other in self.cluster.nodes if other is not node]
        return node if any(other.name in self.founders for other in others) else others[0]

    def give(self, node):
        """The host of a node that was removed is free."""
        self.lose_disk(node)
        self.spare.append(node)

    def take(self):
        """A host that is in no cluster: one that has left, with an empty disk, or a new one."""
        return self.spare.pop(0) if self.spare else self.make()

    def make(self):
        node = self.make_host(chr(ord("a") + self.count))
        self.count += 1
        os.mkdir(node.path("tokens"), 0o700)
        for file in "token.pin", "token.so-pin":
            shutil.copy("%s/a/%s" % (self.cluster.folder, file), node.path(file))
        write(node.path("softhsm2.conf"), self.as_of_a("softhsm2.conf", node.name))
        self.write_craton_conf(node.name)
        self.make_token(node)
        return node

    def make_witness(self):
        """The cluster keeps at least its size with the witness."""
        node = self.make_host(WITNESS)
        self.size += 1
        text = re.sub(r"(?ms)^\[token\].*?(?=^\[|\Z)", "", read(node.path("cratond.conf")))
        write(node.path("cratond.conf"), text.replace("[node]\n", "[node]\nwitness = yes\n"))
        return node

    def make_host(self, name):
        """With node a's settings, but no token yet."""
        self.cluster.network.add(name)
        node = Node(name, os.path.join(self.cluster.folder, name), self.cluster.build, self.cluster.network.inside(name), name == WITNESS)
        for folder in "", "state":
            os.mkdir(node.path(folder), 0o700)
        shutil.copy(self.cluster.folder + "/a/cluster.secret", node.path("cluster.secret"))
        write(node.path("cratond.conf"), re.sub(r"(?ms)^\[founder .*?(?=^\[)", "", self.as_of_a("cratond.conf", name)))
        write(node.path("admin.conf"), QUICK + self.cluster.members(name))
        forget_id(node)
        self.set_peer_port(node)
        issue(self.cluster, node, 86400)
        self.equip(node)
        return node

    def as_of_a(self, file, name):
        """What node a has in this file, of the node of this name."""
        addresses = self.cluster.network.addresses
        with open("%s/a/%s" % (self.cluster.folder, file)) as text:
            text = text.read().replace(self.cluster.folder + "/a/", "%s/%s/" % (self.cluster.folder, name))
        text = text.replace("token=craton-a", "token=craton-" + name)
        return text.replace("name = a\n", "name = %s\n" % name).replace(addresses["a"] + ":", addresses[name] + ":")

    def write_craton_conf(self, name):
        """An application's that knows only this member."""
        addresses = self.cluster.network.addresses
        with open(self.cluster.folder + "/a/craton.conf") as file:
            text = file.read()
        write("%s/%s/craton.conf" % (self.cluster.folder, name),
              text.replace("[member a]", "[member %s]" % name).replace(addresses["a"] + ":", addresses[name] + ":"))

    def set_peer_port(self, node):
        """Its [raft] listen, as the network has it."""
        with open(node.path("cratond.conf")) as file:
            text = file.read()
        write(node.path("cratond.conf"), re.sub(r"(?m)(^\[raft\]\nlisten = ).*", r"\g<1>" + self.peer_address(node), text))

    def make_token(self, node):
        """A new one, initialised."""
        with self.owner.around_new_token(node) if self.owner else contextlib.nullcontext():
            self.initialise_token(node)

    def initialise_token(self, node):
        for name in os.listdir(node.path("tokens")):
            shutil.rmtree(node.path("tokens/" + name))
        pin, so_pin = (open(node.path(file)).read().strip() for file in ("token.pin", "token.so-pin"))
        subprocess.run(["softhsm2-util", "--init-token", "--free", "--label", "craton-" + node.name, "--pin", pin, "--so-pin", so_pin],
                       env={**os.environ, "SOFTHSM2_CONF": node.path("softhsm2.conf")}, check=True, capture_output=True)

    def lose_disk(self, node):
        """Its state folder is empty, and its settings say nothing of an id."""
        for name in os.listdir(node.path("state")):
            path = node.path("state/" + name)
            shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)
        forget_id(node)

    def serve(self, node):
        """Once it has joined: its service takes over from the process that `cratond join` left."""
        self.cluster.include(node)
        node.start()
        self.cluster.until("node %s serves" % node.name, lambda: self.cluster.serves(node))

    def must_end(self, node):
        """One that was removed does by itself, and says in its status that its settings want the operator."""
        node.is_wanted = False
        self.cluster.until("node %s, which was removed, ends" % node.name, node.has_ended)
        node.must_have_ended_with(os.EX_CONFIG)


def forget_id(node):
    with open(node.path("cratond.conf")) as file:
        text = file.read()
    write(node.path("cratond.conf"), re.sub(r"(?m)(^\[node\]\n)id = .*\n", r"\1", text))
