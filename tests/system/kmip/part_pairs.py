"""The parts for key pairs. python3-cryptography checks every key, signature and ciphertext."""
import hashlib
import os

import ttlv
from clusters import must
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from kmip.core import enums
from kmip.pie import objects
from pykmip_client import connect, must_refuse, write_settings
from ttlv import BYTES, ENUMERATION, act, field, must_equal, structure
from world import Clients, passed

Algorithm, Format, Padding, Validity = enums.CryptographicAlgorithm, enums.KeyFormatType, enums.PaddingMethod, enums.ValidityIndicator
Mask = enums.CryptographicUsageMask
DER = serialization.Encoding.DER
HASHES = {4: hashes.SHA1(), 5: hashes.SHA224(), 6: hashes.SHA256(), 7: hashes.SHA384(), 8: hashes.SHA512()}
DATA = b"a message"


class Pair:
    """Two active halves on the server, and the public key as the server returns it."""

    def __init__(self, client, public_id, private_id):
        self.public_id, self.private_id = public_id, private_id
        self.public = serialization.load_der_public_key(client.get(public_id).value)
        client.activate(public_id)
        client.activate(private_id)

    def fetch_private(self, client):
        private = serialization.load_der_private_key(client.get(self.private_id).value, None)
        must_equal(private.public_key().public_numbers(), self.public.public_numbers(), "the public part of the private key")
        return private

    def describe_scheme(self, number, method):
        """Returns the parameters for PyKMIP, and the arguments for python3-cryptography."""
        digest = HASHES[number]
        arguments = {None: [ec.ECDSA(digest)], Padding.PKCS1v15: [padding.PKCS1v15(), digest],
                     Padding.PSS: [padding.PSS(padding.MGF1(digest), digest.digest_size), digest]}
        return {"hashing_algorithm": enums.HashingAlgorithm(number), "padding_method": method}, arguments[method]

    def check_signing(self, client, number, method):
        parameters, arguments = self.describe_scheme(number, method)
        self.public.verify(client.sign(DATA, self.private_id, parameters), DATA, *arguments)

    def check_signatures(self, client, private, method):
        for number in HASHES:
            self.check_signing(client, number, method)
            parameters, arguments = self.describe_scheme(number, method)
            signature = private.sign(DATA, *arguments)
            verdicts = [client.signature_verify(data, signature, self.public_id, parameters) for data in (DATA, b"other")]
            must_equal(verdicts, [Validity.VALID, Validity.INVALID], "SignatureVerify")


def describe_oaep(number, mask_number, label=None):
    """Returns the parameters as OpenBao sends them, and the padding for python3-cryptography."""
    numbers = dict(PaddingMethod=2, HashingAlgorithm=number, CryptographicAlgorithm=4, MaskGenerator=1, MaskGeneratorHashingAlgorithm=mask_number)
    fields = [field(name, ENUMERATION, value) for name, value in numbers.items()]
    if label:
        fields.append(field("PSource", BYTES, label))
    return structure("CryptographicParameters", *fields), padding.OAEP(padding.MGF1(HASHES[mask_number]), HASHES[number], label)


def apply_cipher(kmip, operation, uid, parameters, data):
    return kmip.call(act(operation, uid, parameters, field("Data", BYTES, data)))["Data"]


def check_decryption(kmip, pair, parameters, scheme, data=DATA):
    must_equal(apply_cipher(kmip, "Decrypt", pair.private_id, parameters, pair.public.encrypt(data, scheme)), data, "Decrypt")


def check_ciphers(kmip, pair, private):
    oaep = [describe_oaep(number, number) for number in HASHES] + [describe_oaep(4, 4, b"label"), describe_oaep(7, 6, b"label")]
    pkcs1 = structure("CryptographicParameters", field("PaddingMethod", ENUMERATION, 8)), padding.PKCS1v15()
    for parameters, scheme in oaep + [pkcs1]:
        for data in (DATA, b""):
            check_decryption(kmip, pair, parameters, scheme, data)
            must_equal(private.decrypt(apply_cipher(kmip, "Encrypt", pair.public_id, parameters, data), scheme), data, "Encrypt")

    without_label = pair.public.encrypt(DATA, oaep[0][1])
    wrong = [(parameters, data) for parameters, _ in oaep for data in (b"\1" * 256, b"\xff" * 256, bytes(256), b"short")]
    for parameters, data in wrong + [(parameters, without_label) for parameters, _ in oaep[1:]]:
        ttlv.must_refuse([enums.ResultReason.CRYPTOGRAPHIC_FAILURE.value], apply_cipher, kmip, "Decrypt", pair.private_id, parameters, data)


def check_digests(client, *uids):
    for uid in uids:
        found = {each.attribute_name.value: each.attribute_value for each in client.get_attributes(uid)[1]}
        must_equal(found["Digest"].digest_value.value, hashlib.sha256(client.get(uid).value).digest(), "the Digest")


