"""A folder in which one set of programs runs the cases, and the record of what a script could have seen of them."""
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from clusters import PATIENCE_SECONDS, DevCluster, Trouble, read, request, reserve_port, until  # noqa: E402

SOFTHSM = os.environ.get("CRATON_SOFTHSM", "/usr/lib/softhsm/libsofthsm2.so")
# Scripts compare the values of these fields and labels, so the values count as well. They do not depend on timing.
FIXED_FIELDS = re.compile(r"(member|ok|usable|levels\.\w+|keys\[\]|requirements\[\]\.(name|result)|findings\[\]\.check|.*\.(duty|process|protection_level))$")
FIXED_LABELS = {"state", "duty", "reason", "certificate", "le"}
# Commands with one of these words print a JSON document on each line.
PRINT_LINES = {"audit", "follow", "join"}


def describe_json(value, path=""):
    kinds = {dict: "an object", list: "an array", str: "a string", int: "an integer", float: "a fraction", bool: "a boolean", type(None): "null"}
    facts = {f"field {path or '.'} is {kinds[type(value)]}"}
    if isinstance(value, dict):
        return facts.union(*(describe_json(inner, f"{path}.{name}".lstrip(".")) for name, inner in value.items()))
    if isinstance(value, list):
        return facts.union(*(describe_json(inner, path + "[]") for inner in value))
    return facts | {f"field {path} has the value {json.dumps(value)}"} if FIXED_FIELDS.match(path) else facts


def describe_metrics(text):
    facts = {f"metric {name} is a {kind}" for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M)}
    for name, labels in re.findall(r"^(\w+)(\{.*\}|) ", text, re.M):
        labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels))
        facts.add(f"metric {name} has the labels ({', '.join(sorted(labels))})")
        facts |= {f"metric {name} has {label}={value}" for label, value in labels.items() if label in FIXED_LABELS}
    return facts


class Invocation:
    """A command line that runs. Its stderr, and its stdout unless that is a pipe, go to files."""

    def __init__(self, world, line, stdin=subprocess.DEVNULL, stdout=None, env=(), wrapper=()):
        if world.is_closed:
            raise Trouble("the test was stopped")
        self.world, self.line = world, line
        self.words = [word.format(**world.names) for word in shlex.split(line)]
        self.base = f"{world.folder}/output/{len(world.invocations)}"
        with open(self.base + ".out", "w") as out, open(self.base + ".err", "w") as err:
            self.process = subprocess.Popen([*wrapper, world.find_program(self.words), *self.words[1:]], stdin=stdin, stdout=stdout or out, stderr=err,
                                            cwd=world.folder, env={**world.env, **dict(env)}, start_new_session=True, umask=0o077)
        world.invocations.append(self)

    def read(self, suffix):
        return read(self.base + suffix)

    def await_text(self, pattern):
        def find_text():
            has_ended = self.process.poll() is not None
            found = re.search(pattern, self.read(".err"))
            if has_ended and not found:
                raise Trouble(f"{self.line} has ended without saying {pattern}: {self.read('.err')}")
            return found
        return self.world.await_true(f"{self.line} says {pattern}", find_text)

    def wait(self):
        try:
            return self.process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise Trouble(f"{self.line} does not end: {self.read('.err')}") from None

    def record(self, is_success=True, when=""):
        """`is_success` is checked for the release only. It keeps a case from failing in both worlds for a mistake of its own."""
        code, world = self.wait(), self.world
        case = self.line + (when and f" ({when})")
        if world.is_reference and is_success != (code == 0):
            world.mistakes.append(f"{case}: the release exits with {code}: {self.read('.err')[-400:]}")
        facts = {f"exits with {code}"}
        if "--json" in self.words and (text := self.read(".out").replace(world.folder, "{here}")):
            documents = text.splitlines() if PRINT_LINES.intersection(self.words) else [text]
            facts = facts.union(*(describe_json(json.loads(document)) for document in documents))
        world.record(case, facts)
        world.errors[case] = self.read(".err")[-400:]
        world.covered.add(f"{self.words[0]} exits with {code}")
        if code == 0:
            world.covered |= self.list_items()
        return self.read(".out")

    def list_items(self):
        program, line = self.words[0], " ".join(self.words) + " "
        command = max((name for name in self.world.release.commands[program] if f" {name} " in line), key=len, default="")
        options = ["--help"] if "--help" in self.words and program == "craton" else [""] + [word for word in self.words if word.startswith("-")]
        return {" ".join(filter(None, (program, command, option))) for option in options}


