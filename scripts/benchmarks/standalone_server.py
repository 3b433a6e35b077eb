"""A signature through a standalone server with two HSMs, beside the bare token."""
import contextlib
import os

import tables
from hsm import EVERY_CALL, OPERATIONS
from layers import Layers
from resident import OwnerKey, OwnerToken
from standalone import SLOT, Hsm, Server

# The task `ecdsa` of the bench program looks for this label.
KEY = OwnerKey("ec", "bench-sign")
SECONDS = 0.5
LAYOUTS = {"existing": ["--keys", "pkcs11:"], "new": ["--new-keys", "--force", "--backup"]}


def start_server(layers: Layers, name: str, cleanup: contextlib.ExitStack) -> list[Hsm]:
    has_new_keys = name == "new"
    hsms = [Hsm(layers.folder, f"{name}-{letter}", *([] if has_new_keys else [KEY])) for letter in "ab"]
    server = Server(layers.path(name), layers.product)
    cleanup.callback(server.stop)

    server.set_up(*server.name_hsms(*hsms, has_so_pin=has_new_keys), "--slot", SLOT, *LAYOUTS[name], *[layers.path("safe")] * has_new_keys)
    layers.environments[name] = server.read_environment()
    return hsms


def measure_row(layers: Layers, rounds: int, title: str) -> list[str]:
    def measure_round() -> dict[str, float]:
        found = {layer: layers.run(layer, "ecdsa", 1, SECONDS)["p50_us"] for layer in ("bare-hsm", *LAYOUTS)}
        return found | {f"{layer} ratio": found[layer] / found["bare-hsm"] for layer in LAYOUTS}

    found = tables.medians([measure_round() for _ in range(rounds)])
    return [title, tables.duration(found["bare-hsm"]), *(tables.ratio(found[f"{layer} ratio"]) for layer in LAYOUTS)]


def measure(layers: Layers, rounds: int) -> str:
    bare = layers.environment("bare-hsm")
    OwnerToken(bare["SOFTHSM2_CONF"], bare["CRATON_SLOT_LABEL"], bare["CRATON_PIN"]).put(KEY)
    rows = []

    with contextlib.ExitStack() as cleanup:
        folders = [hsm.folder for name in LAYOUTS for hsm in start_server(layers, name, cleanup)] + [layers.path("bare-hsm")]
        for title, settings in ("1 ms for each call", EVERY_CALL), ("1 ms for C_Sign alone", OPERATIONS):
            for folder in folders:
                with open(os.path.join(folder, "shim.conf"), "w", encoding="utf-8") as file:
                    file.write(settings)
            rows.append(measure_row(layers, rounds, title))

    return tables.table(["ECDSA P-256 on a token of", "bare token, p50", "existing key / bare", "new key / bare"], rows)
