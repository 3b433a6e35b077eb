"""A small KMIP client that shares no code with the product. It is as strict about a reply as the strictest real client.

Requests are built as bytes, field by field, so that a test can send just what a real client sends. The numbers are those of KMIP 1.4, section 9.1."""
import collections
import os
import socket
import ssl
import struct
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from clusters import PATIENCE_SECONDS, Trouble, must  # noqa: E402

TAGS = {name: 0x420000 + number for name, number in dict(
    Attribute=0x08, AttributeIndex=0x09, AttributeName=0x0A, AttributeValue=0x0B, Authentication=0x0C, BatchCount=0x0D, BatchErrorContinuationOption=0x0E,
    BatchItem=0x0F, BatchOrderOption=0x10, BlockCipherMode=0x11, CompromiseOccurrenceDate=0x21, Credential=0x23, CredentialType=0x24, CredentialValue=0x25,
    CryptographicAlgorithm=0x28, CryptographicLength=0x2A, CryptographicParameters=0x2B, DigestValue=0x35, HashingAlgorithm=0x38, IVCounterNonce=0x3D,
    KeyBlock=0x40, KeyCompressionType=0x41, KeyFormatType=0x42, KeyMaterial=0x43, KeyValue=0x45, MaximumItems=0x4F, MaximumResponseSize=0x50, NameType=0x54,
    NameValue=0x55, ObjectType=0x57, Operation=0x5C, PaddingMethod=0x5F, ProtocolVersion=0x69, ProtocolVersionMajor=0x6A, ProtocolVersionMinor=0x6B,
    QueryFunction=0x74, RequestHeader=0x77, RequestMessage=0x78, RequestPayload=0x79, ResponseHeader=0x7A, ResponseMessage=0x7B, ResponsePayload=0x7C,
    ResultMessage=0x7D, ResultReason=0x7E, ResultStatus=0x7F, RevocationMessage=0x80, RevocationReason=0x81, RevocationReasonCode=0x82, SecretData=0x85,
    SecretDataType=0x86, ServerInformation=0x88, StorageStatusMask=0x8E, SymmetricKey=0x8F, TemplateAttribute=0x91, TimeStamp=0x92, UniqueBatchItemID=0x93,
    UniqueIdentifier=0x94, Username=0x99, VendorIdentification=0x9D, Password=0xA1, Data=0xC2, RandomIV=0xC5, IVLength=0xCD, TagLength=0xCE, OffsetItems=0xD4,
    LocatedItems=0xD5, AuthenticatedEncryptionAdditionalData=0xFE, AuthenticatedEncryptionTag=0xFF,
    MaskGenerator=0x101, MaskGeneratorHashingAlgorithm=0x102, PSource=0x103,
    Certificate=0x13, CertificateType=0x1D, CertificateValue=0x1E, CommonTemplateAttribute=0x1F, CryptographicUsageMask=0x2C, LinkType=0x4B,
    LinkedObjectIdentifier=0x4C, Offset=0x58, OpaqueDataType=0x59, OpaqueDataValue=0x5A, OpaqueObject=0x5B, PrivateKey=0x64, PrivateKeyUniqueIdentifier=0x66,
    PublicKey=0x6D, PublicKeyUniqueIdentifier=0x6F, SubjectDistinguishedName=0xB4, SignatureData=0xC3).items()}
TAG_NAMES = {number: name for name, number in TAGS.items()}
OPERATIONS = dict(Create=1, Register=3, Locate=8, Get=10, GetAttributes=11, GetAttributeList=12, AddAttribute=13, ModifyAttribute=14, DeleteAttribute=15,
                  Activate=18, Revoke=19, Destroy=20, Query=24, DiscoverVersions=30, Encrypt=31, Decrypt=32,
                  CreateKeyPair=2, ReKey=4, Check=9, Sign=0x21, Import=0x2A)
STRUCTURE, INTEGER, LONG, BIG, ENUMERATION, BOOLEAN, TEXT, BYTES, DATE, INTERVAL = range(1, 11)
NUMBER_FORMATS = {INTEGER: ">i", LONG: ">q", ENUMERATION: ">I", BOOLEAN: ">Q", DATE: ">q", INTERVAL: ">I"}

