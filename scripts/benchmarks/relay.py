"""Sites on one machine. Each is a network namespace, in which the loopback ports of the other sites' nodes lead through a relay that delays.
So a cluster of `craton dev` keeps its addresses. The caller must be allowed to make namespaces (tests/fault/isolation.py)."""
import asyncio
import contextlib
import ctypes
import os
import socket
import subprocess
import threading
import time
from collections.abc import Iterator

CLONE_NEWNET = 0x40000000
READ_SIZE = 1 << 16
libc = ctypes.CDLL(None, use_errno=True)


def check_result(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), "network namespace: " + os.strerror(ctypes.get_errno()))


def open_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def keep_namespace() -> Iterator[None]:
    before = open_namespace()
    try:
        yield
    finally:
        check_result(libc.setns(before, CLONE_NEWNET))
        os.close(before)


class Site:
    def __init__(self) -> None:
        self.distance = 1.0     # a link's round trip is the relay's, times the greater distance of its ends
        self.is_silent = False  # its links hold all data back, and close nothing
        with keep_namespace():
            check_result(libc.unshare(CLONE_NEWNET))
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            self.namespace = open_namespace()

    @contextlib.contextmanager
    def enter(self) -> Iterator[None]:
        """The sockets and processes that this thread makes meanwhile are at this site."""
        with keep_namespace():
            check_result(libc.setns(self.namespace, CLONE_NEWNET))
            yield

    def make_socket(self) -> socket.socket:
        with self.enter():
            return socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)    # with this protocol asyncio sets TCP_NODELAY


class Relay:
    """Runs in a thread until the process ends."""

    def __init__(self, round_trip_seconds: float) -> None:
        self.round_trip_seconds = round_trip_seconds
        self.loop = asyncio.new_event_loop()
        self.connections: set[asyncio.Task | None] = set()  # asyncio itself does not keep them alive
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def link(self, source: Site, target: Site, port: int) -> None:
        """Makes this port of `target` reachable at `source`."""
        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self.connections.add(asyncio.current_task())
            with contextlib.closing(writer), contextlib.suppress(OSError):
                await self.forward(reader, writer, (source, target), port)
            self.connections.remove(asyncio.current_task())
        listener = source.make_socket()
        listener.bind(("127.0.0.1", port))
        asyncio.run_coroutine_threadsafe(asyncio.start_server(accept, sock=listener), self.loop).result()

    def get_round_trip(self, ends: tuple[Site, Site]) -> float:
        return self.round_trip_seconds * max(site.distance for site in ends)

    async def forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, ends: tuple[Site, Site], port: int) -> None:
        await asyncio.sleep(self.get_round_trip(ends))  # TCP's handshake, although the client's connect() has returned at once
        with ends[1].make_socket() as onward:
            onward.setblocking(False)
            await self.loop.sock_connect(onward, ("127.0.0.1", port))
            far_reader, far_writer = await asyncio.open_connection(sock=onward.dup())
        with contextlib.closing(far_writer):
            await asyncio.gather(self.copy(reader, far_writer, ends), self.copy(far_reader, writer, ends), return_exceptions=True)

    async def copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, ends: tuple[Site, Site]) -> None:
        pieces: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
        delivery = asyncio.create_task(self.deliver(pieces, writer, ends))
        with contextlib.suppress(OSError):
            while data := await reader.read(READ_SIZE):
                pieces.put_nowait((time.monotonic() + self.get_round_trip(ends) / 2, data))
        pieces.put_nowait((time.monotonic() + self.get_round_trip(ends) / 2, b""))
        await delivery

    async def deliver(self, pieces: asyncio.Queue[tuple[float, bytes]], writer: asyncio.StreamWriter, ends: tuple[Site, Site]) -> None:
        while True:
            due, data = await pieces.get()
            await asyncio.sleep(due - time.monotonic())
            while any(site.is_silent for site in ends):
                await asyncio.sleep(0.01)
            if not data or writer.is_closing():
                break
            writer.write(data)
        writer.close()
