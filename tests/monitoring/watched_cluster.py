"""Three real nodes with an HTTP port each, and tokens that fail when told to."""
import http.client
import os
import pathlib
import re
import shlex
import subprocess
import time

BUILD = pathlib.Path(os.environ["CRATON_BUILD"])
WITH_PRIME_POOL = pathlib.Path(__file__).resolve().parents[1] / "support/with-prime-pool"
NODES = "abc"


def expect(actual, expected):
    assert actual == expected, f"got {actual!r}, expected {expected!r}"


def wait_for(look, is_right=bool):
    """Looks until the answer is right, and returns it. The time limit is for giving up."""
    end = time.monotonic() + 120
    while not is_right(found := look()):
        assert time.monotonic() < end, f"after a long wait still {found!r}"
        time.sleep(0.2)
    return found


def request(address, path, method="GET", **headers):
    """Status, body and headers."""
    connection = http.client.HTTPConnection(address, timeout=120)
    try:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers
    finally:
        connection.close()


class Cluster:
    def __init__(self, folder):
        self.folder, self.environment = folder, dict(os.environ)

    def start(self):
        self.run(WITH_PRIME_POOL, BUILD / "craton", "dev", "start", "--dir", self.folder, "--module", BUILD / "tests/fault/fault-token.so")
        self.dev("stop")
        for node in NODES:
            with open(self.folder / node / "cratond.conf", "a") as file:
                file.write("\n[http]\nlisten = 0\n")
            (self.folder / node / "log").write_text("")
        self.dev("start")
        self.environment.update(word.split("=", 1) for word in shlex.split((self.folder / "env").read_text(), comments=True) if "=" in word)

    def run(self, *command, succeeds=True):
        done = subprocess.run(command, env=self.environment, stdin=subprocess.DEVNULL, capture_output=True)
        assert (done.returncode == 0) == succeeds, done

    def craton(self, *arguments):
        self.run(BUILD / "craton", *arguments)

    def start_craton(self, *arguments):
        return subprocess.Popen([BUILD / "craton", *arguments], env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def dev(self, *arguments):
        self.craton("dev", *arguments, "--dir", self.folder)

    def tool(self, *arguments, pin="CRATON_PIN", succeeds=True):
        self.run("pkcs11-tool", "--module", BUILD / "libcraton-pkcs11.so", "--token-label", "craton", "--login", "--pin", f"env:{pin}", *arguments,
                 succeeds=succeeds)

    def sign(self, succeeds=True):
        self.tool("--sign", "--mechanism", "ECDSA-SHA256", "--id", "01", "--input-file", self.folder / "dev.conf", succeeds=succeeds)

    def set_token(self, node, fault):
        """`fault` as in tests/fault/token/faults.h."""
        (self.folder / node / "shim.new").write_text(fault + "\n")
        (self.folder / node / "shim.new").rename(self.folder / node / "shim.conf")

    def log(self, node):
        return (self.folder / node / "log").read_text()

    def address(self, node):
        return wait_for(lambda: re.findall(r"serving status and metrics address=(\S+)", self.log(node)))[-1]

    def get(self, node, path, method="GET", **headers):
        return request(self.address(node), path, method, **headers)

    def await_reply(self, node, path, status, line):
        wait_for(lambda: self.get(node, path)[:2], lambda found: found == (status, line + "\n"))

    def total(self, series, nodes=NODES):
        """The sum of these nodes' samples that begin with `series`."""
        return sum(float(line.split()[-1]) for node in nodes for line in self.get(node, "/metrics")[1].splitlines() if line.startswith(series))
