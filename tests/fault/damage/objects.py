"""The kinds of token object that the application creates, and the results that each must give. Python's own libraries compute those."""
import ctypes
import functools
import hashlib
import hmac

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, keywrap, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from cryptoki import CKK_AES, CKK_EC, CKK_GENERIC_SECRET, CKO_PRIVATE_KEY, CKO_PUBLIC_KEY, CKO_SECRET_KEY, encode_template, make_mechanism

CKO_DATA, CKD_NULL = 0, 1
CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_SHA256_RSA_PKCS, CKM_SHA256_HMAC, CKM_AES_CBC_PAD = 0, 0x40, 0x251, 0x1085
CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, CKM_ECDH1_DERIVE, CKM_AES_KEY_GEN, CKM_AES_GCM, CKM_AES_KEY_WRAP = 0x1040, 0x1041, 0x1050, 0x1080, 0x1087, 0x2109
P256 = bytes.fromhex("06082a8648ce3d030107")
TEXT = b"thirty-two bytes for every key.."
AES = {"object_class": CKO_SECRET_KEY, "key_type": CKK_AES, "sensitive": True}
HMAC = {"object_class": CKO_SECRET_KEY, "key_type": CKK_GENERIC_SECRET, "sign": True, "verify": True}


class EcdhParameters(ctypes.Structure):
    _fields_ = [("kdf", ctypes.c_ulong), ("shared_size", ctypes.c_ulong), ("shared", ctypes.c_char_p), ("size", ctypes.c_ulong), ("point", ctypes.c_char_p)]


def encrypt_text(value):
    return Cipher(algorithms.AES(value), modes.ECB()).encryptor().update(TEXT)


def draw_ec_key(dice):
    return ec.derive_private_key(dice.randrange(1, 1 << 255), ec.SECP256R1())


def describe_ec_key(key):
    return {"object_class": CKO_PRIVATE_KEY, "key_type": CKK_EC, "ec_params": P256, "sensitive": True,
            "value": key.private_numbers().private_value.to_bytes(32, "big")}


class Stored:
    """A subclass has create(session, dice), which returns the handle, and use(session, handle), which returns a result."""
    object_class, parts = CKO_SECRET_KEY, 1

    def __init__(self, label):
        self.label = label
        self.reference = None    # the right result or the public key; for a generated key it comes from learn

    def describe(self, **more):
        return {"token": True, "private": True, "label": self.label, **more}

    def learn(self, session, handle):
        self.reference = self.use(session, handle)

    def is_right(self, result):
        return result == self.reference


class GeneratedAes(Stored):
    def create(self, session, dice):
        return session.generate(CKM_AES_KEY_GEN, self.describe(**AES, value_len=32, encrypt=True))

    def use(self, session, handle):
        return session.encrypt_block(handle, TEXT)


class ImportedAes(GeneratedAes):
    def draw_value(self, dice):
        value = dice.randbytes(dice.choice((16, 32)))
        self.reference = encrypt_text(value)
        return value

    def create(self, session, dice):
        return session.create(self.describe(**AES, value=self.draw_value(dice), encrypt=True, decrypt=True))


class WrappingAes(Stored):
    """The key under which UnwrappedAes arrives."""
    VALUE = bytes(range(32))

    def create(self, session, dice):
        self.reference = encrypt_text(TEXT)
        return session.create(self.describe(**AES, value=self.VALUE, unwrap=True, encrypt=False, decrypt=False))

    @classmethod
    def unwrap(cls, session, handle, value, template):
        wrapped = keywrap.aes_key_wrap(cls.VALUE, value)
        return session.call_for_key("UnwrapKey", make_mechanism(CKM_AES_KEY_WRAP), handle, wrapped, len(wrapped), *encode_template(template))

    def use(self, session, handle):
        return session.encrypt_block(self.unwrap(session, handle, TEXT, {**AES, "encrypt": True}), TEXT)