def register_pair(client, algorithm, private, form=serialization.PrivateFormat.PKCS8):
    """Returns the pair and the private key's bytes. Like Barbican, it labels every private key as PKCS#8."""
    secret = private.private_bytes(DER, form, serialization.NoEncryption())
    public = private.public_key().public_bytes(DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    public_id = client.register(objects.PublicKey(algorithm, private.key_size, public, Format.X_509, [Mask.VERIFY]))
    private_id = client.register(objects.PrivateKey(algorithm, private.key_size, secret, Format.PKCS_8, [Mask.SIGN, Mask.DECRYPT]))
    must_equal(client.get(public_id).value, public, "the registered public key")
    return Pair(client, public_id, private_id), secret


def start_server(world, **options):
    server = world.add_server(**options)
    write_settings(server)
    return server


def check_generated(client, kmip):
    pair = Pair(client, *client.create_key_pair(Algorithm.RSA, 2048, public_name="pair", private_name="pair"))
    private = pair.fetch_private(client)
    check_digests(client, pair.public_id, pair.private_id)
    pair.check_signatures(client, private, Padding.PKCS1v15)
    pair.check_signatures(client, private, Padding.PSS)
    check_ciphers(kmip, pair, private)

    must_refuse(enums.ResultReason.INVALID_FIELD, client.create_key_pair, Algorithm.EC, 256, private_name="pair")
    must_refuse(enums.ResultReason.INVALID_FIELD, client.create_key_pair, Algorithm.EC, 256, public_name="pair")
    must_equal(sorted(client.locate()), sorted([pair.public_id, pair.private_id]), "the objects after two refused pairs")

    for bits in (192, 224, 256, 384, 521):
        pair = Pair(client, *client.create_key_pair(Algorithm.ECDSA, bits))
        must_equal(pair.public.curve.name, f"secp{bits}r1", "the curve")
        pair.check_signatures(client, pair.fetch_private(client), None)


def pairs(world):
    world.found()
    server, closed = start_server(world), start_server(world, keys="closed")
    keys = [(Algorithm.RSA, rsa.generate_private_key(65537, 2048), Padding.PSS), (Algorithm.EC, ec.generate_private_key(ec.SECP256K1()), None)]

    with connect(server) as client, connect(closed) as closed_client, server.connect() as kmip:
        check_generated(client, kmip)
        passed("generated pairs sign, verify, encrypt and decrypt")

        for algorithm, private, method in keys:
            for form in (serialization.PrivateFormat.PKCS8, serialization.PrivateFormat.TraditionalOpenSSL):
                pair, secret = register_pair(client, algorithm, private, form)
                must(client.get(pair.private_id).value == secret, "Get has not returned the registered private key")
                must_refuse(enums.ResultReason.PERMISSION_DENIED, closed_client.get, pair.private_id)
                check_digests(client, pair.public_id, pair.private_id)
                pair.check_signing(client, 6, method)
        passed("registered keys return byte for byte, and sign")

        for algorithm, private, method in keys:
            generated = Pair(closed_client, *closed_client.create_key_pair(algorithm, private.key_size))
            for pair in (generated, register_pair(closed_client, algorithm, private)[0]):
                must_refuse(enums.ResultReason.PERMISSION_DENIED, client.get, pair.private_id)
                pair.check_signing(closed_client, 6, method)
                if algorithm == Algorithm.RSA:
                    check_decryption(kmip, pair, *describe_oaep(6, 6))
        passed("closed private keys work, and no server returns them")


class PairClient:
    """A client for world.Clients that makes a pair in each turn."""

    def __init__(self, server, algorithm, bits, method):
        self.server, self.algorithm, self.bits, self.method = server, algorithm, bits, method

    def store(self):
        with connect(self.server) as client:
            return Pair(client, *client.create_key_pair(self.algorithm, self.bits))

    def load(self, pair):
        with connect(self.server) as client:
            pair.fetch_private(client)
            pair.check_signing(client, 6, self.method)
        if self.algorithm == Algorithm.RSA:
            with self.server.connect() as kmip:
                check_decryption(kmip, pair, *describe_oaep(6, 6), os.urandom(32))


def pair_faults(world):
    world.found()
    server = start_server(world)
    clients = Clients([PairClient(server, Algorithm.RSA, 1024, Padding.PSS), PairClient(server, Algorithm.EC, 256, None)])
    clients.check_failures(world, server)

    made = [uid for stored in clients.stored.values() for pair in stored for uid in (pair.public_id, pair.private_id)]
    with server.connect() as kmip:
        must_equal(sorted(kmip.locate()), sorted(made), "the objects in the slot")
    passed("each pair was created exactly once")
