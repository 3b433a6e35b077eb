"""Imitations of the KMIP clients that Debian does not have. Each sends the requests that its source, its manual or its users' reports show.

A client has two methods. store() makes a key as the real one does, and returns what the real one would remember. load(that) uses the key again, as at
the next start, and fails unless all is as it was stored."""
import os
import ssl

import ttlv
from clusters import must
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from ttlv import (ACTIVE, AES, BIG, BOOLEAN, BYTES, CBC, DATE, ENUMERATION, GCM, INTEGER, INTERVAL, ITEM_NOT_FOUND, LONG, OPERATIONS, PASSWORD, PKCS5,
                  SECRET_DATA, SEED, STRUCTURE, SYMMETRIC_KEY, TEXT, act, aes_attributes, attribute, create, field, get_attributes, must_equal, must_refuse,
                  named, of_type, query, read_attributes, read_material, register_key, register_secret, revoke, structure)

LIBKMIP = {"size_max": 8192, "is_stamped": True}
IN_ORDER = {"options": field("BatchOrderOption", BOOLEAN, 1)}
QUERY_OPERATIONS, QUERY_OBJECTS, QUERY_SERVER_INFORMATION = 1, 2, 3
DERIVE_KEY_AND_EXPORT = 0x240
ONLINE = 1  # in Storage Status Mask
UNSPECIFIED = 1  # a Revocation Reason Code


def make_name(prefix):
    return f"{prefix}-{os.urandom(6).hex()}"


def usage_mask(mask):
    return attribute("Cryptographic Usage Mask", INTEGER, mask)


def in_group(group):
    return attribute("Object Group", TEXT, group)


def cipher_parameters(mode, *more):
    return structure("CryptographicParameters", field("BlockCipherMode", ENUMERATION, mode), *more)


def register_passphrase(value, key_format, bits, *attributes):
    """Registers `value` as an AES key of `bits`, whatever its size is."""
    block = ttlv.key_block(key_format, value, field("CryptographicAlgorithm", ENUMERATION, AES), field("CryptographicLength", INTEGER, bits))
    return "Register", field("ObjectType", ENUMERATION, SYMMETRIC_KEY) + structure("TemplateAttribute", *attributes) + structure("SymmetricKey", block)


def check_query(payload, *operations):
    must({OPERATIONS[name] for name in operations} <= set(payload.all("Operation")), f"Query lacks one of {operations}: {payload}")
    must({SYMMETRIC_KEY, SECRET_DATA} <= set(payload.all("ObjectType")), f"Query lacks an object type: {payload}")


class Imitation:
    minor, habits, highest_tls = 0, {}, ssl.TLSVersion.TLSv1_3

    def __init__(self, server):
        self.server, self.context = server, ttlv.make_tls_context(server.files, self.highest_tls)

    def connect(self):
        return ttlv.Connection(self.context, self.server.port, self.minor, **self.habits)


class PgTde(Imitation):
    """A connection for each step. It never activates a key, and refuses a name with two matches."""
    habits = LIBKMIP

    def find(self, kmip, name):
        return kmip.locate(of_type(SYMMETRIC_KEY), named(name), maximum=16)

    def store(self):
        name, value = make_name("pg_tde"), os.urandom(16)
        with self.connect() as kmip:
            must_equal(self.find(kmip, name), [], "Locate of a new name")
        with self.connect() as kmip:
            kmip.call(register_key(value, aes_attributes(128), named(name), compression=field("KeyCompressionType", ENUMERATION, 1)), minor=4)
        return name, value

    def load(self, stored):
        name, value = stored
        with self.connect() as kmip:
            uid, = self.find(kmip, name)
            must_equal(kmip.get(uid), value, "Get")


