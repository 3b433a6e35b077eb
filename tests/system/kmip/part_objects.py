"""Certificates, opaque objects, oversized keys and ReKey, on real nodes."""
import os
import threading

import imitations
import pykmip_client
from clusters import PATIENCE_SECONDS, must, read
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from kmip.core import enums
from kmip.pie.objects import OpaqueObject, X509Certificate
from odd_server import encode_key
from ttlv import BYTES, CBC, INVALID_FIELD, OPAQUE, STRUCTURE, act, aes_attributes, attribute, create, field, must_equal, must_refuse, named
from world import begin, passed

VALUE_SIZE_MAX = 65536
ROTATIONS = 8
ILLEGAL_OPERATION = 11


def list_attributes(client, uid):
    return {each.attribute_name.value: each.attribute_value for each in client.get_attributes(uid)[1]}


def check_certificates(closed):
    certificate = x509.load_pem_x509_certificate(read(closed.files.ca).encode())
    der = certificate.public_bytes(Encoding.DER)
    subject = attribute("X.509 Certificate Subject", STRUCTURE, field("SubjectDistinguishedName", BYTES, certificate.subject.public_bytes()))

    with pykmip_client.connect(closed) as client, closed.connect() as kmip:
        uids = [client.register(X509Certificate(der)) for _ in range(2)]
        must_equal(client.get(uids[0]).value, der, "Get")
        must_equal(list_attributes(client, uids[0])["Certificate Length"].value, len(der), "Certificate Length")
        must_equal(kmip.locate(subject), uids, "Locate by subject")
        pykmip_client.must_refuse(enums.ResultReason.INVALID_FIELD, client.register, X509Certificate(der + b"\0"))
    passed("even a closed server returns certificates, and finds them by their subject")


def check_opaque_objects(server):
    with pykmip_client.connect(server) as client:
        for value in (b"\0", os.urandom(VALUE_SIZE_MAX)):
            uid = client.register(OpaqueObject(value, enums.OpaqueDataType.NONE))
            must(client.get(uid).value == value and "Digest" in list_attributes(client, uid), "the opaque object")
    passed("opaque objects of the smallest and the largest size")


def check_oversized_keys(server):
    with server.connect() as kmip:
        for size in (1, 33, 1024, VALUE_SIZE_MAX):
            value = os.urandom(size)
            uid = kmip.make(imitations.register_passphrase(value, OPAQUE, 256, aes_attributes()))
            must(kmip.get(uid) == value, f"a key of {size} bytes has changed")

        kmip.call(act("Activate", uid))
        must_refuse([ILLEGAL_OPERATION], kmip.call, act("Encrypt", uid, imitations.cipher_parameters(CBC), field("Data", BYTES, bytes(16))))
        must_refuse([INVALID_FIELD], kmip.call, imitations.register_passphrase(value + b"!", OPAQUE, 256))
    passed("keys that fit no cipher are returned, and do not encrypt")


def watch_name(server, name, is_over):
    with server.connect() as kmip:
        while not is_over.is_set():
            must_equal(len(kmip.locate(named(name))), 1, "the number of keys with the name")


def check_concurrent_rekeys(server):
    is_over = threading.Event()
    with server.connect() as first, server.connect() as second, pykmip_client.connect(server) as client:
        chain = [first.make(create(aes_attributes(), named("rotated"), imitations.in_group("chain")))]
        watcher = begin(watch_name, server, "rotated", is_over)
        try:
            for _ in range(ROTATIONS):
                first.begin(act("ReKey", chain[-1]))
                chain.append(second.make(act("ReKey", chain[-1])))
                must_equal(first.end()[0]["UniqueIdentifier"], chain[-1], "the other ReKey")
        finally:
            is_over.set()
        watcher.result(PATIENCE_SECONDS)

        chain.append(client.rekey(chain[-1], offset=0))
        must_equal(client.check(chain[-1], 1, [enums.CryptographicUsageMask.ENCRYPT], 60), chain[-1], "Check")
        for reason, uid in ((enums.ResultReason.PERMISSION_DENIED, chain[-1]), (enums.ResultReason.ITEM_NOT_FOUND, "unknown")):
            pykmip_client.must_refuse(reason, client.check, uid, 1, [enums.CryptographicUsageMask.SIGN])
        must_equal(first.locate(imitations.in_group("chain")), chain, "all keys")
        must_equal([uid for uid in chain if "Name" in list_attributes(client, uid)], chain[-1:], "the keys with a name")
    passed("two ReKeys at once make one key, and Locate always finds one")


def check_import_after_rekey(server):
    with server.connect() as kmip:
        item = act("Import", "1", named("moved"), encode_key(os.urandom(32)))
        new = kmip.make(act("ReKey", kmip.make(item)))
        kmip.call(act("Destroy", "1"))

        must_refuse([INVALID_FIELD], kmip.call, item)
        must_equal(kmip.locate(named("moved")), [new], "the keys with the name")
    passed("a repeated import cannot bring a replaced key back under its successor's name")


def objects(world):
    world.found()
    server, closed = world.add_server(), world.add_server(keys="closed")
    for each in (server, closed):
        pykmip_client.write_settings(each)

    check_certificates(closed)
    check_opaque_objects(server)
    check_concurrent_rekeys(server)
    check_import_after_rekey(server)
    check_oversized_keys(server)
