"""A stand-in for the stopped node a of a dev cluster. It has that node's port and certificate, fetches true replies from node b, and falsifies them."""
import re
import socket
import ssl
import struct
import threading
import time

from clusters import read

REQUEST, REPLY, HEARTBEAT = 1, 2, 3
# Field numbers of common/messages/craton.proto.
HELLO, STATUS = 10, 60


def encode_number(number):
    data = b""
    while number > 127:
        data += bytes([number & 127 | 128])
        number >>= 7
    return data + bytes([number])


def field(number, value):
    """A protobuf field. Appended to a message, it replaces an earlier number or text."""
    if isinstance(value, int):
        return encode_number(number << 3) + encode_number(value)
    return encode_number(number << 3 | 2) + encode_number(len(value)) + value


def take_number(data):
    size = next(i for i, byte in enumerate(data) if byte < 128) + 1
    return sum((byte & 127) << 7 * i for i, byte in enumerate(data[:size])), data[size:]


def parse(data):
    fields = {}
    while data:
        key, data = take_number(data)
        value, data = take_number(data)
        if key & 7 == 2:
            value, data = data[:value], data[value:]
        fields[key >> 3] = value
    return fields


def amend(message, number, fields):
    """Appends `fields` to the inner message `number`, if `message` has it."""
    outer = parse(message)
    if number in outer:
        outer[number] += fields
    return b"".join(field(*pair) for pair in outer.items())


def send_frame(stream, kind, body=b""):
    stream.write(struct.pack(">IB", len(body) + 1, kind) + body)
    stream.flush()


def receive_frame(stream):
    while True:
        size, kind = struct.unpack(">IB", stream.read(5))
        body = stream.read(size - 1)
        if kind != HEARTBEAT:
            return body


class FalseMember:
    """greet(reply) changes the greeting. answer(fetch) gives any other reply, or None for endless heartbeats; fetch() gets the true one."""

    def __init__(self, folder):
        self.folder = folder
        self.greet = self.answer = None
        self.greetings = 0
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(f"{folder}/a/certificate.pem", f"{folder}/a/key.pem")
        self.tls.load_verify_locations(f"{folder}/authority/certificate.pem")
        self.tls.verify_mode = ssl.CERT_REQUIRED
        self.listener = socket.create_server(self.find_address("a"))
        threading.Thread(target=self.accept_clients, daemon=True).start()

    def find_address(self, name):
        return "127.0.0.1", int(re.search(r"(?m)^tls = .*:(\d+)", read(f"{self.folder}/{name}/cratond.conf"))[1])

    def accept_clients(self):
        while True:
            threading.Thread(target=self.serve_client, args=[self.listener.accept()[0]], daemon=True).start()

    def connect_like(self, client):
        role = "admin" if "craton:admin:" in str(client.getpeercert()) else "client"
        tls = ssl.create_default_context(cafile=f"{self.folder}/authority/certificate.pem")
        tls.check_hostname = False
        tls.verify_flags = ssl.VERIFY_DEFAULT
        tls.load_cert_chain(f"{self.folder}/certificates/{role}.pem", f"{self.folder}/certificates/{role}.key")
        return tls.wrap_socket(socket.create_connection(self.find_address("b")))

    def serve_client(self, connection):
        try:
            with self.tls.wrap_socket(connection, server_side=True) as client, self.connect_like(client) as node:
                for end in client, node:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                with client.makefile("rwb") as down, node.makefile("rwb") as up:
                    self.relay_requests(down, up)
        except (OSError, struct.error):
            pass  # The client has left.

    def relay_requests(self, client, node):
        def fetch():
            send_frame(node, REQUEST, request + field(2, 0))  # without index_min
            return amend(amend(receive_frame(node), HELLO, field(2, b"a")), STATUS, field(1, b"a") + field(2, b"follower"))

        request = receive_frame(client)
        self.greetings += 1
        send_frame(client, REPLY, self.greet(fetch()))
        while True:
            request = receive_frame(client)
            reply = self.answer(fetch)
            while reply is None:
                send_frame(client, HEARTBEAT)
                time.sleep(0.1)
            send_frame(client, REPLY, reply)
