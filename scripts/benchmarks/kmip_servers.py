"""craton-kmip beside PyKMIP's server, through one client that costs little: it encodes its requests before the clock runs, and checks the replies after."""
import contextlib
import os
import random
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import tables
from layers import Layers, processor_us

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/system/kmip"))
import ttlv  # noqa: E402
from clusters import read, reserve_port, until, write  # noqa: E402
from servers import Server  # noqa: E402

FEW, MANY = 100, 100_000
SECONDS = 0.5
REQUESTS_PER_TURN = 20  # of each connection, between two readings of the clock
FILL_CONNECTIONS, FILL_BATCH = 8, 10
MINOR = 2
Item = tuple[str, bytes]
# PyKMIP 0.10 does not close its database sessions. With SQLAlchemy 2 they use up the pool of connections, and a request then hangs for 30 seconds.
# The script below starts the server with pooling off, as it is by default in SQLAlchemy 1.
PYKMIP_SERVER = """
import functools, sqlalchemy
from kmip.services.server.server import main
sqlalchemy.create_engine = functools.partial(sqlalchemy.create_engine, poolclass=sqlalchemy.pool.NullPool)
main()
"""


class PyKmipServer:
    """With the TLS files of a craton-kmip, its database on the nodes' disk, and no log below errors."""

    def __init__(self, folder: str, other: Server):
        if not shutil.which("pykmip-server"):
            raise SystemExit("bench: there is no pykmip-server: scripts/install-dependencies kmip")
        self.folder, self.files, self.reservation = folder, other.files, reserve_port()
        self.port = self.reservation.getsockname()[1]
        os.makedirs(f"{folder}/policies")

        # Debian 13's PyKMIP swaps the paths of the certificate and the key, so one file holds both.
        both = f"{folder}/server.pem"
        write(both, read(self.files.ca) + read(other.path("server.key")))
        write(f"{folder}/server.conf", f"[server]\nhostname = 127.0.0.1\nport = {self.port}\ncertificate_path = {both}\n"
              f"key_path = {both}\nca_path = {self.files.certificate}\nauth_suite = TLS1.2\npolicy_path = {folder}/policies\n"
              f"logging_level = ERROR\ndatabase_path = {folder}/keys.db\n")

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def start(self) -> None:
        self.process = subprocess.Popen(["/usr/bin/python3", "-c", PYKMIP_SERVER, "-f", f"{self.folder}/server.conf", "-l", f"{self.folder}/log"],
                                        env=os.environ | {"PYTHONWARNINGS": "ignore"}, start_new_session=True)
        until("PyKMIP's server listens", self.is_listening)

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)  # with its helper processes
        self.process.wait()


def register(name: str, value: bytes) -> Item:
    return ttlv.register_key(value, ttlv.aes_attributes(), ttlv.named(name))


def locate(name: str) -> Item:
    return ttlv.locate(ttlv.of_type(ttlv.SYMMETRIC_KEY), ttlv.named(name))


class Target:
    """A server with keys. Both kinds get TLS 1.2, which is PyKMIP's highest."""

    def __init__(self, server: Any):
        self.server, self.context = server, ttlv.make_tls_context(server.files, ssl.TLSVersion.TLSv1_2)
        self.keys: list[tuple[str, str, bytes]] = []  # name, identifier, value

    @contextlib.contextmanager
    def connect(self, count: int) -> Iterator[list[ttlv.Connection]]:
        with contextlib.ExitStack() as stack:
            yield [stack.enter_context(ttlv.Connection(self.context, self.server.port, MINOR)) for _ in range(count)]

    def fill(self, count: int) -> "Target":
        new = [(f"key-{number}", os.urandom(32)) for number in range(count)]
        batches = [new[at:at + FILL_BATCH] for at in range(0, count, FILL_BATCH)]
        with self.connect(FILL_CONNECTIONS) as connections:
            for at in range(0, len(batches), len(connections)):
                turn = list(zip(connections, batches[at:at + len(connections)]))
                for kmip, batch in turn:
                    kmip.begin(*(register(*key) for key in batch))
                for kmip, batch in turn:
                    self.keys += [(name, payload["UniqueIdentifier"], value) for (name, value), payload in zip(batch, kmip.end())]
        return self

    # A task gives a request, and a check of its reply.

    def draw_get(self) -> tuple[Item, Callable[[ttlv.Field], bool]]:
        _, uid, value = random.choice(self.keys)
        return ttlv.act("Get", uid), lambda payload: ttlv.read_material(payload) == value

    def draw_register(self) -> tuple[Item, Callable[[ttlv.Field], bool]]:
        return register(os.urandom(8).hex(), os.urandom(32)), lambda payload: bool(payload["UniqueIdentifier"])

    def draw_locate(self) -> tuple[Item, Callable[[ttlv.Field], bool]]:
        name, uid, _ = random.choice(self.keys)
        return locate(name), lambda payload: payload.all("UniqueIdentifier") == [uid]

    def draw_absent(self) -> tuple[Item, Callable[[ttlv.Field], bool]]:
        return locate(os.urandom(8).hex()), lambda payload: not payload.all("UniqueIdentifier")

    def measure(self, draw: Callable, connection_count: int = 1) -> dict[str, float]:
        """Requests per second, and the share of that time in which the server's own process ran."""
        seconds, count, before = 0.0, 0, processor_us([self.server.process.pid])[0]
        with self.connect(connection_count) as connections:
            while seconds < SECONDS:
                drawn = [draw(self) for _ in range(REQUESTS_PER_TURN * connection_count)]
                messages = [ttlv.request(MINOR, [item]) for item, _ in drawn]
                began = time.perf_counter()
                replies = exchange(connections, messages)
                seconds, count = seconds + time.perf_counter() - began, count + len(replies)
                for (item, is_right), message, reply in zip(drawn, messages, replies):
                    ttlv.must(is_right(ttlv.read_payloads(reply, message, [item], MINOR)[0]), f"a wrong reply to {item[0]}")
        return {"rate": count / seconds, "busy": (processor_us([self.server.process.pid])[0] - before) / 1e6 / seconds}


