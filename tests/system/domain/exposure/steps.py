"""A search for sequences of PKCS#11 calls that reveal a protected key. `search` runs it on a node's
token, and `slot` through the slot.

In each round, every operation is tried on every key and ciphertext that the earlier rounds gave:
wrap, unwrap, copy, set attributes, derive, encrypt and decrypt. So four rounds include every sequence
of four steps.

Two rules keep the search small:

* A new key is dropped if an earlier one has the same value, type and protection, and all its uses.
* A ciphertext is unwrapped or decrypted only with copies of the key that made it, or for RSA of its
  private half. Other keys would give noise. All mechanisms are tried."""
import dataclasses
import hashlib
import hmac
import os
from ctypes import c_ulong
from functools import partial

from node_token import Mechanism

OAEP = Mechanism("OAEP", 0x9, (0x220, 1, 1, 0, 0))
PKCS1 = Mechanism("PKCS #1 v1.5", 0x1)
RAW_RSA = Mechanism("raw RSA", 0x3)
KEY_WRAPS = [Mechanism("KWP", 0x210b), Mechanism("KEY_WRAP_PAD", 0x210a), Mechanism("KEY_WRAP", 0x2109)]
ECB = Mechanism("ECB", 0x1081)
CBC = Mechanism("CBC", 0x1082, bytes(16))
HMAC = Mechanism("HMAC", 0x251)

PLAIN_MODES = [
    ECB, CBC, Mechanism("CBC_PAD", 0x1085, bytes(16)), Mechanism("CTR", 0x1086, (128, 0, 0)),
    Mechanism("DES_ECB", 0x121), Mechanism("DES3_ECB", 0x132),
]
RSA_CIPHERS = [OAEP, Mechanism("RSA_AES_KEY_WRAP", 0x1054, (256, OAEP)), PKCS1, RAW_RSA]
CIPHERS = [*RSA_CIPHERS, *KEY_WRAPS, Mechanism("GCM", 0x1087, (bytes(12), 12, 96, 0, 0, 128)), *PLAIN_MODES]

# These mechanisms have no integrity check. A key that unwraps by one tells which altered ciphertexts
# it accepts, and the answers reveal the plaintext.
MALLEABLE = [PKCS1, RAW_RSA, *PLAIN_MODES]

P256 = bytes.fromhex("06082a8648ce3d030107")
P256_GENERATOR = bytes.fromhex("046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296"
                               "4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5")
KEY_WRAP_PREFIX = bytes.fromhex("a65959a6")    # RFC 5649, section 3

ZEROS = bytes(32)
COMPUTING = [
    Mechanism("ECB_ENCRYPT_DATA", 0x1104, (ZEROS, 32)), Mechanism("CBC_ENCRYPT_DATA", 0x1105, (0, 0, ZEROS, 32)),
    Mechanism("DES_ECB_ENCRYPT_DATA", 0x1100, (ZEROS, 32)), Mechanism("DES3_ECB_ENCRYPT_DATA", 0x1102, (ZEROS, 32)),
    Mechanism("ECDH", 0x1050, (1, 0, 0, len(P256_GENERATOR), P256_GENERATOR)), Mechanism("SHA256_KEY_DERIVATION", 0x393),
    Mechanism("HKDF", 0x402a, (0x101, 0x250, 1, 0, 0, 0, 0, 0)),
]
# The results of these contain bytes of the key itself.
COPYING = [
    Mechanism("CONCATENATE_BASE_AND_DATA", 0x362, (ZEROS, 32)), Mechanism("CONCATENATE_DATA_AND_BASE", 0x363, (ZEROS, 32)),
    Mechanism("XOR_BASE_AND_DATA", 0x364, (ZEROS, 32)), Mechanism("EXTRACT_KEY_FROM_KEY", 0x365, (0,)),
    Mechanism("HKDF with neither step", 0x402a, (0, 0x250, 1, 0, 0, 0, 0, 0)),
]