class PerconaMySql(Imitation):
    """Two versions on one connection. At its start it pages through its group by 16, with Offset Items in KMIP 1.0, until a page is empty."""
    habits = LIBKMIP
    FIRST_KEYS = 17

    def __init__(self, server):
        super().__init__(server)
        self.group = make_name("mysql")
        with self.connect() as kmip:
            self.first = dict(self.add(kmip, register_key, os.urandom(32), aes_attributes()) for _ in range(self.FIRST_KEYS))

    def add(self, kmip, register, value, *fields):
        name = make_name("INNODBKey")
        uid = kmip.make(register(value, *fields, named(name), in_group(self.group)), minor=4)
        kmip.call(act("Activate", uid))
        return uid, (name, value)

    def list_group(self, kmip, object_type):
        found = []
        while page := kmip.locate(of_type(object_type), in_group(self.group), maximum=16, offset=len(found)):
            must(len(page) <= 16 and not set(page) & set(found), f"a page is too long, or repeats a key: {page}")
            found += page
        return found

    def read_keys(self, kmip, uids):
        return {uid: (kmip.attributes(uid, "Name", minor=4)["Name"], kmip.get(uid)) for uid in uids}

    def store(self):
        with self.connect() as kmip:
            old, _ = self.add(kmip, register_key, os.urandom(32), aes_attributes())
            kmip.call(revoke(old, UNSPECIFIED, "Deactivate"))
            kmip.call(act("Destroy", old))
            return self.add(kmip, register_secret, os.urandom(20), PASSWORD, usage_mask(DERIVE_KEY_AND_EXPORT))

    def load(self, stored):
        uid, secret = stored
        with self.connect() as kmip:
            must_equal(self.read_keys(kmip, self.list_group(kmip, SYMMETRIC_KEY)), self.first, "the keyring")
            must(uid in self.list_group(kmip, SECRET_DATA), "Locate lacks a secret")
            must_equal(self.read_keys(kmip, [uid]), {uid: secret}, "the secret")


class PerconaClient(Imitation):
    """Percona's client in C++. It numbers every batch item, and asks for a key and its attributes in one batch."""
    minor, habits = 4, {"size_max": 1 << 20, "is_stamped": True, "is_numbered": True}
    READ = ("State", "Name", "Operation Policy Name", "Cryptographic Algorithm", "Cryptographic Length", "Cryptographic Usage Mask")
    MASK = 0x8C  # also MAC Generate

    def store(self):
        name, value = make_name("percona"), os.urandom(32)
        with self.connect() as kmip:
            uid = kmip.make(register_key(value, named(name), in_group("percona"), aes_attributes(mask=self.MASK)))
            kmip.call(act("Activate", uid))
        return uid, name, value

    def load(self, stored):
        uid, name, value = stored
        with self.connect() as kmip:
            must_equal(kmip.locate(of_type(SYMMETRIC_KEY), named(name), maximum=256), [uid], "Locate")
            kmip.habits = self.habits | IN_ORDER
            key, attributes = kmip.batch(act("Get", uid), get_attributes(uid, *self.READ))
        found = read_attributes(attributes)
        must_equal((read_material(key), found["Name"], found["State"], found["Cryptographic Usage Mask"]), (value, name, ACTIVE, self.MASK), "the key")


class PerconaMongoDb(Imitation):
    """Its keys have no name. It stops unless their State is Active."""
    habits = LIBKMIP

    def store(self):
        value = os.urandom(32)
        with self.connect() as kmip:
            uid = kmip.make(register_key(value, aes_attributes()))
            kmip.call(act("Activate", uid))
        return uid, value

    def load(self, stored):
        uid, value = stored
        with self.connect() as kmip:
            must_equal((kmip.get(uid), kmip.attributes(uid, "State")), (value, {"State": ACTIVE}), "the key")


class MongoDbDelegated(Imitation):
    """libmongocrypt with `delegated`. The server makes the IV."""
    minor = 2
    CBC_FIELDS = field("PaddingMethod", ENUMERATION, PKCS5) + field("CryptographicAlgorithm", ENUMERATION, AES)
    random_iv = field("RandomIV", BOOLEAN, 1)

    def make_key(self, kmip):
        uid = kmip.make(create(aes_attributes()))
        kmip.call(act("Activate", uid))
        return uid

    def store(self):
        data = os.urandom(96)
        with self.connect() as kmip:
            uid = self.make_key(kmip)
            reply = kmip.call(act("Encrypt", uid, cipher_parameters(CBC, self.CBC_FIELDS, self.random_iv), field("Data", BYTES, data)))
        must_equal((len(reply["Data"]), len(reply["IVCounterNonce"])), (112, 16), "the sizes of ciphertext and IV")
        return uid, data, reply["Data"], reply["IVCounterNonce"]

    def load(self, stored):
        uid, data, sealed, iv = stored
        with self.connect() as kmip:
            reply = kmip.call(act("Decrypt", uid, cipher_parameters(CBC, self.CBC_FIELDS), field("Data", BYTES, sealed), field("IVCounterNonce", BYTES, iv)))
        must_equal(reply["Data"], data, "Decrypt")