class World:
    """`build` has the programs that run. `release` is the one whose cases they run."""

    def __init__(self, title, release, folder, build):
        self.title, self.release, self.folder, self.build = title, release, folder, build
        self.is_reference, self.is_closed = build == release.build, False
        self.facts, self.errors, self.covered, self.mistakes = {}, {}, set(), []
        self.invocations, self.holders, self.detached, self.servers = [], [], [], []
        self.names = {"here": folder, "softhsm": SOFTHSM, "library": build + "/libcraton-pkcs11.so"}
        self.env = {"HOME": folder, "LC_ALL": "C", **{name: os.environ[name] for name in ("PATH", "LD_PRELOAD", "TMPDIR") if name in os.environ}}
        os.makedirs(folder + "/output", 0o700)

    def find_program(self, words):
        return f"{self.build}/{words[0]}" if words[0] in self.release.commands else words[0]

    def record(self, case, facts):
        if case in self.facts:
            raise Trouble(f"two cases are called {case}")
        self.facts[case] = facts
        self.covered |= {"JSON field " + found[1] for fact in facts if (found := re.match(r"field (?:.*\.)?(\w+) is", fact))}
        self.covered |= {"metric " + fact.split()[1] for fact in facts if fact.startswith("metric ")}

    def start(self, line, **how):
        return Invocation(self, line, **how)

    def succeed(self, line, when="", **how):
        return self.start(line, **how).record(True, when)

    def fail(self, line, when="", **how):
        return self.start(line, **how).record(False, when)

    def decline(self, line, when, **how):
        """A case for options that cannot succeed here. They count as covered, because an unknown option would have another exit code."""
        invocation = self.start(line, **how)
        invocation.record(False, when)
        self.covered |= invocation.list_items()

    def prepare(self, line, **how):
        """Runs a command that is no case."""
        invocation = self.start(line, **how)
        if invocation.wait():
            raise Trouble(f"{line}: {invocation.read('.err')}")
        return invocation.read(".out")

    def await_true(self, what, condition):
        return until(what, condition, pause_seconds=0.1)

    def await_output(self, line, pattern="", code=0):
        """Repeats a command until the cluster has reached a state. Returns that invocation, which can be recorded."""
        def run_once():
            invocation = self.start(line)
            return code in (invocation.wait(), None) and re.search(pattern, invocation.read(".out")) and invocation
        try:
            return self.await_true(f"{line} exits with {code} and says {pattern}", run_once)
        except Trouble as failure:
            raise Trouble(f"{failure}; it says: {self.invocations[-1].read('.out')}{self.invocations[-1].read('.err')}") from None

    def fetch(self, port, path, accept="*/*"):
        try:
            status, body, headers = request(f"127.0.0.1:{port}", path, Accept=accept)
            return status, headers["Content-Type"], body
        except ConnectionRefusedError:
            return None, None, ""

    def reserve_port(self):
        self.holders.append(reserve_port())
        return self.holders[-1].getsockname()[1]

    def read(self, name):
        return read(f"{self.folder}/{name}")

    def write(self, name, text):
        with open(os.open(f"{self.folder}/{name}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            file.write(text)

    def close(self):
        self.is_closed = True
        for invocation in self.invocations:
            if invocation.process.poll() is None:
                os.killpg(invocation.process.pid, signal.SIGKILL)
                invocation.process.wait()
        for pid in self.detached:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for name in self.servers:
            subprocess.run([self.build + "/cratond", "standalone", "--dir", name, "--stop", "--force"], cwd=self.folder, env=self.env,
                           stdin=subprocess.DEVNULL, capture_output=True, check=False)
        DevCluster(self.folder + "/dev", self.build).destroy(env=self.env)
