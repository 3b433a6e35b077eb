"""The parts about KMIP clients in the audit trail and in the server's log."""
import collections
import hashlib
import json
import os
import pathlib
import signal

import ttlv
from clusters import must, read, run, write
from ttlv import (BYTES, ENUMERATION, ITEM_NOT_FOUND, PASSWORD, act, aes_attributes, field, must_equal, must_refuse, named, register_key,
                  register_secret)
from world import BUILD, passed

ANY_REASON = range(1, 0x101)
PKCS_8 = 4  # a Key Format Type
RSA, HMAC_SHA256, OPAQUE_OBJECT = 4, 9, 8
FLOOD = 200


def add_client(server, name, group):
    """Returns a connection of the new client."""
    run([server.program, "client", "add", name, "--group", group, "-c", server.path("kmip.conf")])
    files = ttlv.TlsFiles(server.files.ca, server.path(f"clients/{name}.pem"), server.path(f"clients/{name}.key"))
    return ttlv.Connection(ttlv.make_tls_context(files), server.port)


def read_trail(world, *options):
    return [json.loads(line) for line in world.admin("audit", "--json", *options).splitlines() if line.startswith("{")]


def count_calls(world, client):
    """Counts by action, label and outcome. A call that the library has sent to two members counts twice."""
    counts = collections.Counter()
    for record in read_trail(world, "--kmip-client", client):
        counts[record["action"], record["label"], record["outcome"]] += record["count"]
    return counts


def check_trail(world, client, *expected):
    must_equal(sorted(count_calls(world, client)), sorted(expected), f"the records of {client}")


def read_digest(kmip, uid):
    return kmip.attributes(uid)["Digest"]["DigestValue"]


def check_export(world, *builds):
    """Each program verifies the exports of each."""
    path = f"{world.folder}/export"
    for writer in builds:
        for form in ("json", "csv"):
            run([f"{writer}/craton", "-c", f"{world.cluster.folder}/admin.conf", "audit", "export", "--format", form,
                 "--output", path, "--head", f"{path}.head"])
            for verifier in builds:
                run([f"{verifier}/craton", "audit", "verify", path, "--head", f"{path}.head"])

            text = read(path)
            write(path, text.replace("kmip-client=db", "kmip-client=xy"))
            run([f"{BUILD}/craton", "audit", "verify", path, "--head", f"{path}.head"], succeeds=False)
            os.remove(path)
            os.remove(f"{path}.head")


def check_fetches(world, db, replica):
    value = os.urandom(32)
    registration = register_key(value, aes_attributes(), named("master"))
    uid, secret = db.make(registration), db.make(register_secret(b"hunter2", PASSWORD, named("password")))

    must_equal(read_digest(db, uid), hashlib.sha256(value).digest(), "the key's Digest")
    must_equal(read_digest(db, secret), hashlib.sha256(b"hunter2").digest(), "the password's Digest")
    db.call(act("GetAttributeList", uid))
    must_equal(db.make(registration), uid, "a repeated Register")
    must_refuse(ANY_REASON, db.call, act("Get", uid, field("KeyFormatType", ENUMERATION, PKCS_8)))
    check_trail(world, "db", ("object.import", "master", "ok"), ("object.import", "password", "ok"), ("object.import", "master", "name-taken"),
                ("digest", "master", "ok"), ("digest", "password", "ok"), ("kmip.get", "master", "format-not-supported"))
    passed("attributes, a repeated Register and a Get in a wrong format are no reads")

    must_equal((db.get(uid), replica.get(uid), replica.get(secret)), (value, value, b"hunter2"), "the values")
    replica.call(act("Activate", uid))
    must_refuse(ANY_REASON, replica.call, act("Destroy", uid))
    replica.call(act("Destroy", secret))
    must(count_calls(world, "db")["read", "master", "ok"], "the first client's fetch is missing")
    check_trail(world, "replica", ("read", "master", "ok"), ("read", "password", "ok"), ("object.change", "master", "ok"),
                ("kmip.destroy", "master", "permission-denied"), ("object.destroy", "password", "ok"))
    passed("two clients' fetches, changes and refusals are recorded apart")
    return uid


