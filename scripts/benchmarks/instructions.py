"""The instructions of one call in the library and in the node, counted by callgrind. The token's module, and all that it calls, is left out.

Both processes run with stopped clocks (callgrind_control.c), so a count does not depend on the host's load. It covers all their threads."""
import contextlib
import glob
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

import tables
from layers import Layers

TOP = os.path.realpath(os.path.join(os.path.dirname(__file__), "../.."))
PRODUCT = ["craton", "cratond", "libcraton-pkcs11.so"]
HARNESS = ["scripts/benchmarks/bench", "scripts/benchmarks/libcallgrind-control.so"]
# The options of meson that decide which code the compiler makes.
BUILD_OPTIONS = ("optimization", "debug", "c_args", "c_link_args", "b_lto", "b_ndebug", "b_pie", "b_sanitize")
# The bench's task, its title, and the calls in a batch.
CALLS = [
    ("random", "32 random bytes", 112),
    ("hmac", "HMAC-SHA256, 64 bytes", 112),
    ("gcm", "AES-GCM, 1 KiB", 112),
    ("ecdsa", "ECDSA P-256", 56),
    ("session-key", "session AES key: created, used once, destroyed", 28),
    ("unwrapped-key", "session AES key: unwrapped, used once, destroyed", 28),
]
TRANSPORTS = {"Unix": "one", "TLS": "one-tls"}  # and their layers
SIDES = ("library", "node")
BATCHES = 2  # after one that fills the caches. The lowest counts: a thread whose wait began before the clocks stopped may still wake once
GROWTH_PERCENT_MAX = 3
IDLE_INSTRUCTIONS_MAX = 1000  # between two profiles, whose commands take some
PATIENCE_SECONDS = 300
POLL_SECONDS = 0.2
# Callgrind counts `rep stosb` and `rep movsb` once for each byte, so memset and memcpy are made to use their loops.
NO_REP_INSTRUCTIONS = "glibc.cpu.x86_rep_stosb_threshold=0x1000000:glibc.cpu.x86_rep_movsb_threshold=0x1000000"
AUDIT_FUNCTION = "sums_add"


class Place(NamedTuple):
    task: str
    transport: str
    side: str


Counts = dict[Place, int]


# ---- comparing

def find_excesses(ours: Counts, theirs: Counts) -> list[str]:
    """A line for each count that is GROWTH_PERCENT_MAX or more above the other build's."""
    return [f"{place.task} over {place.transport}, in the {place.side}: {ours[place]:,} instructions, {100 * ours[place] / other - 100:.1f} % above {other:,}"
            for place, other in theirs.items() if 100 * ours[place] >= (100 + GROWTH_PERCENT_MAX) * other]


def format_table(ours: Counts, theirs: Counts) -> str:
    def format_cell(place: Place) -> str:
        return f"{ours[place]:,}" + (f" ({ours[place] / theirs[place]:.2f} ×)" if theirs else "")
    columns = [(transport, side) for transport in TRANSPORTS for side in SIDES]
    rows = [[title, *(format_cell(Place(task, *column)) for column in columns)] for task, title, _ in CALLS]
    return str(tables.table(["instructions of one call", *(f"{side}, {transport}" for transport, side in columns)], rows))


# ---- builds

def run_quietly(*command: str, environment: dict[str, str] | None = None) -> None:
    done = subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"{done.stdout[-4000:]}bench: failed: {' '.join(command)}")


