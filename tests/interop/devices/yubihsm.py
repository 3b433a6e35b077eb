"""A YubiHSM 2 behind its HTTP connector, as far as Yubico's module needs it to search and use keys ("YubiHSM 2 Command Reference")."""
import collections
import hashlib
import hmac
import os
import struct
import threading
import time

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import cmac
from cryptography.hazmat.primitives.asymmetric import padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, aead, algorithms, modes

from clusters import write
from device import LIBRARIES, Device
from keys import DIGEST_INFO_BY_SIZE, HASH_BY_SIZE, HASHES, to_number

PASSWORD = "password"
SESSIONS_MAX, SESSION_IDLE_SECONDS, LOG_ENTRIES = 16, 30, 62
CREATE_SESSION, AUTHENTICATE_SESSION, SESSION_MESSAGE, GET_DEVICE_INFO, CLOSE_SESSION, ERROR, REPLY = 3, 4, 5, 6, 0x40, 0x7f, 0x80
INVALID_COMMAND, INVALID_DATA, INVALID_SESSION, AUTHENTICATION_FAILED, SESSIONS_FULL, NOT_PERMITTED, LOG_FULL, NOT_FOUND = 1, 2, 3, 4, 5, 9, 10, 11
OPAQUE, AUTHENTICATION_KEY, ASYMMETRIC_KEY, WRAP_KEY, HMAC_KEY, SYMMETRIC_KEY = 1, 2, 3, 4, 5, 8
LIST_OBJECTS, GET_OBJECT_INFO, GET_PSEUDO_RANDOM = 0x48, 0x4e, 0x51
CERTIFICATE_ALGORITHM, AUTHENTICATION_ALGORITHM = 31, 38
ALGORITHMS = {("rsa", 2048): 9, ("rsa", 3072): 10, ("ec", 256): 12, ("ec", 384): 13, ("ec", 521): 14, ("edwards", 256): 46,
              ("hmac", 256): 20, ("hmac", 512): 22, ("aes", 128): 50, ("aes", 256): 52, ("wrap", 256): 42}
MGF_HASHES = {32: HASHES["SHA1"], 33: HASHES["SHA256"], 34: HASHES["SHA384"], 35: HASHES["SHA512"]}
# The type of each family's objects, and the bits of their capabilities.
FAMILIES = {"rsa": (ASYMMETRIC_KEY, (5, 6, 9, 10)), "ec": (ASYMMETRIC_KEY, (7, 11)), "edwards": (ASYMMETRIC_KEY, (8,)),
            "hmac": (HMAC_KEY, (22, 23)), "aes": (SYMMETRIC_KEY, (50, 51, 52, 53)), "wrap": (WRAP_KEY, (37, 38))}
FILTER_SIZES = {1: 2, 2: 1, 3: 2, 4: 8, 5: 1, 6: 40}
FILTER_ID, FILTER_TYPE, FILTER_ALGORITHM, FILTER_LABEL = 1, 2, 5, 6

StoredObject = collections.namedtuple("StoredObject", "id type algorithm capabilities label content")


class DeviceError(Exception):
    """The argument is the device's error code."""


def make_frame(code, body):
    return struct.pack("!BH", code, len(body)) + body


def compute_cmac(key, data):
    mac = cmac.CMAC(algorithms.AES(key))
    mac.update(data)
    return mac.finalize()


def encrypt(key, mode, data):
    return Cipher(algorithms.AES(key), mode).encryptor().update(data)


def decrypt(key, mode, data):
    return Cipher(algorithms.AES(key), mode).decryptor().update(data)


def apply_mask(algorithm, seed, data):
    """MGF1 of RFC 8017."""
    blocks = len(data) // algorithm.digest_size + 1
    mask = b"".join(hashlib.new(algorithm.name, seed + struct.pack("!I", counter)).digest() for counter in range(blocks))
    return bytes(left ^ right for left, right in zip(data, mask))


