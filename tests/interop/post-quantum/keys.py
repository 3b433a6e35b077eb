"""The parameter sets, and each way in which a private key gets into the slot."""
import os
from typing import NamedTuple

import reference
from cryptoki import CKK_AES, CKK_GENERIC_SECRET, CKK_ML_DSA, CKK_ML_KEM, CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_KEM_KEY_PAIR_GEN
from cryptoki import CKO_PRIVATE_KEY, CKO_PUBLIC_KEY, CKO_SECRET_KEY

NIST_ALGORITHMS = bytes.fromhex("6086480165 0304")    # 2.16.840.1.101.3.4
INTEGER, OCTET_STRING, OID, SEQUENCE, SEED_TAG = 0x02, 0x04, 0x06, 0x30, 0x80
READABLE = {"sensitive": False, "extractable": True}
READABLE_SECRET = {"object_class": CKO_SECRET_KEY, "key_type": CKK_GENERIC_SECRET} | READABLE
PKCS8_FORMS = ("seed form", "expanded form", "both form")
ORIGINS = ("generated", "seed", "value", "seed and value", *PKCS8_FORMS)


def expect_equal(what, actual, expected):
    if actual != expected:
        raise AssertionError(f"{what} is {describe(actual)}, expected {describe(expected)}")


def describe(value):
    return f"{value[:24].hex()} ({len(value)} bytes)" if isinstance(value, bytes) else repr(value)


def encode_der(tag, *parts):
    content = b"".join(parts)
    size = len(content).to_bytes(2, "big").lstrip(b"\0") or b"\0"
    return bytes([tag]) + (size if len(content) < 0x80 else bytes([0x80 + len(size)]) + size) + content


class Family(NamedTuple):
    key_type: int
    generation: int
    public_use: str
    private_use: str
    seed_size: int


ML_DSA = Family(CKK_ML_DSA, CKM_ML_DSA_KEY_PAIR_GEN, "verify", "sign", 32)
ML_KEM = Family(CKK_ML_KEM, CKM_ML_KEM_KEY_PAIR_GEN, "encapsulate", "decapsulate", 64)


class ParameterSet(NamedTuple):
    name: str
    family: Family
    number: int
    arcs: tuple

    def make_public_template(self):
        return {"object_class": CKO_PUBLIC_KEY, "key_type": self.family.key_type, self.family.public_use: True, "parameter_set": self.number}

    def make_private_template(self):
        return {"object_class": CKO_PRIVATE_KEY, "key_type": self.family.key_type, self.family.private_use: True}

    def import_public(self, session, value):
        return session.create(self.make_public_template() | {"value": value})

    def import_private(self, session, template):
        return session.create(self.make_private_template() | {"parameter_set": self.number} | template)

    def encode_pkcs8(self, seed=None, value=None):
        """The form follows from the arguments (RFC 9881, section 6)."""
        if seed and value:
            key = encode_der(SEQUENCE, encode_der(OCTET_STRING, seed), encode_der(OCTET_STRING, value))
        else:
            key = encode_der(SEED_TAG, seed) if seed else encode_der(OCTET_STRING, value)
        algorithm = encode_der(SEQUENCE, encode_der(OID, NIST_ALGORITHMS, bytes(self.arcs)))
        return encode_der(SEQUENCE, encode_der(INTEGER, b"\0"), algorithm, encode_der(OCTET_STRING, key))


SETS = {each.name: each for each in (
    ParameterSet("ML-DSA-44", ML_DSA, 1, (3, 17)), ParameterSet("ML-DSA-65", ML_DSA, 2, (3, 18)), ParameterSet("ML-DSA-87", ML_DSA, 3, (3, 19)),
    ParameterSet("ML-KEM-512", ML_KEM, 1, (4, 1)), ParameterSet("ML-KEM-768", ML_KEM, 2, (4, 2)), ParameterSet("ML-KEM-1024", ML_KEM, 3, (4, 3)))}


class Transport:
    """An AES key that the slot and OpenSSL both have."""

    def __init__(self, session):
        self.session, self.value = session, os.urandom(32)
        self.key = session.create({"object_class": CKO_SECRET_KEY, "key_type": CKK_AES, "value": self.value, "wrap": True, "unwrap": True})

    def send(self, pkcs8, template):
        return self.session.unwrap(self.key, reference.wrap(self.value, pkcs8), template)

    def fetch(self, key):
        return reference.Key.from_pkcs8(reference.unwrap(self.value, self.session.wrap(self.key, key)))


class Pair(NamedTuple):
    parameters: ParameterSet
    origin: str
    public: int
    private: int
    outside: reference.Key    # the same key in OpenSSL; only the public half if the slot has generated it


def make_pair(transport, parameters, origin, common, protection):
    """Both halves get the attributes `common`, and the private one also `protection`."""
    session, public_template, template = transport.session, parameters.make_public_template() | common, common | protection
    if origin == "generated":
        public, private = session.generate_pair(parameters.family.generation, public_template, parameters.make_private_template() | template)
        return Pair(parameters, origin, public, private, reference.Key.from_public_value(parameters.name, session.read(public, "value")))
    seed = os.urandom(parameters.family.seed_size)
    outside = reference.Key.from_pkcs8(parameters.encode_pkcs8(seed))
    parts = {} if origin in ("value", "expanded form") else {"seed": seed}
    parts |= {} if origin in ("seed", "seed form") else {"value": outside.read("priv")}
    if origin in PKCS8_FORMS:
        private = transport.send(parameters.encode_pkcs8(**parts), parameters.make_private_template() | template)
    else:
        private = parameters.import_private(session, parts | template)
    return Pair(parameters, origin, session.create(public_template | {"value": outside.read("pub")}), private, outside)