def check_refusals(world, array, uid):
    for operation in ("Get", "GetAttributes", "Destroy"):
        must_refuse([ITEM_NOT_FOUND], array.call, act(operation, uid))
    for number in range(FLOOD):
        must_refuse([ITEM_NOT_FOUND], array.get, f"{number:032x}")
    array.socket.sendall(b"not KMIP")
    array.receive()

    check_trail(world, "array", ("kmip.get", "master", "other-group"), ("kmip.get-attributes", "master", "other-group"),
                ("kmip.destroy", "master", "other-group"), ("kmip.get", "", "not-found"), ("kmip.request", "", "invalid-message"))
    counts = [record["count"] for record in read_trail(world, "--kmip-client", "array") if record["outcome"] == "not-found"]
    must(sum(counts) >= FLOOD > 4 * len(counts), f"the flood has these records: {counts}")
    must(f"identifier={0:032x}" in world.admin("audit"), "the first unknown identifier is missing")
    passed("another group's requests are recorded with their true cause and read nothing, and a flood is counted")


def check_other_types(world, kmip):
    common = ttlv.structure("CommonTemplateAttribute", ttlv.attribute("Cryptographic Algorithm", ENUMERATION, RSA),
                            ttlv.attribute("Cryptographic Length", ttlv.INTEGER, 2048), named("pair"))
    pair = kmip.call(("CreateKeyPair", common))
    private, public = pair["PrivateKeyUniqueIdentifier"], pair["PublicKeyUniqueIdentifier"]
    blob = ttlv.structure("OpaqueObject", field("OpaqueDataType", ENUMERATION, 0x80000000), field("OpaqueDataValue", BYTES, b"blob"))
    opaque = kmip.make(("Register", field("ObjectType", ENUMERATION, OPAQUE_OBJECT) + ttlv.structure("TemplateAttribute", named("blob")) + blob))

    digest = kmip.attributes(private)["Digest"]
    must_equal(kmip.locate(ttlv.attribute("Digest", ttlv.STRUCTURE, field("DigestValue", BYTES, read_digest(kmip, opaque)))), [opaque], "Locate")
    unread = ("object.generate", "pair", "ok"), ("object.import", "blob", "ok"), ("digest", "pair", "ok"), ("digest", "blob", "ok")
    must_equal(set(count_calls(world, "vault")) - {("object.change", "pair", "ok")}, set(unread), "the records before any Get")

    block = kmip.call(act("Get", private, field("KeyFormatType", ENUMERATION, digest["KeyFormatType"])))["PrivateKey"]["KeyBlock"]
    must_equal(digest["DigestValue"], hashlib.sha256(block["KeyValue"]["KeyMaterial"]).digest(), "the private key's Digest")
    kmip.batch(act("Get", public), act("Get", opaque))
    counts = count_calls(world, "vault")
    must(counts["read", "pair", "ok"] and counts["read", "blob", "ok"] and counts["kmip.get", "pair", "ok"], f"a fetch is missing: {counts}")
    passed("key pairs and opaque objects count as read only after a Get")

    kmip.batch(act("Destroy", private), act("Destroy", public))
    for uid in (private, public):
        must_equal(read_trail(world, "--key", uid), read_trail(world, "--key", "pair"), "the records of a destroyed pair")
    passed("`craton audit --key` takes an identifier that is not the object's id")


def check_closed_key(world, kmip):
    uid = kmip.make(ttlv.create(aes_attributes(), named("closed"), ttlv.attribute("Sensitive", ttlv.BOOLEAN, True)))
    must_refuse(ANY_REASON, kmip.get, uid)

    must_equal(list_actions(world, "closed"), ["kmip.get", "object.generate"], "the records of a closed key")
    passed("a refused Get of a closed key has one record, and is no read")


