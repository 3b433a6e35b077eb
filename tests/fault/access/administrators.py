"""Administrators who take acts through their life, each act in a slot of its own. Their commands are recorded in the history that rules.py describes."""
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import re
import subprocess
import threading
import time

from cluster import PATIENCE_SECONDS, Trouble, read, read_json, run, until, write
from network import CLIENTS
from rules import ACCESS, DONE, GRANTED, KINDS, PIN, REFUSED, REMOVAL, UNKNOWN, WAITS
from world import now_us

APPROVERS = ["alice", "bob", "carol", "dave"]
OTHERS = {"erin": "admin:erin", "twin": "admin:bob"}  # the twin has an approver's name, but another key
IDENTITIES = {name: "admin:" + name for name in APPROVERS} | OTHERS
WORKERS = 3
PAUSE_SECONDS_MAX = 0.15
NEW_PIN = "pin-after-the-reset"
WAITING = re.compile(r"act (\d+) waits for approval")
REFUSAL = re.compile(r"does not wait|no act \d+ waits|not an approver|no slot|CKR_SLOT_ID_INVALID")


def run_together(*jobs):
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        return [future.result() for future in [pool.submit(*job) for job in jobs]]


def read_outcome(done):
    if done.returncode == 0:
        return {"outcome": DONE}
    if waiting := WAITING.search(done.stderr):
        return {"outcome": WAITS, "id": int(waiting[1])}
    return {"outcome": REFUSED if REFUSAL.search(done.stderr) else UNKNOWN, "said": done.stderr.strip()}


