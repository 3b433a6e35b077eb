"""The operator's commands. Each is recorded in the history that promises.py describes."""
import contextlib
import itertools
import json
import os
import re
import signal
import subprocess
import threading
import time

from backups import Backups
from cluster import PATIENCE_SECONDS, Trouble, read, run, write
from network import CLIENTS
from promises import number_of
from world import now_us

NEW_KEY, EXISTING_KEY = KEYS = "master", "existing"
WARNING = re.compile(r"majority|out of date")
DENIAL = re.compile(r"no (master )?key")
POLL_SECONDS = 0.001
KILLS_AT_FILES = "rewrap", "save"  # the others are killed at a change of a key


class History:
    def __init__(self, path):
        self.path, self.file, self.lock, self.count = path, open(path, "w", buffering=1), threading.Lock(), 0

    def add(self, **event):
        event = {"began": now_us(), "ended": now_us(), **event}
        with self.lock:
            self.file.write(json.dumps(event) + "\n")
            self.count += "status" in event
        return event


class Route:
    """How a command reaches the cluster, and how it ends.

    member: the only one that it knows; None: all. is_patient: it waits for a majority, and has to succeed. as_admin: `list` and `show` need no PIN.
    kill_at: it is killed at this change of a key or file. is_cut_off: the member has no majority, and knows that."""

    def __init__(self, member=None, is_patient=False, as_admin=False, kill_at=0, is_cut_off=False):
        self.member, self.is_patient, self.as_admin, self.kill_at, self.is_cut_off = member, is_patient, as_admin, kill_at, is_cut_off


PATIENT = Route(is_patient=True)


def read_stamp(path):
    with contextlib.suppress(FileNotFoundError):
        status = os.stat(path)
        return status.st_size, status.st_mtime_ns


def read_version(text):
    return text.split()[1]


