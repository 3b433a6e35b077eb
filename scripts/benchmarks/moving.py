"""`craton key import --all` from SoftHSM, beside one command for each key."""
import copy
import os
import time

import tables
from layers import Layers
from clusters import run
from resident import SOFTHSM, OwnerKey, OwnerToken

KEYS = 1000
SINGLE_KEYS = 5
KINDS = {"aes": "AES-256", "ec": "EC P-256, with public keys", "rsa": "RSA-2048, with public keys"}


def fill_token(folder: str, kind: str) -> OwnerToken:
    """The keys share 20 values, because RSA keys are slow to generate. Each has its own label and id."""
    values = [OwnerKey(kind, "") for _ in range(20)]
    keys = [copy.copy(values[number % len(values)]) for number in range(KEYS)]
    for number, key in enumerate(keys):
        key.label, key.id = f"key-{number}", number.to_bytes(4, "big")

    token = OwnerToken.create(folder)
    token.put(*keys, extractable=True)
    return token


def time_import(layers: Layers, token: OwnerToken, *words: str) -> float:
    """Returns seconds."""
    pin_file = os.path.join(os.path.dirname(token.conf), "pin")
    began = time.monotonic()
    run([f"{layers.product}/craton", "key", "import", *words, "--from-module", SOFTHSM, "--from-pin-file", pin_file],
        env=os.environ | layers.environment("moving") | {"SOFTHSM2_CONF": token.conf})
    return time.monotonic() - began


def measure_round(layers: Layers, token: OwnerToken) -> dict[str, float]:
    layers.start("moving", 3)
    first, repeated = (KEYS / time_import(layers, token, "--all") for _ in range(2))
    seconds = sum(time_import(layers, token, f"key-{number}", "--label", f"single-{number}", "--id", f"{number:02x}") for number in range(SINGLE_KEYS))
    layers.destroy("moving")
    return {"first": first, "repeated": repeated, "single": SINGLE_KEYS / seconds, "ratio": first * seconds / SINGLE_KEYS}


def measure(layers: Layers, rounds: int) -> str:
    rows = []
    for kind, title in KINDS.items():
        token = fill_token(layers.path(f"source-{kind}"), kind)
        found = tables.medians([measure_round(layers, token) for _ in range(rounds)])
        rows.append([title, f"{found['first']:.0f}", f"{found['repeated']:.0f}", f"{found['single']:.1f}", tables.ratio(found["ratio"])])
    return tables.table([f"keys a second, of {KEYS:,} into three nodes", "`--all`", "repeated", "one command each", "`--all` / one each"], rows)
