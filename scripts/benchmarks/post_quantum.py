"""ML-DSA and ML-KEM through the slot, beside the same token in the application's process: NSS of Debian testing."""
import os
import subprocess

import tables
from layers import LABEL, PIN, find_module

SECONDS = 0.7
ROWS = [("ml-dsa", "ML-DSA-65: signature of 32 bytes"), ("ml-kem", "ML-KEM-768: session key decapsulated, destroyed")]
FETCH_TOKENS = os.path.join(os.path.dirname(__file__), "..", "fetch-tokens")


def fetch_nss(folder):
    """The module and its version."""
    versions = os.path.join(folder, "versions")
    if not os.path.exists(versions):
        subprocess.run([FETCH_TOKENS, folder], stdout=subprocess.DEVNULL, check=True)
    with open(versions, encoding="utf-8") as file:
        version = dict(line.split() for line in file)["libnss3"]
    return find_module(folder + "/nss/usr/lib/*/libsoftokn3.so"), version.rpartition(":")[2].partition("-")[0]


def prepare_layers(layers):
    """The layers "nss", in process, and "nss-slot". Both derive their database's key as `craton dev` does."""
    module, version = fetch_nss(layers.build + "/tokens")
    settings = {"LD_LIBRARY_PATH": os.path.dirname(module), "NSS_MAX_MP_PBE_ITERATION_COUNT": "1"}
    database = layers.path("nss")
    os.mkdir(database)
    subprocess.run(["certutil", "-N", "-d", "sql:" + database, "-f", "/dev/stdin"], input=PIN + "\n", text=True, env=os.environ | settings, check=True)
    layers.environments["nss"] = settings | {"CRATON_MODULE": module, "CRATON_PIN": PIN, "CRATON_SLOT_LABEL": LABEL,
                                             "NSS_LIB_PARAMS": f"configdir='sql:{database}' dbTokenDescription='{LABEL}'"}
    layers.start("nss-slot", 1, "--transport", "unix", "--token", "nss", environment=os.environ | settings)
    layers.token = "NSS " + version


def measure_round(layers, what):
    """In process the key is a session object, as in a node's key cache: NSS would read a token object from its database for each call."""
    def measure_both():
        return [1e6 / layers.run(*words, what, 1, SECONDS)["per_second"] for words in (["nss-slot"], ["nss", "--session"])]
    slot, token = measure_both()
    with layers.one_processor("nss-slot"):
        pinned_slot, pinned_token = measure_both()
    return {"slot": slot, "token": token, "ratio": slot / token, "pinned": pinned_slot / pinned_token}


def measure(layers, rounds):
    def measure_row(what, title):
        found = tables.medians([measure_round(layers, what) for _ in range(rounds)])
        return [title, tables.duration(found["slot"]), tables.duration(found["token"]), tables.ratio(found["ratio"]), tables.ratio(found["pinned"])]
    prepare_layers(layers)
    return tables.table(["mean of one thread, one local member", "slot", "NSS in process", "slot / NSS", "the same, pinned"], [measure_row(*row) for row in ROWS])
