"""The three nodes of a damage with the work of their service manager and their administrator, and a spare host that restores backups."""
import contextlib
import os
import re
import shutil
import signal
import subprocess

from cluster import QUICK, Node, statuses
from clusters import PATIENCE_SECONDS, Trouble, must, read, reserve_port, until, write
from damage import DamageCluster
from isolation import dies_with_us
from joining import Command

NAMES = ("a", "b", "c")
TRAILING_ENTRIES = 64
SETTINGS = f"[raft]\nelection = 300ms\nheartbeat = 30ms\nsnapshot_entries = 256\ntrailing_entries = {TRAILING_ENTRIES}\n[http]\nlisten = off"
PATIENT = f"[timeouts]\ncommand = {PATIENCE_SECONDS}s\n[recovery]\nwait = {PATIENCE_SECONDS}s\ninterval = 100ms\n"


class Hosts(DamageCluster):
    def __init__(self, folder, build):
        super().__init__(folder, build)
        self.tests = f"{build}/tests"
        self.nodes = [Node(name, f"{folder}/{name}", build, dies_with_us()) for name in NAMES]
        self.spare = Node("spare", f"{folder}/spare", build, dies_with_us())
        self.victim = None    # the only node that may end by itself

    def found(self):
        self.create("--transport", "tls", "--module", f"{self.tests}/fault/fault-token.so")
        self.reservations = self.reserve_ports()
        write(f"{self.folder}/status.conf", QUICK + self.describe_members(self.nodes))
        for node in self.nodes:
            self.add_settings(node.name, SETTINGS)
            write(node.path("admin.conf"), QUICK + self.describe_members([node]))
            node.environment = {"LD_PRELOAD": f"{self.tests}/fault/libfault-disk.so {self.tests}/support/libprime-pool.so",
                                "CRATON_DISK_FOLDER": node.path("state"), "CRATON_DISK_CONTROL": node.path("disk.conf")}
        self.make_spare()

        for node in self.nodes:
            node.start()
        self.settle()
        self.administer("snapshot")

    def close(self):
        for node in (*self.nodes, self.spare):
            node.is_wanted = False
            node.end(signal.SIGKILL)

    def describe_members(self, nodes):
        return "".join(f"[member {node.name}]\naddress = unix:{node.path('socket')}\n" for node in nodes)

    def administer(self, *words, first=None, timeouts=PATIENT, **how):
        """Runs `craton WORDS`, with the node `first` at the head of its settings."""
        write(f"{self.folder}/admin.conf", timeouts + self.describe_members(sorted(self.nodes, key=lambda node: node is not first)))
        return self.craton(*words, **how)

    def connect(self, *nodes, timeouts=PATIENT):
        return self.open_session(*(node.name for node in nodes), more=timeouts)

    # ---- waiting

    def until(self, what, is_so):
        def look():
            for node in self.nodes:
                if node is not self.victim and node.is_wanted and node.has_ended():
                    raise Trouble(f"second node harmed: {node.name} has ended: {node.last_words()}")
            return is_so()
        return until(what, look, pause_seconds=0.03, explain=lambda _: self.administer("status", timeouts=QUICK, succeeds=None))

    def is_settled(self):
        """Whether all nodes serve, vote, follow one leader and have the same directory."""
        members = statuses(f"{self.build}/craton", f"{self.folder}/status.conf")
        if not all(each.get("state") == "serving" and each["in_contact"] and not each["suspended"] and not each["abstains"] for each in members):
            return False
        self.leader = next((node for node, each in zip(self.nodes, members) if each["role"] == "leader"), None)
        return self.leader and len({(each["leader"], each["applied"], each["digest"]) for each in members}) == 1

    def settle(self):
        self.until("all nodes serve and agree", self.is_settled)

    def move_leadership(self, node):
        def leads():
            if self.leader is not node:
                self.administer("transfer", node.name, succeeds=None)
                self.settle()
            return self.leader is node
        self.until(f"node {node.name} leads", leads)

    # ---- the administrator

    def renew_certificate(self, node):
        """The new one is in the state folder."""
        self.administer("certificate", "renew", node.name, "--authority", f"{self.folder}/authority")

    def passes_verification(self):
        try:
            self.administer("cluster", "verify", timeouts=QUICK)
        except Trouble:
            return False
        return True

    def replace(self, node):
        """As in docs/operations.md, with the old token."""
        node.is_wanted = False
        node.end(signal.SIGKILL)
        shutil.rmtree(node.path("damaged"), ignore_errors=True)
        os.rename(node.path("state"), node.path("damaged"))
        os.mkdir(node.path("state"), 0o700)

        join = Command(self, node.command("join", "--so-pin-file", node.path("token.so-pin")), node.path("join.log"))
        join.start()
        self.until("the host waits for its admission", lambda: "waiting for a call" in join.said() or join.has_ended())
        must(not join.has_ended(), f"cratond join: {join.said()}")
        self.administer("member", "replace", node.name, "--yes")
        join.must_succeed()
        node.start()
        self.until("the service has taken over", join.have_all_ended)

    # ---- the spare host

    def make_spare(self):
        """It has a copy of a's token from before the first fault, and ports of its own."""
        model, port = self.nodes[0], reserve_port()
        self.reservations.append(port)
        shutil.copytree(model.folder, self.spare.folder)
        for file in ("softhsm2.conf", "admin.conf", "cratond.conf"):
            text = read(model.path(file)).replace(f"{model.folder}/", f"{self.spare.folder}/")
            text = re.sub(r"(?ms)^\[founder .*?(?=^\[)|^tls = .*?$", "", text)
            write(self.spare.path(file), re.sub(r"127\.0\.0\.1:\d+", f"127.0.0.1:{port.getsockname()[1]}", text))
        write(self.spare.path("craton.conf"), f"{PATIENT}[member a]\naddress = unix:{self.spare.path('socket')}\n")

    @contextlib.contextmanager
    def restore(self, backup):
        """A session with a separate cluster that has only this backup."""
        os.rename(self.spare.path("state/probe"), self.spare.path("probe"))
        shutil.rmtree(self.spare.path("state"))
        os.mkdir(self.spare.path("state"), 0o700)
        done = subprocess.run(self.spare.command("restore", backup, "--copy", "--yes"), stdin=subprocess.DEVNULL, capture_output=True, text=True)
        must(done.returncode == 0, f"lost key: the backup cannot be restored: {done.stderr}")
        shutil.copy(self.spare.path("probe"), self.spare.path("state/probe"))    # saves the survey

        starts = self.spare.times_said("node: ready")
        self.spare.start()
        self.until("the restored node serves", lambda: self.spare.times_said("node: ready") > starts or self.spare.has_ended())
        must(not self.spare.has_ended(), f"lost key: the restored node ends: {self.spare.last_words()}")
        with self.open_session_with(self.spare.path("craton.conf")) as session:
            yield session
        self.spare.end(signal.SIGTERM)
