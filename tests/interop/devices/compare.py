"""Each use of each key that works on the bare module works through the slot too, or `craton key attach` has named it.
The slot gives no wrong result, even where the bare module does. Mechanisms that generate keys or only hash use no key of the device, and are left out."""
import collections
import json
import os
import re

from application import Task, run_application
from clusters import must, read, run
from keys import Key
from scene import CRATON, attach_all, start_cluster


def read_mechanism_numbers():
    """The number of each CKM_ name, from p11-kit's header."""
    header = run(["pkg-config", "--variable=includedir", "p11-kit-1"]).strip() + "/p11-kit-1/p11-kit/pkcs11.h"
    return {name: int(number, 0) for name, number in re.findall(r"#define (CKM_\w+)\s+\(?(0x[0-9a-fA-F]+|\d+)", read(header))}


def is_named(entry, call, numbers):
    """`entry` is what attach has said of the call's key. A key that it refuses with a reason is named as a whole."""
    if entry["result"] == "failed":
        return bool(entry["reason"])

    for difference in entry.get("differences", []):
        if (difference["object"] == "public key") != call.is_public or difference["use"] != call.verb.replace("_", " ") or not difference["remedy"]:
            continue
        if difference["kind"] == "use" or any(call.mechanism == numbers.get(name) or f"{call.mechanism:#x}" == name for name in difference["mechanisms"]):
            return True
    return False


def print_calls(title, failures):
    """`failures` has a text for each Call."""
    variants = collections.defaultdict(list)
    for call, failure in failures.items():
        variants[call.key, call.verb, call.mechanism, failure[:60]].append(call.variant)
    for (key, verb, mechanism, failure), names in variants.items():
        print(f"{title}: {key} {verb} {mechanism:#x} ({'; '.join(names)}): {failure}")


def find_differences(bare, slot, calls):
    differences = {}
    for call in calls:
        if slot.outcomes[call].failure:
            differences[call] = slot.outcomes[call].failure
        elif slot.outcomes[call].result != bare.outcomes[call].result:
            differences[call] = "the result is another"
    return differences


def try_bare_module(device):
    """The Report, the calls that work, and those that give a wrong result with success."""
    bare = run_application(Task(device.module, device.label, device.pin, device.keys), device.variables)
    working = [call for call, outcome in bare.outcomes.items() if not outcome.failure]
    mechanisms = {call.mechanism for call in working}
    print(f"{len(working)} of {len(bare.outcomes)} calls work on the bare module, with {len(mechanisms)} mechanisms")
    print("it lists these too:", *(hex(number) for number in bare.mechanisms if number not in mechanisms))

    idle = {key.label for key in device.keys} - {call.key for call in working if not call.is_public}
    must(not idle, f"these keys do nothing on the bare module: {idle}")
    return bare, working, [call for call, outcome in bare.outcomes.items() if outcome.is_wrong]


def compare(kind, folder):
    keys = [Key(*arguments) for arguments in kind.KEYS]
    with kind(f"{folder}/device", keys) as device:
        bare, working, wrong = try_bare_module(device)
        with start_cluster(folder, {"a": device}):
            attached = attach_all(succeeds=None)
            access = [os.environ[name] for name in ("CRATON_MODULE", "CRATON_SLOT_LABEL", "CRATON_PIN")]
            slot = run_application(Task(*access, keys, bare), {})

    entries = {key.label: entry for key in keys for entry in attached["keys"] if entry["id"] == key.id.hex()}
    numbers, differences = read_mechanism_numbers(), find_differences(bare, slot, working)
    refused = [call for call in differences if slot.outcomes[call].failure and not slot.outcomes[call].is_wrong]
    named = {call: differences.pop(call) for call in refused if is_named(entries[call.key], call, numbers)}
    working_count = len(working) - len(named) - len(differences)
    differences |= {call: f"wrong, as on the bare module: {slot.outcomes[call].failure}" for call in wrong if slot.outcomes[call].is_wrong}

    print_calls("wrong on the bare module", {call: f"the slot: {slot.outcomes[call].failure or 'right'}" for call in wrong if call not in differences})
    print_calls("named by attach", named)
    print_calls("DIFFERENT", differences)
    print(f"{working_count} calls work through the slot, and attach has named {len(named)}")

    must(not differences, f"{len(differences)} calls differ, and attach has said only: {json.dumps(attached)}")
    must(len(named) < len(working) / 2, "attach has excused most of the calls")
    must(device.wrong_pin_count == 0, f"the device got {device.wrong_pin_count} wrong PINs")


def recognise_attached_keys(kind, folder):
    """`key attach` advises `key import --all` for the objects that stay behind. That command proves the attached keys in the bare module."""
    keys = [Key(*arguments) for arguments in kind.KEYS]
    with kind(f"{folder}/device", keys) as device, start_cluster(folder, {"a": device}) as cluster:
        attach_all(succeeds=None)
        said = run([CRATON, "key", "import", "--all", "--dry-run", "--from-module", device.module, "--from-pin-file", f"{cluster.folder}/a/resident.pin"],
                   None, env=os.environ | device.variables)

    private_keys = [line for line in said.splitlines() if re.match(r"\w+ +private key ", line)]
    must(private_keys and all(line.startswith("present ") for line in private_keys), said)
