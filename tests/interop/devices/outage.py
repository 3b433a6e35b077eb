"""An application keeps its sessions and handles while a device is unplugged, locked and restarted. No person helps."""
import collections
import concurrent.futures
import contextlib
import itertools
import threading
import time

import cryptoki as ck
from application import Caller
from clusters import must, read, read_json, until, write
from keys import Key
from resident import open_slot
from scene import CRATON, attach_all, start_cluster
from uses import ECDSA, RSA_PKCS, RSA_PKCS_OAEP, CKZ_DATA_SPECIFIED, HASH_NUMBERS, list_uses, make_parameter

# CKR_GENERAL_ERROR, CKR_FUNCTION_FAILED, CKR_DEVICE_ERROR, CKR_DEVICE_MEMORY, CKR_DEVICE_REMOVED and CKR_TOKEN_NOT_PRESENT blame no input.
DEVICE_CODES = {0x5, 0x6, 0x30, 0x31, 0x32, 0xe0}
# The calls of the load, which every device has: family, verb, mechanism and variant.
LOAD = (("ec", "sign", ECDSA, "SHA256"), ("rsa", "decrypt", RSA_PKCS, ""))
OUT_OF_SERVICE = "second token out of service"
IDLE_SECONDS = 25    # longer than the default of check_interval
LONG_OUTAGE_SECONDS = 100    # for several of the node's attempts to log in


def make_keys():
    return [Key("rsa", 2048), Key("ec", 256)]


def make_caller(module, key):
    caller = Caller(module)
    caller.key, _ = caller.find(key, is_public=False)
    return caller


class Load:
    """Inside `with`, a thread for each row of LOAD repeats its call with one session and one handle, and checks each result."""

    def __init__(self, module, keys):
        self.uses = [(make_caller(module, key), use) for key, use in list_uses(keys, ()) if (key.family, use.verb, use.mechanism, use.variant) in LOAD]
        self.successes, self.errors = {use.verb: [] for _, use in self.uses}, []
        self.pool, self.is_over = concurrent.futures.ThreadPoolExecutor(len(LOAD)), threading.Event()

    def __enter__(self):
        self.threads = [self.pool.submit(self.repeat, *pair) for pair in self.uses]
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.result()

    def repeat(self, caller, use):
        while not self.is_over.wait(0.05):
            began = time.monotonic()
            try:
                use.run(caller)
                self.successes[use.verb].append((began, time.monotonic()))
            except ck.Refusal as refusal:
                self.errors.append(refusal)

    def await_successes(self, count=5):
        """Returns the seconds until each thread has had its next success."""
        def count_new():
            for thread in self.threads:
                must(not thread.done(), thread.done() and f"the application has ended: {thread.exception()!r}")
            return min(sum(began > start for began, _ in calls) for calls in self.successes.values())

        start = time.monotonic()
        until("the application works", count_new, lambda found: found >= count, explain=lambda _: f"its errors: {self.count_errors()}")
        return max(next(ended for _, ended in calls if ended > start) for calls in self.successes.values()) - start

    def count_errors(self):
        return dict(collections.Counter(map(str, self.errors)))


def list_findings():
    return {finding["code"] for finding in read_json([CRATON, "status", "--json"], succeeds=None)["findings"]} & {"key_without_holder", "last_holder"}


def await_findings(*codes):
    """Returns the seconds that it has taken."""
    start = time.monotonic()
    until(f"status finds only {codes} about the keys", list_findings, lambda found: found == set(codes), pause_seconds=0.5)
    return time.monotonic() - start


def give_wrong_inputs(module, key):
    """Ciphertexts with wrong padding, beyond the modulus, and of the wrong length. A module may hide wrong padding of PKCS #1 v1.5."""
    oaep = make_parameter(HASH_NUMBERS["SHA256"].digest, HASH_NUMBERS["SHA256"].mgf, CKZ_DATA_SPECIFIED, None, 0)
    ciphertexts = [key.apply_public(b"\1" * key.size), b"\xff" * key.size, b"\1" * 100]
    caller = make_caller(module, key)
    for _, ciphertext, mechanism in itertools.product(range(4), ciphertexts, [(RSA_PKCS, None), (RSA_PKCS_OAEP, oaep)]):
        with contextlib.suppress(ck.Refusal):
            caller.run("Decrypt", *mechanism, ciphertext)
            must(mechanism[0] == RSA_PKCS, "a wrong ciphertext was decrypted")


