"""A cluster of real daemons: made by `craton dev start`, then moved to the network of the run and founded anew there.

A node ends only when it is told to, or when a fault is on that ends it."""
import configparser
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import time

from check_history import FULL_DISK_KNOWN_US
from isolation import dies_with_us
from network import CLIENT_PORT, CLIENTS, PEER_PORT

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
from clusters import DevCluster, Trouble, read, read_json, run, until, write  # noqa: E402

QUICK = "[timeouts]\nconnect = 500ms\ncommand = 2s\n\n"     # for questions that are asked again
WITNESS = "w"     # its name
PATIENCE_SECONDS = 300    # for giving up, not for passing: other suites may have the processors


class Unable(Exception):
    """The run itself cannot do its work: nothing is said about the cluster."""


ENDS_WITH = {signal.SIGTERM: 0, signal.SIGKILL: -signal.SIGKILL}    # a node that is told to


def ask(program, conf, *words):
    return subprocess.Popen([program, "-c", conf, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def statuses(program, conf):
    """What members say of themselves; {} for one that says nothing."""
    members = read_json([program, "-c", conf, "status", "--json"], succeeds=None)["members"]
    return [member if member["reachable"] else {} for member in members]


class Node:
    def __init__(self, name, folder, build, inside, is_witness=False):
        self.name, self.folder, self.inside, self.is_witness = name, folder, inside, is_witness
        self.working_state = "running" if is_witness else "serving"
        self.cratond, self.craton = build + "/cratond", build + "/craton"
        self.process, self.ending, self.environment = None, None, {}     # ending: readable once the process has ended
        self.disk = None     # its state folder, if that can lose power (faults_power.py)
        self.is_wanted = False     # to run: while it is, it may not end
        self.status_to_come = None     # what it has to end with, now that it was told to; None: whatever it is

    def path(self, name):
        return os.path.join(self.folder, name)

    def command(self, *words):
        """cratond with this node's settings, on its host."""
        environment = ["%s=%s" % pair for pair in self.environment.items()]
        return self.inside + ["env", *environment, self.cratond, "-c", self.path("cratond.conf"), *words]

    def start(self):
        self.is_wanted = True
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        if self.ending is not None:
            os.close(self.ending)
        self.ending = os.pidfd_open(self.process.pid)

    def has_ended(self):
        return self.process.poll() is not None

    def must_have_ended_with(self, status):
        if self.process.returncode != status:
            raise Trouble("node %s ended with status %d, not %d: %s" % (self.name, self.process.returncode, status, self.last_words()))

    def is_stopped(self):
        """Whether the process is, by SIGSTOP (proc(5): stat)."""
        with open("/proc/%d/stat" % self.process.pid) as file:
            return file.read().rsplit(")", 1)[1].split()[0] == "T"

    def signal(self, number):
        if self.process and not self.has_ended():
            self.process.send_signal(number)

    def tell_to_end(self, number):
        """What was not wanted any more may have ended before, and in its own way."""
        self.status_to_come = ENDS_WITH[number] if self.is_wanted else None
        self.is_wanted = False
        self.signal(number)

    def await_end(self):
        try:
            if self.process:
                self.process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise Trouble("node %s does not end" % self.name)
        if self.status_to_come is not None:
            self.must_have_ended_with(self.status_to_come)

    def end(self, number):
        """Told to, with this signal; once it returns the process is gone, and nothing else was what ended it."""
        self.tell_to_end(number)
        self.await_end()

    def last_words(self, lines=3):
        with open(self.path("log"), errors="replace") as log:
            return " | ".join(line.strip() for line in log.readlines()[-lines:])

    def times_said(self, words):
        return read(self.path("log")).count(words)

    def ask(self, *words):
        return ask(self.craton, self.path("admin.conf"), *words)

    def status(self):
        """What it says of itself; {} if it says nothing."""
        return statuses(self.craton, self.path("admin.conf"))[0]

    def started_after(self, moment):
        """Whether it says that it is younger than this time.monotonic()."""
        age = self.status().get("started_ms_ago")
        return age is not None and time.monotonic() - age / 1000 > moment


class Cluster(DevCluster):
    def __init__(self, count, folder, build, network, module=None):
        super().__init__(folder, build)
        self.network, self.craton = network, build + "/craton"
        self.settings = {"minority": "serve", "reads": "session"}     # as set; a node that suffers a fault may be unable to tell them
        self.room_at = 0     # time.monotonic() from which no node goes by a report of a full disk
        self.make(count, module)
        inside = network.inside if network else lambda name: dies_with_us()
        self.nodes = [Node(name, os.path.join(folder, name), build, inside(name)) for name in self.names]
        self.environment = self.read_environment()

    def make(self, count, module):
        self.create("--nodes", count, "--transport", "tls", *(["--module", module] if module else []))
        conf = configparser.ConfigParser()
        conf.read(self.folder + "/dev.conf")
        self.names = [section.split()[1] for section in conf.sections() if section.startswith("node ")]
        ports = {name: conf["node " + name] for name in self.names}
        self.reservations = [] if self.network else self.reserve_ports()
        for name in self.names:
            shutil.rmtree("%s/%s/state" % (self.folder, name))
            os.mkdir("%s/%s/state" % (self.folder, name), 0o700)
            run([self.build + "/cratond", "-c", "%s/%s/cratond.conf" % (self.folder, name), "found", "--yes"])
            write("%s/%s/admin.conf" % (self.folder, name), QUICK + self.members(name))
        self.write_members(self.names)
        if self.network:
            self.move(ports)
        for name in self.names:
            self.write_only(name)

    def members(self, *names):
        """For a configuration of `craton`."""
        return "".join("[member %s]\naddress = unix:%s/%s/socket\n" % (name, self.folder, name) for name in names)

    def write_members(self, names):
        """For all that `craton` is asked from now on."""
        write(self.folder + "/status.conf", QUICK + self.members(*names))
        write(self.conf_of_all(), self.members(*(name for name in names if name != WITNESS)))

    def include(self, node):
        self.nodes.append(node)
        self.write_members([node.name for node in self.nodes])

    def exclude(self, node):
        self.nodes.remove(node)
        self.write_members([node.name for node in self.nodes])

    def with_tokens(self):
        return [node for node in self.nodes if not node.is_witness]

    def conf_of_all(self):
        return self.folder + "/local.conf"

    def move(self, ports):
        """Every file that names an address of the machine names one of the network instead."""
        files = ["%s/%s/cratond.conf" % (self.folder, name) for name in self.names]
        for path in files + [self.folder + "/craton.conf", self.folder + "/admin.conf"]:
            text = read(path)
            for name in self.names:
                for kind, port in (("peer_port", PEER_PORT), ("client_port", CLIENT_PORT)):
                    text = re.sub(r"127\.0\.0\.1:%s\b" % ports[name][kind], "%s:%d" % (self.network.addresses[name], port), text)
            write(path, text)

    def write_only(self, name):
        """An application's craton.conf that knows only this member."""
        self.write_application_conf("%s/%s/craton.conf" % (self.folder, name), [name])

    def start_teller(self, *names, **how):
        return super().start_teller(*names, wrapper=self.network.inside(CLIENTS) if self.network else [], **how)

    def found(self):
        """From empty state folders to a cluster with a slot."""
        for node in self.nodes:
            node.start()
        self.settle()
        secrets = {name: self.environment[name] for name in ("CRATON_PIN", "CRATON_SO_PIN")}
        limits = ["--allow", "everyone", "--require-login", "no"]  # for the greedy client, which has no PIN
        run([self.craton, "-c", self.conf_of_all(), "slot", "create", "--label", "craton", *limits], env={**os.environ, **secrets})

    def set(self, name, value):
        """A setting of the cluster."""
        run([self.craton, "-c", self.conf_of_all(), "cluster", "set", name, value])
        self.settings[name] = value

    def statuses(self):
        """Of all nodes, in their order."""
        return statuses(self.craton, self.folder + "/status.conf")

    def wait(self, seconds):
        """So long, if no node ends meanwhile that was not told to."""
        endings = {node.ending: node for node in self.nodes if node.is_wanted}
        for ending in select.select(endings, [], [], seconds)[0]:
            node = endings[ending]
            raise Trouble("node %s ended by itself, status %d: %s" % (node.name, node.process.wait(), node.last_words()))

    def until(self, what, is_so, look_seconds=0.1):
        """What is_so() says once it is neither false nor nothing."""
        return until(what, is_so, pause_seconds=look_seconds, sleep=self.wait, limit_seconds=PATIENCE_SECONDS, explain=lambda _: self.summary())

    def summary(self):
        words = ("state", "role", "leader", "in_contact", "applied", "digest")
        return "; ".join("%s: %s" % (node.name, " ".join("%s=%s" % (word, status.get(word)) for word in words))
                         for node, status in zip(self.nodes, self.statuses()))

    def leader(self):
        """The node that leads; of several that say so, by the latest election."""
        terms = self.until("there is a leader", self.terms_of_leaders)
        return terms[max(terms)]

    def leader_with_token(self):
        """A witness leads only for a moment."""
        return self.until("a node with a token leads", lambda: not (leader := self.leader()).is_witness and leader)

    def terms_of_leaders(self):
        return {status["term"]: node for node, status in zip(self.nodes, self.statuses()) if status.get("role") == "leader"}

    def is_settled(self):
        said = self.statuses()
        return (all(status.get("state") == node.working_state and status["in_contact"] for node, status in zip(self.nodes, said))
                and len({status["leader"] for status in said}) == 1 and sum(status["role"] == "leader" for status in said) == 1
                and said[0]["leader"] != WITNESS)

    def settle(self):
        self.until("all nodes serve and follow one leader", self.is_settled)

    def note_freed_disks(self):
        self.room_at = time.monotonic() + FULL_DISK_KNOWN_US / 1e6

    def await_room(self):
        """Call this before creating an object that must not be refused. Nodes refuse objects while a peer's report of a full disk counts.
        Status does not show the reports that are on their way, so this waits until the last one has expired."""
        self.wait(max(0, self.room_at - time.monotonic()))

    def await_open_gate(self):
        self.until("the version gate is open", lambda: all(status and status["level"] == status["level_known"] for status in self.statuses()))

    def serves(self, node):
        return node.status().get("state") == node.working_state

    def is_in_step(self):
        said = self.statuses()
        return len({(status.get("applied"), status.get("digest")) for status in said}) == 1 and said[0].get("digest")

    def export_trails(self, folder):
        """NAME.trail for each node, from that node alone. The first export has all nodes propose what they still hold.
        A greedy client can make the nodes prune the trail, which only the export's head confirms."""
        run([self.craton, "-c", self.conf_of_all(), "audit", "export"])
        self.until("all nodes are in step", self.is_in_step)
        for node in self.nodes:
            path, head = "%s/%s.trail" % (folder, node.name), node.path("trail.head")
            write(node.path("alone.conf"), self.members(node.name) + "[members]\nlearn = no\n")
            with open(path, "w") as file:
                done = subprocess.run([self.craton, "-c", node.path("alone.conf"), "audit", "export", "--head", head], stdout=file,
                                      stderr=subprocess.PIPE, text=True)
            if done.returncode:
                raise Trouble("audit export from node %s: status %d: %s" % (node.name, done.returncode, done.stderr.strip()))
            run([self.craton, "audit", "verify", path, "--head", head])

    def stop(self):
        for node in self.nodes:
            node.signal(signal.SIGCONT)
            node.end(signal.SIGTERM)
