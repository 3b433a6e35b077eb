"""The audit trail of a run, as each node exported it, against the histories: a change that happened has one record, and no other has any.

Records are matched with calls by the label, which the two keys of a pair share."""

import glob
import json
import os
from collections import Counter, defaultdict

from check_history import PERHAPS_DONE, BadInput
from check_rules import CHANGES, shown

ACTIONS = {"object.generate": "create", "object.import": "create", "object.change": "write", "object.destroy": "destroy"}
SETUP = [("slot.create", "craton"), ("cluster.set", "reads")]  # administrator's changes that a run makes once; faults set `minority` again
WITHOUT_HISTORY = "craton:client:greedy"
PREFIXES_WITHOUT_HISTORY = ("resident-", "held-")  # of the labels in owner.py and faults_changes.py


def read_trails(folder):
    """The records of each node, by its name."""
    trails = {}
    for path in sorted(glob.glob(os.path.join(folder, "*.trail"))):
        with open(path, encoding="utf-8") as file:
            try:
                lines = [json.loads(line) for line in file]
            except ValueError as problem:
                raise BadInput(f"{path}: {problem}") from None
        trails[os.path.basename(path)[:-len(".trail")]] = [line for line in lines if line["type"] == "record"]
    return trails


def compare_nodes(trails):
    """A node may have been asked before the latest sums of uses came, but all changes were over."""
    hashes, heads = defaultdict(dict), {}
    for node, records in trails.items():
        heads[node] = max((record["number"] for record in records if record["chain"] == "changes"), default=0)
        for record in records:
            hashes[record["chain"], record["number"]][node] = record["hash"]
    differing = [key for key, by_node in sorted(hashes.items()) if len(set(by_node.values())) > 1]
    violations = [f"trail: nodes differ in record {key[1]} of {key[0]}: {hashes[key]}" for key in differing[:1]]
    return violations + [f"trail: the chain of changes ends differently: {heads}"] * (len(set(heads.values())) > 1)


def label_of(name):
    return name.rsplit("/", 1)[0]


def find_changes(calls):
    """By label and action: the calls that were done, and those that may have been, once for each object."""
    values_read = {(name, call.detail.get("value")) for call in calls if call.name == "C_GetAttributeValue" for name in call.objects}
    done, perhaps = defaultdict(list), defaultdict(list)
    for call in calls:
        action = CHANGES.get(call.name) if call.kind != "session" else None
        for name in call.objects if action else []:
            was_read = action == "write" and (name, call.detail.get("value")) in values_read
            if call.outcome == "CKR_OK" or (call.outcome in PERHAPS_DONE and was_read):
                done[label_of(name), action].append(call)
            elif call.outcome in PERHAPS_DONE:
                perhaps[label_of(name), action].append(call)
    return done, perhaps


def count_survivors(calls):
    """By label: its objects at the end. This settles creations and destructions whose outcome no client heard."""
    found = {name: int(call.detail["count"]) for call in calls if call.is_final and call.name == "C_FindObjects" and call.outcome == "CKR_OK"
             for name in call.objects}
    survivors = defaultdict(int)
    for name, count in found.items():
        survivors[label_of(name)] += count
    return survivors


def compare_calls(records, calls, is_pruned):
    """Of a pruned chain, only labels whose creation is still there can lack a record."""
    counts = Counter((record["label"], ACTIONS[record["action"]]) for record in records)
    done, perhaps = find_changes(calls)
    violations = []

    def is_complete(label):
        return not is_pruned or (counts[label, "create"] and label != records[0]["label"])

    for key in sorted(set(counts) | set(done)):
        facts = f"{counts[key]} records of {key[1]}, {len(done[key])} done, {len(perhaps[key])} perhaps" + shown(*done[key], *perhaps[key])
        if counts[key] > len(done[key]) + len(perhaps[key]):
            violations.append(f"{key[0]}: a record without a change: {facts}")
        elif counts[key] < len(done[key]) and is_complete(key[0]):
            violations.append(f"{key[0]}: a change without a record: {facts}")
    for label, count in sorted(count_survivors(calls).items()):
        recorded = counts[label, "create"] - counts[label, "destroy"]
        if recorded != count and is_complete(label):
            violations.append(f"{label}: the records leave {recorded} objects, but {count} are there")
    return violations


def find_repeats(records):
    counts = Counter((record["object"], ACTIONS[record["action"]]) for record in records)
    return [f"object {name}: {count} records of {action}" for (name, action), count in sorted(counts.items()) if count > 1 and action != "write"]


def judge_trails(trails, calls):
    """All violations."""
    changes = sorted((record for record in next(iter(trails.values())) if record["chain"] == "changes"), key=lambda record: record["number"])
    is_pruned = bool(changes) and changes[0]["number"] > 1
    done = [record for record in changes if record["outcome"] == "ok" and record["client"] != WITHOUT_HISTORY]
    of_objects = [record for record in done if record["action"] in ACTIONS and not record["label"].startswith(PREFIXES_WITHOUT_HISTORY)]
    counts = Counter((record["action"], record["label"]) for record in done)
    setup = [f"trail: {counts[key]} records of {key[0]} {key[1]}, not 1" for key in SETUP if counts[key] > 1 or not (counts[key] or is_pruned)]
    return compare_nodes(trails) + setup + compare_calls(of_objects, calls, is_pruned) + find_repeats(of_objects)
