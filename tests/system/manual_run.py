"""A page of the manual, followed by an operator on the cluster of manual_cluster.py while an application signs and makes keys.

Needs CRATON_BUILD, the build folder, and network namespaces."""
import os
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(HERE + "/../fault")

from hosts import Hosts  # noqa: E402
from isolation import run_apart  # noqa: E402
from manual_cluster import FOUNDERS, FURTHER, PIN, SO_PIN, SOURCES, happen, set_up, show_logs, until  # noqa: E402
from manual_page import FINGERPRINT, Terminal, Untrue, compare  # noqa: E402

BUILD = os.path.realpath(os.environ.get("CRATON_BUILD") or SOURCES + "/build")
PAUSE_SECONDS = int(os.environ.get("LOAD_PAUSE_MS", 0)) / 1000    # after each signature, as in keys.c


class Application:
    """Signs all the time, and makes a key now and then, in one process and session (teller.c). It uses the last key that it made, or the first one
    where the others may be lost."""

    def __init__(self, hosts, settings="[timeouts]\ncommand = 60s\n", keeps_first=False):
        with open(hosts.path("app", "etc", "craton.conf"), "a") as file:
            file.write(settings)
        self.keeps_first = keeps_first
        environment = {**hosts.environment(), "CRATON_MODULE": BUILD + "/libcraton-pkcs11.so", "CRATON_SLOT_LABEL": "payments", "CRATON_PIN": PIN}
        self.process = subprocess.Popen(hosts.inside("app") + [BUILD + "/tests/system/teller"], env=environment, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.calls, self.longest, self.failure, self.is_over = {"sign": 0, "make": 0}, 0, None, False
        if self.process.stdout.readline() != "ready\n":
            raise Untrue("the application does not start")
        self.call("make", "key-0")
        self.thread = threading.Thread(target=self.work, daemon=True)
        self.thread.start()

    def call(self, word, label):
        began = time.monotonic()
        self.process.stdin.write("%s %s\n" % (word, label))
        self.process.stdin.flush()
        rv = self.process.stdout.readline().split(" ")[0]
        self.longest = max(self.longest, time.monotonic() - began)
        self.calls[word] += 1
        if rv != "0x0":
            self.failure = self.failure or "call %d of the application: %s %s: %s" % (sum(self.calls.values()), word, label, rv or "it ended")

    def work(self):
        while not self.is_over and not self.failure:
            for _ in range(20):
                self.call("sign", "key-%d" % (0 if self.keeps_first else self.calls["make"] - 1))
                time.sleep(PAUSE_SECONDS)
            self.call("make", "key-%d" % self.calls["make"])

    def check(self):
        """How much it has done; an error of any call is the test's."""
        if self.failure:
            raise Untrue(self.failure)
        longest, self.longest = self.longest, 0
        return "%d signatures, %d keys, longest call %.1f s" % (*self.calls.values(), longest)

    def end(self):
        self.is_over = True
        self.thread.join()
        self.process.stdin.close()
        self.process.wait()
        return self.check()


class Operator:
    """Follows the page, with one terminal for each host."""

    def __init__(self, hosts, application):
        self.hosts, self.application, self.terminals = hosts, application, {}

    def answer(self, question):
        if "Fingerprint" in question and question.endswith(": "):
            return self.read_fingerprint()
        if "PIN" in question and question.endswith(": "):
            return SO_PIN if "SO PIN" in question else PIN
        return "yes" if question.endswith(("(yes/no) ", "Type yes: ")) else None

    def read_fingerprint(self):
        """The beginning of what another host shows on its terminal."""
        def find():
            shown = (FINGERPRINT.search(terminal.text) for _, terminal in list(self.terminals.values()))
            return next((match.group()[:17] for match in shown if match), None)
        return until("a host shows the fingerprint of its token's transport key", find)

    def follow(self, heading, steps):
        print("\n## " + heading, flush=True)
        for step in steps:
            if step.host is None:
                happen(self.hosts, step.command)
                continue
            self.finish(step.host)
            self.hosts.switch_on(step.host)
            self.terminals[step.host] = step, self.start(step)
            if not step.is_background:
                self.finish(step.host)
        for host in list(self.terminals):
            self.finish(host)
        print("ok: %s (the application: %s)" % (heading, self.application.check()), flush=True)

    def start(self, step):
        return Terminal(self.hosts.inside(step.host) + ["bash", "-c", step.command], self.hosts.environment(), self.answer)

    def judge(self, step, status, lines):
        compare(step, status, lines)

    def finish(self, host):
        """The command that runs on this host's terminal."""
        if host not in self.terminals:
            return
        step, terminal = self.terminals[host]
        until("%s ends" % step.command, lambda: terminal.process.poll() is not None or self.find_failed())
        failed = self.find_failed() or host
        step, terminal = self.terminals.pop(failed)
        status, lines = terminal.end()
        print("%s$ %s\n%s" % (failed, step.command, "".join(line + "\n" for line in lines)), end="", flush=True)
        self.judge(step, status, lines)

    def find_failed(self):
        """A host whose command has ended as it should not: another one may wait for it in vain."""
        return next((host for host, (step, terminal) in self.terminals.items() if terminal.process.poll() not in (None, step.status)), None)


def run_on_hosts(purpose, task):
    """task(hosts) on hosts of its own, where a cluster serves; the exit status."""
    def work(why_not):
        if why_not is not None:
            print("skipped: the manual's commands for %s: this system permits no network namespaces (%s)" % (purpose, why_not))
            return 77
        with tempfile.TemporaryDirectory(prefix="craton-%s-" % purpose) as folder:
            hosts = Hosts(folder, BUILD, SOURCES, ["hsm-" + name for name in FOUNDERS + FURTHER] + ["admin", "app"])
            try:
                set_up(hosts)
                task(hosts)
            except Exception as trouble:
                print("FAILED: %s" % trouble)
                show_logs(hosts)
                return 1
            finally:
                for host in hosts.addresses:
                    hosts.switch_off(host)
        return 0
    return run_apart(work)
