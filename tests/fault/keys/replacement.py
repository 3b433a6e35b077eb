"""The replacement of the domain keys in a run, and the way back, by the procedures of docs/domain.md."""
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import time

from cluster import Trouble, read_json, run, write
from commands import POLL_SECONDS
from joining import FINGERPRINT, Command, Joining

FIRST_KILL_AT_MAX = 60  # The command makes more changes to files than this.
COMMIT_AT_MIN = 350  # It makes more changes than this before its commit.
SHORT_STAGES = "converted", "committed"  # A random change would seldom be in these.
KILL_GROWTH = 1.3, 3  # Each repetition gets further than the last, by a factor in this range.


def find_most_advanced(nodes, dice):
    """Returns the node to convert. All nodes have ended."""
    def read_position(node):
        position = read_json(node.command("domain", "replace", "--dry-run", "--json"))["position"]
        return position["era"], position["term"], position["entry"]
    return max(dice.sample(nodes, len(nodes)), key=read_position)


def retire_domains(node, history):
    run(node.command("domain", "retire", "--yes"))
    history.add(op="retire", node=node.name)


def put_back_converted(node, kept):
    """Step 2 of "Going back" on the converted host. `kept` is the folder that `domain replace` has printed."""
    shutil.copytree(node.path("state"), node.path("state.new"), symlinks=True)
    os.rename(kept, node.path("state/adopted"))


def put_back_rejoined(node, kept):
    """Step 2 of "Going back" on a host that has begun to join again. `kept` is the folder that `join` has printed."""
    os.rename(node.path("state"), node.path("state.new"))
    os.rename(kept, node.path("state"))


class JoinCommand(Command):
    """On the converted host, `join` may first ask the operator to move the state aside."""

    def has_answered(self):
        return FINGERPRINT.search(self.said()) or "was enrolled before" in self.said() or self.has_ended()

    def start(self):
        super().start()
        self.cluster.until("`cratond join` waits for the cluster, or has ended", self.has_answered)
        if advice := re.search(r"first run: (mv .+)", self.said()):
            self.process.wait()
            run(shlex.split(advice[1]))
            super().start()


class Rejoining(Joining):
    """The host still has its old state, so the id in that state does not show that it has joined."""

    def __init__(self, hosts, node, through):
        super().__init__(hosts, node, through, "--again", "--new-domain")
        self.join = JoinCommand(hosts.cluster, self.join.words, self.join.log)

    def can_be_called(self):
        return self.join.has_answered()

    def find_old_state(self):
        return re.search(r"Moved the state of the former node to (\S+)\. ", self.join.said())[1]

    def kill_at_key(self, key_count):
        """Kills both commands when the token has stored so many new objects."""
        def list_objects():
            return set(glob.glob(self.node.path("tokens/*/*.object")))
        before = list_objects()
        self.hosts.cluster.until("the token stores the new keys", lambda: len(list_objects() - before) >= key_count or self.add.has_ended(),
                                 look_seconds=POLL_SECONDS)

        self.join.kill()
        self.add.kill()
        self.hosts.cluster.until("nothing is left of `cratond join`, or it had done its work", self.is_free_or_done)

    def abandon(self, key_count):
        """Leaves the join unfinished. With None, the administrator never runs `member add`."""
        if key_count is None:
            self.join.start()
            self.join.kill()
            self.hosts.cluster.until("nothing is left of `cratond join`", self.join.have_all_ended)
            return

        self.start()
        self.kill_at_key(key_count)
        if not self.join.have_all_ended():
            self.hosts.serve(self.node)  # The kill came too late. The service takes over from the process that the command has left.

    def interrupt(self, key_count):
        """Kills both commands as kill_at_key does, and repeats them."""
        self.kill_at_key(key_count)
        if not os.path.exists(self.node.path("state.rejoining")):
            self.join.words.remove("--again")  # The kill came after the command's last step.
        self.start()


class Replacement:
    """`cratond domain replace` on one node. It keeps the slot's PINs."""

    def __init__(self, cluster, node, history):
        self.cluster, self.node, self.history = cluster, node, history
        self.files_before = self.list_files()
        write(node.path("slot.pin"), cluster.environment["CRATON_PIN"])
        write(node.path("slot.so-pin"), cluster.environment["CRATON_SO_PIN"])
        write(node.path("pins"), f"[slot craton]\nuser_pin_file = {node.path('slot.pin')}\nso_pin_file = {node.path('slot.so-pin')}\n")

    def list_files(self):
        return {path for pattern in ("tokens/*/*.object", "state/adopted", "state/replaced-*") for path in glob.glob(self.node.path(pattern))}

    def find_stage(self):
        """Judges from the files how far the command has come."""
        added = self.list_files() - self.files_before
        if any(path.startswith(self.node.path("state")) for path in added):
            return "committed"
        if os.path.exists(self.node.path("state/next/log.db")):
            return "converted"
        return "keys" if added else "checks"

    def run_until(self, change, stages=()):
        """Kills the command before this change to a file (0: none), or when it is seen in one of these stages. Returns its result if it ends first."""
        words = self.node.command("domain", "replace", "--yes", "--json", "--pins", self.node.path("pins"), "--so-pin-file", self.node.path("token.so-pin"))
        at = words.index(self.node.cratond)
        if change:
            words[at:at] = [self.cluster.build + "/tests/support/kill-at", str(change)]

        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            while process.poll() is None and self.find_stage() not in stages:
                time.sleep(POLL_SECONDS)
            process.kill()
            output, errors = process.communicate()
        run(["flock", self.node.path("state/node.lock"), "flock", self.node.path("state"), "true"])  # The traced process ends after kill-at.

        if process.returncode in (128 + signal.SIGKILL, -signal.SIGKILL):
            self.history.add(op="replace-kill", node=self.node.name, change=change, stage=self.find_stage())
            return None
        if process.returncode:
            raise Trouble(f"domain replace on node {self.node.name}: status {process.returncode}: {errors.strip()}")
        return json.loads(output)

    def run_with_kills(self, dice):
        """Kills the command at later and later points, until it completes. Returns its result."""
        change = dice.randint(1, FIRST_KILL_AT_MAX)
        if self.run_until(change):
            raise Trouble(f"domain replace has ended before its change {change} to a file, so it was never killed")

        result, stages = None, {stage for stage in SHORT_STAGES if dice.random() < 0.7}
        while not result:
            change = int(change * dice.uniform(*KILL_GROWTH)) + dice.randint(1, FIRST_KILL_AT_MAX)
            result = self.run_until(change, stages)
            stages.discard(self.find_stage())
        return result

    def run_to_end(self):
        """Returns the command's result."""
        return self.run_until(0)

    def abandon(self, dice):
        """Kills the command before its commit."""
        self.run_until(dice.randint(FIRST_KILL_AT_MAX, COMMIT_AT_MIN))
