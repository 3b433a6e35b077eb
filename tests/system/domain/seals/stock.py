"""A slot's objects of many kinds, each with a use whose result must never change."""
import contextlib
import ctypes
import os

from cryptography.hazmat.primitives.asymmetric import dsa

import cryptoki as ck
from clusters import must
from resident import P256, OwnerKey, encode_number

ck.FUNCTIONS.update(GenerateKey=58)
ck.ATTRIBUTES.update(modulus_bits=0x121, prime=0x130, subprime=0x131, base=0x132, wrap_template=0x40000211)

CLOSED = dict(private=True, sensitive=True, extractable=False)
OPEN = dict(private=True, sensitive=False, extractable=True)
SHARED_KEY = dict(object_class=ck.CKO_SECRET_KEY, key_type=ck.CKK_AES, value_len=32, encrypt=True)
BLOCK = bytes(range(32))
CKM_DSA_GEN, CKM_DSA_SHA256, CKM_DH_GEN, CKM_DH_DERIVE = 0x10, 0x14, 0x20, 0x21
CKM_RSA_GEN, CKM_EC_GEN, CKM_AES_GEN, CKM_DES3_GEN, CKM_SLH_DSA_GEN = 0, 0x1040, 0x1080, 0x131, 0x2d
CKM_RSA_PKCS, CKM_ECDSA, CKM_DES3_CBC, CKM_SHA_1_HMAC, CKM_SLH_DSA = 1, 0x1041, 0x133, 0x221, 0x2e


def sign_hmac(session, key):
    return session.sign(ck.make_mechanism(CKM_SHA_1_HMAC), key, BLOCK)


def encrypt_aes(session, key):
    return session.encrypt_block(key, BLOCK)


def encrypt_des3(session, key):
    session.call("EncryptInit", ck.make_mechanism(CKM_DES3_CBC, ctypes.create_string_buffer(8)), key)
    return session.call_for_bytes("Encrypt", BLOCK, len(BLOCK))


def encrypt_after_enabling(session, key):
    session.call("SetAttributeValue", key, *ck.encode_template(dict(encrypt=True)))
    result = encrypt_aes(session, key)
    session.call("SetAttributeValue", key, *ck.encode_template(dict(encrypt=False)))
    return result


def read_value(session, handle):
    return session.read(handle, "value")


def read_attributes(session, handle):
    attributes = {}
    for name in ck.ATTRIBUTES:
        with contextlib.suppress(ck.Refusal):
            attributes[name] = session.read(handle, name)
    return attributes


