"""The KMIP clients that Debian has, with the methods of imitations.py. Ceph is in ceph_gateway.py."""
import base64
import ctypes
import os
import socket
import struct
import sys

import pykmip_client
from clusters import PATIENCE_SECONDS, Trouble, must, read, run, write
from cryptography.hazmat.primitives import serialization
from kmip.core import enums
from kmip.pie import objects
from ttlv import must_equal


class PyKmip:
    CBC = {"cryptographic_algorithm": enums.CryptographicAlgorithm.AES, "block_cipher_mode": enums.BlockCipherMode.CBC,
           "padding_method": enums.PaddingMethod.PKCS5}

    def __init__(self, server):
        self.server = server
        pykmip_client.write_settings(server)

    def store(self):
        data = os.urandom(40)
        with pykmip_client.connect(self.server) as client:
            secret = client.register(objects.SecretData(data, enums.SecretDataType.SEED))
            key = client.create(enums.CryptographicAlgorithm.AES, 256)
            client.activate(key)
            return secret, key, data, *client.encrypt(data, key, self.CBC)

    def load(self, stored):
        secret, key, data, sealed, iv = stored
        with pykmip_client.connect(self.server) as client:
            must_equal((client.get(secret).value, client.decrypt(sealed, key, self.CBC, iv)), (data, data), "Get and Decrypt")
            must_equal(len([each for each in client.get_attributes(key)[1] if each.attribute_name.value == "State"]), 1, "State among all attributes")