class MongoDbEnterprise(MongoDbDelegated):
    """It also polls State."""

    def load(self, stored):
        with self.connect() as kmip:
            must_equal(kmip.attributes(stored[0], "State"), {"State": ACTIVE}, "State")
        super().load(stored)


class EdbTde(MongoDbDelegated):
    """Its key exists beforehand. It expects an IV without asking for one."""
    random_iv = b""

    def __init__(self, server):
        super().__init__(server)
        self.uid = server.create_key(make_name("edb"))

    def make_key(self, _kmip):
        return self.uid


class LibmongocryptOpaque(Imitation):
    """libmongocrypt from 1.8 on."""

    def store(self):
        value = os.urandom(96)
        with self.connect() as kmip:
            uid = kmip.make(register_secret(value, SEED, usage_mask(0)))
            kmip.call(act("Activate", uid))
        return uid, value

    def load(self, stored):
        with self.connect() as kmip:
            must_equal(kmip.get(stored[0]), stored[1], "Get")


class MySqlKeyringOkv(Imitation):
    """It sends Attribute Index and Storage Status Mask."""
    minor = 1

    def store(self):
        name = make_name("okv")
        with self.connect() as kmip:
            uid = kmip.make(create(aes_attributes(index=0), named(name, index=0)))
            kmip.call(act("Activate", uid))
            return uid, name, kmip.get(uid)

    def load(self, stored):
        uid, name, value = stored
        with self.connect() as kmip:
            must_equal((kmip.locate(named(name), storage=ONLINE), kmip.get(uid)), ([uid], value), "Locate and Get")


class OpenBao(Imitation):
    """Its seal: GCM with its own IV. From KMIP 1.4 on the tag has a field, and there may be additional data."""
    minor = 4
    PARAMETERS = cipher_parameters(GCM, field("CryptographicAlgorithm", ENUMERATION, AES), field("IVLength", INTEGER, 12), field("TagLength", INTEGER, 16))

    def __init__(self, server):
        super().__init__(server)
        self.uid = server.create_key(make_name("openbao"))
        self.additional = b"root key" if self.minor >= 4 else b""

    def negotiate(self, kmip):
        offered = range(self.minor, 1, -1)
        versions = kmip.call(("DiscoverVersions", b"".join(map(ttlv.version, offered)))).all("ProtocolVersion")
        must_equal([each["ProtocolVersionMinor"] for each in versions], list(offered), "DiscoverVersions")
        wanted = {"Object Type": SYMMETRIC_KEY, "Cryptographic Algorithm": AES, "Cryptographic Usage Mask": ttlv.ENCRYPT_AND_DECRYPT, "State": ACTIVE}
        must_equal(kmip.attributes(self.uid, *wanted), wanted, "the key's attributes")

    def apply(self, kmip, operation, data, iv, tag=b""):
        additional = field("AuthenticatedEncryptionAdditionalData", BYTES, self.additional) if self.additional else b""
        return kmip.call(act(operation, self.uid, self.PARAMETERS, field("Data", BYTES, data), field("IVCounterNonce", BYTES, iv), additional, tag))

    def decrypt(self, kmip, sealed, iv):
        if self.minor < 4:
            return self.apply(kmip, "Decrypt", sealed, iv)["Data"]
        return self.apply(kmip, "Decrypt", sealed[:-16], iv, field("AuthenticatedEncryptionTag", BYTES, sealed[-16:]))["Data"]

    def store(self):
        data, iv = os.urandom(32), os.urandom(12)
        with self.connect() as kmip:
            self.negotiate(kmip)
            reply = self.apply(kmip, "Encrypt", data, iv)
        return data, reply["Data"] + (reply["AuthenticatedEncryptionTag"] if self.minor >= 4 else b""), iv

    def load(self, stored):
        data, sealed, iv = stored
        with self.connect() as kmip:
            self.negotiate(kmip)
            must_equal(self.decrypt(kmip, sealed, iv), data, "Decrypt")

    def compare_with_openssl(self, stored):
        data, sealed, iv = stored
        with self.connect() as kmip:
            must_equal(sealed, AESGCM(kmip.get(self.uid)).encrypt(iv, data, self.additional), "GCM's ciphertext and tag")


