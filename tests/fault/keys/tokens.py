"""The commands that change a node's token or a spare token, with kills, and the check of the spare tokens."""
import collections
import os
import re
import signal
import subprocess

from cluster import Node, Trouble, read, read_json, run, write
from network import CLIENTS

Outcome = collections.namedtuple("Outcome", "returncode stdout follows_kill")  # `stdout` includes stderr
SPARE_PIN, SPARE_SO_PIN = "spare-user-pin", "spare-so-pin"
KILL_CHANCE = 0.6  # for each run of a command, so some are killed several times
KILLS_MAX = 3

# For each command that may be killed, about the number of its changes to files.
KILL_AT_MAX = {"domain retire": 50, "extract": 90, "recover": 350, "spare create": 330, "backup save": 6}


class Spare(Node):
    """A SoftHSM token on the administrator's machine. Its folder is laid out like a node's, but it never runs."""

    def __init__(self, name, folder, cluster):
        super().__init__(name, os.path.join(folder, name), cluster.build, cluster.network.inside(CLIENTS))
        self.environment = {"CRATON_TOKEN_PIN": SPARE_PIN}


def list_keys(host):
    """Returns the CKA_IDs and the labels of the secret keys in the token of a node or a spare, as a stock program finds them."""
    module = re.search(r"(?m)^module = (.+)", read(host.path("cratond.conf")))[1]
    pin = SPARE_PIN if isinstance(host, Spare) else read(host.path("token.pin")).strip()
    listing = run(["pkcs11-tool", "--module", module, "--login", "--pin", pin, "--list-objects", "--type", "secrkey"],
                  env={**os.environ, "SOFTHSM2_CONF": host.path("softhsm2.conf")})

    ids = [text.replace(":", "") for text in re.findall(r"(?m)^ *ID: *(\S+)$", listing)]
    return ids, re.findall(r"(?m)^ *label: *(.*)$", listing)


def count_domains(host):
    """Each domain has one key for closed objects."""
    _, labels = list_keys(host)
    return sum(label.startswith("craton domain") and label.endswith(" closed") for label in labels)


class Tokens:
    def __init__(self, cluster, commands):
        self.cluster, self.backups, self.history = cluster, commands.backups, commands.history
        self.folder = commands.folder + "/spares"
        self.spares = {}  # by name; also the unregistered ones, which a restore can register again

        # The commands look for these files in the user's home folder otherwise.
        self.variables = [f"CRATON_ADMIN_CONF={cluster.folder}/admin.conf", f"CRATON_AUTHORITY={cluster.folder}/authority"]

        os.mkdir(self.folder, 0o700)
        write(self.folder + "/pin", SPARE_PIN)
        write(self.folder + "/so-pin", SPARE_SO_PIN)

    def add_spare(self):
        """Returns a spare with a new name. `craton spare create` makes its token."""
        name = f"safe-{len(self.spares) + 1}"
        self.spares[name] = Spare(name, self.folder, self.cluster)
        return self.spares[name]

    # ---- running

    def make_admin_command(self, *words):
        return [*self.cluster.network.inside(CLIENTS), "env", *self.variables, self.cluster.craton, *words]

    def make_token_command(self, host, *words, is_offline=False):
        """An offline command stays in the run's own network namespace, which has no route to the nodes."""
        command = host.command(*words)
        at = command.index("env") + 1
        command[at:at] = self.variables
        return command[at - 1:] if is_offline else command

    def run_once(self, verb, words, host, change=0):
        """Kills the command before this change to a file. Returns None if it was killed, and otherwise its status and output."""
        if change:
            words = [self.cluster.build + "/tests/support/kill-at", str(change), *words]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        self.backups.collect()

        is_killed = done.returncode == 128 + signal.SIGKILL and change > 0
        self.history.add(op="token-kill" if is_killed else "token-command", verb=verb, host=host and host.name, change=change,
                         exit=done.returncode, said=done.stdout)
        return None if is_killed else done

    def run_with_kills(self, verb, words, host, dice, after_kill=lambda: None):
        """Repeats the command after each kill, as the manual says. Returns the Outcome of its last run."""
        kill_count = 0
        while True:
            change = 0
            if verb in KILL_AT_MAX and kill_count < KILLS_MAX and dice.random() < KILL_CHANCE:
                change = dice.randint(1, KILL_AT_MAX[verb])
            if done := self.run_once(verb, words, host, change):
                return Outcome(done.returncode, done.stdout, follows_kill=kill_count > 0)

            kill_count += 1
            after_kill()

    # ---- the promise about spares

    def read_checkup(self):
        return read_json(self.make_admin_command("checkup", "--json"), succeeds=None)["checks"]

    def list_registered(self):
        return [self.spares[row["name"]] for row in read_json(self.make_admin_command("spare", "list", "--json"))]

    def list_good(self):
        """While checkup objects to one spare, it has no line for the others. So each spare that it does not object to counts as good."""
        lines = [line for line in self.read_checkup() if line["check"] == "spare"]
        if not lines or any(line["level"] == "unknown" for line in lines):
            raise Trouble(f"checkup does not judge the spare tokens: {lines}")

        named = {word for line in lines if line["level"] != "ok" for word in line["text"].split()}
        return [spare for spare in self.list_registered() if spare.name not in named]

    def check_spares(self):
        """Tries the cluster's latest backup with each spare that checkup calls good."""
        backup = self.backups.last
        good = self.list_good()
        tried = {}
        for spare in good:
            tried[spare.name] = self.run_once("domain show", self.make_token_command(spare, "domain", "show", backup.path), spare)

        self.history.add(op="spares", good=[spare.name for spare in good], backup_domain=backup.domain,
                         opens={name: done.returncode == 0 for name, done in tried.items()})
