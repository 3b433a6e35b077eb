"""Wycheproof's vectors for ML-DSA and ML-KEM, read from the folder that scripts/fetch-tokens fills.
A valid vector must give its result. An invalid one must be refused with a code that blames the input, not the device."""
import collections
import contextlib
import json
import os
import sys

from cryptoki import CKH_DETERMINISTIC_REQUIRED, CKR_ARGUMENTS_BAD, CKR_ATTRIBUTE_VALUE_INVALID, CKR_MECHANISM_PARAM_INVALID, CKR_SIGNATURE_INVALID
from cryptoki import CKR_SIGNATURE_LEN_RANGE, CKR_WRAPPED_KEY_INVALID, CKR_WRAPPED_KEY_LEN_RANGE, Refusal, make_signing
from keys import ML_DSA, ML_KEM, READABLE, READABLE_SECRET, SETS, expect_equal

INPUT_CODES = {CKR_ARGUMENTS_BAD, CKR_ATTRIBUTE_VALUE_INVALID, CKR_MECHANISM_PARAM_INVALID, CKR_SIGNATURE_INVALID, CKR_SIGNATURE_LEN_RANGE,
               CKR_WRAPPED_KEY_INVALID, CKR_WRAPPED_KEY_LEN_RANGE}


class Vector:
    """The fields of one test and its group, and the session keys that were made for it."""

    def __init__(self, session, parameters, fields):
        self.session, self.parameters, self.fields, self.keys = session, parameters, fields, []

    def __getitem__(self, name):
        return bytes.fromhex(self.fields.get(name, ""))

    def keep(self, key):
        self.keys.append(key)
        return key

    def import_public(self, name):
        return self.keep(self.parameters.import_public(self.session, self[name]))

    def import_private(self, **template):
        return self.keep(self.parameters.import_private(self.session, template))

    def expect(self, name, actual):
        """An invalid vector has no result; its fault is that the call succeeded."""
        if self.fields["result"] == "valid":
            expect_equal(name, actual, self[name])

    def close(self):
        self.session.destroy(*self.keys)


def check_signing(vector):
    key = vector.import_private(seed=vector["privateSeed"]) if "privateSeed" in vector.fields else vector.import_private(value=vector["privateKey"])
    vector.expect("sig", vector.session.sign(make_signing(hedge=CKH_DETERMINISTIC_REQUIRED, context=vector["ctx"]), key, vector["msg"]))


def check_verification(vector):
    vector.session.verify_signature(make_signing(context=vector["ctx"]), vector.import_public("publicKey"), vector["msg"], vector["sig"])


def check_key_generation(vector):
    key = vector.import_private(seed=vector["seed"], **READABLE)
    vector.expect("dk", vector.session.read(key, "value"))
    vector.expect("ek", vector.session.read(key, "public_key_info")[-len(vector["ek"]):])


def check_encapsulation(vector):
    vector.keep(vector.session.encapsulate(vector.import_public("ek"), READABLE_SECRET)[1])


def check_decapsulation(vector):
    key = vector.import_private(seed=vector["seed"]) if "seed" in vector.fields else vector.import_private(value=vector["dk"])
    vector.expect("K", vector.session.read(vector.keep(vector.session.decapsulate(key, vector["c"], READABLE_SECRET)), "value"))


# The ends of the files' names
CHECKS = {ML_DSA: {"sign_seed_test": check_signing, "sign_noseed_test": check_signing, "verify_test": check_verification},
          ML_KEM: {"keygen_seed_test": check_key_generation, "encaps_test": check_encapsulation, "test": check_decapsulation,
                   "semi_expanded_decaps_test": check_decapsulation}}


def find_obstacle(fields):
    """The reason why PKCS#11 cannot run this vector, or None."""
    if "Internal" in fields.get("flags", []):
        return "signatures of an external mu"
    if "rnd" in fields:
        return "signatures with given randomness"
    if "m" in fields and fields["result"] == "valid":
        return "encapsulations with given randomness"
    return None


def find_fault(check, vector):
    is_valid = vector.fields["result"] == "valid"
    try:
        check(vector)
    except Refusal as refusal:
        return None if not is_valid and refusal.code in INPUT_CODES else str(refusal)
    except AssertionError as error:
        return str(error)
    return None if is_valid else "it was accepted"


def check_file(session, parameters, path, check, counts):
    with open(path, encoding="utf-8") as file:
        tests = [group | test for group in json.load(file)["testGroups"] for test in group["tests"]]
    expect_equal(f"the presence of vectors in {path}", bool(tests), True)
    for fields in tests:
        if obstacle := find_obstacle(fields):
            counts["left out: " + obstacle] += 1
            continue
        with contextlib.closing(Vector(session, parameters, fields)) as vector:
            fault = find_fault(check, vector)
        counts["failed" if fault else fields["result"]] += 1
        if fault:
            print(f"FAILED: {os.path.basename(path)}, {fields['result']} test {fields['tcId']} ({fields.get('comment', '')}): {fault}", file=sys.stderr)


def check_folder(session, folder):
    counts, unread = collections.Counter(valid=0, invalid=0, failed=0), set(os.listdir(folder))
    for parameters in SETS.values():
        for ending, check in CHECKS[parameters.family].items():
            name = f"{parameters.name.lower().replace('ml-', 'ml').replace('-', '_')}_{ending}.json"
            check_file(session, parameters, os.path.join(folder, name), check, counts)
            unread.remove(name)
    summary = "; ".join([f"{count} {name}" for name, count in counts.items()] + [f"left out: the file {name}" for name in sorted(unread)])
    if counts["failed"]:
        raise SystemExit(summary)
    return summary