class OpenBao12(OpenBao):
    minor = 2


class ScyllaDb(Imitation):
    """It finds its key by five attributes, one of them its own."""
    minor = 1

    def find(self, kmip, namespace):
        return kmip.locate(aes_attributes(128), attribute("State", ENUMERATION, ACTIVE), attribute("x-key-namespace", TEXT, namespace), maximum=1)

    def store(self):
        namespace = make_name("scylla")
        with self.connect() as kmip:
            check_query(kmip.call(query(QUERY_OPERATIONS, QUERY_OBJECTS)), "Create", "Locate", "Get")
            uid = kmip.make(create(aes_attributes(128), attribute("x-key-namespace", TEXT, namespace)))
            must_equal(self.find(kmip, namespace), [], "Locate before Activate")
            kmip.call(act("Activate", uid))
            return uid, namespace, kmip.get(uid)

    def load(self, stored):
        uid, namespace, value = stored
        with self.connect() as kmip:
            must_equal(self.find(kmip, namespace), [uid], "Locate")
            key, attributes = kmip.batch(act("Get", uid), get_attributes(uid))
        must_equal((read_material(key), read_attributes(attributes)["x-key-namespace"]), (value, namespace), "the key")


class TrueNas(Imitation):
    """PyKMIP's requests, with its default name and policy on every object, over TLS 1.2."""
    minor, highest_tls = 2, ssl.TLSVersion.TLSv1_2

    def add(self, kmip, value):
        uid = kmip.make(register_secret(value, PASSWORD, usage_mask(0), attribute("Operation Policy Name", TEXT, "default"), named("Secret Data")))
        kmip.call(act("Activate", uid))
        return uid, value

    def store(self):
        with self.connect() as kmip:
            old, _ = self.add(kmip, b"the same passphrase")
            stored = self.add(kmip, b"the same passphrase")
            kmip.call(revoke(old))
            kmip.call(act("Destroy", old))
            must_refuse([ITEM_NOT_FOUND], kmip.get, old)
        return stored

    def load(self, stored):
        with self.connect() as kmip:
            must_equal(kmip.get(stored[0]), stored[1], "Get")


class VSphere(Imitation):
    """It adds attributes of its own, in one batch."""
    minor, highest_tls = 1, ssl.TLSVersion.TLSv1_2
    OWN = {"x-Product": "VMware vSphere", "x-Vendor": "VMware, Inc.", "x-Product_Version": "8.0.3"}

    def store(self):
        with self.connect() as kmip:
            versions = kmip.call(("DiscoverVersions", b"")).all("ProtocolVersion")
            must_equal([each["ProtocolVersionMinor"] for each in versions], [4, 3, 2, 1, 0], "DiscoverVersions")
            reply = kmip.call(query(QUERY_OPERATIONS, QUERY_OBJECTS, QUERY_SERVER_INFORMATION))
            check_query(reply, "Create", "Activate", "AddAttribute", "GetAttributes", "Get")
            must(reply["VendorIdentification"], "Query names no vendor")
            uid = kmip.make(create(aes_attributes()))
            kmip.call(act("Activate", uid))
            replies = kmip.batch(*(act("AddAttribute", uid, attribute(name, TEXT, value)) for name, value in self.OWN.items()))
            must_equal([read_attributes(each) for each in replies], [{name: value} for name, value in self.OWN.items()], "AddAttribute")
            return uid, kmip.get(uid)

    def load(self, stored):
        uid, value = stored
        with self.connect() as kmip:
            must_equal((kmip.attributes(uid, *self.OWN), kmip.get(uid)), (self.OWN, value), "the key")


