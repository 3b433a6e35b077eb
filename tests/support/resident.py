"""Keys that an owner has put into tokens, for the tests of resident keys. It needs python3-cryptography."""
import contextlib
import datetime
import glob
import hashlib
import hmac
import os
import re
import threading
from unittest import mock

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import ciphers, hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

import cryptoki as ck
from clusters import read, run, write

SOFTHSM = (glob.glob("/usr/lib/softhsm/libsofthsm2.so") + glob.glob("/usr/lib/*/softhsm/libsofthsm2.so"))[0]
KINDS = ("rsa", "ec", "edwards", "aes", "hmac")
P256, ED25519 = bytes.fromhex("06082a8648ce3d030107"), bytes.fromhex("06032b6570")
# CKM_SHA256_RSA_PKCS, CKM_ECDSA_SHA256, CKM_EDDSA, CKM_AES_ECB and CKM_SHA256_HMAC.
MECHANISMS = {"rsa": 0x40, "ec": 0x1044, "edwards": 0x1057, "aes": 0x1081, "hmac": 0x251}
CRATON_LABEL = re.compile(rb"craton (domain |runs|cluster|era)|craton-(user|adopted)-")


def encode_number(number):
    return number.to_bytes((number.bit_length() + 7) // 8, "big")


class OwnerKey:
    """A new key of one of KINDS. The test knows its value, so it can put the key into several tokens and check results outside them."""

    def __init__(self, kind, label, key_id=None):
        self.kind, self.label, self.id = kind, label, label.encode() if key_id is None else key_id
        makers = {"rsa": lambda: rsa.generate_private_key(65537, 2048), "ec": lambda: ec.generate_private_key(ec.SECP256R1()),
                  "edwards": ed25519.Ed25519PrivateKey.generate}
        self.is_pair = kind in makers
        self.value = makers[kind]() if self.is_pair else os.urandom(32)
        self.object_class = ck.CKO_PRIVATE_KEY if self.is_pair else ck.CKO_SECRET_KEY

    def list_parts(self):
        """The attributes that hold the key, and those of its public key."""
        if self.kind == "rsa":
            numbers = self.value.private_numbers()
            public = dict(key_type=ck.CKK_RSA, modulus=encode_number(numbers.public_numbers.n), public_exponent=encode_number(65537))
            secret = dict(private_exponent=numbers.d, prime_1=numbers.p, prime_2=numbers.q, exponent_1=numbers.dmp1, exponent_2=numbers.dmq1,
                          coefficient=numbers.iqmp)
            return {**public, **{name: encode_number(number) for name, number in secret.items()}}, public
        if self.kind == "ec":
            curve, value = dict(key_type=ck.CKK_EC, ec_params=P256), self.value.private_numbers().private_value.to_bytes(32, "big")
            point = self.value.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        elif self.kind == "edwards":
            curve = dict(key_type=ck.CKK_EC_EDWARDS, ec_params=ED25519)
            value = self.value.private_bytes(serialization.Encoding.Raw, serialization.PrivateFormat.Raw, serialization.NoEncryption())
            point = self.value.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        else:
            return dict(key_type=ck.CKK_AES if self.kind == "aes" else ck.CKK_GENERIC_SECRET, value=self.value), None
        return dict(curve, value=value), dict(curve, ec_point=bytes([4, len(point)]) + point)

    def create_in(self, session, with_public=True, **attributes):
        """Creates the key, which cannot be extracted. `attributes` add to its template; a label or id also goes to the public key."""
        secret, public = self.list_parts()
        names = dict(token=True, label=attributes.get("label", self.label.encode()), id=attributes.get("id", self.id))
        if public and with_public:
            session.create(dict(object_class=ck.CKO_PUBLIC_KEY, private=False, **names, **public))
        return session.create(dict(object_class=self.object_class, private=True, sensitive=True, extractable=False, **names, **secret) | attributes)

    def make_certificate(self, issuer=None):
        """The template of a certificate for this key. `issuer` is another OwnerKey."""
        issuer = issuer or self
        subject, issuer_name = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, key.label)]) for key in (self, issuer))
        builder = x509.CertificateBuilder(issuer_name, subject, self.value.public_key(), x509.random_serial_number(), datetime.datetime(2020, 1, 1),
                                          datetime.datetime(2049, 1, 1))
        value = builder.sign(issuer.value, None if issuer.kind == "edwards" else hashes.SHA256()).public_bytes(serialization.Encoding.DER)
        return dict(object_class=ck.CKO_CERTIFICATE, certificate_type=0, token=True, label=self.label.encode(), id=self.id, value=value,
                    subject=subject.public_bytes(), issuer=issuer_name.public_bytes())

    def find_in(self, session):
        handle, = session.find(dict(object_class=self.object_class, label=self.label.encode(), id=self.id))
        return handle

    def answers(self, session, handle=None):
        """Uses the key once through the slot. True if the result is this key's; cryptoki.Refusal if there is none."""
        handle, data = handle or self.find_in(session), os.urandom(32)
        if self.kind == "aes":
            return self.has_made(data, session.encrypt_block(handle, data))
        return self.has_made(data, session.sign(ck.make_mechanism(MECHANISMS[self.kind]), handle, data))

    def has_made(self, data, result):
        """True if this key gives `result` for `data`, with its mechanism in MECHANISMS."""
        if self.kind == "aes":
            return result == ciphers.Cipher(ciphers.algorithms.AES(self.value), ciphers.modes.ECB()).encryptor().update(data)
        if self.kind == "hmac":
            return result == hmac.digest(self.value, data, hashlib.sha256)
        if self.kind == "ec":
            result = utils.encode_dss_signature(int.from_bytes(result[:32], "big"), int.from_bytes(result[32:], "big"))
        scheme = {"rsa": [padding.PKCS1v15(), hashes.SHA256()], "ec": [ec.ECDSA(hashes.SHA256())], "edwards": []}[self.kind]
        try:
            self.value.public_key().verify(result, data, *scheme)
        except InvalidSignature:
            return False
        return True


