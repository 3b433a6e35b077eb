"""A NetHSM's REST interface, as far as Nitrokey's module needs it to search and use keys."""
import base64
import contextlib
import hashlib
import json
import os
import ssl

from cryptography.hazmat.primitives.asymmetric import padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from clusters import write
from device import LIBRARIES, Device
from keys import HASHES, Key

USER, PASSWORD = "operator", "opPassphrase"
MECHANISMS = {
    "rsa": ["RSA_Signature_PKCS1", "RSA_Decryption_RAW", "RSA_Decryption_PKCS1",
            *(f"RSA_{use}_{name}" for use in ("Signature_PSS", "Decryption_OAEP") for name in HASHES)],
    "ec": ["ECDSA_Signature"],
    "edwards": ["EdDSA_Signature"],
    "aes": ["AES_Encryption_CBC", "AES_Decryption_CBC"],
}
OK, BAD_REQUEST, UNAUTHORIZED, NOT_FOUND, WRONG_STATE = 200, 400, 401, 404, 412


def encode(data):
    return base64.b64encode(data).decode()


def describe(key):
    description = {"type": "Generic", "mechanisms": MECHANISMS[key.family], "restrictions": {}, "operations": 0}
    if key.family == "rsa":
        description.update(type="RSA", public={"modulus": encode(key.encode_public()), "publicExponent": "AQAB"})
    elif key.is_pair:
        description.update(type=f"EC_P{key.bits}" if key.family == "ec" else "Curve25519", public={"data": encode(key.encode_public())})
    return description


def sign(key, request):
    mode, data = request["mode"], base64.b64decode(request["message"])
    if mode == "EdDSA":
        return key.value.sign(data)
    if mode == "ECDSA":
        return key.sign_digest(data)
    if mode == "PKCS1":
        return key.apply_private(key.pad_for_signature(data))

    algorithm = HASHES[mode.removeprefix("PSS_")]
    return key.value.sign(data, padding.PSS(padding.MGF1(algorithm), algorithm.digest_size), utils.Prehashed(algorithm))


def run_cbc(operation, data):
    return operation.update(data) + operation.finalize()


def make_cipher(key, request):
    return Cipher(algorithms.AES(key.value), modes.CBC(base64.b64decode(request["iv"])))


def decrypt(key, request):
    mode, data = request["mode"], base64.b64decode(request["encrypted"])
    if mode == "AES_CBC":
        return run_cbc(make_cipher(key, request).decryptor(), data)
    if mode == "RAW":
        return key.apply_private(data)
    if mode == "PKCS1":
        return key.decrypt_pkcs1(data)

    algorithm = HASHES[mode.removeprefix("OAEP_")]
    return key.value.decrypt(data, padding.OAEP(padding.MGF1(algorithm), algorithm, None))


def use_key(key, verb, request):
    if verb == "sign":
        return {"signature": encode(sign(key, request))}
    if verb == "decrypt":
        return {"decrypted": encode(decrypt(key, request))}
    return {"encrypted": encode(run_cbc(make_cipher(key, request).encryptor(), base64.b64decode(request["message"]))), "iv": request["iv"]}


class NetHsm(Device):
    """Only the node's PIN file has the operator's password. An unplugged device closes each connection."""
    KEYS = (("rsa", 2048), ("ec", 256), ("ec", 384), ("ec", 521), ("edwards", 256), ("aes", 256))
    RECIPE = "NetHSM"
    module, label, pin = f"{LIBRARIES}/pkcs11/libnethsm_pkcs11.so", "nethsm", PASSWORD
    operator = {"username": USER}

    def start(self):
        for key in self.keys:
            key.id = key.label.encode()
        self.boot_count = 0
        self.certificates = {key.label: key.make_certificate() for key in self.keys if key.is_pair}

        instance = {"url": f"https://127.0.0.1:{self.serve_http(443, self.make_tls())}/api/v1", "sha256_fingerprints": [self.fingerprint]}
        settings = {"log_file": f"{self.folder}/log", "slots": [{"label": self.label, "operator": self.operator, "instances": [instance]}]}
        self.variables = {"P11NETHSM_CONFIG_FILE": f"{self.folder}/p11nethsm.conf"}
        write(f"{self.folder}/p11nethsm.conf", json.dumps(settings))

    def make_tls(self):
        key = Key("ec", 256, "nethsm")
        certificate = key.make_certificate()
        self.fingerprint = hashlib.sha256(certificate).digest().hex(":")
        write(f"{self.folder}/tls.pem", key.encode().decode() + ssl.DER_cert_to_PEM_cert(certificate))

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{self.folder}/tls.pem")
        return context

    def list_recipe_variables(self):
        return {"FINGERPRINT": self.fingerprint}

    def restart(self):
        self.boot_count += 1

    @contextlib.contextmanager
    def lock(self):
        """A NetHSM is locked after a start, until it gets its unlock passphrase."""
        with super().lock():
            self.restart()
            yield

    def answer_http(self, request, body):
        connected_at = vars(request).setdefault("boot_count", self.boot_count)
        if self.is_unplugged or connected_at != self.boot_count:
            return None

        self.command_count += 1
        path = request.path.split("?")[0].removeprefix("/api/v1/").split("/")
        status, reply = self.answer(path, request.headers.get("Authorization"), json.loads(body or "{}"))
        if isinstance(reply, bytes):
            return status, "application/octet-stream", reply
        return status, "application/json", json.dumps(reply).encode()

    def answer(self, path, authorization, request):
        if path == ["info"]:
            return OK, {"vendor": "Nitrokey GmbH", "product": "NetHSM"}
        if path == ["health", "state"]:
            return OK, {"state": "Locked" if self.is_locked else "Operational"}
        if self.is_locked:
            return WRONG_STATE, {}
        if path[0] == "health":
            return OK, {}

        if authorization != "Basic " + encode(f"{USER}:{PASSWORD}".encode()):
            self.wrong_pin_count += authorization not in (None, "Basic " + encode(f"{USER}:".encode()))
            return UNAUTHORIZED, {}
        if path[0] == "users":
            return OK, {"realName": USER, "role": "Operator"}
        if path == ["random"]:
            return OK, {"random": encode(os.urandom(request["length"]))}
        if path == ["keys"]:
            return OK, [{"id": key.label} for key in self.keys]
        return self.answer_for_key(path[1:], request)

    def answer_for_key(self, path, request):
        key = next((key for key in self.keys if [key.label] == path[:1]), None)
        if not key:
            return NOT_FOUND, {}
        if len(path) == 1:
            return OK, describe(key)
        if path[1] == "cert":
            return (OK, self.certificates[key.label]) if key.is_pair else (NOT_FOUND, {})

        try:
            return OK, use_key(key, path[1], request)
        except (ValueError, KeyError):
            return BAD_REQUEST, {}


class NetHsmWithPassword(NetHsm):
    """The module's own file has the password too."""
    operator = {"username": USER, "password": PASSWORD}