class Synology(Imitation):
    """It renames its secret, and reads the attribute in the reply."""
    minor = 2

    def store(self):
        first, name, value = make_name("new"), make_name("volume"), os.urandom(64)
        with self.connect() as kmip:
            check_query(kmip.call(query(QUERY_OPERATIONS, QUERY_OBJECTS)), "Register", "ModifyAttribute", "GetAttributeList")
            must_equal(kmip.locate(named(name)), [], "Locate of a new name")
            uid = kmip.make(register_secret(value, PASSWORD, usage_mask(2), attribute("Operation Policy Name", TEXT, "default"), named(first)))
            must_equal(read_attributes(kmip.call(act("ModifyAttribute", uid, named(name)))), {"Name": name}, "ModifyAttribute")
            must_equal(kmip.locate(named(first)), [], "Locate of the former name")
            kmip.call(act("Activate", uid))
        return name, value

    def load(self, stored):
        name, value = stored
        with self.connect() as kmip:
            uid, = kmip.locate(named(name))
            names = kmip.call(act("GetAttributeList", uid)).all("AttributeName")
            found = kmip.attributes(uid, *names)
            must_equal(sorted(found), sorted(names), "the attributes of the list")
            must_equal((found["Name"], found["State"], found["Object Type"], kmip.get(uid)), (name, ACTIVE, SECRET_DATA, value), "the secret")


class Db2(Imitation):
    """It inserts master keys, and fetches them by their label."""
    minor, highest_tls = 1, ssl.TLSVersion.TLSv1_2

    def store(self):
        name, value = make_name("DB2_SYSGEN_db2inst1_SAMPLE_2026-01-01-00.00.00"), os.urandom(32)
        with self.connect() as kmip:
            kmip.call(act("Activate", kmip.make(register_key(value, aes_attributes(), named(name)))))
        return name, value

    def load(self, stored):
        with self.connect() as kmip:
            uid, = kmip.locate(named(stored[0]))
            must_equal(kmip.get(uid), stored[1], "Get")


class NetApp(Imitation):
    """Sixteen attributes of its own, here of every type. Like other storage arrays, it reads in one batch, through the ID placeholder."""
    minor, habits = 1, IN_ORDER
    OWN = {f"x-NETAPP-{number}": pair for number, pair in enumerate([
        (INTEGER, -7), (LONG, 1 << 40), (BIG, bytes(range(16))), (ENUMERATION, 0x80000001), (BOOLEAN, 1), (BYTES, b"\0\1\2"), (DATE, 1700000000),
        (INTERVAL, 86400), (TEXT, ""), (TEXT, "Zürich"), *((TEXT, "x" * size) for size in (7, 8, 9, 255))])}
    NESTED = attribute("x-NETAPP-Nested", STRUCTURE, field("NameValue", TEXT, "inner"))

    def store(self):
        key_id, value = attribute("x-NETAPP-KeyId", TEXT, make_name("0000")), os.urandom(32)
        with self.connect() as kmip:
            own = (attribute(name, *pair) for name, pair in self.OWN.items())
            uid = kmip.batch(register_key(value, aes_attributes(), key_id, self.NESTED, *own), act("Activate", None))[1]["UniqueIdentifier"]
        return uid, key_id, value

    def load(self, stored):
        uid, key_id, value = stored
        filters = [key_id, self.NESTED, *(attribute(name, *pair) for name, pair in self.OWN.items())]
        with self.connect() as kmip:
            _, found, key, attributes = kmip.batch(query(QUERY_OPERATIONS), ttlv.locate(*filters), act("Get", None), get_attributes(None, *self.OWN))
        must_equal((found.all("UniqueIdentifier"), read_material(key)), ([uid], value), "Locate and Get")
        must_equal({each["AttributeName"]: (each.value[-1].kind, each["AttributeValue"]) for each in attributes.all("Attribute")}, self.OWN, "the attributes")


