"""One fault, from its injection until the cluster is sound again, and the checks that follow."""
import os
import random
import re
import signal

import objects
from cluster import QUICK
from clusters import must, read
from cryptoki import Refusal
from faults import DISK_ERRORS, find_files
from hosts import TRAILING_ENTRIES

NOT_FIRED, NO_EFFECT, REPAIRED, UNCHECKED, PERSON, FAILED = OUTCOMES = (
    "not fired", "without effect", "repaired by itself", "wrong verdict", "needed a person", "failed")

# CKR_DEVICE_ERROR, CKR_DEVICE_REMOVED and CKR_TOKEN_NOT_PRESENT: an application that knows only the damaged node may be refused.
NOT_SERVING = (0x30, 0x32, 0xe0)
HASTY = "[timeouts]\nconnect = 200ms\ncommand = 200ms\n[recovery]\nwait = 100ms\n"
RESTARTS_MAX = 3
NOTICED = re.compile(r"state (damaged|repaired)|wrong token result|write failed|(consensus|voting) suspended|not (taken|updated)|token probe started")
REPLACEMENT_NEEDED = re.compile(r"state damaged .*cannot repair.*")
VERDICTS = ("C_Verify", "C_VerifyFinal")    # they carry no bytes, and stay the token's
STUCK_KEY = b"\x5b" * 32    # tests/fault/token/other_key.c