class Administrators:
    """The clients of world.py."""

    def __init__(self, cluster, folder, required):
        self.cluster, self.folder, self.required = cluster, folder, required
        self.environment = {**os.environ, "CRATON_NEW_PIN": NEW_PIN, **{name: cluster.environment[name] for name in ("CRATON_PIN", "CRATON_SO_PIN")}}
        self.file, self.lock, self.events = open(folder + "/history.jsonl", "w", buffering=1), threading.Lock(), []
        self.kinds, self.done_kinds, self.futures = {}, set(), []  # kinds: of each slot's act

    def sizes(self):
        return len(self.events)

    def until_called(self, before):
        self.cluster.until("a command has ended since the fault began", lambda: self.check_workers() or len(self.events) > before)

    def has_done_each_kind(self):
        return self.check_workers() or self.done_kinds == set(KINDS)

    def record(self, **event):
        with self.lock:
            self.file.write(json.dumps(event) + "\n")
            self.events.append(event)
        return event

    # ---- settings

    def find_conf(self, admin, member):
        return f"{self.folder}/{admin}/{member or 'all'}.conf"

    def write_confs(self, admin):
        """One for all members, and one for each alone. A command gives up soon, so that many have an unknown outcome."""
        sections = re.split(r"(?m)^(?=\[)", read(f"{self.folder}/{admin}/admin.conf"))
        for member in None, *self.cluster.names:
            kept = [text for text in sections if not (member and text.startswith("[member ")) or text.startswith(f"[member {member}]")]
            write(self.find_conf(admin, member), "".join(kept) + "[members]\nlearn = no\n[timeouts]\ncommand = 1s\n")

    def switch_on(self):
        cluster = self.cluster
        as_root = [cluster.craton, "-c", cluster.conf_of_all()]
        cluster.until("the version gate is open", lambda: all(status.get("level", 0) >= 4 for status in cluster.statuses()))
        cluster.until("the members have announced their addresses",
                      lambda: all(member["client_address"] for member in read_json([*as_root, "member", "list", "--json"])["members"]))
        for admin, identity in IDENTITIES.items():
            run([*as_root, "certificate", "issue", identity, "--authority", cluster.folder, "--output", f"{self.folder}/{admin}"])
            self.write_confs(admin)
        for admin in APPROVERS:
            run([*as_root, "approver", "add", admin, "--certificate", f"{self.folder}/{admin}/admin-{admin}.pem"])
        cluster.set("approvals", str(self.required))
        self.record(op="begin", required=self.required, approvers=APPROVERS)

    # ---- commands

    def run_command(self, admin, member, *words):
        done = subprocess.run([*self.cluster.network.inside(CLIENTS), self.cluster.craton, "-c", self.find_conf(admin, member), *map(str, words)],
                              env=self.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode not in (0, 1):
            raise Trouble(f"craton {' '.join(map(str, words))}: status {done.returncode}: {done.stderr.strip()}")
        return done

    def give_command(self, admin, member, words, **facts):
        began = now_us()
        outcome = read_outcome(self.run_command(admin, member, *words))
        return self.record(admin=admin, member=member, began=began, ended=now_us(), **facts | outcome)

    def observe_effects(self):
        """Through each node alone. A PIN is tried by changing it to itself, which is no act."""
        for number, member in enumerate(self.cluster.names):
            listing = read_json([self.cluster.craton, "-c", f"{self.cluster.folder}/{member}/alone.conf", "slot", "list", "--json"])
            access = {slot["label"]: slot["allowed"] for slot in listing["slots"]}
            for slot, kind in self.kinds.items():
                if kind != PIN:
                    self.record(op="observe", slot=slot, member=member, is_in_effect=slot not in access if kind == REMOVAL else GRANTED in access[slot])
            for slot in [slot for slot, kind in self.kinds.items() if kind == PIN][number::len(self.cluster.names)]:
                output = run([self.cluster.craton, "-c", f"{self.cluster.folder}/{member}/alone.conf", "slot", "pin", slot], succeeds=None,
                             env=self.environment | {"CRATON_PIN": NEW_PIN})
                if "has a new user PIN" not in output and "CKR_PIN_INCORRECT" not in output:
                    raise Trouble(f"craton slot pin {slot}: {output}")
                self.record(op="observe", slot=slot, member=member, is_in_effect="CKR_PIN_INCORRECT" not in output)

    # ---- the workers

    def work(self, worker, dice, is_over):
        for number in itertools.count():
            if is_over.is_set():
                return
            Act(self, f"act-{worker}-{number}", KINDS[(worker + number) % len(KINDS)], dice).play()

    def check_workers(self):
        for future in self.futures:
            if future.done():
                future.result()

    @contextlib.contextmanager
    def working(self, seed):
        """Commands are given meanwhile, and all have ended afterwards."""
        is_over = threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(WORKERS)
        self.futures = [pool.submit(self.work, worker, random.Random(f"{seed}/{worker}"), is_over) for worker in range(WORKERS)]
        try:
            yield
        finally:
            is_over.set()
        pool.shutdown()
        self.check_workers()


class Act:
    """One act: too few votes, then enough, then a repetition after its use."""

    def __init__(self, administrators, slot, kind, dice):
        self.administrators, self.slot, self.kind, self.dice = administrators, slot, kind, dice
        self.asker = dice.choice(list(IDENTITIES))
        self.voters = dice.sample([name for name in APPROVERS if name != self.asker], administrators.required - (self.asker in APPROVERS))
        self.ids = {}  # the act that waits for each administrator who has asked
        self.words = {
            ACCESS: ["slot", "access", slot, "--allow", GRANTED, "--yes"],
            PIN: ["slot", "pin", slot, "--reset"],
            REMOVAL: ["slot", "remove", slot, "--yes"],
        }[kind]

    def choose_member(self):
        return self.dice.choice([None, *self.administrators.cluster.names])

    def insist(self, command, *arguments):
        """Repeats the command until its outcome is known."""
        def attempt():
            time.sleep(self.dice.uniform(0, PAUSE_SECONDS_MAX))
            return command(self.choose_member(), *arguments)
        return until(f"a command about {self.slot} has a known outcome", attempt, lambda event: event["outcome"] != UNKNOWN, limit_seconds=PATIENCE_SECONDS)

    def race(self, *commands):
        """At the same time, through different members."""
        members = self.dice.sample(self.administrators.cluster.names, len(commands))
        run_together(*((command, member, admin) for (command, admin), member in zip(commands, members)))

    # ---- commands

    def create_slot(self, _member):
        """The command continues an interrupted creation only with the same settings file. With another it would make a second slot."""
        done = self.administrators.run_command(self.asker, None, "slot", "create", "--label", self.slot, "--allow", "none")
        return {"outcome": UNKNOWN if done.returncode else DONE, "said": done.stderr}

    def request(self, member, admin):
        event = self.administrators.give_command(admin, member, self.words, op="request", slot=self.slot)
        if event["outcome"] == WAITS:
            self.ids[admin] = max(event["id"], self.ids.get(admin, 0))
        if event["outcome"] == DONE:
            self.administrators.done_kinds.add(self.kind)
        return event

    def decide(self, op, member, admin, asker, *options):
        if asker not in self.ids:
            return {"outcome": REFUSED}
        return self.administrators.give_command(admin, member, ["approve", self.ids[asker], *options], op=op, slot=self.slot, id=self.ids[asker])

    def vote(self, member, admin):
        return self.decide("vote", member, admin, self.asker, "--yes")

    def withdraw(self, member, admin, asker=None):
        return self.decide("withdraw", member, admin, asker or self.asker, "--withdraw")

    def take_back(self, member):
        return self.administrators.give_command(self.asker, member, ["slot", "access", self.slot, "--allow", "none"], op="take-back", slot=self.slot)

    # ---- the last vote, and what follows it

    def give_last_vote(self):
        self.insist(self.vote, self.voters[-1])

    def repeat_twice(self):
        self.insist(self.vote, self.voters[-1])
        self.race((self.request, self.asker), (self.request, self.asker))

    def race_vote(self):
        self.race((self.vote, self.voters[-1]), (self.request, self.asker), (self.request, self.asker))

    def withdraw_approved(self):
        self.insist(self.vote, self.voters[-1])
        self.insist(self.withdraw, self.dice.choice([self.asker, self.voters[0]]))

    def race_withdrawal(self):
        self.insist(self.vote, self.voters[-1])
        self.race((self.withdraw, self.dice.choice([self.asker, self.voters[0]])), (self.request, self.asker))

    def borrow_approval(self):
        self.insist(self.vote, self.voters[-1])
        self.insist(self.request, self.dice.choice([name for name in IDENTITIES if name != self.asker]))

    def play(self):
        self.insist(self.create_slot)
        self.administrators.kinds[self.slot] = self.kind
        self.administrators.record(op="create", slot=self.slot, kind=self.kind)
        self.insist(self.request, self.asker)
        for voter in *self.voters[:-1], self.dice.choice([self.asker, *self.voters[:-1], *OTHERS]):  # the last of these adds no vote
            self.insist(self.vote, voter)
        self.insist(self.request, self.asker)
        self.dice.choice([self.give_last_vote, self.repeat_twice, self.repeat_twice, self.race_vote, self.withdraw_approved, self.race_withdrawal,
                          self.borrow_approval])()
        self.insist(self.request, self.asker)
        if self.kind == ACCESS:
            self.insist(self.take_back)
        self.insist(self.request, self.asker)
        for asker in list(self.ids):  # only 16 acts of an administrator may wait
            self.insist(self.withdraw, asker, asker)