SYMMETRIC_KEY, SECRET_DATA = 2, 7
PRE_ACTIVE, ACTIVE, DEACTIVATED, COMPROMISED = 1, 2, 3, 4
AES, RAW, OPAQUE, PASSWORD, SEED, CBC, GCM, PKCS5 = 3, 1, 2, 1, 2, 1, 9, 3
ENCRYPT_AND_DECRYPT = 12
CESSATION_OF_OPERATION = 6
ITEM_NOT_FOUND, RESPONSE_TOO_LARGE, INVALID_FIELD, PERMISSION_DENIED, GENERAL_FAILURE = 1, 2, 7, 12, 0x100

RECORD_SIZE_MAX = 16384
ITEM_FIELDS = ("Operation", "UniqueBatchItemID", "ResultStatus", "ResultReason", "ResultMessage", "ResponsePayload")
# The fields that a reply may have, in their order, and the minor version in which a later one came.
PAYLOAD_FIELDS = dict.fromkeys(("Register", "Activate", "Revoke", "Destroy", "ReKey", "Check", "Import"), ("UniqueIdentifier",)) | dict.fromkeys(
    ("GetAttributes", "AddAttribute", "ModifyAttribute", "DeleteAttribute"), ("UniqueIdentifier", "Attribute")) | {
    "Create": ("ObjectType", "UniqueIdentifier"), "Locate": ("LocatedItems", "UniqueIdentifier"), "DiscoverVersions": ("ProtocolVersion",),
    "Get": ("ObjectType", "UniqueIdentifier", "SymmetricKey", "SecretData", "Certificate", "OpaqueObject", "PrivateKey", "PublicKey"),
    "CreateKeyPair": ("PrivateKeyUniqueIdentifier", "PublicKeyUniqueIdentifier"), "GetAttributeList": ("UniqueIdentifier", "AttributeName"),
    "Query": ("Operation", "ObjectType", "VendorIdentification", "ServerInformation"), "Decrypt": ("UniqueIdentifier", "Data"),
    "Encrypt": ("UniqueIdentifier", "Data", "IVCounterNonce", "AuthenticatedEncryptionTag"), "Sign": ("UniqueIdentifier", "SignatureData")}
FIELD_VERSIONS = {"LocatedItems": 3, "AuthenticatedEncryptionTag": 4}


def must_equal(found, expected, what):
    must(found == expected, f"{what}: {found!r}, not {expected!r}")


# ---- encoding

def field(name, kind, value):
    data = struct.pack(NUMBER_FORMATS[kind], value) if kind in NUMBER_FORMATS else value.encode() if kind == TEXT else value
    return struct.pack(">II", TAGS[name] << 8 | kind, len(data)) + data + bytes(-len(data) % 8)


def structure(name, *fields):
    return field(name, STRUCTURE, b"".join(fields))


def attribute(name, kind, value, index=None):
    return structure("Attribute", field("AttributeName", TEXT, name), b"" if index is None else field("AttributeIndex", INTEGER, index),
                     field("AttributeValue", kind, value))


def named(name, index=None):
    return attribute("Name", STRUCTURE, field("NameValue", TEXT, name) + field("NameType", ENUMERATION, 1), index)


def of_type(object_type):
    return attribute("Object Type", ENUMERATION, object_type)


def aes_attributes(bits=256, index=None, mask=ENCRYPT_AND_DECRYPT):
    return (attribute("Cryptographic Algorithm", ENUMERATION, AES, index) + attribute("Cryptographic Length", INTEGER, bits, index)
            + attribute("Cryptographic Usage Mask", INTEGER, mask, index))


def identifier(uid):
    """Without one, the server uses the batch's ID placeholder."""
    return field("UniqueIdentifier", TEXT, uid) if uid else b""


def version(minor):
    return structure("ProtocolVersion", field("ProtocolVersionMajor", INTEGER, 1), field("ProtocolVersionMinor", INTEGER, minor))


# ---- batch items: an operation's name and its payload

def create(*attributes):
    return "Create", field("ObjectType", ENUMERATION, SYMMETRIC_KEY) + structure("TemplateAttribute", *attributes)


def key_block(key_format, value, *more, compression=b""):
    return structure("KeyBlock", field("KeyFormatType", ENUMERATION, key_format), compression, structure("KeyValue", field("KeyMaterial", BYTES, value)), *more)