def check_pins(devices):
    counts = [device.wrong_pin_count for device in devices]
    must(not any(counts), f"the devices got wrong PINs: {counts}")


def survive_alone(kind, folder, least_seconds=0):
    """The only holder's device fails, each time until that is reported and `least_seconds` have passed."""
    keys = make_keys()
    with kind(f"{folder}/device", keys) as device, start_cluster(folder, {"a": device}) as cluster:
        attach_all()
        with open_slot(cluster, "a", seconds=5) as session, Load(session.module, keys) as load:
            load.await_successes()
            for outage in kind.OUTAGES:
                with getattr(device, outage)():
                    print(f"{outage}: status reports it after {await_findings('key_without_holder'):.1f} s")
                    errors = len(load.errors)
                    until("the application gets an error", lambda: len(load.errors) > errors)
                    time.sleep(least_seconds)
                print(f"{outage}: the application works {load.await_successes():.1f} s after the device's return")
                await_findings("last_holder")

            device.restart()
            print(f"restart: the application works after {load.await_successes():.1f} s")
            await_findings("last_holder")

        print("the application's errors:", load.count_errors())
        must({error.code for error in load.errors} <= DEVICE_CODES, "the device's failure was blamed on the application")
        must(OUT_OF_SERVICE in cluster.log("a"), f"the node has not logged {OUT_OF_SERVICE!r}")
        check_pins([device])


def survive_long_outages(kind, folder):
    survive_alone(kind, folder, LONG_OUTAGE_SECONDS)


def survive_in_pair(kind, folder):
    """Each of two holders has a device, and the two fail in turn. The application sees no error."""
    keys = make_keys()
    with kind(f"{folder}/a", keys) as first, kind(f"{folder}/b", keys) as second, start_cluster(folder, {"a": first, "b": second}) as cluster:
        attach_all()
        await_findings()
        with open_slot(cluster) as session, Load(session.module, keys) as load:
            for outage, device in zip(kind.OUTAGES, itertools.cycle([first, second])):
                with getattr(device, outage)():
                    print(f"{outage}: status reports it after {await_findings('last_holder'):.1f} s")
                    load.await_successes()
                print(f"{outage}: both holders work {await_findings():.1f} s after the device's return")

            for device in first, second:
                device.restart()
                load.await_successes()

        must(not load.errors, f"the application got errors: {load.count_errors()}")
        check_pins([first, second])


def stay_in_service(kind, folder):
    """Wrong inputs disturb neither the token nor another application."""
    keys = make_keys()
    with kind(f"{folder}/device", keys) as device, start_cluster(folder, {"a": device}) as cluster:
        attach_all()
        with open_slot(cluster) as session, Load(session.module, keys) as load:
            give_wrong_inputs(session.module, keys[0])
            load.await_successes()
        must(not load.errors, f"the other application got errors: {load.count_errors()}")
        must(OUT_OF_SERVICE not in cluster.log("a"), "wrong inputs have taken the token out of service")
        check_pins([device])


def count_idle_commands(device, seconds):
    device.drain()
    before = device.command_count
    time.sleep(seconds)
    return device.command_count - before


def watch_idle_device(kind, folder):
    """Without an application, the node notices the loss of its device and its return. With check_interval = 0 it leaves the device alone."""
    with kind(f"{folder}/device", make_keys()) as device, start_cluster(folder, {"a": device}) as cluster:
        attach_all()
        await_findings("last_holder")
        print(f"the idle node has sent {count_idle_commands(device, IDLE_SECONDS)} commands in {IDLE_SECONDS} s")

        with device.unplug():
            print(f"unplug: status reports it after {await_findings('key_without_holder'):.1f} s")
        print(f"unplug: the holder works {await_findings('last_holder'):.1f} s after the device's return")

        cluster.dev("stop")
        settings = f"{cluster.folder}/a/cratond.conf"
        write(settings, read(settings).replace("[resident]\n", "[resident]\ncheck_interval = 0\n"))
        cluster.dev("start")
        with open_slot(cluster) as session, Load(session.module, device.keys) as load:
            load.await_successes()

        count = count_idle_commands(device, IDLE_SECONDS)
        must(count == 0, f"with check_interval = 0, the idle node has sent {count} commands")
        check_pins([device])