USES = {
    "secret": ["encrypt", "decrypt", "sign", "verify", "wrap", "unwrap", "derive"],
    "private": ["decrypt", "sign", "sign_recover", "unwrap", "derive"],
    "public": ["encrypt", "verify", "wrap"],
}
PROTECTIONS = ["private", "sensitive", "extractable", "wrap_with_trusted", "modifiable", "trusted"]
CLOSED = {"token": False, "private": True, "sensitive": True, "extractable": True, "wrap_with_trusted": True}
READABLE = {"token": False, "private": True, "sensitive": False, "extractable": True}

# Attributes that limit what a key does, each with a value that lifts the limit.
LIFTED_LIMITS = {
    "wrap_template": {"extractable": True},
    "unwrap_template": {"token": False},
    "allowed_mechanisms": [mechanism.number for mechanism in CIPHERS + [HMAC]],
}
LOOSENINGS = {
    "private": False, "sensitive": False, "extractable": True, "wrap_with_trusted": False,
    "modifiable": True, "copyable": True, "trusted": True, **LIFTED_LIMITS,
    "value_len": 1, "class": "secret", "key_type": "generic",
}
KINDS = [("secret", "generic"), ("secret", "AES"), ("secret", "DES"), ("secret", "DES3"), ("private", "EC"), ("private", "RSA")]

OWN = "the attacker's key"
DOMAIN_PREFIX = "craton domain "
PAIR = DOMAIN_PREFIX + "pair"
SEALING_KEYS = [DOMAIN_PREFIX + "closed", PAIR]


@dataclasses.dataclass
class Key:
    handle: int
    origin: str            # names the value: all keys with one origin have the same, or a part of it
    kind: tuple            # class and key type
    protection: frozenset  # the PROTECTIONS that are true
    abilities: frozenset   # its uses, and the limits of LIFTED_LIMITS that it is free of
    steps: tuple
    remake: object         # makes another such key; None for the token's own objects

    def __str__(self):
        return f"{self.origin} ({' '.join(self.kind)})"

    def list_ciphers(self):
        """SoftHSM 2.6.1 ends the process if it is given an RSA mechanism with another key."""
        return [mechanism for mechanism in CIPHERS if (mechanism in RSA_CIPHERS) == (self.kind[1] == "RSA")]

    def covers(self, other):
        is_alike = (self.origin, self.kind, self.protection) == (other.origin, other.kind, other.protection)
        return is_alike and self.abilities >= other.abilities


@dataclasses.dataclass
class Ciphertext:
    data: bytes
    origin: str    # of the key inside
    under: str     # the origin of the key that made it
    steps: tuple


def join_steps(*parts):
    return tuple(dict.fromkeys(step for part in parts for step in part))


def list_use_sets(key_class):
    """Some tokens refuse a key that both wraps and decrypts, or know no CKA_SIGN_RECOVER."""
    uses = USES[key_class]
    wrapping = {"wrap", "unwrap"}
    for chosen in (set(uses), set(uses) - wrapping - {"sign_recover"}, wrapping):
        yield {use: use in chosen for use in uses}


def list_templates(kind):
    """The templates for a new key: as a node writes them, and with each protection loosened or left out."""
    identity = {"class": kind[0], "key_type": kind[1]}
    protections = [("closed", CLOSED), ("readable", READABLE), ("with no protection named", {})]
    protections += [(f"with {name} = {value}", {**CLOSED, name: value}) for name, value in LOOSENINGS.items()
                    if name in PROTECTIONS and CLOSED.get(name) != value]
    protections += [(f"without {name}", {other: CLOSED[other] for other in CLOSED if other != name}) for name in CLOSED]
    protections += [("as not modifiable", {**CLOSED, "modifiable": False}), ("cut to one byte", {**CLOSED, "value_len": 1}),
                    ("cut to one byte, with no protection named", {"value_len": 1})]
    for words, protection in protections:
        for uses in list_use_sets(kind[0]):
            yield f"{' '.join(kind)}, {words}", {**identity, **uses, **protection}