class Stock:
    """Creates the objects in `session`. Their labels begin with `prefix`."""

    def __init__(self, session, prefix=""):
        self.session, self.prefix, self.objects = session, prefix, {}

    def name_object(self, name):
        return dict(token=True, label=f"{self.prefix}{name}".encode())

    def keep_object(self, handle, use):
        result = use(self.session, handle)
        attributes = read_attributes(self.session, handle)
        self.objects[attributes["label"]] = use, result, attributes

    def check_all(self, session):
        for label, (use, result, attributes) in self.objects.items():
            handle, = session.find(dict(label=label))
            must(read_attributes(session, handle) == attributes, f"{label}: the attributes have changed")
            must(use(session, handle) == result, f"{label}: the result has changed")

    def generate_secret(self, name, mechanism, use, **attributes):
        template = ck.encode_template(self.name_object(name) | attributes)
        self.keep_object(self.session.call_for_key("GenerateKey", ck.make_mechanism(mechanism), *template), use)

    def add_secrets(self, odd_max):
        """`odd_max` limits the closed keys whose length is no multiple of eight."""
        self.generate_secret("aes", CKM_AES_GEN, encrypt_aes, value_len=32, encrypt=True, **CLOSED)
        self.generate_secret("aes open", CKM_AES_GEN, encrypt_aes, value_len=16, encrypt=True, **OPEN)
        self.generate_secret("aes wrappable", CKM_AES_GEN, encrypt_aes, value_len=24, encrypt=True, sensitive=True, extractable=True)
        self.generate_secret("des3", CKM_DES3_GEN, encrypt_des3, encrypt=True, **CLOSED)

        no_uses = dict.fromkeys(("encrypt", "decrypt", "sign", "verify", "wrap", "unwrap", "derive"), False)
        self.generate_secret("no use", CKM_AES_GEN, encrypt_after_enabling, value_len=32, **no_uses, **CLOSED)
        template, _ = ck.encode_template(dict(sensitive=True))
        self.generate_secret("restricted", CKM_AES_GEN, encrypt_aes, value_len=32, encrypt=True, allowed_mechanisms=ck.CKM_AES_ECB,
                             wrap_template=bytes(template), modifiable=False, copyable=False, **CLOSED)

        for size in (20, 47, 64, 100, 200):
            secret = dict(object_class=ck.CKO_SECRET_KEY, key_type=ck.CKK_GENERIC_SECRET, sign=True)
            for name, guard in ("closed", CLOSED), ("open", OPEN):
                if guard is OPEN or size % 8 == 0 or size <= odd_max:
                    template = dict(secret, value=os.urandom(size), **self.name_object(f"hmac {size} {name}"), **guard)
                    self.keep_object(self.session.create(template), sign_hmac)

        for size in (0, 21, 5000):
            template = dict(object_class=0, private=True, value=os.urandom(size), **self.name_object(f"data {size}"))
            self.keep_object(self.session.create(template), read_value)

    def generate_signer(self, name, generation, signing, guard=CLOSED, **parameters):
        names = self.name_object(f"{name} public")

        def sign_and_verify(session, key):
            public, = session.find(names)
            session.verify(ck.make_mechanism(signing), public, BLOCK, session.sign(ck.make_mechanism(signing), key, BLOCK))

        _, private = self.session.generate_pair(generation, dict(names, verify=True, **parameters), dict(self.name_object(name), sign=True, **guard))
        self.keep_object(private, sign_and_verify)

    def import_signer(self, kind):
        key = OwnerKey(kind, f"{self.prefix}{kind} imported")
        handle = key.create_in(self.session, with_public=False, sign=True)
        self.keep_object(handle, lambda session, found: must(key.answers(session, found), f"{key.label}: a wrong signature"))

    def add_rsa(self):
        self.generate_signer("rsa", CKM_RSA_GEN, CKM_RSA_PKCS, modulus_bits=2048)
        self.import_signer("rsa")

    def add_ec(self):
        self.generate_signer("p256", CKM_EC_GEN, CKM_ECDSA, ec_params=P256)
        self.generate_signer("p384 open", CKM_EC_GEN, CKM_ECDSA, OPEN, ec_params=bytes.fromhex("06052b81040022"))
        self.generate_signer("p521", CKM_EC_GEN, CKM_ECDSA, ec_params=bytes.fromhex("06052b81040023"))
        self.import_signer("ec")

    def add_edwards(self):
        self.import_signer("edwards")

    def add_dsa_and_dh(self):
        numbers = dsa.generate_parameters(1024).parameter_numbers()
        group = dict(prime=encode_number(numbers.p), base=encode_number(numbers.g))
        self.generate_signer("dsa", CKM_DSA_GEN, CKM_DSA_SHA256, subprime=encode_number(numbers.q), **group)

        def derive_and_encrypt(session, key):
            peer = ctypes.create_string_buffer(ck.DH_GROUP["base"], len(ck.DH_GROUP["base"]))
            shared = session.call_for_key("DeriveKey", ck.make_mechanism(CKM_DH_DERIVE, peer), key, *ck.encode_template(SHARED_KEY))
            return encrypt_aes(session, shared)

        _, private = self.session.generate_pair(CKM_DH_GEN, ck.DH_GROUP, dict(self.name_object("dh"), derive=True, **CLOSED))
        self.keep_object(private, derive_and_encrypt)

    def add_post_quantum(self):
        self.generate_signer("ml-dsa", ck.CKM_ML_DSA_KEY_PAIR_GEN, ck.CKM_ML_DSA, parameter_set=2)
        self.generate_signer("ml-dsa open", ck.CKM_ML_DSA_KEY_PAIR_GEN, ck.CKM_ML_DSA, OPEN, parameter_set=1)
        self.generate_signer("slh-dsa", CKM_SLH_DSA_GEN, CKM_SLH_DSA, parameter_set=3)

        public, private = self.session.generate_pair(ck.CKM_ML_KEM_KEY_PAIR_GEN, dict(parameter_set=2, encapsulate=True),
                                                     dict(self.name_object("ml-kem"), decapsulate=True, **CLOSED))
        ciphertext, _ = self.session.encapsulate(public, SHARED_KEY)
        self.keep_object(private, lambda session, key: encrypt_aes(session, session.decapsulate(key, ciphertext, SHARED_KEY)))
