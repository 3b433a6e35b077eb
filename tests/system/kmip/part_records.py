"""The parts about each kind of KMIP object, with its group and identifier, in the nodes: `craton key`, and lost disks."""
import json
import os
import re
import signal
import ssl

from clusters import must, read, read_json, run
from joining import Hosts, Joining
from part_trail import add_client
from ttlv import (AES, BYTES, ENUMERATION, INTEGER, PASSWORD, RAW, SYMMETRIC_KEY, act, aes_attributes, attribute, field, get_attributes, key_block,
                  must_equal, named, register_key, register_secret, structure)
from world import BUILD, passed

CERTIFICATE, PUBLIC_KEY, PRIVATE_KEY, OPAQUE_OBJECT = 1, 3, 4, 8  # Object Types
RSA, ECDSA, X_509, PKCS_1 = 4, 6, 1, 3

# The objects' names, and their types in `craton key list`. The objects in BASIC_TYPES have records of format 1.
BASIC_TYPES = {"key": "aes-256", "secret": "secret-data"}
TYPES = BASIC_TYPES | {"imported": "aes-256", "oversized": "generic-1024", "certificate": "certificate", "opaque": "opaque", "rsa": "rsa-2048",
                       "ec": "ec-p256", "private": "rsa-2048", "public": "rsa-2048"}


# ---- the objects

def describe_algorithm(algorithm, bits):
    return attribute("Cryptographic Algorithm", ENUMERATION, algorithm) + attribute("Cryptographic Length", INTEGER, bits)


def encode_key(kind, key_format, value, algorithm, bits):
    return structure(kind, key_block(key_format, value, field("CryptographicAlgorithm", ENUMERATION, algorithm), field("CryptographicLength", INTEGER, bits)))


def import_object(uid, object_type, name, encoded):
    return act("Import", uid, field("ObjectType", ENUMERATION, object_type), named(name), encoded)


def import_key(uid, name):
    return import_object(uid, SYMMETRIC_KEY, name, aes_attributes() + encode_key("SymmetricKey", RAW, os.urandom(32), AES, 256))


def list_basic_items():
    return {"key": register_key(os.urandom(32), aes_attributes(), named("key")), "secret": register_secret(os.urandom(20), PASSWORD, named("secret"))}


def list_extended_items(server, group):
    der = ssl.PEM_cert_to_DER_cert(read(server.files.ca))
    certificate = structure("Certificate", field("CertificateType", ENUMERATION, X_509), field("CertificateValue", BYTES, der))
    opaque = structure("OpaqueObject", field("OpaqueDataType", ENUMERATION, 0x80000000), field("OpaqueDataValue", BYTES, os.urandom(50)))
    return {
        "imported": import_key(f"{group}/1", "imported"),
        "oversized": register_key(os.urandom(128), named("oversized")),
        "certificate": import_object(f"{group}/2", CERTIFICATE, "certificate", certificate),
        "opaque": ("Register", field("ObjectType", ENUMERATION, OPAQUE_OBJECT) + structure("TemplateAttribute", named("opaque")) + opaque),
        "rsa": ("CreateKeyPair", structure("CommonTemplateAttribute", describe_algorithm(RSA, 2048), named("rsa"))),
        "ec": ("CreateKeyPair", structure("CommonTemplateAttribute", describe_algorithm(ECDSA, 256), named("ec"))),
    }


def store_items(kmip, items):
    """Returns a list of identifiers for each name. A pair has two, of which the private key's is first."""
    return {name: [each.value for each in kmip.call(item).value] for name, item in items.items()}


def store_extended(server, kmip, group):
    uids = store_items(kmip, list_extended_items(server, group))
    for uid, name, kind, object_type in zip(uids["rsa"], ("private", "public"), ("PrivateKey", "PublicKey"), (PRIVATE_KEY, PUBLIC_KEY)):
        value = kmip.call(act("Get", uid, field("KeyFormatType", ENUMERATION, PKCS_1)))[kind]["KeyBlock"]["KeyValue"]["KeyMaterial"]
        uids[name] = [kmip.make(import_object(f"{group}/{name}", object_type, name, encode_key(kind, PKCS_1, value, RSA, 2048)))]
    return uids


def read_objects(kmip):
    """The values and attributes of all objects that a client finds, by identifier."""
    return {uid: repr(kmip.batch(act("Get", uid), get_attributes(uid))) for uid in kmip.locate()}


class TwoGroups:
    """The groups db and web, each with every kind of object, under the same names."""

    def __init__(self, world):
        world.found().await_open_gate()
        world.admin("cluster", "set", "keep-destroyed", "1d")
        self.server = world.add_server()
        self.clients = {"db": self.server.connect(), "web": add_client(self.server, "web", "web")}
        self.uids = {group: store_items(kmip, list_basic_items()) | store_extended(self.server, kmip, group) for group, kmip in self.clients.items()}
        self.objects = {group: read_objects(kmip) for group, kmip in self.clients.items()}
        for group, uids in self.uids.items():
            must_equal(sorted(self.objects[group]), sorted(sum(uids.values(), [])), f"the objects of {group}")

    def check_unchanged(self, *groups):
        for group in groups or self.clients:
            must_equal(read_objects(self.clients[group]), self.objects[group], f"the objects of {group}")


