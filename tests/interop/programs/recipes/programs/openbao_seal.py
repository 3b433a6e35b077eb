"""openbao_seal.py CONFIGURATION STORAGE: an imitation of the PKCS#11 seal of OpenBao 2.6 with AES-GCM, which Debian does not have.
It initialises or unseals, and prints the label under which the root key is then stored. Each line of input starts a health check."""
import json
import os
import re
import sys
from contextlib import contextmanager
from pathlib import Path

from cryptoki import CKU_USER, Module, Session, with_fields

CKM_AES_GCM = 0x1087
ROOT_KEY = b"the root key of OpenBao's barrier"


@contextmanager
def open_key(module, label):
    """Each operation has its own session and login, and searches by the label alone."""
    session = Session(module)
    session.call("Login", CKU_USER, module.pin.encode(), len(module.pin))
    key, = session.find({"label": label.encode()})
    for name in "object_class", "key_type", "encrypt", "decrypt":
        session.read(key, name)

    yield session, key
    session.call("Logout")
    session.call("CloseSession")


def run_gcm(session, function, key, nonce, data):
    session.call(function + "Init", with_fields(CKM_AES_GCM, nonce, len(nonce), 8 * len(nonce), 0, 0, 128), key)
    return session.call_for_bytes(function, data, len(data))


def encrypt(module, label, plaintext):
    with open_key(module, label) as (session, key):
        nonce = session.draw_random(12)
        return {"label": label, "nonce": nonce.hex(), "ciphertext": run_gcm(session, "Encrypt", key, nonce, plaintext).hex()}


def check_decryption(module, blob, expected):
    """The key is the one that the blob names, not the configured one."""
    with open_key(module, blob["label"]) as (session, key):
        plaintext = run_gcm(session, "Decrypt", key, bytes.fromhex(blob["nonce"]), bytes.fromhex(blob["ciphertext"]))
    assert plaintext == expected, (plaintext, expected)


def unseal(module, label, storage):
    if not storage.exists():
        storage.write_text(json.dumps(encrypt(module, label, ROOT_KEY)))

    blob = json.loads(storage.read_text())
    check_decryption(module, blob, ROOT_KEY)
    if blob["label"] != label:
        storage.write_text(json.dumps(encrypt(module, label, ROOT_KEY)))
    print("unsealed", json.loads(storage.read_text())["label"], flush=True)


def main(configuration, storage):
    seal = dict(re.findall(r'(\w+) = "(.*)"', configuration.read_text()))
    assert seal["mechanism"] == "CKM_AES_GCM", seal["mechanism"]

    with Module(seal["lib"], seal["token_label"], seal["pin"], is_3_2=False) as module:
        module.call("CloseAllSessions", module.slot)    # ends the login of Module
        unseal(module, seal["key_label"], storage)
        for _ in sys.stdin:
            sample = os.urandom(16)
            check_decryption(module, encrypt(module, seal["key_label"], sample), sample)
            print("healthy", flush=True)


main(*map(Path, sys.argv[1:]))
