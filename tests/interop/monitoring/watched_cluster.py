"""Three real nodes with an HTTP port each, and tokens that fail when told to."""
import os
import pathlib
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from clusters import DevCluster, run, until  # noqa: E402

BUILD = pathlib.Path(os.environ["CRATON_BUILD"])  # clusters.py has set it
NODES = "abc"


def expect(actual, expected):
    assert actual == expected, f"got {actual!r}, expected {expected!r}"


def wait_for(look, is_right=bool):
    return until("the right answer", look, is_right, pause_seconds=0.2)


class Cluster(DevCluster):
    def __init__(self, folder):
        super().__init__(folder, BUILD)
        self.environment = dict(os.environ)

    def start(self, *options, nodes=NODES):
        self.create("--module", BUILD / "tests/fault/fault-token.so", *options)
        for node in nodes:
            with open(self.folder / node / "cratond.conf", "a") as file:
                file.write("\n[http]\nlisten = 0\n")
            (self.folder / node / "log").write_text("")
        self.dev("start")
        self.environment.update(self.read_environment())

    def craton(self, *arguments):
        run([BUILD / "craton", *arguments], env=self.environment)

    def start_craton(self, *arguments):
        return subprocess.Popen([BUILD / "craton", *arguments], env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def tool(self, *arguments, pin="CRATON_PIN", succeeds=True):
        run(["pkcs11-tool", "--module", BUILD / "libcraton-pkcs11.so", "--token-label", "craton", "--login", "--pin", f"env:{pin}", *arguments],
            succeeds, env=self.environment)

    def sign(self, succeeds=True):
        self.tool("--sign", "--mechanism", "ECDSA-SHA256", "--id", "01", "--input-file", self.folder / "dev.conf", succeeds=succeeds)

    def await_reply(self, node, path, status, line):
        wait_for(lambda: self.get(node, path)[:2], lambda found: found == (status, line + "\n"))

    def total(self, series, nodes=NODES):
        """The sum of these nodes' samples that begin with `series`."""
        return sum(float(line.split()[-1]) for node in nodes for line in self.get(node, "/metrics")[1].splitlines() if line.startswith(series))
