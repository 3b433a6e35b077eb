"""The uses of a pair, each compared with OpenSSL. A wrong result raises AssertionError, and an unexpected return code Refusal."""
import hashlib
import os
import sys

import reference
from cryptoki import CKH_DETERMINISTIC_REQUIRED, CKH_HEDGE_PREFERRED, CKH_HEDGE_REQUIRED, CKK_AES, CKM_HASH_ML_DSA, CKM_ML_DSA, CKO_SECRET_KEY
from cryptoki import CKR_ATTRIBUTE_SENSITIVE, CKR_SIGNATURE_INVALID, Refusal, make_mechanism, make_signing
from keys import ML_DSA, NIST_ALGORITHMS, OID, READABLE_SECRET, encode_der, expect_equal

# hashlib's name: CKM_HASH_ML_DSA_<hash>, the digest's own mechanism, and the last arc of its OID
HASHES = {"sha224": (0x23, 0x255, 4), "sha256": (0x24, 0x250, 1), "sha384": (0x25, 0x260, 2), "sha512": (0x26, 0x270, 3),
          "sha3_224": (0x27, 0x2b5, 7), "sha3_256": (0x28, 0x2b0, 8), "sha3_384": (0x29, 0x2c0, 9), "sha3_512": (0x2a, 0x2d0, 10),
          "shake_128": (0x2b, None, 11), "shake_256": (0x2c, None, 12)}
SHAKE_SIZES = {"shake_128": [32], "shake_256": [64]}
CLOSED_AES = {"object_class": CKO_SECRET_KEY, "key_type": CKK_AES, "value_len": 32, "sensitive": True, "extractable": False, "encrypt": True}


def expect_refusal(what, code, function, *arguments):
    try:
        function(*arguments)
    except Refusal as refusal:
        expect_equal(f"the code for {what}", hex(refusal.code), hex(code))
    else:
        raise AssertionError(f"{what} was accepted")


def flip_bit(data):
    return bytes([data[0] ^ 1]) + data[1:]


def split_message(message):
    return [message[:1], b"", message[1:]]


def check_attributes(session, pair):
    """NSS cannot tell the public key of a sensitive ML-DSA key that it has unwrapped without a seed."""
    may_lack_public_key = pair.parameters.family is ML_DSA and pair.origin == "expanded form"
    for name, key in (("public", pair.public), ("private", pair.private)):
        info = session.read(key, "public_key_info")
        if info or key == pair.public or not may_lack_public_key:
            expect_equal(f"CKA_PUBLIC_KEY_INFO of the {name} key", info, pair.outside.encode_public_key_info())
        expect_equal(f"CKA_PARAMETER_SET of the {name} key", int.from_bytes(session.read(key, "parameter_set"), sys.byteorder), pair.parameters.number)


def check_secrecy(session, pair):
    for name in ("value", "seed"):
        expect_refusal(f"reading the {name} of a sensitive key", CKR_ATTRIBUTE_SENSITIVE, session.read, pair.private, name)


def export_pair(transport, pair):
    """The pair, with the private key that the slot has wrapped as its `outside`."""
    exported = transport.fetch(pair.private)
    expect_equal("the public key of the wrapped key", exported.read("pub"), pair.outside.read("pub"))
    return pair._replace(outside=exported)


def check_verification(session, pair, mechanism, data, signature):
    for verify in (session.verify, session.verify_signature):
        verify(mechanism, pair.public, data, signature)
        expect_refusal("a changed signature", CKR_SIGNATURE_INVALID, verify, mechanism, pair.public, data, flip_bit(signature))


def check_signature(session, pair):
    message = os.urandom(100)
    pair.outside.verify(message, session.sign(make_mechanism(CKM_ML_DSA), pair.private, message), {})


def check_hedging(session, pair):
    for hedge in (CKH_HEDGE_PREFERRED, CKH_HEDGE_REQUIRED):
        message, context = os.urandom(100), os.urandom(9)
        first, second = (session.sign(make_signing(hedge=hedge, context=context), pair.private, message) for _ in range(2))
        for signature in (first, second):
            pair.outside.verify(message, signature, {"context-string": context})
        expect_equal("the equality of two hedged signatures", first == second, False)
    expect_refusal("another context", CKR_SIGNATURE_INVALID, session.verify, make_signing(context=flip_bit(context)), pair.public, message, first)


def check_messages(session, pair):
    """Needs the private key in OpenSSL, as do check_pre_hash and check_encapsulation."""
    for message_size, context_size in ((0, 0), (100, 1), (70000, 255)):
        message, context = os.urandom(message_size), os.urandom(context_size)
        expected = pair.outside.sign(message, {"context-string": context, "deterministic": 1})
        hedged = pair.outside.sign(message, {"context-string": context})
        for data in (message, split_message(message)):
            signature = session.sign(make_signing(hedge=CKH_DETERMINISTIC_REQUIRED, context=context), pair.private, data)
            expect_equal(f"the deterministic signature of {message_size} bytes", signature, expected)
            check_verification(session, pair, make_signing(context=context), data, hedged)


def check_pre_hash(session, pair):
    for name, (number, digest_number, arc) in HASHES.items():
        message, context = os.urandom(100), os.urandom(9)
        digest = hashlib.new(name, message).digest(*SHAKE_SIZES.get(name, []))
        encoded = bytes([1, len(context)]) + context + encode_der(OID, NIST_ALGORITHMS, bytes([2, arc])) + digest    # FIPS 204, algorithm 4
        expected = pair.outside.sign(encoded, {"message-encoding": 0, "deterministic": 1})
        hashing = make_signing(number, CKH_DETERMINISTIC_REQUIRED, context)
        calls = [(hashing, message), (hashing, split_message(message))]
        calls += [(make_signing(CKM_HASH_ML_DSA, CKH_DETERMINISTIC_REQUIRED, context, digest_number), digest)] if digest_number else []
        for mechanism, data in calls:
            expect_equal(f"the signature with {name}", session.sign(mechanism, pair.private, data), expected)
        check_verification(session, pair, *calls[arc % len(calls)], expected)


def expect_secret(session, key, secret, template):
    if template["sensitive"]:
        expect_equal("a block under the shared key", session.encrypt_block(key, bytes(16)), reference.encrypt_block(secret, bytes(16)))
    else:
        expect_equal("the shared secret", session.read(key, "value"), secret)
    session.destroy(key)


def check_decapsulation(session, pair, template=READABLE_SECRET):
    ciphertext, secret = pair.outside.encapsulate()
    expect_secret(session, session.decapsulate(pair.private, ciphertext, template), secret, template)


def check_encapsulation(session, pair):
    for template in (kind | {"token": is_token, "label": os.urandom(8).hex().encode()} for kind in (READABLE_SECRET, CLOSED_AES) for is_token in (False, True)):
        ciphertext, key = session.encapsulate(pair.public, template)
        expect_equal("the keys of one encapsulation", session.find({"label": template["label"]}), [key])
        expect_secret(session, key, pair.outside.decapsulate(ciphertext), template)
        check_decapsulation(session, pair, template)
    changed = flip_bit(ciphertext)    # implicit rejection gives another secret, and no error
    expect_secret(session, session.decapsulate(pair.private, changed, READABLE_SECRET), pair.outside.decapsulate(changed), READABLE_SECRET)


def check_private_key(session, pair):
    """Needs only the public key in OpenSSL."""
    (check_signature if pair.parameters.family is ML_DSA else check_decapsulation)(session, pair)