class Commands:
    """`programs` is the folder with craton and the library."""

    def __init__(self, cluster, folder, programs):
        self.cluster, self.folder, self.craton = cluster, folder, programs + "/craton"
        self.history = History(folder + "/history.jsonl")
        self.backups = Backups(folder, self.history)
        self.environment = {**os.environ, "CRATON_PIN": cluster.environment["CRATON_PIN"], "CRATON_MODULE": programs + "/libcraton-pkcs11.so"}
        self.environment.pop("CRATON_ADMIN_CONF", None)
        self.secrets, self.counter, self.follower, self.follower_lock = {}, itertools.count(1), None, threading.Lock()  # secrets: the key of each
        for name in ("routes", "escrow", *KEYS):
            os.mkdir(f"{folder}/{name}")
        for member, is_patient, identity in itertools.product([None, *cluster.names], (False, True), ("craton", "admin")):
            self.write_conf(member, is_patient, identity)
        run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=escrow", "-addext", "basicConstraints=CA:FALSE",
             "-keyout", "escrow.key", "-out", "escrow.pem"], cwd=folder)

    def find_conf(self, member, is_patient, identity):
        return f"{self.folder}/routes/{identity}-{member or 'all'}-{'patient' if is_patient else 'hasty'}.conf"

    def write_conf(self, member, is_patient, identity):
        sections = re.split(r"(?m)^(?=\[)", read(f"{self.cluster.folder}/{identity}.conf"))
        kept = [text for text in sections if not (member and text.startswith("[member ")) or text.startswith(f"[member {member}]")]
        seconds = PATIENCE_SECONDS if is_patient else 1
        write(self.find_conf(member, is_patient, identity),
              "".join(kept) + f"[members]\nlearn = no\n[timeouts]\ncommand = {seconds}s\n[recovery]\nwait = {seconds * is_patient}s\n")

    def find_file(self, secret):
        return f"{self.folder}/{self.secrets[secret]}/{secret}"

    # ---- running

    def prepare(self, op, route):
        """The words before the command's own, and its environment."""
        words, environment = self.cluster.network.inside(CLIENTS), dict(self.environment)
        environment["CRATON_CONF"] = self.find_conf(route.member, route.is_patient, "craton")
        if route.as_admin or op in ("save", "follow"):
            environment["CRATON_ADMIN_CONF"] = self.find_conf(route.member, route.is_patient, "admin")
        if route.kill_at and op in KILLS_AT_FILES:
            words += [self.cluster.build + "/tests/support/kill-at", str(route.kill_at)]
        return words, environment

    def run_until_change(self, words, number, **how):
        """Kills the command as soon as a node has applied so many changes, its own or another command's. Each one is a write to the directory."""
        paths = [f"{self.cluster.folder}/{name}/state/directory.db-wal" for name in self.cluster.names]
        stamps = {path: {read_stamp(path)} for path in paths}
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, **how) as process:
            while process.poll() is None and max(map(len, stamps.values())) <= number:
                time.sleep(POLL_SECONDS)
                for path in paths:
                    stamps[path].add(read_stamp(path))
            process.kill()
            output, errors = process.communicate()
        return subprocess.CompletedProcess(words, process.returncode, output, errors)

    @contextlib.contextmanager
    def record(self, op, key, route, *words, text="", may_fail=False):
        """Runs the command, and yields its event and its output. The body adds to the event."""
        before, environment = self.prepare(op, route)
        how = {"env": environment, "cwd": self.folder, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        began = now_us()
        if route.kill_at and op not in KILLS_AT_FILES:
            done = self.run_until_change([*before, self.craton, *words], route.kill_at, **how)
        else:
            done = subprocess.run([*before, self.craton, *words], input=text, **how)
        status = -signal.SIGKILL if done.returncode == 128 + signal.SIGKILL else done.returncode
        event = {"op": op, "key": key, "began": began, "ended": now_us(), "member": route.member, "status": status, "said": done.stderr.strip(),
                 "warned": bool(WARNING.search(done.stderr)), "is_cut_off": route.is_cut_off}
        self.backups.collect()
        yield event, done.stdout
        self.history.add(**event)
        allowed = [0] + [1] * (may_fail or not route.is_patient) + [-signal.SIGKILL] * bool(route.kill_at)
        if status not in allowed:
            raise Trouble(f"craton {' '.join(words)}: status {status}: {event['said']}")

    def use_stock_program(self, *words):
        before, environment = self.prepare("labels", PATIENT)
        return run([*before, "pkcs11-tool", "--module", environment["CRATON_MODULE"], "--login", "--pin", "env:CRATON_PIN", *words], env=environment)

    # ---- keys

    def make_version(self, op, key, route, *words):
        with self.record(op, key, route, "key", op, key, "--json", *words) as (event, output):
            if event["status"] == 0:
                fields = json.loads(output)
                event.update(version=fields["id"], in_backup=fields.get("in_backup"), renames=op == "create")
        return event.get("version")

    def create_keys(self):
        """The existing key is as release 0.3.0 made it."""
        self.make_version("create", NEW_KEY, PATIENT, "--mechanisms", "aes-gcm")
        self.use_stock_program("--keygen", "--key-type", "AES:32", "--sensitive", "--private", "--usage-decrypt", "--label", EXISTING_KEY,
                               "--id", "636b00000001" + os.urandom(10).hex())

    def rotate(self, key, route=PATIENT, wants_escrow=False):
        return self.make_version("rotate", key, route, "--yes", "--escrow", *(["escrow.pem", "--folder", "escrow"] if wants_escrow else ["none"]))

    def set_period(self, key, period):
        with self.record("set", key, PATIENT, "key", "set", key, "--rotate-after", period):
            pass

    def rotate_due(self, key, present):
        """Returns the successor of the version `present`, or None if the command has made none."""
        with self.record("due", key, PATIENT, "key", "rotate", key, "--due", "--json", may_fail=True) as (event, output):
            row = json.loads(output).get("keys", [{}])[0]
            if event["status"] == 1 and row.get("result") != "waiting":
                raise Trouble(f"craton key rotate {key} --due has failed: {event['said']}")
            if row.get("result") == "rotated":
                event.update(op="rotate", version=row["id"], in_backup=False, due_version=present)
        return event.get("version")

    def convert(self, key, route=PATIENT):
        with self.record("convert", key, route, "key", "convert", key):
            pass

    def destroy(self, key, version, route=PATIENT):
        with self.record("destroy", key, route, "key", "destroy", key, "--version", str(number_of(version)), "--yes", "--force") as (event, _):
            event["version"] = version

    def list_versions(self, key=None, route=PATIENT, is_settled=False):
        """`key list`, or `key show` of one key. Returns the event."""
        op = "show" if key else "list"
        with self.record(op, key, route, "key", op, *([key] if key else []), "--json") as (event, output):
            rows = json.loads(output)["versions" if key else "keys"] if event["status"] == 0 else []
            event["versions"] = [{"key": row["label"], "version": row["id"], "state": row["state"], "in_backup": row.get("in_backup")} for row in rows]
            event["is_settled"] = is_settled and not event["warned"]
        return event

    def count_labels(self):
        began, listing = now_us(), self.use_stock_program("--list-objects", "--type", "secrkey")
        for key in KEYS:
            self.history.add(op="labels", began=began, key=key, count=len(re.findall(rf"(?m)^ *label: *{key}$", listing)))

    # ---- secrets, each of which is its own name

    def wrap(self, key, route=PATIENT):
        secret = f"secret-{next(self.counter)}"
        with self.record("wrap", key, route, "key", "wrap", key, text=secret) as (event, output):
            if event["status"] == 0:
                event.update(secret=secret, version=read_version(output))
        if event["status"] == 0:
            write(f"{self.folder}/{key}/{secret}", output)
            self.secrets[secret] = key
        return secret

    def list_secrets(self, key):
        return [secret for secret, its_key in list(self.secrets.items()) if its_key == key]

    def rewrap(self, key, route=PATIENT):
        files = {secret: self.find_file(secret) for secret in self.list_secrets(key)}
        with self.record("rewrap", key, route, "key", "rewrap", key, *files.values()) as (event, _):
            event["files"] = {secret: read_version(read(path)) for secret, path in files.items()}

    def unwrap(self, secret, text, route=PATIENT, member_has=False):
        with self.record("unwrap", self.secrets[secret], route, "key", "unwrap", self.secrets[secret], text=text, may_fail=True) as (event, output):
            event.update(secret=secret, version=read_version(text), opened=event["status"] == 0 and output == secret, member_has=member_has,
                         denied=bool(DENIAL.search(event["said"])))
        return event["opened"]

    # ---- backups

    def save(self, route=PATIENT):
        with self.record("save", None, route, "backup", "save", f"{self.backups.saved}/{next(self.counter)}.backup"):
            pass

    def set_follower(self, is_wanted, how=signal.SIGKILL):
        """Starts `backup follow`, or ends it with this signal. It may not have ended by itself."""
        with self.follower_lock:
            if self.follower and self.follower.poll() is not None:
                raise Trouble(f"backup follow ended by itself, status {self.follower.returncode}: {read(self.folder + '/follow.log')[-600:]}")
            if self.follower and not is_wanted:
                self.follower.send_signal(how)
                self.follower.wait(PATIENCE_SECONDS)
                self.follower = None
            elif is_wanted and not self.follower:
                before, environment = self.prepare("follow", Route())
                with open(self.folder + "/follow.log", "a") as log:
                    self.follower = subprocess.Popen([*before, self.craton, "backup", "follow", self.backups.followed], env=environment,
                                                     stdin=subprocess.DEVNULL, stdout=log, stderr=log)