# ---- `craton key`

def check_listing(world, groups):
    expected = sorted((group, name, TYPES[name], uids[0]) for group, named_uids in groups.uids.items() for name, uids in named_uids.items())
    for conf in ("admin.conf", "craton.conf"):
        keys = json.loads(world.run(f"{BUILD}/craton", "-c", f"{world.cluster.folder}/{conf}", "key", "list", "--json"))["keys"]
        must_equal(sorted((key["kmip_group"], key["label"], key["type"], key["kmip_id"]) for key in keys), expected, f"`key list` with {conf}")

    printed = [world.admin("key", "show", uid, "--public") for uid in (*groups.uids["db"]["rsa"], "db/private", "db/public")]
    must(len(set(printed)) == 1 and printed[0].startswith("-----BEGIN PUBLIC KEY"), f"`key show --public` prints {printed}")
    passed("`craton key list` has each object's type, group and identifier, for an administrator and for a client")


def check_refusals(world):
    for name in TYPES:
        output = world.admin("key", "destroy", name, "--yes", succeeds=False)
        must("is the name of 2 keys" in output and re.search(r"(?s) db\n.* web\n", output), f"the groups of {name} are not told apart: {output}")

    for words in (("retire", "db/private"), ("retire", "db/1"), ("rotate", "imported"), ("rotate", "rsa")):
        output = world.admin("key", *words, succeeds=False)
        must("a KMIP key" in output, f"{words}: {output}")
    passed("a name of two groups is refused, and so are `key retire` and `key rotate`")


def check_taken_identifier(world, kmip):
    """The key db/1 is destroyed."""
    kmip.call(import_key("db/1", "successor"))
    output = world.admin("key", "undelete", "db/1", succeeds=False)
    must("the same KMIP identifier" in output, f"the refusal has no reason: {output}")

    kmip.call(act("Destroy", "db/1"))


def check_master_key(world, kmip):
    world.run(f"{BUILD}/craton", "key", "create", "master")
    uid = kmip.make(import_key("db/3", "master"))
    before = read_objects(kmip)
    world.admin("key", "destroy", "master", "--version", "all", "--yes")
    must_equal(read_objects(kmip), before, "the objects beside the destroyed master key")

    kmip.call(act("Destroy", uid))
    passed("an imported key with the name of a master key is none of its versions")


def records(world):
    groups = TwoGroups(world)
    check_listing(world, groups)
    check_refusals(world)

    for uids in groups.uids["db"].values():
        world.admin("key", "destroy", uids[0], "--yes")
    must_equal(groups.clients["db"].locate(), [], "the objects of db")
    groups.check_unchanged("web")

    check_taken_identifier(world, groups.clients["db"])
    for name in TYPES:
        world.admin("key", "undelete", name)
    groups.check_unchanged()
    passed("`key destroy` and `key undelete` take one group's objects and bring them back unchanged")

    check_master_key(world, groups.clients["db"])


# ---- lost disks

class LoopbackHosts(Hosts):
    def peer_address(self, node):
        return re.search(r"(?m)^\[raft\]\nlisten = (.*)", read(node.path("cratond.conf")))[1]


def replace_member(cluster, node):
    """The node loses its disk and its token."""
    hosts = LoopbackHosts(cluster, None)
    node.end(signal.SIGKILL)
    cluster.exclude(node)
    run([cluster.craton, "-c", cluster.conf_of_all(), "member", "remove", node.name, "--yes", "--keep-certificate"])
    hosts.lose_disk(node)
    hosts.make_token(node)

    joining = Joining(hosts, node, cluster.nodes[0])
    joining.start()
    joining.must_succeed()
    hosts.serve(node)
    cluster.until("all nodes have the same directory", cluster.is_in_step)


def require_approvals(world):
    as_root = [world.cluster.craton, "-c", world.cluster.conf_of_all()]
    for name in ("alice", "bob"):
        run([*as_root, "certificate", "issue", f"admin:{name}", "--authority", world.cluster.folder, "--output", f"{world.folder}/{name}"])
        run([*as_root, "approver", "add", name, "--certificate", f"{world.folder}/{name}/admin-{name}.pem"])
    world.cluster.set("approvals", "2")


def lost_disks(world):
    groups = TwoGroups(world)
    cluster = world.cluster
    replace_member(cluster, cluster.nodes[2])
    cluster.write_only("c")
    with world.add_server("c/craton.conf").connect() as kmip:
        must_equal(read_objects(kmip), groups.objects["db"], "the objects on the new member")
    passed("a replaced member serves every kind of object")

    require_approvals(world)
    for uid in groups.objects["web"]:
        groups.clients["web"].call(act("Destroy", uid))
    world.save_backup()
    world.restore_backup()
    groups.check_unchanged("db")
    passed("a restore keeps the values, attributes, groups and identifiers")

    approvals = read_json([cluster.craton, "-c", cluster.conf_of_all(), "approver", "list", "--json"])
    must_equal(approvals["required"], 2, "the votes that the restored cluster requires")
    for uids in groups.uids["web"].values():
        world.admin("key", "undelete", uids[0])
    groups.check_unchanged()
    passed("with approvals on, `key undelete` brings back the objects that were destroyed before the backup")