class Rook(Imitation):
    """It registers a disk's passphrase of 128 bytes as an Opaque AES-256 key."""
    minor, habits = 4, {"is_numbered": True}
    key_format, bits = ttlv.OPAQUE, 256
    EXPORT = 0x40

    def store(self):
        value = os.urandom(128)
        request = register_passphrase(value, self.key_format, self.bits, usage_mask(self.EXPORT))
        with self.connect() as kmip:
            kmip.call(act("Destroy", kmip.make(request)))
            return kmip.make(request), value

    def load(self, stored):
        with self.connect() as kmip:
            reply = kmip.call(act("Get", stored[0]))
        block = reply["SymmetricKey"]["KeyBlock"]
        must_equal((read_material(reply), block["KeyFormatType"], block["CryptographicLength"]), (stored[1], self.key_format, self.bits), "Get")


class RookRaw(Rook):
    key_format, bits = ttlv.RAW, 1024


class Vast(Imitation):
    """It names a key after Create, rotates it with ReKey, and tests it with Check."""
    minor = 2

    def store(self):
        name = make_name("VAST_EKM_KEY")
        with self.connect() as kmip:
            old = kmip.make(create(aes_attributes()))
            kmip.call(act("AddAttribute", old, named(name)))
            kmip.call(act("Activate", old))
            value = kmip.get(old)
            new = kmip.make(act("ReKey", old))
            must(kmip.get(new) != value, "ReKey has kept the value")
            return name, new, {old: value, new: kmip.get(new)}

    def load(self, stored):
        name, new, values = stored
        with self.connect() as kmip:
            must_equal(kmip.locate(named(name)), [new], "Locate")
            must_equal(kmip.make(act("Check", new, field("CryptographicUsageMask", INTEGER, ttlv.ENCRYPT_AND_DECRYPT))), new, "Check")
            must_equal({uid: kmip.get(uid) for uid in values}, values, "both keys")


class FortiGate(Imitation):
    """It puts the filters of Locate into a Template-Attribute, and takes the first match."""

    def find(self, kmip, name):
        return kmip.locate(structure("TemplateAttribute", named(name)), maximum=1)

    def store(self):
        name = make_name("fortigate")
        with self.connect() as kmip:
            must_equal(self.find(kmip, name), [], "Locate of a new name")
            return name, kmip.get(kmip.make(create(aes_attributes(), named(name))))

    def load(self, stored):
        with self.connect() as kmip:
            must_equal([kmip.get(uid) for uid in self.find(kmip, stored[0])], [stored[1]], "Locate and Get")


class Veeam(Imitation):
    """It has the server generate an RSA key pair, and fetches both halves."""
    minor = 4
    RSA_2048 = attribute("Cryptographic Algorithm", ENUMERATION, 4) + attribute("Cryptographic Length", INTEGER, 2048)

    def fetch(self, kmip, pair, half):
        return kmip.call(act("Get", pair[half + "UniqueIdentifier"]))[half]["KeyBlock"]["KeyValue"]["KeyMaterial"]

    def store(self):
        with self.connect() as kmip:
            pair = kmip.call(("CreateKeyPair", structure("CommonTemplateAttribute", self.RSA_2048)))
            return pair, serialization.load_der_public_key(self.fetch(kmip, pair, "PublicKey")).public_numbers()

    def load(self, stored):
        with self.connect() as kmip:
            private = serialization.load_der_private_key(self.fetch(kmip, stored[0], "PrivateKey"), None)
        must_equal(private.public_key().public_numbers(), stored[1], "the public half of the private key")


READING = [PgTde, PerconaMySql, PerconaClient, PerconaMongoDb, LibmongocryptOpaque, MySqlKeyringOkv, ScyllaDb, TrueNas, VSphere, Synology, Db2, NetApp,
           Rook, RookRaw, Vast, FortiGate, Veeam]
ENCRYPTING = [MongoDbDelegated, MongoDbEnterprise, EdbTde, OpenBao, OpenBao12]  # they never fetch a key