def register_key(value, *attributes, compression=b""):
    block = key_block(RAW, value, field("CryptographicAlgorithm", ENUMERATION, AES), field("CryptographicLength", INTEGER, 8 * len(value)),
                      compression=compression)
    return "Register", field("ObjectType", ENUMERATION, SYMMETRIC_KEY) + structure("TemplateAttribute", *attributes) + structure("SymmetricKey", block)


def register_secret(value, secret_type, *attributes, key_format=OPAQUE):
    secret = structure("SecretData", field("SecretDataType", ENUMERATION, secret_type), key_block(key_format, value))
    return "Register", field("ObjectType", ENUMERATION, SECRET_DATA) + structure("TemplateAttribute", *attributes) + secret


def act(operation, uid, *fields):
    return operation, identifier(uid) + b"".join(fields)


def locate(*attributes, maximum=0, offset=0, storage=0):
    numbers = (("MaximumItems", maximum), ("OffsetItems", offset), ("StorageStatusMask", storage))
    return "Locate", b"".join([*(field(name, INTEGER, number) for name, number in numbers if number), *attributes])


def get_attributes(uid, *names):
    return act("GetAttributes", uid, *(field("AttributeName", TEXT, name) for name in names))


def revoke(uid, reason=CESSATION_OF_OPERATION, message=None):
    return act("Revoke", uid, structure("RevocationReason", field("RevocationReasonCode", ENUMERATION, reason),
                                        field("RevocationMessage", TEXT, message) if message else b""))


def query(*functions):
    return "Query", b"".join(field("QueryFunction", ENUMERATION, function) for function in functions)


def request(minor, items, *, size_max=0, is_stamped=False, is_numbered=False, options=b""):
    """`options` are the header's fields between Maximum Response Size and Time Stamp."""
    header = structure("RequestHeader", version(minor), field("MaximumResponseSize", INTEGER, size_max) if size_max else b"", options,
                       field("TimeStamp", DATE, int(time.time())) if is_stamped else b"", field("BatchCount", INTEGER, len(items)))
    return structure("RequestMessage", header, *(
        structure("BatchItem", field("Operation", ENUMERATION, OPERATIONS[operation]),
                  field("UniqueBatchItemID", BYTES, number.to_bytes(4, "big")) if is_numbered or len(items) > 1 else b"", structure("RequestPayload", payload))
        for number, (operation, payload) in enumerate(items, 1)))


# ---- decoding

class Field:
    """The value of a structure is the list of its fields. field["A"] is the value of its first A, or that Field if it is a structure."""

    def __init__(self, name, kind, value):
        self.name, self.kind, self.value = name, kind, value

    def __repr__(self):
        return f"{self.name}={self.value!r}"

    def names(self):
        return [each.name for each in self.value]

    def all(self, name):
        return [each if each.kind == STRUCTURE else each.value for each in self.value if each.name == name]

    def __getitem__(self, name):
        found = self.all(name)
        if not found:
            raise Trouble(f"no {name} in {self}")
        return found[0]


def decode(data):
    fields, at = [], 0
    while at < len(data):
        head, size = struct.unpack_from(">II", data, at)
        kind, value, end = head & 0xFF, data[at + 8:at + 8 + size], at + 8 + size + -size % 8
        must(end <= len(data) and not any(data[at + 8 + size:end]), "a field is cut short, or its padding is not zero")
        if kind in NUMBER_FORMATS:
            value, = struct.unpack(NUMBER_FORMATS[kind], value)
        elif kind in (STRUCTURE, TEXT):
            value = decode(value) if kind == STRUCTURE else value.decode()
        fields.append(Field(TAG_NAMES.get(head >> 8, hex(head >> 8)), kind, value))
        at = end
    return fields


class Refused(Trouble):
    """A batch item has failed."""

    def __init__(self, operation, reason, message):
        super().__init__(f"{operation} has failed with reason {reason}: {message}")
        self.reason, self.message = reason, message


def must_refuse(reasons, call, *arguments):
    """The message of the refusal."""
    try:
        reply = call(*arguments)
    except Refused as refusal:
        must(refusal.reason in reasons, f"{refusal}; expected one of the reasons {reasons}")
        return refusal.message
    raise Trouble(f"not refused: {reply}")


