"""The uses of a key that the comparison tries. Each is a function of a Caller, which raises Refusal or WrongResult, or returns. It returns bytes
if only the device knows the key, so that the results of both sides can be compared."""
import collections
import ctypes
import functools
import hashlib
import hmac
from ctypes import c_char_p, c_ulong

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import padding as block_padding
from cryptography.hazmat.primitives.asymmetric import ec, padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, aead, algorithms, modes

import cryptoki as ck
from keys import DIGEST_INFO_BY_SIZE, HASHES, to_number

# For each hash: CKM_SHAx, CKG_MGF1_SHAx, CKM_SHAx_RSA_PKCS, CKM_SHAx_RSA_PKCS_PSS and CKM_ECDSA_SHAx. CKM_SHAx_HMAC follows CKM_SHAx.
HashNumbers = collections.namedtuple("HashNumbers", "digest mgf pkcs1 pss ecdsa")
HASH_NUMBERS = {"SHA1": HashNumbers(0x220, 1, 0x6, 0xe, 0x1042), "SHA224": HashNumbers(0x255, 5, 0x46, 0x47, 0x1043),
                "SHA256": HashNumbers(0x250, 2, 0x40, 0x43, 0x1044), "SHA384": HashNumbers(0x260, 3, 0x41, 0x44, 0x1045),
                "SHA512": HashNumbers(0x270, 4, 0x42, 0x45, 0x1046)}
RSA_PKCS, RSA_X_509, RSA_PKCS_OAEP, RSA_PKCS_PSS, ECDSA, ECDH, ECDH_COFACTOR, EDDSA = 0x1, 0x3, 0x9, 0xd, 0x1041, 0x1050, 0x1051, 0x1057
AES_ECB, AES_CBC, AES_CBC_PAD, AES_CTR, AES_GCM, AES_OFB, AES_CFB128 = 0x1081, 0x1082, 0x1085, 0x1086, 0x1087, 0x2104, 0x2107
CKD_NULL = CKZ_DATA_SPECIFIED = 1
MESSAGE, IV = bytes(range(1, 49)), bytes(range(16))
SECRET = MESSAGE[:16]
MESSAGES = {"48 bytes": MESSAGE, "in parts": [MESSAGE[:20], MESSAGE[20:]], "1920 bytes": MESSAGE * 40}
SECRET_TEMPLATE = dict(object_class=ck.CKO_SECRET_KEY, key_type=ck.CKK_GENERIC_SECRET, token=False, sensitive=False, extractable=True)

# `verb` is the use as the attribute names it: sign, verify, encrypt, decrypt, wrap, unwrap, derive, sign_recover or verify_recover.
Use = collections.namedtuple("Use", "verb mechanism variant is_public run")


class WrongResult(Exception):
    pass


def expect(found, wanted):
    if found != wanted:
        raise WrongResult(f"{found.hex()} instead of {wanted.hex()}")


def join(data):
    return data if isinstance(data, bytes) else b"".join(data)


def compute_digest(name, data):
    return hashlib.new(name.lower(), join(data)).digest()


def make_parameter(*values):
    """A structure of CK_ULONGs and pointers."""
    fields = [(f"field{index}", c_ulong if isinstance(value, int) else c_char_p) for index, value in enumerate(values)]
    return type("Parameter", (ctypes.Structure,), {"_fields_": fields})(*values)


def make_bytes(data):
    return ctypes.create_string_buffer(data, len(data))


# ---- signatures

def list_signature_uses(key, number, parameter, variant, data, make, check):
    """make() returns a right signature. check(signature) raises InvalidSignature or WrongResult."""
    def sign(caller):
        try:
            check(caller.run("Sign", number, parameter, data))
        except InvalidSignature:
            raise WrongResult("OpenSSL rejects the signature") from None

    def verify(caller):
        signature = make()
        caller.verify(number, parameter, data, signature)
        try:
            caller.verify(number, parameter, data, signature[:-1] + bytes([signature[-1] ^ 1]))
        except ck.Refusal:
            return
        raise WrongResult("a wrong signature is accepted")

    yield Use("sign", number, variant, False, sign)
    yield Use("verify", number, variant, key.is_pair, verify)


def list_fixed_signature_uses(key, number, variant, data, make):
    return list_signature_uses(key, number, None, variant, data, make, lambda signature: expect(signature, make()))


