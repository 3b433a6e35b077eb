"""The application of a damage run. It remembers all that the slot has acknowledged, and judges the slot by that alone."""
import ctypes
import hmac

from cryptography.hazmat.primitives import keywrap
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

import objects
from clusters import Trouble, must
from cryptoki import CKK_RSA, CKO_PUBLIC_KEY, CKR_SIGNATURE_INVALID, Refusal, make_mechanism
from objects import TEXT

CKM_RSA_PKCS = 1
RECIPIENT = rsa.generate_private_key(65537, 1024)
OBJECTS_KEPT = 2 * len(objects.KINDS)
LONG_TEXT = TEXT * 70_000    # the library sends this much in several requests


class GcmParameters(ctypes.Structure):
    _fields_ = [("iv", ctypes.c_char_p), ("iv_size", ctypes.c_ulong), ("iv_bits", ctypes.c_ulong), ("aad", ctypes.c_char_p), ("aad_size", ctypes.c_ulong),
                ("tag_bits", ctypes.c_ulong)]


def find_handle(session, stored):
    found = session.find({"label": stored.label, "object_class": stored.object_class})
    must(len(found) == 1, f"lost key: a search for {stored.label.decode()} finds {len(found)} objects")
    return found[0]


def call_in_parts(session, operation, data):
    output, size = ctypes.create_string_buffer(len(data)), ctypes.c_ulong(len(data))
    session.call(f"{operation}Update", data, len(data), output, ctypes.byref(size))
    return output.raw[:size.value] + session.call_for_bytes(f"{operation}Final")


def is_accepted(session, key, data, mac):
    try:
        session.verify(make_mechanism(objects.CKM_SHA256_HMAC), key, data, mac)
    except Refusal as refusal:
        if refusal.code != CKR_SIGNATURE_INVALID:
            raise
        return False
    return True


class Application:
    def __init__(self):
        self.stored, self.labels = [], 0
        self.results = []    # pairs of an object and a result that is not judged yet
        self.wrong = []      # the operations that have given a wrong result

    def make_label(self, kind):
        self.labels += 1
        return f"{kind.__name__}-{self.labels}".encode()

    def create(self, session, dice, kind):
        stored = kind(self.make_label(kind))
        handle = stored.create(session, dice)
        self.stored.append(stored)
        try:
            self.results.append((stored, stored.use(session, handle)))
        except Refusal as refusal:
            raise Trouble(f"lost key: {stored.label.decode()}: {refusal}, at its first use") from None

    def rename(self, session, stored):
        handles = session.find({"label": stored.label})
        must(len(handles) == stored.parts, f"lost key: a search for {stored.label.decode()} finds {len(handles)} objects")
        stored.label = self.make_label(type(stored))
        for handle in handles:
            session.change(handle, {"label": stored.label})

    def work(self, session, dice, kinds=len(objects.KINDS)):
        """Creates objects of that many kinds, and changes, uses and destroys others. Only objects that have passed a check are destroyed."""
        unjudged = [stored for stored, _ in self.results]
        judged = [stored for stored in self.stored if stored not in unjudged]
        for stored in dice.sample(judged, max(0, len(judged) - OBJECTS_KEPT)):
            session.destroy(*session.find({"label": stored.label}))
            self.stored.remove(stored)

        for kind in dice.sample(objects.KINDS, kinds):
            self.create(session, dice, kind)
        for stored in dice.sample(self.stored, 3):
            self.rename(session, stored)
            self.results.append((stored, stored.use(session, find_handle(session, stored))))

    def expect(self, operation, result, right):
        if result != right:
            self.wrong.append(operation)

    def use_cipher(self, session, dice, plain):
        value, iv = dice.randbytes(32), bytes(12)
        key = session.create({**objects.AES, "value": value, "encrypt": True, "decrypt": True})
        gcm = make_mechanism(objects.CKM_AES_GCM, GcmParameters(iv, len(iv), 8 * len(iv), None, 0, 128))
        cbc = make_mechanism(objects.CKM_AES_CBC_PAD, ctypes.create_string_buffer(16))
        padded = Cipher(algorithms.AES(value), modes.CBC(bytes(16))).encryptor().update(plain + bytes([16] * 16))

        for mechanism, encrypted in (gcm, AESGCM(value).encrypt(iv, plain, None)), (cbc, padded):
            for operation, data, right in (("Encrypt", plain, encrypted), ("Decrypt", encrypted, plain)):
                session.call(f"{operation}Init", mechanism, key)
                self.expect(operation, call_in_parts(session, operation, data), right)

    def use_mac(self, session, dice, data):
        value = dice.randbytes(32)
        key = session.create({**objects.HMAC, "value": value})
        mac = hmac.digest(value, data, "sha256")
        self.expect("Sign", session.sign(make_mechanism(objects.CKM_SHA256_HMAC), key, [data]), mac)
        self.expect("Verify", is_accepted(session, key, [data], mac), True)

    def use_data_key(self, session, dice):
        """Wraps a data key as a database does, and encrypts it to a public key as its owner might."""
        master, value = dice.randbytes(32), dice.randbytes(32)
        keys = session.create({**objects.AES, "value": master, "wrap": True}), session.create({**objects.AES, "value": value, "extractable": True})
        self.expect("WrapKey", session.call_for_bytes("WrapKey", make_mechanism(objects.CKM_AES_KEY_WRAP), *keys), keywrap.aes_key_wrap(master, value))

        modulus = RECIPIENT.public_key().public_numbers().n.to_bytes(128, "big")
        public = session.create({"object_class": CKO_PUBLIC_KEY, "key_type": CKK_RSA, "modulus": modulus, "public_exponent": b"\1\0\1", "encrypt": True})
        session.call("EncryptInit", make_mechanism(CKM_RSA_PKCS), public)
        try:
            self.expect("Encrypt", RECIPIENT.decrypt(session.call_for_bytes("Encrypt", value, len(value)), padding.PKCS1v15()), value)
        except ValueError:
            self.wrong.append("Encrypt")

    def call_other_functions(self, session, dice, is_in_parts):
        """Reaches the token's functions that `work` does not need."""
        data = LONG_TEXT if is_in_parts else TEXT
        self.use_cipher(session, dice, data)
        self.use_mac(session, dice, data)
        self.use_data_key(session, dice)
        session.draw_random(32)
        pin = session.module.pin.encode()
        session.call("SetPIN", pin, len(pin), pin, len(pin))

    def check(self, session, where, excused=()):
        """Each object is there and works, and there is no other. A sound node must come first, because it teaches the generated keys.
        A return code in `excused` is raised as it is."""
        for stored in self.stored:
            try:
                handle = find_handle(session, stored)
                if stored.reference is None:
                    stored.learn(session, handle)
                must(stored.is_right(stored.use(session, handle)), f"wrong key: {stored.label.decode()} gives a wrong result")
            except Refusal as refusal:
                if refusal.code in excused:
                    raise
                raise Trouble(f"lost key: {stored.label.decode()}: {refusal}, {where}") from None
            except (Trouble, ValueError) as trouble:
                raise Trouble(f"{trouble}, {where}") from None

        found, right = len(session.find({"token": True})), sum(stored.parts for stored in self.stored)
        must(found == right, f"{'destroyed key is back' if found > right else 'lost key'}: {found} objects in place of {right}, {where}")

    def take_wrong_results(self):
        """The operations and kinds of key that have given a wrong result since the last call. It follows a check."""
        wrong = self.wrong + [type(stored).__name__ for stored, result in self.results if not stored.is_right(result)]
        self.wrong, self.results = [], []
        return wrong