def build_commit(commit: str, model: str, folder: str) -> str:
    """Builds the product in `folder`, with the compiler and the options of the build `model`. Returns the build folder."""
    with open(os.path.join(model, "meson-info", "intro-buildoptions.json"), encoding="utf-8") as file:
        options = [f"-D{option['name']}={str(value).lower() if isinstance(value, bool) else value}"
                   for option in json.load(file) for value in [option["value"]] if option["name"] in BUILD_OPTIONS]
    with open(os.path.join(model, "compile_commands.json"), encoding="utf-8") as file:
        compiler = json.load(file)[0]["command"].partition(" -")[0]
    archive, build = os.path.join(folder, "sources.tar"), os.path.join(folder, "build")
    run_quietly("git", "-c", "safe.directory=*", "-C", TOP, "archive", "-o", archive, commit)
    run_quietly("tar", "-xf", archive, "-C", folder, "--exclude=tests")
    os.mkdir(os.path.join(folder, "tests"))
    with open(os.path.join(folder, "tests", "meson.build"), "w", encoding="utf-8"):
        pass  # not every release has the option `tests`
    run_quietly("meson", "setup", "-Dwerror=false", *options, build, folder, environment=os.environ | {"CC": compiler})
    run_quietly("ninja", "-C", build, *PRODUCT)
    return build


@contextlib.contextmanager
def provide_product(name: str, model: str) -> Iterator[str]:
    """The build folder of that name, or a temporary one of that commit."""
    if os.path.exists(os.path.join(name, "cratond")):
        yield os.path.abspath(name)
        return
    with tempfile.TemporaryDirectory(prefix="bench-") as folder:
        yield build_commit(name, model, folder)


# ---- counting

class CountedProcess:
    """A program under callgrind. Its standard input and output are a socket, so that a wait for it can time out."""

    def __init__(self, layers: Layers, name: str, command: list[str], environment: dict[str, str]) -> None:
        self.path, self.dumps = layers.path(name), 0
        self.control, their_control = socket.socketpair()
        self.terminal, their_terminal = socket.socketpair()
        environment = os.environ | environment | {"LD_PRELOAD": os.path.join(layers.build, HARNESS[1]), "CALLGRIND_CONTROL_FD": str(their_control.fileno()),
                                                  "GLIBC_TUNABLES": NO_REP_INSTRUCTIONS}
        valgrind = ["valgrind", "--quiet", "--tool=callgrind", "--vgdb=no", "--instr-atstart=no", "--compress-strings=no", "--callgrind-out-file=" + self.path]
        with their_control, their_terminal, open(self.path + ".log", "wb") as log:
            self.process = subprocess.Popen(valgrind + command, env=environment, stdin=their_terminal.fileno(), stdout=their_terminal.fileno(), stderr=log,
                                            pass_fds=[their_control.fileno()])

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.control.close()
        self.terminal.close()

    def fail(self, what: str) -> SystemExit:
        with open(self.path + ".log", encoding="utf-8", errors="replace") as log:
            return SystemExit(f"{log.read()[-4000:]}bench: {os.path.basename(self.path)} under callgrind {what}")

    def exchange(self, link: socket.socket, request: str) -> None:
        """Each request is answered with one byte."""
        link.settimeout(PATIENCE_SECONDS)
        with contextlib.suppress(OSError):
            link.sendall(request.encode())
            if link.recv(1):
                return
        raise self.fail(f"does not answer {request!r}")

    def start_counting(self) -> None:
        self.exchange(self.control, "s")

    def run_calls(self, task: str, calls: int) -> None:
        self.exchange(self.terminal, f"{task} {calls}\n")

    def dump_profile(self) -> tuple[int, str]:
        """The instructions since the last profile, and the text of the new one."""
        self.exchange(self.control, "d")
        self.dumps += 1
        with open(f"{self.path}.{self.dumps}", encoding="utf-8", errors="replace") as file:
            profile = file.read()
        total = re.search(r"^totals: ([1-9]\d*)$", profile, re.M)
        if not total:
            raise self.fail("has counted nothing")
        return int(total[1]), profile

    def is_asleep(self) -> bool:
        """Whether all its threads wait, and none has a child process."""
        try:
            threads = [pathlib.Path(path) for path in glob.glob(f"/proc/{self.process.pid}/task/*")]
            return all((thread / "stat").read_text().rpartition(")")[2].split()[0] == "S" and
                       not any(file.read_text() for file in thread.glob("children")) for thread in threads)
        except OSError:  # a thread has just ended
            return False

    def await_idleness(self) -> None:
        """Work that began before the clocks stopped runs to its end, however long that takes on this host."""
        end = time.monotonic() + PATIENCE_SECONDS
        while not self.is_asleep() or self.dump_profile()[0] > IDLE_INSTRUCTIONS_MAX:
            if time.monotonic() > end:
                raise self.fail("does not become idle")
            time.sleep(POLL_SECONDS)