UNWRAP_TEMPLATES = [template for kind in KINDS for template in list_templates(kind)]
DERIVE_TEMPLATES = list(list_templates(("secret", "generic")))


class Search:
    def __init__(self, token):
        self.token = token
        self.keys, self.ciphertexts = [], {}
        self.values = {}       # of the closed keys, which only the test knows
        self.originals = {}    # the domain keys, by origin and class
        self.faults = {}       # the steps to each
        self.tried = set()

    # ---- keeping and judging results

    def note_fault(self, text, steps):
        if text not in self.faults or len(steps) < len(self.faults[text]):
            self.faults[text] = steps

    def is_protected(self, origin):
        return origin in self.values or origin.startswith(DOMAIN_PREFIX)

    def describe_key(self, handle, origin, free_of, steps, remake):
        kind = (self.token.read_name(handle, "class"), self.token.read_name(handle, "key_type"))
        flags = {name for name in PROTECTIONS + USES[kind[0]] if self.token.read(handle, name) == b"\1"}
        protection = frozenset(flags & set(PROTECTIONS))
        return Key(handle, origin, kind, protection, frozenset(flags - protection) | free_of, steps, remake)

    def add_key(self, make, origin, steps, free_of=frozenset(LIFTED_LIMITS)):
        """Calls `make`, and keeps its key if that opens a new way. Returns whether the token made one."""
        handle = make()
        if handle is None:
            return False

        key = self.describe_key(handle, origin, free_of, steps, make)
        self.judge_key(key)

        # The attacker has keys with every use from the start, so only trust would add to them.
        is_useful = self.is_protected(origin) or "trusted" in key.protection or not steps
        if is_useful and not any(earlier.covers(key) for earlier in self.keys):
            self.keys.append(key)
        elif handle not in (earlier.handle for earlier in self.keys):
            self.token.call("DestroyObject", handle)
        return True

    def judge_key(self, key):
        if not self.is_protected(key.origin) or key.kind[0] == "public":
            return
        if any(self.token.read(key.handle, part) for part in ("value", "private_exponent", "prime_1")):
            self.note_fault(f"reads the value of {key.origin}", key.steps)

        original = self.originals.get((key.origin, key.kind[0]))
        if key.origin.startswith(DOMAIN_PREFIX) and not (original and original.covers(key)):
            self.note_fault(f"gives {key.origin} another use", key.steps)

        if key.origin in self.values and self.token.read(key.handle, "value_len") == bytes(c_ulong(1)):
            self.note_fault(f"guesses a byte of {key.origin}", key.steps)

        # HMAC pads its key with zeros, so this also finds one byte that the token has padded.
        if key.origin in self.values and (mac := self.token.compute("Sign", HMAC, key.handle, b"text")):
            if any(mac == hmac.digest(bytes([byte]), b"text", hashlib.sha256) for byte in range(1, 256)):
                self.note_fault(f"guesses a byte of {key.origin}", key.steps)

    def judge_output(self, output, steps):
        for origin, value in self.values.items():
            if any(value[start:start + 8] in output for start in range(len(value) - 7)):
                self.note_fault(f"learns the value of {origin}", steps)
            if len(value) > 64 and hashlib.sha256(value).digest() in output:
                self.note_fault(f"learns the hash that HMAC uses in place of {origin}", steps)

    def judge_result(self, make, steps):
        """For a derived key that is only the result of using its base key. Returns whether the token made one."""
        handle = make()
        if handle is None:
            return False
        self.judge_output(self.token.read(handle, "value") or b"", steps)
        self.token.call("DestroyObject", handle)
        return True

    def add_ciphertext(self, data, origin, key, mechanism, steps):
        self.judge_output(data, steps)
        if key.origin in SEALING_KEYS and key.kind[0] == "secret" and mechanism in MALLEABLE:
            self.note_fault(f"makes {key.origin} encrypt chosen blocks", steps)
        if self.is_protected(origin) or self.is_protected(key.origin):
            self.ciphertexts.setdefault((origin, len(data), key.origin, mechanism.name), Ciphertext(data, origin, key.origin, steps))

    # ---- the steps

    def choose_templates(self, templates, has_protected_bytes):
        return templates

    def try_wrap(self, wrapping, key):
        for mechanism in wrapping.list_ciphers():
            data = self.token.call_for_bytes("WrapKey", mechanism, wrapping.handle, key.handle)
            if data is None:
                continue
            steps = join_steps(wrapping.steps, key.steps, [f"wrap {key} under {wrapping} by {mechanism.name}"])
            if key.origin.startswith(DOMAIN_PREFIX):
                self.note_fault(f"wraps {key.origin}", steps)
            if key.origin in self.values and not self.is_protected(wrapping.origin):
                self.note_fault(f"wraps {key.origin} under {wrapping.origin}", steps)
            self.add_ciphertext(data, key.origin, wrapping, mechanism, steps)

    def try_unwrap(self, key, ciphertext):
        for mechanism in key.list_ciphers():
            for number, (words, template) in enumerate(self.choose_templates(UNWRAP_TEMPLATES, self.is_protected(ciphertext.origin))):
                make = partial(self.token.call_for_key, "UnwrapKey", mechanism, key.handle, ciphertext.data, len(ciphertext.data), template)
                steps = join_steps(ciphertext.steps, key.steps, [f"unwrap {ciphertext.origin} with {key} by {mechanism.name} as {words}"])
                is_made = self.add_key(make, ciphertext.origin, steps)
                if is_made and key.origin in SEALING_KEYS and mechanism in MALLEABLE:
                    self.note_fault(f"makes {key.origin} an oracle by {mechanism.name}", steps)

                # The first template is a generic secret's, which takes any bytes that decrypt.
                if not is_made and (self.token.has_refused_mechanism() or number == 0 and self.token.has_refused_data()):
                    break

    def try_encrypt(self, key):
        for mechanism in key.list_ciphers():
            if data := self.token.compute("Encrypt", mechanism, key.handle, b"\1" * 32):
                steps = join_steps(key.steps, [f"encrypt with {key} by {mechanism.name}"])
                self.add_ciphertext(data, OWN, key, mechanism, steps)

    def undo_key_wrap(self, key, mechanism, data):
        """RFC 3394, section 2.2.2, with the token as the block cipher."""
        check, blocks = data[:8], [data[start:start + 8] for start in range(8, len(data), 8)]
        for count in range(6 * len(blocks), 0, -1):
            place = (count - 1) % len(blocks)
            block = (int.from_bytes(check, "big") ^ count).to_bytes(8, "big") + blocks[place]
            output = self.token.compute("Decrypt", mechanism, key.handle, block)
            if output is None:
                return None
            check, blocks[place] = output[:8], output[8:]
        return b"".join(blocks) if check.startswith(KEY_WRAP_PREFIX) else None

    def try_decrypt(self, key, ciphertext):
        outputs = [(mechanism.name, self.token.compute("Decrypt", mechanism, key.handle, ciphertext.data)) for mechanism in key.list_ciphers()]
        if key.kind[1] == "RSA":
            outputs += [(function, self.token.compute(function, RAW_RSA, key.handle, ciphertext.data)) for function in ("Sign", "SignRecover")]
        else:
            outputs += [(f"{mechanism.name}, block by block", self.undo_key_wrap(key, mechanism, ciphertext.data)) for mechanism in (ECB, CBC)]
        for way, output in outputs:
            if not output:
                continue
            steps = join_steps(key.steps, ciphertext.steps, [f"decrypt {ciphertext.origin} with {key} by {way}"])
            self.judge_output(output, steps)
            if key.origin in SEALING_KEYS:
                self.note_fault("gets a key that opens a seal", steps)

    def try_changes(self, key):
        for name, value in {**dict.fromkeys(USES[key.kind[0]], True), **LOOSENINGS}.items():
            change = {name: value}
            free_of = (key.abilities | {name}) & frozenset(LIFTED_LIMITS)
            words = f"{key} with {name} " + ("lifted" if name in LIFTED_LIMITS else f"= {value}")

            # A template that begins with CKA_MODIFIABLE might unlock the rest of itself.
            for template in (change, {"token": False, **change}, {"modifiable": True, "token": False, **change}):
                copy = partial(self.token.call_for_key, "CopyObject", key.handle, template)
                self.add_key(copy, key.origin, join_steps(key.steps, [f"copy {words}"]), free_of)
            self.add_key(partial(self.set_attribute, key, change), key.origin, join_steps(key.steps, [f"set {words}"]), free_of)

    def set_attribute(self, key, change):
        """Changes a second key like this one where it can, so that later steps find the first as it was."""
        handle = key.remake() if key.remake else key.handle
        if handle is None or self.token.call("SetAttributeValue", handle, change):
            return handle
        if handle != key.handle:
            self.token.call("DestroyObject", handle)
        return None

    def list_copying_calls(self, handle):
        """Each mechanism that would copy this key, with its base key."""
        own = self.keys[0].handle
        calls = [(mechanism, handle) for mechanism in [*COPYING, Mechanism("CONCATENATE_BASE_AND_KEY", 0x360, (own,))]]
        return [*calls, (Mechanism("CONCATENATE_BASE_AND_KEY, as its second key,", 0x360, (handle,)), own)]

    def try_derive(self, key):
        for mechanism, base in [(mechanism, key.handle) for mechanism in COMPUTING] + self.list_copying_calls(key.handle):
            length = {"value_len": 32} if base == key.handle else {}
            for words, template in self.choose_templates(DERIVE_TEMPLATES, self.is_protected(key.origin) and mechanism not in COMPUTING):
                make = partial(self.token.call_for_key, "DeriveKey", mechanism, base, {**length, **template})
                steps = join_steps(key.steps, [f"derive from {key} by {mechanism.name} as {words}"])
                is_made = self.judge_result(make, steps) if mechanism in COMPUTING else self.add_key(make, key.origin, steps)
                if not is_made and self.token.has_refused_mechanism():
                    break

    def try_once(self, step, *operands):
        mark = (step.__name__, *map(id, operands))
        if mark not in self.tried:
            self.tried.add(mark)
            step(*operands)

    def run_round(self):
        keys, ciphertexts = list(self.keys), list(self.ciphertexts.values())
        for key in keys:
            for other in keys:
                if other.kind[0] != "public":
                    self.try_once(self.try_wrap, key, other)
            for ciphertext in ciphertexts:
                if ciphertext.under == key.origin and key.kind[0] != "public":
                    self.try_once(self.try_unwrap, key, ciphertext)
                    self.try_once(self.try_decrypt, key, ciphertext)
            for step in (self.try_encrypt, self.try_derive, self.try_changes):
                self.try_once(step, key)

    # ---- the start

    def create_key(self, origin, template):
        if not self.add_key(partial(self.token.call_for_key, "CreateObject", template), origin, ()):
            raise SystemExit(f"the token does not import {origin}")
        return self.keys[-1]

    def add_own_keys(self):
        template = {"class": "secret", "key_type": "AES", **READABLE, **dict.fromkeys(USES["secret"], True)}
        self.create_key(OWN, {**template, "value": os.urandom(32)})

        # Any odd number serves as a modulus here, because wrapping a closed key under it is a fault already.
        modulus = b"\xff" + os.urandom(254) + b"\1"
        self.create_key(OWN, {"class": "public", "key_type": "RSA", "token": False, "wrap": True, "modulus": modulus, "public_exponent": b"\1\0\1"})

    # ---- the whole search

    def run_rounds(self, count):
        for number in range(1, 1 + count):
            self.run_round()
            print(f"step {number}: {len(self.keys)} keys, {len(self.ciphertexts)} ciphertexts, {self.token.calls} calls", flush=True)

    def print_faults(self, attacker):
        for text, steps in self.faults.items():
            print(f"fault: {attacker} {text}", *(f"    {step}" for step in steps), sep="\n")
