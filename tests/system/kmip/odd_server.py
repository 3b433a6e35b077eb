"""A KMIP server on the loopback with the habits of other products, as a source for `craton-kmip import`. It only hands objects out."""
import socket
import ssl
import threading

import ttlv
from ttlv import DATE, ENUMERATION, INTEGER, TEXT, Refused, field, structure

OPERATION_NAMES = {number: name for name, number in ttlv.OPERATIONS.items()}
AUTHENTICATION_FAILED, INVALID_MESSAGE, OPERATION_NOT_SUPPORTED = 3, 4, 5


def encode_key(value, *more):
    """The fields of a reply to Get."""
    block = ttlv.key_block(ttlv.RAW, value, field("CryptographicAlgorithm", ENUMERATION, ttlv.AES), field("CryptographicLength", INTEGER, 8 * len(value)))
    return field("ObjectType", ENUMERATION, ttlv.SYMMETRIC_KEY) + structure("SymmetricKey", block, *more)


def name_of(attribute):
    return ttlv.decode(attribute)[0]["AttributeName"]


class OddServer:
    """It speaks one version, and gives an object's State and "x-shy" only by name. Locate ignores filters."""

    def __init__(self, certificate, key, clients):
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate, key)
        self.context.load_verify_locations(clients)
        self.context.verify_mode = ssl.CERT_REQUIRED

        self.objects, self.operations, self.replies = {}, [], []
        self.minor, self.cap, self.obeys_offset, self.keeps_connection, self.password = 2, 3, True, True, None
        self.edit_reply = lambda _operation, _payload, reply: reply

        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept_all, daemon=True).start()

    def add(self, uid, content, *attributes, state=ttlv.ACTIVE):
        """Get is refused for an object without `content`."""
        self.objects[uid] = content, (ttlv.attribute("State", ENUMERATION, state), *attributes)

    def accept_all(self):
        while True:
            plain = self.listener.accept()[0]
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            try:
                with self.context.wrap_socket(plain, server_side=True) as connection, connection.makefile("rb") as stream:
                    while head := stream.read(8):
                        connection.sendall(self.answer(ttlv.decode(head + stream.read(int.from_bytes(head[4:], "big")))[0]))
                        if not self.keeps_connection:
                            break
            except OSError:
                pass  # the client has refused the certificate, or was killed

    def answer(self, request):
        item = request["BatchItem"]
        operation, payload = OPERATION_NAMES[item["Operation"]], item["RequestPayload"]
        self.operations.append(operation)
        try:
            self.check_header(operation, request["RequestHeader"])
            result = field("ResultStatus", ENUMERATION, 0) + structure("ResponsePayload", self.perform(operation, payload))
        except Refused as refusal:
            result = field("ResultStatus", ENUMERATION, 1) + field("ResultReason", ENUMERATION, refusal.reason) + field("ResultMessage", TEXT, refusal.message)

        header = structure("ResponseHeader", ttlv.version(self.minor), field("TimeStamp", DATE, 0), field("BatchCount", INTEGER, 1))
        self.replies.append(structure("ResponseMessage", header, structure("BatchItem", field("Operation", ENUMERATION, item["Operation"]), result)))
        return self.edit_reply(operation, payload, self.replies[-1])

    def check_header(self, operation, header):
        passwords = [each["Credential"]["CredentialValue"]["Password"] for each in header.all("Authentication")]
        if self.password and passwords != [self.password]:
            raise Refused(operation, AUTHENTICATION_FAILED, "wrong password")
        if header["ProtocolVersion"]["ProtocolVersionMinor"] != self.minor:
            raise Refused(operation, INVALID_MESSAGE, "wrong version")

    def perform(self, operation, payload):
        if operation == "Locate":
            offset = sum(payload.all("OffsetItems")) if self.obeys_offset else 0
            return b"".join(map(ttlv.identifier, list(self.objects)[offset:offset + self.cap]))
        if operation not in ("Get", "GetAttributes", "GetAttributeList"):
            raise Refused(operation, OPERATION_NOT_SUPPORTED, "")

        uid = payload["UniqueIdentifier"]
        if uid not in self.objects:
            raise Refused(operation, ttlv.ITEM_NOT_FOUND, "no such object")
        return ttlv.identifier(uid) + self.describe(operation, payload.all("AttributeName"), *self.objects[uid])

    def describe(self, operation, names, content, attributes):
        if operation == "GetAttributeList":
            return b"".join(field("AttributeName", TEXT, name_of(each)) for each in attributes[1:])
        if operation == "GetAttributes" and names:
            return b"".join(each for each in attributes if name_of(each) in names)
        if operation == "GetAttributes":
            return b"".join(each for each in attributes[1:] if name_of(each) != "x-shy")
        if not content:
            raise Refused(operation, ttlv.PERMISSION_DENIED, "not for you\n\x1b[2J")
        return content
