"""An application that keeps using resident keys, and the check of each of its results with the keys' known values.

resident_load.py HISTORY PAUSE_SECONDS KIND:LABEL... is the application. It has a thread for each key, appends a line of JSON to HISTORY for each
use, and ends with its input. It is a process of its own, so that it can have another network."""
import collections
import concurrent.futures
import ctypes
import itertools
import json
import os
import subprocess
import sys
import threading

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

import cryptoki as ck
from clusters import PATIENCE_SECONDS, must, until
from resident import MECHANISMS

CKM_AES_GCM = 0x1087
IV_SIZE = 16    # The library has a member try this unusual size in C_EncryptInit.
# "parts" are joined by the library, while the parts of "stream" reach the token one by one.
WAYS = {"rsa": ("whole", "parts"), "ec": ("whole", "parts"), "edwards": ("whole",), "aes": ("whole", "stream"), "hmac": ("whole", "parts")}


class GcmParameter(ctypes.Structure):
    _fields_ = [("iv", ctypes.c_char_p), ("iv_size", ctypes.c_ulong), ("iv_bits", ctypes.c_ulong), ("aad", ctypes.c_char_p),
                ("aad_size", ctypes.c_ulong), ("tag_bits", ctypes.c_ulong)]


def encrypt_stream(session, handle, data, between_parts=lambda: None):
    """Encrypts with AES-GCM in two parts. The beginning of the data is also the IV."""
    def call(function, *arguments):
        output = ctypes.create_string_buffer(len(data) + 16)
        size = ctypes.c_ulong(len(output))
        session.call(function, *arguments, output, ctypes.byref(size))
        return output.raw[:size.value]

    mechanism = ck.make_mechanism(CKM_AES_GCM, GcmParameter(data[:IV_SIZE], IV_SIZE, 8 * IV_SIZE, None, 0, 128))
    session.call("EncryptInit", mechanism, handle)
    first = call("EncryptUpdate", data, 20)
    between_parts()
    return first + call("EncryptUpdate", data[20:], len(data) - 20) + call("EncryptFinal")


def is_right(key, way, data, result):
    if way == "stream":
        return result == AESGCM(key.value).encrypt(data[:IV_SIZE], data, None)
    return key.has_made(data, result)


# ---- the application

def use_key(session, handle, kind, way, data):
    if way == "stream":
        return encrypt_stream(session, handle, data)
    if kind == "aes":
        return session.encrypt_block(handle, data)
    return session.sign(ck.make_mechanism(MECHANISMS[kind]), handle, [data[:20], data[20:]] if way == "parts" else data)


def keep_using(module, kind, label, history, await_end):
    session = ck.Session(module)
    handle, = session.find(dict(label=label.encode(), object_class=ck.CKO_SECRET_KEY if kind in ("aes", "hmac") else ck.CKO_PRIVATE_KEY))
    for way in itertools.cycle(WAYS[kind]):
        data = os.urandom(48)
        use = dict(label=label, way=way, data=data.hex())
        try:
            use["result"] = use_key(session, handle, kind, way, data).hex()
        except ck.Refusal as refusal:
            use["error"] = str(refusal)

        history.write(json.dumps(use).encode() + b"\n")
        if await_end():
            return


def main(path, pause_seconds, *keys):
    end = threading.Event()
    with ck.Module(is_3_2=False) as module, open(path, "ab", buffering=0) as history, concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
        threads = [pool.submit(keep_using, module, *key.split(":"), history, lambda: end.wait(float(pause_seconds))) for key in keys]
        sys.stdin.read()
        end.set()
        for thread in threads:
            thread.result()


# ---- the test's side

class ResidentLoad:
    """A running application that uses these OwnerKeys."""

    def __init__(self, cluster, path, keys, pause_seconds=0.02, wrapper=()):
        self.keys, self.counts = {key.label: key for key in keys}, collections.Counter()
        self.history, self.unfinished_line = open(path, "x+"), ""
        command = [*wrapper, sys.executable, "-B", __file__, path, str(pause_seconds), *(f"{key.kind}:{key.label}" for key in keys)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, env={**os.environ, **cluster.read_environment()})

    def check(self):
        """Each use so far has given the right result. Returns the number of uses by label."""
        *lines, self.unfinished_line = (self.unfinished_line + self.history.read()).split("\n")
        for use in map(json.loads, lines):
            must("error" not in use, f"{self.history.name}: a call failed: {use}")
            must(is_right(self.keys[use["label"]], use["way"], bytes.fromhex(use["data"]), bytes.fromhex(use["result"])),
                 f"{self.history.name}: a result is wrong: {use}")
            self.counts[use["label"]] += 1

        must(not self.process.poll(), f"{self.history.name}: the application ended with status {self.process.returncode}")
        return self.counts.copy()

    def await_uses(self, count=3):
        """Waits until each key has worked this often. Three uses include each of its ways from beginning to end."""
        before = self.check()
        until(f"each resident key works in {self.history.name}", self.check, lambda now: all(now[label] >= before[label] + count for label in self.keys))

    def stop(self):
        """Returns the number of results that were checked."""
        self.process.stdin.close()
        self.process.wait(PATIENCE_SECONDS)
        with self.history:
            return sum(self.check().values())


if __name__ == "__main__":
    main(*sys.argv[1:])
