"""large_requests.py SOCKET COUNT: sends COUNT requests of 60 MiB to a node at once. Fails unless each one gets a reply."""
import socket
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

REQUEST, REPLY = 1, 2
# Hello, with the protocol 1 and a version, without which a node refuses it.
HELLO = b"\x52\x0a" + b"\x08\x01" + b"\xfa\x05\x050.6.0"
# MemberList, and field 1000, which no node knows, with 60 MiB.
LARGE = b"\xc2\x04\x00" + b"\xc2\x3e\x80\x80\x80\x1e" + bytes(60 << 20)


def call(connection, stream, message):
    connection.sendall(struct.pack(">IB", len(message) + 1, REQUEST))
    connection.sendall(message)
    kind = None
    while kind != REPLY:
        size, kind = struct.unpack(">IB", stream.read(5))
        stream.read(size - 1)


def send_large(_):
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as stream:
        connection.connect(sys.argv[1])
        call(connection, stream, HELLO)
        call(connection, stream, LARGE)


with ThreadPoolExecutor(int(sys.argv[2])) as pool:
    list(pool.map(send_large, range(int(sys.argv[2]))))