def register_closed_hmac_key(value):
    block = ttlv.key_block(ttlv.RAW, value, field("CryptographicAlgorithm", ENUMERATION, HMAC_SHA256),
                           field("CryptographicLength", ttlv.INTEGER, 8 * len(value)))
    template = ttlv.structure("TemplateAttribute", named("hmac"), ttlv.attribute("Sensitive", ttlv.BOOLEAN, True))
    return "Register", field("ObjectType", ENUMERATION, ttlv.SYMMETRIC_KEY) + template + ttlv.structure("SymmetricKey", block)


def check_long_hmac_key(kmip, value):
    """The SHA-256 of a key that is longer than a block gives the same MACs as the key."""
    uid = kmip.make(register_closed_hmac_key(value))
    must("Digest" not in kmip.attributes(uid), "the closed key has a Digest")

    must_equal(kmip.make(register_closed_hmac_key(value)), uid, "a repeated Register")
    must_refuse([ttlv.INVALID_FIELD], kmip.call, register_closed_hmac_key(value[::-1]))
    passed("a long, closed HMAC key has no Digest, and its Register can be repeated")


def check_digest_not_stored(world, kmip):
    value = os.urandom(72)
    check_long_hmac_key(kmip, value)

    world.cluster.until("all nodes have the same directory", world.cluster.is_in_step)
    files = pathlib.Path(world.cluster.nodes[0].path("state")).rglob("*")
    disk = b"".join(file.read_bytes() for file in files if file.is_file())
    digest = hashlib.sha256(value).digest()
    must(digest not in disk and hashlib.sha256(digest).digest() in disk, "the disk has the Digest, or lacks its hash")


def trail(world):
    world.found()
    server = world.add_server()
    with server.connect() as db, add_client(server, "replica", "db") as replica, add_client(server, "array", "array") as array:
        uid = check_fetches(world, db, replica)
        check_refusals(world, array, uid)
        check_closed_key(world, db)
        check_digest_not_stored(world, db)
    with add_client(server, "vault", "vault") as vault:
        check_other_types(world, vault)

    for line in (f"object changed client=replica operation=activate object={uid}",
                 f"operation refused client=array operation=get object={uid} outcome=other-group"):
        must(line in server.log(), f"the log lacks: {line}")
    check_export(world, BUILD)
    passed("the log names the clients, and an export with a changed name fails to verify")


def check_life(world, server):
    """Takes a key from Register to Destroy, with one refusal."""
    value = os.urandom(32)
    with server.connect() as kmip:
        uid = kmip.make(register_key(value, aes_attributes(), named("life")))
        must_equal((kmip.get(uid), read_digest(kmip, uid)), (value, hashlib.sha256(value).digest()), "the value and its Digest")
        kmip.call(act("Destroy", uid))
        must_refuse([ITEM_NOT_FOUND], kmip.get, uid)

    for line in (f"client=db operation=destroy object={uid}", f"client=db operation=get object={uid} outcome=not-found"):
        must(line in server.log(), f"the log lacks: {line}")
    must_equal(list_actions(world, "life"), ["digest", "object.destroy", "object.import", "read"], "the records that name the client")


def list_actions(world, name):
    return sorted(action for action, label, _ in count_calls(world, "db") if label == name)


def trail_minority(world):
    cluster, server = world.found(), world.add_server()
    with server.connect() as kmip:
        uid = kmip.make(register_key(os.urandom(32), aes_attributes(), named("minority")))
        cluster.settle()
        for node in cluster.nodes[1:]:
            node.end(signal.SIGKILL)
        must_refuse(ANY_REASON, kmip.call, act("Get", uid, field("KeyFormatType", ENUMERATION, PKCS_8)))

    for node in cluster.nodes[1:]:
        node.start()
    cluster.settle()
    must_equal(list_actions(world, "minority"), ["kmip.get", "object.import"], "the records")
    passed("a refusal needs no majority, and reaches the trail afterwards")
