"""Real clusters for the Python tests and the bench: a `craton dev` folder, an application that takes commands, and the one way to wait."""
import collections
import http.client
import json
import os
import re
import shlex
import socket
import subprocess
import time

# The limit of every wait that is expected to end. It only ends a test that has failed. The scripts set PATIENCE_FACTOR for builds with a sanitizer.
PATIENCE_SECONDS = 120 * int(os.environ.get("PATIENCE_FACTOR", 1))
TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SUPPORT = f"{TOP}/tests/support"
WITH_PRIME_POOL = f"{SUPPORT}/with-prime-pool"
# The programs under test. The scripts that a test starts find the same folder in their environment.
BUILD = os.path.realpath(os.environ.setdefault("CRATON_BUILD", f"{TOP}/build"))


class Trouble(Exception):
    """The product does something else than the test expects."""


def must(is_so, what):
    if not is_so:
        raise Trouble(what)


def until(what, look, is_right=bool, *, pause_seconds=0.05, sleep=time.sleep, limit_seconds=PATIENCE_SECONDS, explain="last seen: {!r}".format):
    """Repeats look() until its result is right, and returns that result. explain(last result) ends the message of a timeout."""
    end = time.monotonic() + limit_seconds
    while not is_right(found := look()):
        if time.monotonic() > end:
            raise Trouble(f"waited {limit_seconds} s for this: {what}; {explain(found)}")
        sleep(pause_seconds)
    return found


def read(path):
    with open(path, errors="replace") as file:
        return file.read()


def write(path, text):
    """Atomically: a reader sees the old or the new text."""
    with open(f"{path}.new", "w") as file:
        file.write(text)
    os.chmod(f"{path}.new", 0o600)
    os.rename(f"{path}.new", path)


def run(command, succeeds=True, **more):
    """The command's stdout and stderr. With `succeeds` false it has to fail; with None it may do either."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", **more)
    must(succeeds in (None, done.returncode == 0), f"{' '.join(map(str, command))}: status {done.returncode}: {done.stdout.strip()}")
    return done.stdout


def read_json(command, succeeds=True):
    """What the command prints on stdout, parsed. A warning on stderr, such as that of a member out of contact, is no part of it."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    outcome = f"{' '.join(map(str, command))}: status {done.returncode}: {done.stdout.strip()} {done.stderr.strip()}"
    must(succeeds in (None, done.returncode == 0), outcome)
    try:
        result = json.loads(done.stdout)
    except ValueError:
        raise Trouble(f"no JSON from {outcome}") from None
    must(not (isinstance(result, dict) and "exit_status" in result), f"no result from {outcome}")
    return result


def request(address, path, method="GET", **headers):
    """Status, body and headers of an HTTP reply."""
    connection = http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path, headers=headers)
        reply = connection.getresponse()
        return reply.status, reply.read().decode(), reply.headers
    finally:
        connection.close()


def reserve_port(port=0):
    """A socket that keeps this port of the loopback, or a free one, from other tests. reserved_port.h has the method."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", port))
    return holder


class DevCluster:
    """The cluster in a folder of `craton dev`, with the programs of `build`. Its nodes are named by their letters."""

    def __init__(self, folder, build):
        self.folder, self.build = folder, build

    def dev(self, *words, wrapper=(), **how):
        """Runs `craton dev WORDS`; `how` as for run."""
        return run([*wrapper, f"{self.build}/craton", "dev", *map(str, words), "--dir", self.folder], **how)

    def create(self, *options):
        """Founds the cluster and leaves it stopped, so that the test can change the settings or run the nodes itself."""
        try:
            self.dev("start", *options, wrapper=[WITH_PRIME_POOL])
        except Trouble:
            self.dev("stop", succeeds=None)
            raise
        self.dev("stop")

    def destroy(self, **how):
        """Also a cluster that is incomplete or absent."""
        self.dev("destroy", succeeds=None, **how)

    def list_nodes(self):
        """The nodes as `craton dev status` reports them."""
        return read_json([f"{self.build}/craton", "dev", "status", "--json", "--dir", self.folder], succeeds=None)["nodes"]

    def reserve_ports(self):
        """Sockets that keep the nodes' ports while the supervisor does not run."""
        return [reserve_port(int(port)) for port in re.findall(r"(?m)^(?:peer|client)_port = (\d+)", read(f"{self.folder}/dev.conf"))]

    def read_environment(self):
        """The variables for an application."""
        return dict(word.split("=", 1) for word in shlex.split(read(f"{self.folder}/env"), comments=True) if "=" in word)

    def write_application_conf(self, path, names, more=""):
        """A craton.conf that knows only these members."""
        sections = re.split(r"(?m)^(?=\[)", read(f"{self.folder}/craton.conf"))
        kept = [text for text in sections if not text.startswith("[member ") or text[len("[member "):text.index("]")] in names]
        write(path, "".join(kept) + "\n[members]\nlearn = no\n" + more)

    def start_teller(self, *names, seconds=PATIENCE_SECONDS, wrapper=()):
        """An application that has logged in and knows only these members. Each of its calls goes on trying for `seconds`."""
        path = f"{self.folder}/teller-{''.join(names)}-{seconds}.conf"
        self.write_application_conf(path, names, f"\n[timeouts]\ncommand = {seconds}s\n")
        return Teller([*wrapper, f"{self.build}/tests/support/programs/teller"], {**os.environ, **self.read_environment(), "CRATON_CONF": path})

    def set_token(self, name, fault):
        """`fault` as in tests/fault/token/faults.h."""
        write(f"{self.folder}/{name}/shim.conf", fault + "\n")

    def log(self, name):
        return read(f"{self.folder}/{name}/log")

    def address(self, name):
        """The address of the node's HTTP port, once it has one."""
        return until(f"node {name} serves HTTP", lambda: re.findall(r"serving status and metrics address=(\S+)", self.log(name)))[-1]

    def get(self, name, path, method="GET", **headers):
        return request(self.address(name), path, method, **headers)


Reply = collections.namedtuple("Reply", "ok rv began_us ended_us result")


class Teller:
    """A process of tests/support/programs/teller.c, which lists the commands."""

    def __init__(self, command, environment):
        self.process = subprocess.Popen(command, env=environment, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        must(self.process.stdout.readline() == "ready\n", "the application does not start")

    def begin(self, *words):
        try:
            print(*words, file=self.process.stdin, flush=True)
        except BrokenPipeError:
            raise Trouble("the application has ended") from None

    def end(self):
        """The reply to the oldest command that has none yet."""
        line = self.process.stdout.readline()
        must(line, "the application has ended")
        rv, began_us, ended_us, result = line.split()
        return Reply(rv == "0x0", rv, int(began_us), int(ended_us), result)

    def tell(self, *words):
        self.begin(*words)
        return self.end()

    def must(self, *words):
        reply = self.tell(*words)
        must(reply.ok, f"{' '.join(words)}: {reply.rv}")
        return reply

    def count(self, label):
        """The number of private keys with this label."""
        return int(self.must("count", label).result)