class SecureChannel:
    """The device's end of a session of GlobalPlatform's SCP03."""
    BASE_KEYS = hashlib.pbkdf2_hmac("sha256", PASSWORD.encode(), b"Yubico", 10000, 32)

    def __init__(self, host_challenge):
        self.challenge = os.urandom(8)
        self.context = host_challenge + self.challenge
        self.cipher_key = self.derive(self.BASE_KEYS[:16], 4)
        self.command_key = self.derive(self.BASE_KEYS[16:], 6)
        self.reply_key = self.derive(self.BASE_KEYS[16:], 7)
        self.cryptogram = self.derive(self.command_key, 0, bits=64)
        self.chain, self.counter, self.used_at = bytes(16), 0, time.monotonic()

    def derive(self, key, purpose, bits=128):
        return compute_cmac(key, bytes(11) + struct.pack("!BBHB", purpose, 0, bits, 1) + self.context)[:bits // 8]

    def accept(self, message):
        """False if the message's MAC is wrong."""
        self.chain, self.used_at = compute_cmac(self.command_key, self.chain + message[:-8]), time.monotonic()
        return self.chain[:8] == message[-8:]

    def exchange(self, message, run_command):
        """Decrypts a command, runs it, and returns the encrypted reply."""
        self.counter += 1
        mode = modes.CBC(encrypt(self.cipher_key, modes.ECB(), self.counter.to_bytes(16, "big")))
        command = decrypt(self.cipher_key, mode, message[4:-8])
        reply = run_command(command[0], command[3:3 + to_number(command[1:3])])

        body = message[3:4] + encrypt(self.cipher_key, mode, reply + b"\x80" + bytes(15 - len(reply) % 16))
        frame = struct.pack("!BH", SESSION_MESSAGE | REPLY, len(body) + 8) + body
        return frame + compute_cmac(self.reply_key, self.chain + frame)[:8]


class YubiHsm(Device):
    """Its authentication key may not draw random bytes. It is locked by a full audit log."""
    KEYS = tuple(ALGORITHMS)
    RECIPE = "YubiHSM 2"
    module, label, pin = f"{LIBRARIES}/pkcs11/yubihsm_pkcs11.so", "YubiHSM", "0001" + PASSWORD
    port, serial = 12345, 1234567

    def start(self):
        self.channels, self.mutex = {}, threading.Lock()
        self.commands = collections.Counter()    # by code, also those that the simulator lacks
        self.objects = [StoredObject(1, AUTHENTICATION_KEY, AUTHENTICATION_ALGORITHM, (), "authentication", None)]
        for number, key in enumerate(self.keys, 2):
            key.id = struct.pack("!H", number)
            object_type, capabilities = FAMILIES[key.family]
            self.objects.append(StoredObject(number, object_type, ALGORITHMS[key.family, key.bits], capabilities, key.label, key))
            if key.is_pair:
                self.objects.append(StoredObject(number, OPAQUE, CERTIFICATE_ALGORITHM, (), key.label, key.make_certificate()))

        self.variables = {"YUBIHSM_PKCS11_CONF": f"{self.folder}/yubihsm.conf"}
        write(f"{self.folder}/yubihsm.conf", f"connector = http://127.0.0.1:{self.serve_http(self.port)}\nnoproxy = 127.0.0.1\n")

    def restart(self):
        with self.mutex:
            self.channels.clear()

    # ---- the connector, and the sessions

    def answer_http(self, request, body):
        if request.command == "GET":
            return 200, "text/plain", b"status=%s\nversion=3.0.5\n" % (b"NO_DEVICE" if self.is_unplugged else b"OK")
        if self.is_unplugged:
            return 500, "text/plain", b""

        with self.mutex:
            self.command_count += 1
            try:
                return 200, "application/octet-stream", self.answer_message(body)
            except DeviceError as error:
                return 200, "application/octet-stream", make_frame(ERROR, bytes(error.args))

    def answer_message(self, message):
        self.channels = {number: channel for number, channel in self.channels.items() if time.monotonic() - channel.used_at < SESSION_IDLE_SECONDS}
        code, body = message[0], message[3:]
        self.commands[code] += 1
        if code == GET_DEVICE_INFO:
            return make_frame(code | REPLY, struct.pack("!BBBIBB", 2, 4, 0, self.serial, LOG_ENTRIES, 0) + bytes(range(1, 56)))
        if code == CREATE_SESSION:
            return make_frame(code | REPLY, self.create_session(body[2:]))
        if code not in (AUTHENTICATE_SESSION, SESSION_MESSAGE):
            raise DeviceError(INVALID_COMMAND)

        number = body[0]
        if number not in self.channels:
            raise DeviceError(INVALID_SESSION)
        if not self.channels[number].accept(message):
            del self.channels[number]
            self.wrong_pin_count += code == AUTHENTICATE_SESSION
            raise DeviceError(AUTHENTICATION_FAILED)
        if code == AUTHENTICATE_SESSION:
            return make_frame(code | REPLY, b"")
        return self.channels[number].exchange(message, lambda *command: self.run_command(number, *command))

    def create_session(self, host_challenge):
        free = [number for number in range(SESSIONS_MAX) if number not in self.channels]
        if not free:
            raise DeviceError(SESSIONS_FULL)
        channel = self.channels[free[0]] = SecureChannel(host_challenge)
        return bytes(free[:1]) + channel.challenge + channel.cryptogram

    def run_command(self, session, code, body):
        self.commands[code] += 1
        if code == CLOSE_SESSION:
            del self.channels[session]
            return make_frame(code | REPLY, b"")
        if self.is_locked:
            return make_frame(ERROR, bytes([LOG_FULL]))

        try:
            return make_frame(code | REPLY, self.dispatch(code, body))
        except DeviceError as error:
            return make_frame(ERROR, bytes(error.args))
        except (ValueError, KeyError, InvalidTag):
            return make_frame(ERROR, bytes([INVALID_DATA]))

    # ---- the commands

    def dispatch(self, code, body):
        if code == LIST_OBJECTS:
            return self.list_objects(body)
        if code == GET_OBJECT_INFO:
            return self.describe_object(self.find(body, body[2]))
        if code == GET_PSEUDO_RANDOM:
            raise DeviceError(NOT_PERMITTED)
        if code not in OBJECT_COMMANDS:
            raise DeviceError(INVALID_COMMAND)

        object_type, function = OBJECT_COMMANDS[code]
        return function(self.find(body, object_type).content, body[2:])

    def find(self, body, object_type):
        for stored in self.objects:
            if (stored.id, stored.type) == (to_number(body[:2]), object_type):
                return stored
        raise DeviceError(NOT_FOUND)

    def list_objects(self, filters):
        found = self.objects
        while filters:
            tag, size = filters[0], FILTER_SIZES[filters[0]]
            value, filters = filters[1:1 + size], filters[1 + size:]
            if tag == FILTER_LABEL:
                found = [stored for stored in found if stored.label.encode() == value.rstrip(b"\0")]
            elif field := {FILTER_ID: "id", FILTER_TYPE: "type", FILTER_ALGORITHM: "algorithm"}.get(tag):
                found = [stored for stored in found if getattr(stored, field) == to_number(value)]
        return b"".join(struct.pack("!HBB", stored.id, stored.type, 0) for stored in found)

    @staticmethod
    def describe_object(stored):
        capabilities, size = sum(1 << bit for bit in stored.capabilities), getattr(stored.content, "size", 0)
        domains, sequence, origin, delegated = 1, 0, 1, 0
        return struct.pack("!QHHHBBBB40sQ", capabilities, stored.id, size, domains, stored.type, stored.algorithm, sequence, origin, stored.label.encode(),
                           delegated)


def get_public_key(key, _):
    public = key.encode_public()
    return bytes([ALGORITHMS[key.family, key.bits]]) + (public[1:] if key.family == "ec" else public)


def sign_pkcs1(key, data):
    """The device adds the DigestInfo to a bare digest."""
    return key.apply_private(key.pad_for_signature(DIGEST_INFO_BY_SIZE.get(len(data), b"") + data))


def sign_pss(key, data):
    scheme, digest = padding.PSS(padding.MGF1(MGF_HASHES[data[0]]), to_number(data[1:3])), data[3:]
    return key.value.sign(digest, scheme, utils.Prehashed(HASH_BY_SIZE[len(digest)]))


def decrypt_oaep(key, data):
    """The device gets only the label's digest (RFC 8017, section 7.1.2)."""
    mgf_hash, block, label_digest = MGF_HASHES[data[0]], key.apply_private(data[1:1 + key.size]), data[1 + key.size:]
    masked_seed, masked = block[1:1 + len(label_digest)], block[1 + len(label_digest):]
    padded = apply_mask(mgf_hash, apply_mask(mgf_hash, masked, masked_seed), masked)
    message = padded[len(label_digest):].lstrip(b"\0")
    if block[0] or not padded.startswith(label_digest) or message[:1] != b"\1":
        raise ValueError("the padding is wrong")
    return message[1:]


def sign_hmac(key, data):
    return hmac.digest(key.value, data, f"sha{key.bits}")


def wrap_data(key, data):
    nonce = os.urandom(13)
    return nonce + aead.AESCCM(key.value).encrypt(nonce, b"\0" + data, None)


# The commands that begin with an object's id: the object's type, and a function of its content and the rest of the command.
OBJECT_COMMANDS = {
    0x43: (OPAQUE, lambda content, _: content),
    0x47: (ASYMMETRIC_KEY, sign_pkcs1),
    0x49: (ASYMMETRIC_KEY, lambda key, data: key.decrypt_pkcs1(data)),
    0x53: (HMAC_KEY, sign_hmac),
    0x54: (ASYMMETRIC_KEY, get_public_key),
    0x55: (ASYMMETRIC_KEY, sign_pss),
    0x56: (ASYMMETRIC_KEY, lambda key, data: key.sign_digest(data)),
    0x57: (ASYMMETRIC_KEY, lambda key, data: key.agree(data)),
    0x59: (ASYMMETRIC_KEY, decrypt_oaep),
    0x5c: (HMAC_KEY, lambda key, data: bytes([sign_hmac(key, data[key.size:]) == data[:key.size]])),
    0x68: (WRAP_KEY, wrap_data),
    0x69: (WRAP_KEY, lambda key, data: aead.AESCCM(key.value).decrypt(data[:13], data[13:], None)[1:]),
    0x6a: (ASYMMETRIC_KEY, lambda key, data: key.value.sign(data)),
    0x6f: (SYMMETRIC_KEY, lambda key, data: decrypt(key.value, modes.ECB(), data)),
    0x70: (SYMMETRIC_KEY, lambda key, data: encrypt(key.value, modes.ECB(), data)),
    0x71: (SYMMETRIC_KEY, lambda key, data: decrypt(key.value, modes.CBC(data[:16]), data[16:])),
    0x72: (SYMMETRIC_KEY, lambda key, data: encrypt(key.value, modes.CBC(data[:16]), data[16:])),
}
# The commands that change no object and no option of the device.
READING_COMMANDS = {CREATE_SESSION, AUTHENTICATE_SESSION, SESSION_MESSAGE, GET_DEVICE_INFO, CLOSE_SESSION, LIST_OBJECTS, GET_OBJECT_INFO,
                    GET_PSEUDO_RANDOM, *OBJECT_COMMANDS}