def check_fields(found, allowed, minor):
    names = found.names()
    if not all(name in allowed and FIELD_VERSIONS.get(name, 0) <= minor for name in names) or names != sorted(names, key=allowed.index):
        raise Trouble(f"in KMIP 1.{minor}, {found.name} has {names}; allowed are {allowed}")


def read_payload(item, sent, operation, minor):
    check_fields(item, ITEM_FIELDS, minor)
    if item["ResultStatus"] != 0:
        raise Refused(operation, item["ResultReason"], "".join(item.all("ResultMessage")))
    for name in ("Operation", "UniqueBatchItemID"):
        must_equal(item.all(name), sent.all(name), f"{name} in the reply to {operation}")
    check_fields(item["ResponsePayload"], PAYLOAD_FIELDS[operation], minor)
    return item["ResponsePayload"]


def read_payloads(reply, message, items, minor):
    response, = decode(reply)
    header = response["ResponseHeader"]
    must_equal(header.names(), ["ProtocolVersion", "TimeStamp", "BatchCount"], "the reply's header")
    must_equal([each.value for each in header["ProtocolVersion"].value], [1, minor], "the reply's version")
    must_equal(response.names(), ["ResponseHeader"] + ["BatchItem"] * header["BatchCount"], "the reply's fields")
    sent = decode(message)[0].all("BatchItem")
    payloads = [read_payload(item, sent_item, operation, minor) for item, sent_item, (operation, _) in zip(response.all("BatchItem"), sent, items)]
    must_equal(header["BatchCount"], len(items), "the reply's Batch Count")
    return payloads


def read_material(payload):
    """The bytes in a reply to Get. Attributes beside them break Percona's MongoDB."""
    value = payload["SymmetricKey" if payload["ObjectType"] == SYMMETRIC_KEY else "SecretData"]["KeyBlock"]["KeyValue"]
    must_equal(value.names(), ["KeyMaterial"], "the fields of the Key Value")
    return value["KeyMaterial"]


def read_attributes(payload):
    """By name. A Name is given as its text."""
    return {each["AttributeName"]: each["AttributeValue"]["NameValue"] if each["AttributeName"] == "Name" else each["AttributeValue"]
            for each in payload.all("Attribute")}


# ---- the connection

TlsFiles = collections.namedtuple("TlsFiles", "ca certificate key")


def make_tls_context(files, highest=ssl.TLSVersion.TLSv1_3):
    """It verifies the server's certificate and name."""
    context = ssl.create_default_context(cafile=files.ca)
    context.load_cert_chain(files.certificate, files.key)
    context.maximum_version = highest
    return context


class Connection:
    """To a port of the loopback. `habits` are the keyword arguments of request()."""

    def __init__(self, context, port, minor=4, **habits):
        plain = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket, self.minor, self.habits = context.wrap_socket(plain, server_hostname="localhost"), minor, habits

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def receive(self):
        """Each recv() gives at most one TLS record."""
        reply = self.socket.recv(RECORD_SIZE_MAX)
        must(len(reply) >= 8, "the server has closed the connection")
        size = 8 + int.from_bytes(reply[4:8], "big")
        must(size > RECORD_SIZE_MAX or len(reply) == size, "the reply is not in one TLS record")
        while len(reply) < size:
            more = self.socket.recv(size - len(reply))
            must(more, "the server has closed the connection within a reply")
            reply += more
        return reply

    def begin(self, *items, minor=None):
        minor = self.minor if minor is None else minor
        self.pending = request(minor, items, **self.habits), items, minor
        self.socket.sendall(self.pending[0])

    def end(self):
        """The payloads of the reply. Raises Refused for the first item that has failed."""
        reply = self.receive()
        must(len(reply) <= self.habits.get("size_max", len(reply)), "the reply exceeds Maximum Response Size")
        return read_payloads(reply, *self.pending)

    def batch(self, *items, minor=None):
        self.begin(*items, minor=minor)
        return self.end()

    def call(self, item, minor=None):
        return self.batch(item, minor=minor)[0]

    def make(self, item, minor=None):
        return self.call(item, minor)["UniqueIdentifier"]

    def get(self, uid):
        return read_material(self.call(act("Get", uid)))

    def locate(self, *attributes, **how):
        return self.call(locate(*attributes, **how)).all("UniqueIdentifier")

    def attributes(self, uid, *names, minor=None):
        return read_attributes(self.call(get_attributes(uid, *names), minor))