class UnwrappedAes(ImportedAes):
    def create(self, session, dice):
        parent = WrappingAes(b"parent").create(session, dice)
        key = WrappingAes.unwrap(session, parent, self.draw_value(dice), self.describe(**AES, encrypt=True))
        session.destroy(parent)
        return key


class CopiedAes(ImportedAes):
    def create(self, session, dice):
        parent = session.create(self.describe(**AES, label=b"parent", value=self.draw_value(dice), encrypt=True))
        key = session.call_for_key("CopyObject", parent, *encode_template({"label": self.label}))
        session.destroy(parent)
        return key


class DerivedAes(GeneratedAes):
    def create(self, session, dice):
        ours, theirs = draw_ec_key(dice), draw_ec_key(dice).public_key()
        self.reference = encrypt_text(ours.exchange(ec.ECDH(), theirs))
        point = theirs.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        mechanism = make_mechanism(CKM_ECDH1_DERIVE, EcdhParameters(CKD_NULL, 0, None, len(point), point))

        parent = session.create(self.describe(**describe_ec_key(ours), label=b"parent", derive=True))
        key = session.call_for_key("DeriveKey", mechanism, parent, *encode_template(self.describe(**AES, value_len=32, encrypt=True)))
        session.destroy(parent)
        return key


class ImportedHmac(Stored):
    def create(self, session, dice):
        value = dice.randbytes(dice.choice((32, 37, 64)))
        self.reference = hmac.digest(value, TEXT, "sha256")
        return session.create(self.describe(**HMAC, value=value, sensitive=dice.random() < 0.5, extractable=dice.random() < 0.5))

    def use(self, session, handle):
        return session.sign(make_mechanism(CKM_SHA256_HMAC), handle, TEXT)


class Data(Stored):
    object_class = CKO_DATA

    def create(self, session, dice):
        self.reference = dice.randbytes(dice.choice((40, 6000)))
        return session.create(self.describe(object_class=CKO_DATA, value=self.reference))

    def use(self, session, handle):
        return session.read(handle, "value")


class Pair(Stored):
    object_class, parts = CKO_PRIVATE_KEY, 2

    def create(self, session, dice):
        return session.generate_pair(self.generation, self.describe(**self.shape, private=False), self.describe(sign=True, sensitive=True))[1]

    def use(self, session, handle):
        return session.sign(make_mechanism(self.signing), handle, self.data)

    def learn(self, session, handle):
        public, = session.find({"label": self.label, "object_class": CKO_PUBLIC_KEY})
        self.reference = self.build_public_key(functools.partial(session.read, public))

    def is_right(self, result):
        try:
            self.verify(result)
        except InvalidSignature:
            return False
        return True


class GeneratedEc(Pair):
    generation, signing, shape, data = CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, {"ec_params": P256}, hashlib.sha256(TEXT).digest()

    def build_public_key(self, read):
        return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), read("ec_point").removeprefix(b"\x04\x41"))

    def verify(self, result):
        signature = utils.encode_dss_signature(int.from_bytes(result[:32], "big"), int.from_bytes(result[32:], "big"))
        self.reference.verify(signature, TEXT, ec.ECDSA(hashes.SHA256()))


class ImportedEc(GeneratedEc):
    parts = 1

    def create(self, session, dice):
        key = draw_ec_key(dice)
        self.reference = key.public_key()
        return session.create(self.describe(**describe_ec_key(key), sign=True))


class GeneratedRsa(Pair):
    generation, signing, shape, data = CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_SHA256_RSA_PKCS, {"modulus_bits": 2048}, TEXT

    def build_public_key(self, read):
        return rsa.RSAPublicNumbers(int.from_bytes(read("public_exponent"), "big"), int.from_bytes(read("modulus"), "big")).public_key()

    def verify(self, result):
        self.reference.verify(result, TEXT, padding.PKCS1v15(), hashes.SHA256())


KINDS = (GeneratedAes, ImportedAes, WrappingAes, UnwrappedAes, CopiedAes, DerivedAes, ImportedHmac, Data, GeneratedEc, ImportedEc, GeneratedRsa)