def exchange(connections: list[ttlv.Connection], messages: list[bytes]) -> list[bytes]:
    """With one request under way on each connection."""
    replies = []
    for number in range(len(messages) + len(connections)):
        kmip = connections[number % len(connections)]
        if number >= len(connections):
            replies.append(kmip.receive())
        if number < len(messages):
            kmip.socket.sendall(messages[number])
    return replies


def start_target(stack: contextlib.ExitStack, server: Any, key_count: int) -> Target:
    server.start()
    stack.callback(server.kill)
    return Target(server).fill(key_count)


def start_craton(stack: contextlib.ExitStack, layers: Layers, name: str, nodes: int, key_count: int) -> Target:
    layers.start(name, nodes, "--transport", "tls")
    environment = layers.cluster(name).read_environment()
    return start_target(stack, Server(layers.path(f"{name}-server"), layers.product, environment["CRATON_CONF"], environment["CRATON_PIN"]), key_count)


def compare_servers(layers: Layers, rounds: int) -> str:
    def measure_round(draw: Callable, connections: int) -> dict[str, float]:
        ours, theirs = craton.measure(draw, connections), pykmip.measure(draw, connections)
        return {"ours": ours["rate"], "theirs": theirs["rate"], "ratio": ours["rate"] / theirs["rate"], "busy": theirs["busy"]}

    def measure_row(title: str, draw: Callable, connections: int) -> list[str]:
        found = tables.medians([measure_round(draw, connections) for _ in range(rounds)])
        return [title, str(connections), tables.rate(found["ours"]), tables.rate(found["theirs"]), tables.ratio(found["ratio"]), f"{100 * found['busy']:.0f} %"]
    with contextlib.ExitStack() as stack:
        craton = start_craton(stack, layers, "kmip", 3, FEW)
        pykmip = start_target(stack, PyKmipServer(layers.path("pykmip"), craton.server), FEW)
        rows = [measure_row("Get", Target.draw_get, 1), measure_row("Get", Target.draw_get, 4),
                measure_row("Register", Target.draw_register, 1), measure_row("Register", Target.draw_register, 4)]
    layers.destroy("kmip")
    return tables.table(["AES-256", "connections", "craton-kmip, three nodes", "PyKMIP", "craton-kmip / PyKMIP", "PyKMIP's processor time"], rows)


def compare_sizes(layers: Layers, rounds: int) -> str:
    def measure_round(draw: Callable) -> dict[str, float]:
        few_us, many_us = (1e6 / target.measure(draw)["rate"] for target in targets)
        return {"few": few_us, "many": many_us, "ratio": many_us / few_us}

    def measure_row(title: str, draw: Callable) -> list[str]:
        found = tables.medians([measure_round(draw) for _ in range(rounds)])
        return [title, tables.duration(found["few"]), tables.duration(found["many"]), tables.ratio(found["ratio"])]
    with contextlib.ExitStack() as stack:
        targets = [start_craton(stack, layers, f"kmip-{count}", 1, count) for count in (FEW, MANY)]
        rows = [measure_row("Locate of a random key's name", Target.draw_locate), measure_row("Locate of an unknown name", Target.draw_absent)]
    return tables.table(["one node, one connection", f"among {FEW} keys", f"among {MANY:,}", "ratio"], rows)


def compare_builds(ours: Layers, theirs: Layers, rounds: int) -> str:
    """Each build has its own server, library and three nodes. The builds take turns in going first."""
    def measure_round(draw: Callable, connections: int, order: list[str]) -> dict[str, float]:
        rates = {name: targets[name].measure(draw, connections)["rate"] for name in order}
        return rates | {"ratio": rates["ours"] / rates["theirs"]}

    def measure_row(title: str, draw: Callable, connections: int) -> list[str]:
        found = tables.medians([measure_round(draw, connections, sorted(targets, reverse=number % 2 == 1)) for number in range(rounds)])
        return [title, str(connections), tables.rate(found["ours"]), tables.rate(found["theirs"]), tables.ratio(found["ratio"])]

    with contextlib.ExitStack() as stack:
        targets = {"ours": start_craton(stack, ours, "kmip", 3, FEW), "theirs": start_craton(stack, theirs, "kmip", 3, FEW)}
        rows = [measure_row(title, draw, connections) for title, draw in (("Get", Target.draw_get), ("Register", Target.draw_register))
                for connections in (1, 4)]
    return tables.table(["AES-256", "connections", "this build", "the other", "ratio"], rows)


def measure(layers: Layers, rounds: int) -> str:
    return compare_servers(layers, rounds) + "\n" + compare_sizes(layers, rounds)
