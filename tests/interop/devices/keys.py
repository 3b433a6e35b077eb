"""The keys in the simulated devices. The test knows their values, so it can check each result with OpenSSL."""
import datetime
import os

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa, utils

CURVES = {256: ec.SECP256R1(), 384: ec.SECP384R1(), 521: ec.SECP521R1()}
HASHES = {"SHA1": hashes.SHA1(), "SHA224": hashes.SHA224(), "SHA256": hashes.SHA256(), "SHA384": hashes.SHA384(), "SHA512": hashes.SHA512()}
HASH_BY_SIZE = {algorithm.digest_size: algorithm for algorithm in HASHES.values()}
DIGEST_INFO_BY_SIZE = {20: bytes.fromhex("3021300906052b0e03021a05000414"),
                       28: bytes.fromhex("302d300d06096086480165030402040500041c"),
                       32: bytes.fromhex("3031300d060960864801650304020105000420"),
                       48: bytes.fromhex("3041300d060960864801650304020205000430"),
                       64: bytes.fromhex("3051300d060960864801650304020305000440")}


def to_number(data):
    return int.from_bytes(data, "big")


class Key:
    """`family` is rsa, ec, edwards, aes, hmac or wrap. `value` is a private key of `cryptography`, bytes, or None if only the device knows it.
    The device sets `id` to the CKA_ID that its module reports."""

    def __init__(self, family, bits, label=None):
        self.family, self.bits, self.size = family, bits, (bits + 7) // 8
        self.label, self.id = label or f"{family}{bits}", None
        self.is_pair = family in ("rsa", "ec", "edwards")
        if family == "rsa":
            self.value = rsa.generate_private_key(65537, bits)
        elif family == "ec":
            self.value = ec.generate_private_key(CURVES[bits])
        elif family == "edwards":
            self.value = ed25519.Ed25519PrivateKey.generate()
        else:
            self.value = os.urandom(self.size)

    def __getstate__(self):
        return dict(vars(self), value=self.encode())

    def __setstate__(self, state):
        vars(self).update(state)
        if self.is_pair:
            self.value = serialization.load_pem_private_key(self.value, None)

    def encode(self):
        """A private key in PEM, or a secret key's bytes."""
        if not self.is_pair:
            return self.value
        return self.value.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())

    def encode_public(self):
        """The modulus, or the point."""
        public = self.value.public_key()
        if self.family == "rsa":
            return public.public_numbers().n.to_bytes(self.size, "big")
        if self.family == "ec":
            return public.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        return public.public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)

    def make_certificate(self):
        name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, self.label)])
        builder = x509.CertificateBuilder(name, name, self.value.public_key(), 1, datetime.datetime(2020, 1, 1), datetime.datetime(2049, 1, 1))
        return builder.sign(self.value, None if self.family == "edwards" else hashes.SHA256()).public_bytes(serialization.Encoding.DER)

    # The operations that devices have and `cryptography` lacks. They raise ValueError for a wrong input.

    def apply_public(self, block):
        numbers = self.value.public_key().public_numbers()
        return pow(to_number(block), numbers.e, numbers.n).to_bytes(self.size, "big")

    def apply_private(self, block):
        numbers, number = self.value.private_numbers(), to_number(block)
        if len(block) != self.size or number >= numbers.public_numbers.n:
            raise ValueError("the block does not fit the modulus")

        by_p, by_q = pow(number, numbers.dmp1, numbers.p), pow(number, numbers.dmq1, numbers.q)
        return (by_q + numbers.q * (numbers.iqmp * (by_p - by_q) % numbers.p)).to_bytes(self.size, "big")

    def pad_for_signature(self, data):
        return b"\0\1" + b"\xff" * (self.size - len(data) - 3) + b"\0" + data

    def decrypt_pkcs1(self, ciphertext):
        """Unlike newer versions of OpenSSL, a device reports wrong padding."""
        block = self.apply_private(ciphertext)
        if block[:2] != b"\0\2" or block.index(0, 2) < 10:
            raise ValueError("the padding is wrong")
        return block[block.index(0, 2) + 1:]

    def fit_digest(self, digest):
        """A value of any length, as OpenSSL's ECDSA takes it: the digest and its algorithm."""
        if len(digest) > self.size:
            digest = digest[:self.size]
        size = min(self.size, 64)
        return digest[-size:].rjust(size, b"\0"), ec.ECDSA(utils.Prehashed(HASH_BY_SIZE[size]))

    def sign_digest(self, digest):
        """An ECDSA signature in DER."""
        return self.value.sign(*self.fit_digest(digest))

    def agree(self, point):
        return self.value.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(self.value.curve, point))