def start_node(layers: Layers, stack: contextlib.ExitStack) -> CountedProcess:
    """Counting is switched off inside the functions of PKCS#11, which only the token's module has."""
    command = ["--toggle-collect=C_*", "--collect-atstart=yes", layers.product + "/cratond", "-c", layers.path("one", "a", "cratond.conf")]
    node = stack.enter_context(contextlib.closing(CountedProcess(layers, "node", command, {})))
    end = time.monotonic() + PATIENCE_SECONDS
    environment = os.environ | layers.environment("one")
    command = [os.path.join(layers.build, HARNESS[0]), "repeat"]
    while subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode:
        if node.process.poll() is not None or time.monotonic() > end:
            raise node.fail("does not start")
        time.sleep(POLL_SECONDS)
    return node


def count_call(processes: dict[str, CountedProcess], task: str, calls: int) -> dict[str, tuple[int, str]]:
    """For each side, the instructions of one call and the profile of its batch."""
    batches = []
    for _ in range(1 + BATCHES):
        processes["library"].run_calls(task, calls)
        batches.append({side: process.dump_profile() for side, process in processes.items()})
    lowest = {side: min(batch[side] for batch in batches[1:]) for side in processes}
    return {side: (round(total / calls), profile) for side, (total, profile) in lowest.items()}


def count_calls(build: str, product: str) -> tuple[Counts, dict[Place, str]]:
    """The counts and the profiles of the product, with the harness of `build`."""
    found = {}
    with Layers(build, product) as layers, contextlib.ExitStack() as stack:
        environments = {transport: layers.environment(layer) for transport, layer in TRANSPORTS.items()}
        layers.stop("one")
        node = start_node(layers, stack)
        command = [build + "/scripts/benchmarks/bench", "repeat", *(task for task, *_ in CALLS)]
        applications = {}
        for transport, environment in environments.items():  # in turn: the first one makes the keys
            applications[transport] = stack.enter_context(contextlib.closing(CountedProcess(layers, "library-" + transport, command, environment)))
            applications[transport].run_calls(CALLS[0][0], 1)
        for process in (node, *applications.values()):
            process.start_counting()
        node.await_idleness()
        for transport, application in applications.items():
            for task, _, calls in CALLS:
                for side, result in count_call({"library": application, "node": node}, task, calls).items():
                    found[Place(task, transport, side)] = result
    return {place: count for place, (count, _) in found.items()}, {place: profile for place, (_, profile) in found.items()}


def save_profiles(profiles: dict[Place, str], folder: str) -> None:
    os.makedirs(folder, exist_ok=True)
    for place, profile in profiles.items():
        with open(os.path.join(folder, "-".join(place).lower()), "w", encoding="utf-8") as file:
            file.write(profile)


def measure(build: str, subject: str | None, other: str | None, profile_folder: str | None) -> tuple[str, list[str]]:
    """The table of `subject`, or else of `build`, and the counts that exceed those of `other`."""
    if not shutil.which("valgrind"):
        raise SystemExit("bench: there is no valgrind: scripts/install-dependencies instructions")
    run_quietly("ninja", "-C", build, *HARNESS, *([] if subject else PRODUCT))
    with provide_product(subject or build, build) as product:
        ours, profiles = count_calls(build, product)
    if not subject and f"fn={AUDIT_FUNCTION}\n" not in profiles[Place("hmac", "Unix", "node")]:
        raise SystemExit(f"bench: the node has not called {AUDIT_FUNCTION}, so the counts lack the audit's counting of uses")
    if profile_folder:
        save_profiles(profiles, profile_folder)
    theirs: Counts = {}
    if other:
        with provide_product(other, build) as product:
            theirs = count_calls(build, product)[0]
    return format_table(ours, theirs), find_excesses(ours, theirs)