def list_pkcs1_uses(key):
    @functools.cache
    def sign(data):
        return key.apply_private(key.pad_for_signature(data))

    def encode(name, data):
        digest = compute_digest(name, data)
        return DIGEST_INFO_BY_SIZE[len(digest)] + digest

    short, block = MESSAGE[:36], key.pad_for_signature(MESSAGE[:36])
    for number, data in (RSA_PKCS, short), (RSA_X_509, block):
        yield from list_fixed_signature_uses(key, number, "no DigestInfo", data, lambda: sign(short))
        yield Use("sign_recover", number, "", False, lambda caller, n=number, d=data: expect(caller.run("SignRecover", n, None, d), sign(short)))
        yield Use("verify_recover", number, "", True, lambda caller, n=number, d=data: expect(caller.run("VerifyRecover", n, None, sign(short)), d))

    for name, numbers in HASH_NUMBERS.items():
        yield from list_fixed_signature_uses(key, RSA_PKCS, name, encode(name, MESSAGE), functools.partial(sign, encode(name, MESSAGE)))
        for variant, data in MESSAGES.items():
            yield from list_fixed_signature_uses(key, numbers.pkcs1, variant, data, functools.partial(sign, encode(name, data)))


def list_pss_uses(key, name, mgf_name, salt_size):
    digest = compute_digest(name, MESSAGE)
    scheme = padding.PSS(padding.MGF1(HASHES[mgf_name]), salt_size), utils.Prehashed(HASHES[name])
    parameter = make_parameter(HASH_NUMBERS[name].digest, HASH_NUMBERS[mgf_name].mgf, salt_size)
    for number, data in (RSA_PKCS_PSS, digest), (HASH_NUMBERS[name].pss, MESSAGE):
        yield from list_signature_uses(key, number, parameter, f"{name}, MGF1-{mgf_name}, salt {salt_size}", data, lambda: key.value.sign(digest, *scheme),
                                       lambda signature: key.value.public_key().verify(signature, digest, *scheme))


def list_ecdsa_uses(key, number, variant, data, digest):
    def make():
        return b"".join(half.to_bytes(key.size, "big") for half in utils.decode_dss_signature(key.sign_digest(digest)))

    def check(signature):
        encoded = utils.encode_dss_signature(to_number(signature[:key.size]), to_number(signature[key.size:]))
        key.value.public_key().verify(encoded, *key.fit_digest(digest))

    return list_signature_uses(key, number, None, variant, data, make, check)


# ---- encryption, and the uses that make keys

def list_rsa_cipher_uses(key, number, parameter, variant, plaintext, encrypt, decrypt):
    def check(ciphertext):
        try:
            expect(decrypt(ciphertext), plaintext)
        except ValueError:
            raise WrongResult("OpenSSL cannot decrypt the result") from None

    yield Use("encrypt", number, variant, True, lambda caller: check(caller.run("Encrypt", number, parameter, plaintext)))
    yield Use("decrypt", number, variant, False, lambda caller: expect(caller.run("Decrypt", number, parameter, encrypt(plaintext)), plaintext))
    yield Use("wrap", number, variant, True, lambda caller: check(caller.wrap(number, parameter, plaintext)))
    yield Use("unwrap", number, variant, False, lambda caller: expect(caller.unwrap(number, parameter, encrypt(plaintext)), plaintext))


def list_oaep_uses(key, name, mgf_name, label):
    scheme = padding.OAEP(padding.MGF1(HASHES[mgf_name]), HASHES[name], label)
    parameter = make_parameter(HASH_NUMBERS[name].digest, HASH_NUMBERS[mgf_name].mgf, CKZ_DATA_SPECIFIED, label, len(label or b""))
    return list_rsa_cipher_uses(key, RSA_PKCS_OAEP, parameter, f"{name}, MGF1-{mgf_name}, label {label}", SECRET,
                                lambda data: key.value.public_key().encrypt(data, scheme), lambda data: key.value.decrypt(data, scheme))


def list_aes_mode_uses(key, number, parameter, variant, plaintext, encrypt):
    """encrypt(key's value, plaintext) is the reference."""
    def run_encryption(caller):
        ciphertext = caller.run("Encrypt", number, parameter, plaintext)
        if key.value is None:
            return ciphertext
        expect(ciphertext, encrypt(key.value, join(plaintext)))

    def run_decryption(caller):
        ciphertext = encrypt(key.value, join(plaintext)) if key.value else caller.run("Encrypt", number, parameter, join(plaintext))
        data = ciphertext if isinstance(plaintext, bytes) else [ciphertext[:20], ciphertext[20:]]
        expect(caller.run("Decrypt", number, parameter, data), join(plaintext))

    yield Use("encrypt", number, variant, False, run_encryption)
    yield Use("decrypt", number, variant, False, run_decryption)


def encrypt_aes(mode, value, data):
    return Cipher(algorithms.AES(value), mode).encryptor().update(data)


def encrypt_padded(value, data):
    padder = block_padding.PKCS7(128).padder()
    return encrypt_aes(modes.CBC(IV), value, padder.update(data) + padder.finalize())


