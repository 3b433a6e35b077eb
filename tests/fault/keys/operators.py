"""Operators who give commands at random and at the same time, and the procedures of the manual."""
import concurrent.futures
import contextlib
import os
import random
import shutil
import signal
import threading

from cluster import read
from commands import KEYS, PATIENT, Route
from promises import number_of
from tokens import Tokens

OPERATORS = 3
PAUSE_SECONDS_MAX = 0.4
WEIGHTS = {"wrap": 4, "rotate": 4, "rewrap": 5, "convert": 1, "list": 2, "show": 1, "unwrap": 2, "save": 1, "follow": 1}
KILL_AT_MAX = {"rotate": 3, "convert": 3, "rewrap": 16, "save": 6, "destroy": 1}  # about the changes of keys or files that each makes
SECRETS_KEPT = 2  # of each key after an audit: so many of the oldest, and of the newest


def run_together(*jobs):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return [future.result() for future in [pool.submit(*job) for job in jobs]]


class Operators:
    """The clients of world.py."""

    def __init__(self, cluster, commands):
        self.cluster, self.commands, self.history = cluster, commands, commands.history
        self.tokens = Tokens(cluster, commands)

    def sizes(self):
        return self.history.count

    def until_called(self, before):
        self.cluster.until("a command has ended since the fault began", lambda: self.history.count > before)

    # ---- at random

    def give_command(self, dice):
        commands, op, key = self.commands, dice.choices(list(WEIGHTS), WEIGHTS.values())[0], dice.choice(KEYS)
        kill_at = dice.randint(1, KILL_AT_MAX[op]) if op in KILL_AT_MAX and dice.random() < 0.3 else 0
        route = Route(dice.choice([None, None, *self.cluster.names]), as_admin=op in ("list", "show") and dice.random() < 0.5, kill_at=kill_at)
        chance, secrets = dice.random(), commands.list_secrets(key)
        secret = secrets[int(chance * len(secrets))]
        {
            "wrap": lambda: commands.wrap(key, route),
            "rotate": lambda: commands.rotate(key, route, wants_escrow=chance < 0.3),
            "rewrap": lambda: commands.rewrap(key, route),
            "convert": lambda: commands.convert(key, route),
            "list": lambda: commands.list_versions(None, route),
            "show": lambda: commands.list_versions(key, route),
            "unwrap": lambda: commands.unwrap(secret, read(commands.find_file(secret)), route),
            "save": lambda: commands.save(route),
            "follow": lambda: commands.set_follower(chance < 0.6, signal.SIGKILL if chance < 0.8 else signal.SIGTERM),
        }[op]()

    def work(self, dice, is_over):
        while not is_over.wait(dice.uniform(0, PAUSE_SECONDS_MAX)):
            self.give_command(dice)

    @contextlib.contextmanager
    def working(self, dice):
        """Commands are given meanwhile, and all have ended afterwards."""
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(OPERATORS) as pool:
            futures = [pool.submit(self.work, random.Random(dice.random()), is_over) for _ in range(OPERATORS)]
            try:
                yield
            finally:
                is_over.set()
        for future in futures:
            future.result()

    # ---- procedures, while no other command runs

    def list_settled(self):
        self.cluster.until("all nodes are in step", self.cluster.is_in_step)
        return self.cluster.until("key list has a current view", lambda: (event := self.commands.list_versions(is_settled=True))["is_settled"] and event)

    def find_active(self, key, listing):
        return max((row for row in listing["versions"] if row["key"] == key and row["state"] == "active"), key=lambda row: number_of(row["version"]),
                   default=None)

    def await_backup(self, key):
        if not self.commands.follower:
            return self.commands.save()
        self.cluster.until(f"backup follow has saved the newest version of {key}", lambda: self.find_active(key, self.commands.list_versions(key))["in_backup"],
                           look_seconds=0.3)

    def free_earlier_versions(self, key):
        """The safe order: a backup has the newest version, and all files are rewrapped. Returns the versions that may then be destroyed."""
        listing = self.list_settled()
        newest = number_of(self.find_active(key, listing)["version"])
        self.await_backup(key)
        self.commands.rewrap(key)
        return [row["version"] for row in listing["versions"] if row["key"] == key and row["state"] == "old" and number_of(row["version"]) < newest]

    def copy_files(self):
        """Going back leaves out the later versions, so a file that was rewrapped since needs a copy from before the replacement."""
        for path in map(self.commands.find_file, self.commands.secrets):
            shutil.copy(path, path + ".copy")

    def open_secret(self, secret, fallbacks, members):
        path = self.commands.find_file(secret)
        if all(self.commands.unwrap(secret, read(path), Route(member, is_patient=True)) for member in members):
            return "file"

        for suffix in fallbacks:
            if os.path.exists(f"{path}.{suffix}") and self.commands.unwrap(secret, read(f"{path}.{suffix}")):
                os.replace(f"{path}.{suffix}", path)
                return suffix
        return None

    def audit(self, follows_restore=False, members=(None,), follows_going_back=False):
        """Tries every secret, on each of `members`. Then it forgets the lost ones and most others, so that the next audit takes no longer."""
        secrets = list(self.commands.secrets)
        fallbacks = ["earlier", "copy"] if follows_going_back else ["earlier"] * follows_restore
        opened = dict(zip(secrets, run_together(*((self.open_secret, secret, fallbacks, members) for secret in secrets))))
        self.history.add(op="audit", opened=opened, follows_restore=follows_restore, follows_going_back=follows_going_back)
        forgotten = [secret for secret in secrets if not opened[secret]]
        for key in KEYS:
            forgotten += [secret for secret in self.commands.list_secrets(key) if opened[secret]][SECRETS_KEPT:-SECRETS_KEPT]
        self.history.add(op="forget", secrets=forgotten)
        for secret in forgotten:
            del self.commands.secrets[secret]

    def provide_secrets(self):
        """Each key wraps, and has a file."""
        listing = self.list_settled()
        for key in KEYS:
            if not self.find_active(key, listing):
                self.commands.rotate(key)
            if not self.commands.list_secrets(key):
                self.commands.wrap(key, PATIENT)