class OwnerToken:
    """A SoftHSM token, as its owner reaches it beside the node."""
    lock = threading.Lock()    # A process can have only one folder of SoftHSM open.

    def __init__(self, conf, label, pin):
        self.conf, self.label, self.pin = conf, label, pin

    @classmethod
    def of_node(cls, cluster, name):
        """The own token of a DevCluster's node."""
        return cls(f"{cluster.folder}/{name}/softhsm2.conf", f"craton-{name}", read(f"{cluster.folder}/{name}/token.pin").strip())

    @classmethod
    def create(cls, folder, label="owner"):
        """A new token in `folder`, which also gets the files softhsm2.conf and pin."""
        os.makedirs(f"{folder}/tokens")
        token = cls(f"{folder}/softhsm2.conf", label, "12345678")
        write(token.conf, f"directories.tokendir = {folder}/tokens\nlog.level = ERROR\n")
        write(f"{folder}/pin", token.pin)
        run(["softhsm2-util", "--init-token", "--free", "--label", label, "--pin", token.pin, "--so-pin", "87654321"],
            env={**os.environ, "SOFTHSM2_CONF": token.conf})
        return token

    @classmethod
    def add_second(cls, cluster, name, module=SOFTHSM, settings="", **variables):
        """Gives a stopped node of a DevCluster a second token in NODE/second. `settings` are further lines for [resident]."""
        folder = f"{cluster.folder}/{name}/second"
        token = cls.create(folder)
        with open(f"{cluster.folder}/{name}/cratond.conf", "a") as conf:
            conf.write(f"\n[resident]\nmodule = {module}\nuri = pkcs11:token={token.label}\npin_file = {folder}/pin\n{settings}\n")
            for variable, value in {"SOFTHSM2_CONF": token.conf, **variables}.items():
                conf.write(f"[resident-environment {variable}]\nvalue = {value}\n")
        return token

    @contextlib.contextmanager
    def open(self):
        with self.lock, mock.patch.dict(os.environ, SOFTHSM2_CONF=self.conf), ck.Module(SOFTHSM, self.label, self.pin, is_3_2=False) as module:
            yield ck.Session(module)

    def put(self, *keys, **how):
        """`how` as for OwnerKey.create_in."""
        with self.open() as session:
            for key in keys:
                key.create_in(session, **how)

    def remove(self, label):
        """Destroys all objects with this label."""
        with self.open() as session:
            session.destroy(*session.find(dict(label=label.encode())))

    def dump(self):
        """The readable attributes of each object but Craton's own, in a fixed order."""
        objects = []
        with self.open() as session:
            for handle in session.find({}):
                attributes = {}
                for name in ck.ATTRIBUTES:
                    with contextlib.suppress(ck.Refusal):
                        attributes[name] = session.read(handle, name)
                if not CRATON_LABEL.match(attributes["label"]):
                    objects.append(attributes)
        return sorted(objects, key=repr)


def offer(cluster, name, uri="pkcs11:", slot="craton", **how):
    """Runs `cratond offer` on a node of a DevCluster; `how` as for run."""
    return run([f"{cluster.build}/cratond", "offer", uri, "--slot", slot, "-c", f"{cluster.folder}/{name}/cratond.conf"], **how)


@contextlib.contextmanager
def open_slot(cluster, *names, seconds=120, **variables):
    """A logged-in session of this process in a DevCluster's slot. With `names`, the library knows only these members, and a call goes on trying
    for `seconds`. `variables` replace those of the cluster, such as CRATON_MODULE."""
    environment = cluster.read_environment()
    if names:
        environment["CRATON_CONF"] = f"{cluster.folder}/only-{''.join(names)}.conf"
        cluster.write_application_conf(environment["CRATON_CONF"], names, f"\n[timeouts]\ncommand = {seconds}s\n")
    with mock.patch.dict(os.environ, environment | variables), ck.Module(is_3_2=False) as module:
        yield ck.Session(module)
