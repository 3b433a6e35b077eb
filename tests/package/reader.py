"""A user who follows pages of the manual on the hosts of machines.py, with one terminal on each host.

The user has sudo, but no login as root. Only scp is imitated, by the script of that name."""
import re
import shutil
import subprocess

from checks import Untrue, check_contains, until
from events import apply_event
from machines import ENVIRONMENT, HOME
from page import CODE, FINGERPRINT, Step, find_difference, read_sections
from questions import is_announced
from terminal import Terminal

PIN, SO_PIN, NEW_PIN = "123456", "87654321", "24681357"
WAITS_FOR_ADMINISTRATOR = re.compile(r"\bcratond .*\b(join|domain enroll(?! --from))\b")
ADMITS = re.compile(r"craton member (?:add|admit|replace) (\w+)")
# The pages must work with the strictest umask. Exported variables and the current folder last from command to command.
BEFORE = "umask 077\n"
AFTER = '\nstatus=$?; { export -p; echo "cd $PWD"; } >~/.shell; exit $status'


class Reader:
    """A command that ends with the wrong status ends the test.

    Wrong output and unannounced questions are collected in `differences`, so that one run shows them all."""

    def __init__(self, hosts):
        self.hosts, self.terminals, self.differences = hosts, {}, []
        self.stand_ins = {}    # {a host of the page: the host whose root does its work}
        self.tokens = {}    # {host: the folder with the token that its lost disk has left}
        self.pins = {}    # {a pattern of questions: their PIN}, where that is not the usual one
        self.last_terminal = None    # of the command that has ended last

    def answer_question(self, question, command):
        if question.endswith(("(yes/no) ", "Type yes: ")):
            return "yes\n"
        if re.search(r"pass phrase.*: ?$", question):
            return "a pass phrase\n"
        if not question.endswith(": "):
            return None
        if match := re.match(r"Fingerprint that (\w+) shows", question):
            return self.find_shown(match[1], FINGERPRINT)[:17] + "\n"
        if match := re.match(r"Code that (\w+) shows", question):
            return self.find_shown(match[1], CODE) + "\n"
        if question.startswith(("Require a login", "Set a quota", "User who starts", "Is the application a server")):
            return "\n"
        if question.startswith("Keep destroyed keys so that"):    # the previous release's init, in the test `upgrade`
            return "\n"
        if question.endswith("[later]: "):
            return "\n"
        if "PIN" in question:
            return self.find_pin(question, command) + "\n"
        return None

    def find_pin(self, question, command):
        """The PINs that --softhsm has chosen are in files, of which the user keeps a copy. The user has chosen all others."""
        for pattern, pin in self.pins.items():
            if re.search(pattern, question):
                return pin
        if question.startswith("New "):
            return NEW_PIN
        is_officer = "SO PIN" in question or "security officer" in question
        if match := re.search(r"\bcraton-(\w)\b", question + command):
            machine = self.hosts.machines["hsm-" + match[1]]
            files = (disk / f"etc/craton/{match[1]}/token.{'so-pin' if is_officer else 'pin'}" for disk in (machine.disk, *machine.old_disks))
            return next(file for file in files if file.exists()).read_text().strip()
        return SO_PIN if is_officer else PIN

    def find_shown(self, name, pattern):
        return pattern.search(self.terminals[get_host(name)][1].text)[0]

    def start_terminal(self, host, step):
        script = BEFORE + step.command.replace("NODE=a", "NODE=" + host[-1]) + AFTER
        return Terminal(self.hosts[host], script, step.is_root, lambda question: self.answer_question(question, step.command))

    def find_failed(self):
        """A host whose command has ended with the wrong status. A command on another host may be waiting for it."""
        return next((host for host, (step, terminal) in self.terminals.items() if terminal.process.poll() not in (None, step.status)), None)

    def finish_command(self, host):
        step, terminal = self.terminals[host]
        until(step.command + " ends", lambda: terminal.has_ended() or self.find_failed())
        host = self.find_failed() or host
        step, terminal = self.terminals.pop(host)
        status, self.last_terminal = terminal.close(), terminal
        show_command(host, step, terminal.text)
        self.judge_command(host, step, status, terminal.text)
        self.judge_questions(host, step, terminal.questions)
        self.deliver_files(self.hosts[host])

    def judge_command(self, host, step, status, text):
        if status != step.status:
            raise Untrue(f"{host}: {step.command}: status {status}, expected {step.status}")
        if difference := find_difference(step, text.splitlines()):
            self.differences.append(f"{host}: {step.command}: {difference}")

    def judge_questions(self, host, step, questions):
        if step.announcements is None:
            return
        for question in questions:
            if not is_announced(question, step.announcements):
                self.differences.append(f"{host}: {step.command}: the page does not announce the question: {question}")

    def judge_home_folders(self):
        """An archive with a private key must be deleted on both hosts after it was copied."""
        for name, machine in self.hosts.machines.items():
            for archive in (machine.disk / HOME[1:]).glob("*.tar"):
                if b"PRIVATE KEY-----" in archive.read_bytes():
                    self.differences.append(f"{name}: {archive.name} is left in the home folder, and holds a private key")

    def deliver_files(self, machine):
        for folder in machine.get_path("/run/outbox").glob("*"):
            host = re.fullmatch(r"([\w-]+):", folder.name)[1]
            archive = subprocess.run(["tar", "-cC", folder, *(path.name for path in folder.iterdir())], check=True, stdout=subprocess.PIPE).stdout
            subprocess.run(self.hosts[host].wrap_for_operator("tar -x -C ~", is_root=False), env=ENVIRONMENT, input=archive, check=True)
            shutil.rmtree(folder)

    def prepare_host(self, host, step):
        """For a new host of a node the pages refer to the first command of install.md."""
        machine = self.hosts[host]
        has_daemon = any(machine.get_path(prefix + "/sbin/cratond").exists() for prefix in ("/usr", "/usr/local"))
        if host.startswith("hsm-") and "apt-get" not in step.command and not has_daemon:
            machine.run(read_sections("install.md")["A cluster in seven commands"][0].command)
            if host in self.tokens:
                subprocess.run(["cp", "-aT", self.tokens.pop(host), machine.get_path("/var/lib/craton-tokens")], check=True)

    def run_step(self, step):
        """A command that waits for the administrator keeps running until the node is added."""
        if not step.hosts:
            apply_event(self, step.command)
            return
        if step.hosts[0] in self.stand_ins:
            step = Step(**{**vars(step), "hosts": [self.stand_ins[step.hosts[0]]], "is_root": True})
        for host in step.hosts:
            if host in self.terminals:
                self.finish_command(host)
            self.prepare_host(host, step)
            if step.is_repeated:
                until(step.command + " succeeds", lambda: has_result(self.hosts[host], step))
            self.terminals[host] = step, self.start_terminal(host, step)
        if WAITS_FOR_ADMINISTRATOR.search(step.command):
            self.wait_for_codes(step.hosts)
            return
        for host in step.hosts + [get_host(name) for name in ADMITS.findall(step.command)]:
            self.finish_command(host)

    def wait_for_codes(self, hosts):
        for host in hosts:
            terminal = self.terminals[host][1]
            until(host + " shows a code or fingerprint", lambda: CODE.search(terminal.text) or FINGERPRINT.search(terminal.text) or terminal.has_ended())

    def run_steps(self, steps):
        for step in steps:
            self.run_step(step)
        while self.terminals:
            self.finish_command(next(iter(self.terminals)))

    def follow_section(self, page, heading):
        """`page` is a name in today's manual, or the full path of a released page."""
        print(f"\n## {page}: {heading}", flush=True)
        self.run_steps(read_sections(page)[heading])

    def install_cluster(self):
        """Nodes a, b and c, the slot `payments`, and the hosts `admin` and `app`."""
        for heading in ("A cluster in seven commands", "The administrator's machine", "An application's host"):
            self.follow_section("install.md", heading)
        check_contains("the application has only the rights `sign`", self.hosts["app"].try_run(f"CRATON_PIN={PIN} craton key create refused").stdout,
                       "CKR_SESSION_READ_ONLY")

    def let_application_store_keys(self):
        """Gives the client `web` the rights that clients.md names for such a program. This is only for a test's own program:
        a page's commands must work with the rights that the pages give."""
        self.hosts["admin"].run("craton slot access payments --add client:web=all", is_root=False)

    def show_unfinished(self):
        for host, (step, terminal) in self.terminals.items():
            show_command(host, step, terminal.text + "\n(still running)")


def get_host(node):
    return "third" if node == "w" else "hsm-" + node


def has_result(machine, step):
    done = machine.try_run(step.command, step.is_root)
    return done.returncode == step.status and not find_difference(step, done.stdout.splitlines())


def show_command(host, step, text):
    lines = [] if "apt-get" in step.command and "\nE: " not in text else text.split("\n")
    print(f"{host}{'#' if step.is_root else '$'} {step.command.splitlines()[0]}", *("    " + line.split("\r")[-1] for line in lines if line), sep="\n", flush=True)