class Trial:
    def __init__(self, hosts, application, injector, fault, seed):
        self.hosts, self.application, self.injector, self.fault = hosts, application, injector, fault
        self.dice = random.Random(seed)
        self.is_idle = self.dice.random() < 0.3 and fault.damage != "write-error"    # changes would often overwrite the damage
        self.place_dice = random.Random(f"{seed} place")    # its use depends on the files' contents
        self.notes, self.restarts, self.needed_person = [], 0, False
        self.backup = f"{hosts.folder}/backup"

    # ---- before the fault

    def choose_victim(self):
        nodes = self.dice.sample(self.hosts.nodes, 3)
        self.victim, *self.others = sorted(nodes, key=lambda node: not find_files(node, self.fault.file))
        if self.fault.target == "tls/*":
            self.hosts.renew_certificate(self.victim)
            self.hosts.passes_verification()    # the node reads the new file once before the damage
        self.leads = self.dice.random() < 0.5
        if self.leads != (self.hosts.leader is self.victim):
            self.hosts.move_leadership(self.victim if self.leads else self.others[0])

        self.hosts.victim = self.victim
        self.notes += [f"node={self.victim.name}", "leader" if self.leads else "follower"]
        self.log_starts = {node: len(read(node.path("log"))) for node in nodes}

    def read_log(self, node):
        return read(node.path("log"))[self.log_starts[node]:]

    def leave_follower_behind(self):
        """It will need a snapshot from the damaged leader."""
        self.notes.append("sends-snapshot")
        self.others[1].end(signal.SIGTERM)
        with self.hosts.connect(self.victim) as session:
            for _ in range(TRAILING_ENTRIES + 8):
                self.application.rename(session, self.application.stored[-1])
        self.hosts.administer("snapshot", self.victim.name)

    def inject(self):
        """Returns whether there was anything to damage."""
        is_killed = self.dice.random() < 0.5 or self.fault.target.endswith(("-wal", "-shm"))    # a clean stop removes these files
        sends_snapshot = self.dice.random() < 0.5 and self.leads and self.fault.file.startswith(("directory", "snapshots"))
        takes_snapshot = self.dice.random() < 0.3 or self.fault.damage == "write-error"
        if self.fault.state == "stopped":
            self.victim.end(signal.SIGKILL if is_killed else signal.SIGTERM)
            self.notes += ["killed"] * is_killed
        elif sends_snapshot:
            self.leave_follower_behind()

        self.key = self.dice.choice([stored for stored in self.application.stored if isinstance(stored, objects.GeneratedAes)])
        details = self.injector.inject(self.fault, self.victim, self.place_dice, self.key.label)
        self.notes.append(details or "nothing to damage")
        if takes_snapshot and self.fault.state == "running":
            self.hosts.administer("snapshot", self.victim.name, timeouts=HASTY, succeeds=None)
        for node in self.hosts.nodes:
            if not node.is_wanted:
                node.start()
        return bool(details)

    # ---- during the fault

    def has_fired(self):
        return self.injector.has_fired(self.fault, self.victim)

    def await_start(self):
        is_ordered = self.fault.is_in_token or self.fault.damage in DISK_ERRORS
        self.hosts.until("the node starts, or meets the fault", lambda: self.victim.has_ended() or (is_ordered and self.has_fired())
                         or re.search("node: ready|state damaged", self.read_log(self.victim)))

    def work_with_token(self):
        """The application knows only the faulty node, so that its calls meet the fault."""
        if self.fault.state == "stopped" and self.has_fired():
            self.injector.lift(self.victim)
            self.recover()
        with self.hosts.connect(self.victim) as session:
            self.application.work(session, self.dice)
            self.application.call_other_functions(session, self.dice, self.fault.target.endswith(("Update", "Final")))
        self.save_backup()

    def work_with_disk(self):
        if self.dice.random() < 0.5:
            self.ask_victim()
        if not self.is_idle:
            with self.hosts.connect(*self.hosts.nodes) as session:
                self.application.rename(session, self.key)
                self.application.work(session, self.dice, kinds=3)
        self.save_backup()

        # Otherwise the node's next start comes before its daily check.
        if self.dice.random() < 0.75 and not self.victim.has_ended():
            self.notes.append("checked")
            self.hosts.administer("cluster", "verify", timeouts=QUICK, succeeds=None)

    def ask_victim(self):
        """The damaged node may refuse, but it must give no wrong reply."""
        try:
            with self.hosts.connect(self.victim, timeouts=HASTY) as session:
                self.application.check(session, "on the damaged node", NOT_SERVING)
        except Refusal as refusal:
            must(refusal.code in NOT_SERVING, f"application error: {refusal}, on the damaged node")
        except SystemExit:    # the slot has no token
            pass

    def save_backup(self):
        self.hosts.administer("backup", "save", self.backup, "--force", first=self.victim)

    # ---- after the fault

    def follow_advice(self, message):
        self.needed_person = True
        self.notes.append(f"message={message!r}")
        if not self.fault.is_in_token:
            name = re.sub(r"-wal|-shm|/\*.*", "", self.fault.file)
            must(re.search(rf"state/{name}\b|file `?{name}\b", message), "unclear message: it does not name the file")
            must(re.search(r"`cratond? \S", message), "unclear message: it names no command")

        self.log_starts[self.victim] = len(read(self.victim.path("log")))
        if "craton member replace" in message:
            self.hosts.replace(self.victim)
        else:
            self.victim.start()

    def restart_victim(self):
        """Like the service manager, which leaves the status EX_CONFIG to a person."""
        status = self.victim.process.returncode
        self.restarts += 1
        must(status >= 0 and self.restarts <= RESTARTS_MAX + 1, f"no recovery: the node ends with status {status}: {self.victim.last_words()}")
        if status == os.EX_CONFIG or self.restarts == RESTARTS_MAX:
            self.follow_advice(self.victim.last_words(1))
        else:
            self.victim.start()

    def is_recovered(self):
        log = self.read_log(self.victim)
        last_events = {part: event for event, part in re.findall(r"state (damaged|repaired) part=(\S+)", log.rpartition("node: ready")[2])}
        if self.victim.has_ended():
            self.restart_victim()
        elif advice := REPLACEMENT_NEEDED.search(log):
            self.follow_advice(advice[0])
        elif "damaged" not in last_events.values():
            return self.hosts.is_settled()
        return False

    def recover(self):
        self.hosts.until("the cluster is sound again", self.is_recovered)

    def check_node(self, node):
        with self.hosts.connect(node) as session:
            self.application.check(session, f"on node {node.name}")

    def expose_hidden_damage(self):
        """A start and a whole pass read what the node's memory has hidden. So no damage is left when the next fault comes."""
        self.victim.is_wanted = False
        self.victim.end(signal.SIGTERM)
        must(self.victim.process.returncode >= 0, f"no recovery: the node crashes at its stop: {self.victim.last_words()}")
        self.victim.start()
        self.recover()
        if not self.hosts.passes_verification():
            self.recover()
            self.hosts.administer("cluster", "verify")

    def judge(self):
        for node in self.others:
            must("state damaged" not in self.read_log(node), f"second node harmed: {node.name} reports damage")

        is_stuck = self.fault.target == "C_GenerateKey" and any(result == objects.encrypt_text(STUCK_KEY) for _, result in self.application.results)
        wrong = self.application.take_wrong_results() + ["GenerateKey"] * is_stuck
        is_verdict = self.fault.target in VERDICTS and self.has_fired() and wrong == ["Verify"]
        must(not wrong or is_verdict, f"wrong result: {', '.join(wrong)}")
        self.notes += [f"wrong={name}" for name in wrong]

        if self.needed_person:
            return PERSON
        if not self.has_fired():
            return NOT_FIRED
        if wrong:
            return UNCHECKED
        if self.restarts or NOTICED.search(self.read_log(self.victim)):
            return REPAIRED
        must(self.fault.target != "tls/*" or find_files(self.victim, "tls/*"), "lost key: the node has dropped its renewed certificate in silence")
        return NO_EFFECT

    def carry_out(self):
        """Returns the outcome. Raises Trouble or Refusal if a promise is broken."""
        self.choose_victim()
        if not self.inject():
            self.hosts.settle()
            return NOT_FIRED

        if self.fault.state == "stopped":
            self.await_start()
        if self.fault.is_in_token:
            self.work_with_token()
        else:
            self.work_with_disk()
        self.injector.lift(self.victim)
        self.recover()

        self.check_node(self.others[0])
        if self.has_fired():
            self.check_remaining_copies()
        return self.judge()

    def check_remaining_copies(self):
        self.check_node(self.others[1])
        with self.hosts.restore(self.backup) as session:
            self.application.check(session, "in the backup")
        if self.fault.is_in_token:
            self.check_node(self.victim)    # its cache may hold another key than the seal
        self.expose_hidden_damage()
        self.check_node(self.victim)