class Barbican:
    """Its KMIPSecretStore, without the service around it. It speaks TLS 1.2."""

    def __init__(self, server):
        arguments, sys.argv = sys.argv, sys.argv[:1]  # the import reads them
        from barbican.plugin import kmip_secret_store
        from barbican.plugin.interface import secret_store
        sys.argv = arguments
        self.server, self.api = server, secret_store
        write(server.path("barbican.conf"), f"[kmip_plugin]\nhost = 127.0.0.1\nport = {server.port}\nca_certs = {server.files.ca}\n"
                                            f"certfile = {server.files.certificate}\nkeyfile = {server.files.key}\n")
        kmip_secret_store.CONF(args=[], default_config_files=[server.path("barbican.conf")], default_config_dirs=[])
        self.plugin = kmip_secret_store.KMIPSecretStore()

    def put(self, secret_type, value, algorithm=None, bits=None):
        spec = self.api.KeySpec(algorithm, bits)
        return self.plugin.store_secret(self.api.SecretDTO(secret_type, base64.b64encode(value), spec, "application/octet-stream"))

    def get(self, secret_type, metadata):
        return base64.b64decode(self.plugin.get_secret(secret_type, metadata).secret)

    def store(self):
        generated, key, passphrase = self.plugin.generate_symmetric_key(self.api.KeySpec("aes", 256)), os.urandom(16), os.urandom(12).hex().encode()
        self.plugin.delete_secret(self.put("symmetric", key, "aes", 128))
        return [("symmetric", generated, self.get("symmetric", generated)), ("symmetric", self.put("symmetric", key, "aes", 128), key),
                ("passphrase", self.put("passphrase", passphrase), passphrase)]

    def load(self, stored):
        for secret_type, metadata, value in stored:
            must_equal(self.get(secret_type, metadata), value, f"a secret of the type {secret_type}")

    def store_other_kinds(self):
        """Stores a private key, a public key, a certificate and an opaque secret. The result is for load()."""
        private = run(["openssl", "genpkey", "-quiet", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"]).strip().encode() + b"\n"
        secrets = [("private", private, "rsa", 2048), ("public", derive_public_key(private), "rsa", 2048),
                   ("certificate", read(self.server.files.certificate).encode()), ("opaque", os.urandom(5000))]
        return [(secret_type, self.put(secret_type, value, *spec), value) for secret_type, value, *spec in secrets]

    def generate_pair(self, bits):
        """The result is for load(), which then proves that the halves belong together."""
        pair = self.plugin.generate_asymmetric_key(self.api.KeySpec("rsa", bits))
        private = self.get("private", pair.private_key_meta)
        return [("private", pair.private_key_meta, private), ("public", pair.public_key_meta, derive_public_key(private))]


def derive_public_key(private):
    """Both keys are in PEM."""
    public = serialization.load_pem_private_key(private, None).public_key()
    return public.public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)


def encode_bson(document):
    """Of texts and documents."""
    body = b"".join(b"\3" + name.encode() + b"\0" + encode_bson(value) if isinstance(value, dict) else
                    b"\2" + name.encode() + b"\0" + struct.pack("<i", len(value) + 1) + value.encode() + b"\0" for name, value in document.items())
    return struct.pack("<i", len(body) + 5) + body + b"\0"


class Libmongocrypt:
    """MongoDB's field encryption, without MongoDB. As in a driver, the library writes and parses the KMIP messages, and its caller carries them."""
    ERROR, NEED_MONGO_KEYS, NEED_KMS, READY = 0, 3, 4, 5
    POINTERS = {"new", "ctx_new", "binary_new", "binary_new_from_data", "binary_data", "status_new", "status_message", "ctx_next_kms_ctx"}
    NUMBERS = {"ctx_state", "binary_len", "kms_ctx_bytes_needed"}
    NAME = encode_bson({"keyAltName": "key"})

    def __init__(self, server):
        self.server, self.library, self.buffers = server, ctypes.CDLL("libmongocrypt.so.0"), []

    def call(self, name, *arguments):
        function = getattr(self.library, f"mongocrypt_{name}")
        function.restype = ctypes.c_void_p if name in self.POINTERS else ctypes.c_int if name in self.NUMBERS else ctypes.c_bool
        result = function(*(self.wrap(each) if isinstance(each, bytes) else each for each in arguments))
        return ctypes.c_void_p(result) if name in self.POINTERS else result

    def wrap(self, data):
        self.buffers.append(data)  # the library does not copy it
        return self.call("binary_new_from_data", ctypes.c_char_p(data), len(data))

    def check(self, kind, handle, is_right):
        if not is_right:
            status = self.call("status_new")
            self.call(f"{kind}status", handle, status)
            raise Trouble(f"libmongocrypt: {ctypes.string_at(self.call('status_message', status, None))}")

    def fetch(self, kind, name, handle):
        binary = self.call("binary_new")
        self.check(kind, handle, self.call(kind + name, handle, binary))
        return ctypes.string_at(self.call("binary_data", binary), self.call("binary_len", binary))

    def exchange(self, kms):
        plain = socket.create_connection(("127.0.0.1", self.server.port), PATIENCE_SECONDS)
        with self.server.context.wrap_socket(plain, server_hostname="localhost") as connection:
            connection.sendall(self.fetch("kms_ctx_", "message", kms))
            while needed := self.call("kms_ctx_bytes_needed", kms):
                data = connection.recv(needed)
                must(data, "the server has closed the connection")
                self.check("kms_ctx_", kms, self.call("kms_ctx_feed", kms, data))

    def run(self, steps, key_document=None):
        """Each run has a new instance of the library, whose cache would hide the server."""
        crypt = self.call("new")
        providers = encode_bson({"kmip": {"endpoint": f"localhost:{self.server.port}"}})
        self.check("", crypt, self.call("setopt_kms_providers", crypt, providers) and self.call("init", crypt))
        context = self.call("ctx_new", crypt)
        for name, *arguments in steps:
            self.check("ctx_", context, self.call(f"ctx_{name}", context, *arguments))
        while (state := self.call("ctx_state", context)) != self.READY:
            self.check("ctx_", context, state in (self.NEED_MONGO_KEYS, self.NEED_KMS))
            if state == self.NEED_MONGO_KEYS:
                self.check("ctx_", context, self.call("ctx_mongo_feed", context, key_document) and self.call("ctx_mongo_done", context))
                continue
            while kms := self.call("ctx_next_kms_ctx", context):
                self.exchange(kms)
            self.check("ctx_", context, self.call("ctx_kms_done", context))
        result = self.fetch("ctx_", "finalize", context)
        self.call("ctx_destroy", context)
        self.call("destroy", crypt)
        return result

    def store(self):
        key = self.run([("setopt_key_encryption_key", encode_bson({"provider": "kmip"})), ("setopt_key_alt_name", self.NAME), ("datakey_init",)])
        plain = encode_bson({"v": os.urandom(8).hex()})
        algorithm = ctypes.c_char_p(b"AEAD_AES_256_CBC_HMAC_SHA_512-Random")
        sealed = self.run([("setopt_key_alt_name", self.NAME), ("setopt_algorithm", algorithm, -1), ("explicit_encrypt_init", plain)], key)
        must(plain[11:-2] not in sealed, "the field is not encrypted")
        return key, plain, sealed

    def load(self, stored):
        key, plain, sealed = stored
        must_equal(self.run([("explicit_decrypt_init", sealed)], key), plain, "the decrypted field")