# ---- the families

def list_rsa_uses(key):
    yield from list_pkcs1_uses(key)
    for name, algorithm in HASHES.items():
        other = "SHA256" if name == "SHA1" else "SHA1"
        for mgf_name, salt_size in (name, algorithm.digest_size), (name, 0), (name, 11), (other, algorithm.digest_size):
            yield from list_pss_uses(key, name, mgf_name, salt_size)
        for mgf_name, label in (name, None), (name, b"label\0"), (other, None):
            yield from list_oaep_uses(key, name, mgf_name, label)

    yield from list_rsa_cipher_uses(key, RSA_PKCS, None, "", SECRET, lambda data: key.value.public_key().encrypt(data, padding.PKCS1v15()), key.decrypt_pkcs1)
    yield from list_rsa_cipher_uses(key, RSA_X_509, None, "", SECRET.ljust(key.size, b"\1"), key.apply_public, key.apply_private)


def list_ec_uses(key):
    for name, numbers in HASH_NUMBERS.items():
        digest = compute_digest(name, MESSAGE)
        yield from list_ecdsa_uses(key, ECDSA, name, digest, digest)
        for variant, data in MESSAGES.items():
            yield from list_ecdsa_uses(key, numbers.ecdsa, variant, data, compute_digest(name, data))

    peer = ec.generate_private_key(key.value.curve).public_key()
    point = b"\4" + b"".join(number.to_bytes(key.size, "big") for number in (peer.public_numbers().x, peer.public_numbers().y))
    parameter = make_parameter(CKD_NULL, 0, None, len(point), point)
    for number in ECDH, ECDH_COFACTOR:
        yield Use("derive", number, "", False, lambda caller, number=number: expect(caller.derive(number, parameter, key.size), key.agree(point)))


def list_edwards_uses(key):
    for variant, data in MESSAGES.items():
        yield from list_fixed_signature_uses(key, EDDSA, variant, data, functools.partial(key.value.sign, join(data)))


def list_hmac_uses(key):
    for name, numbers in HASH_NUMBERS.items():
        for variant, data in MESSAGES.items():
            yield from list_fixed_signature_uses(key, numbers.digest + 1, variant, data, functools.partial(hmac.digest, key.value, join(data), name.lower()))


def list_aes_uses(key):
    rows = [(AES_ECB, None, functools.partial(encrypt_aes, modes.ECB())),
            (AES_CBC, make_bytes(IV), functools.partial(encrypt_aes, modes.CBC(IV))),
            (AES_CBC_PAD, make_bytes(IV), encrypt_padded),
            (AES_CTR, make_bytes(bytes(c_ulong(128)) + IV), functools.partial(encrypt_aes, modes.CTR(IV))),
            (AES_OFB, make_bytes(IV), functools.partial(encrypt_aes, modes.OFB(IV))),
            (AES_CFB128, make_bytes(IV), functools.partial(encrypt_aes, modes.CFB(IV))),
            (AES_GCM, make_parameter(IV[:12], 12, 96, None, 0, 128), lambda value, data: aead.AESGCM(value).encrypt(IV[:12], data, None))]
    for number, parameter, encrypt in rows:
        for variant, data in {"16 bytes": SECRET, **MESSAGES}.items():
            yield from list_aes_mode_uses(key, number, parameter, variant, data, encrypt)


def list_unknown_uses(key, number):
    """A mechanism that this file does not know is tried without a parameter. The token has to agree with itself."""
    def sign(caller):
        signature = caller.run("Sign", number, None, MESSAGE)
        if not key.is_pair:
            caller.verify(number, None, MESSAGE, signature)

    yield Use("sign", number, "", False, sign)
    if not key.is_pair:
        yield Use("decrypt", number, "", False,
                  lambda caller: expect(caller.run("Decrypt", number, None, caller.run("Encrypt", number, None, MESSAGE)), MESSAGE))
        yield Use("wrap", number, "", False, lambda caller: expect(caller.unwrap(number, None, caller.wrap(number, None, SECRET)), SECRET))


FAMILIES = {"rsa": list_rsa_uses, "ec": list_ec_uses, "edwards": list_edwards_uses, "hmac": list_hmac_uses, "aes": list_aes_uses, "wrap": lambda key: ()}


def list_uses(keys, listed_mechanisms):
    """Pairs of a key and a use: all that this file knows for the key's family, and the other mechanisms that the module lists."""
    known = [(key, use) for key in keys for use in FAMILIES[key.family](key)]
    unknown = sorted(set(listed_mechanisms) - {use.mechanism for _, use in known})
    return known + [(key, use) for key in keys for number in unknown for use in list_unknown_uses(key, number)]
