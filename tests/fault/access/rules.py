#!/usr/bin/env python3
"""rules.py FOLDER: checks a run with approvals. The folder has history.jsonl, and each node's audit trail as NODE.trail.

Each act has a slot of its own. The history has one event a line, by `op`:

    begin       required, approvers
    create      slot, kind
    request     slot, admin: the guarded command, the first time or repeated
    vote        slot, admin, id
    withdraw    slot, admin, id: removes the act if this administrator has asked for it, else the vote
    take-back   slot: ends the access that the act gave, which needs no approval
    observe     slot, member, is_in_effect: at the end, what a node shows

A command also has `began`, `ended` and an `outcome`. With WAITS it has the act's `id`. With REFUSED it had no effect. With UNKNOWN it may take effect at any
later time, or never.

The main rule does not trust the cluster's records of votes. It looks for an order of the commands that fits their times, in which a model of approvals gives
each outcome, the effects in the trail, and the state at the end."""
import collections
import glob
import json
import math
import re
import sys

DONE, WAITS, REFUSED, UNKNOWN = "done", "waits", "refused", "unknown"
ACCESS, PIN, REMOVAL = KINDS = "access", "pin", "removal"
GRANTED = "client:app"
ACTIONS = {ACCESS: "slot.access", PIN: "pin.init", REMOVAL: "slot.remove"}

NO_ORDER, NODES_DIFFER, UNRECORDED, USED_TWICE, FALSE_USE, NOTHING_DONE = "no-order", "nodes-differ", "unrecorded", "used-twice", "false-use", "nothing-done"

Violation = collections.namedtuple("Violation", "rule text events")
Waiting = collections.namedtuple("Waiting", "asker id votes")  # id is None until a reply has named it
State = collections.namedtuple("State", "waiting effects is_in_effect")


# ---- the model

class Model:
    """Approvals of one act on a single machine. A step returns the next state, or None if the command cannot have had its outcome."""

    def __init__(self, settings, kind):
        self.required, self.approvers, self.kind = settings["required"], frozenset(settings["approvers"]), kind

    def request(self, state, command):
        if state.is_in_effect and self.kind != PIN:  # only a reset is an act each time
            return state if self.kind == ACCESS and command["outcome"] != WAITS else None
        admin = command["admin"]
        act = next((act for act in state.waiting if act.asker == admin), Waiting(admin, None, self.approvers & {admin}))
        others = state.waiting - {act}
        if len(act.votes) >= self.required:
            return State(others, state.effects + 1, True) if command["outcome"] != WAITS else None
        if command["outcome"] == UNKNOWN:
            return state._replace(waiting=others | {act})
        fits = command["outcome"] == WAITS and act.id in (None, command["id"])
        return state._replace(waiting=others | {act._replace(id=command["id"])}) if fits else None

    def decide(self, state, command):
        admin, act = command["admin"], next((act for act in state.waiting if act.id == command["id"]), None)
        if act and command["op"] == "withdraw" and admin == act.asker:
            return state._replace(waiting=state.waiting - {act})
        if not act or admin not in self.approvers:
            return None
        votes = act.votes | {admin} if command["op"] == "vote" else act.votes - {admin}
        return state._replace(waiting=state.waiting - {act} | {act._replace(votes=votes)})

    def step(self, state, command):
        if command["op"] == "take-back":
            return state._replace(is_in_effect=False)
        return self.request(state, command) if command["op"] == "request" else self.decide(state, command)


def list_next(commands, left):
    """The commands that may come next. Of equal ones with an unknown outcome, the first stands for all."""
    horizon = min((commands[number]["ended"] for number in left if commands[number]["outcome"] != UNKNOWN), default=math.inf)
    choices = {}
    for number in sorted(left):
        command = commands[number]
        if command["began"] <= horizon:
            choices.setdefault((command["op"], command.get("admin"), command.get("id")) if command["outcome"] == UNKNOWN else number, number)
    return choices.values()


def has_order(model, commands, effects, is_in_effect):
    commands = sorted((command for command in commands if command["outcome"] != REFUSED), key=lambda command: command["began"])
    start = frozenset(range(len(commands))), State(frozenset(), 0, False)
    stack, seen = [start], {start}
    while stack:
        left, state = stack.pop()
        if (state.effects, state.is_in_effect) == (effects, is_in_effect) and all(commands[number]["outcome"] == UNKNOWN for number in left):
            return True
        for number in list_next(commands, left):
            after = left - {number}, model.step(state, commands[number])
            is_idle = after[1] == state and commands[number]["outcome"] == UNKNOWN
            if after[1] and not is_idle and after not in seen:
                seen.add(after)
                stack.append(after)
    return False


# ---- the trail

def find_effects(kind, records):
    """The slot's records that show the act. Setting an access list to what it is has a record too, but is no act."""
    effects, is_granted = [], False
    for record in records:
        if record["action"] == ACTIONS[kind]:
            was_granted, is_granted = is_granted, kind == ACCESS and GRANTED in record["detail"]
            if kind != ACCESS or (is_granted and not was_granted):
                effects.append(record)
    return effects


def read_voters(record):
    return set(re.match(r"votes=(\S*)", record["detail"])[1].split(",")) - {""}


def check_uses(model, commands, effects, records):
    """`records` are those of approvals whose words name the slot."""
    uses = [record for record in records if record["action"] == "approval.use"]
    if [record["index"] for record in uses] != [record["index"] for record in effects]:
        yield Violation(UNRECORDED, "the effects and the uses of approvals are not in the same log entries", effects + uses)
    if len({record["label"] for record in uses}) < len(uses):
        yield Violation(USED_TWICE, "an approval has two uses", uses)
    for use in uses:
        given = {command["admin"] for command in commands if command["op"] == "request" or (command["op"] == "vote" and str(command["id"]) == use["label"])}
        if len(read_voters(use)) < model.required or not read_voters(use) <= given & model.approvers:
            yield Violation(FALSE_USE, "a use names too few votes, or one that no approver gave", [use])


def check_records(commands, records):
    for command in commands:
        its_records = [record for record in records if record["label"] == str(command.get("id"))]
        actions = [record["action"] for record in its_records]
        if command["outcome"] == WAITS:
            is_recorded = actions.count("approval.request") == 1
        elif (command["op"], command["outcome"]) == ("vote", DONE):
            is_recorded = any(command["admin"] in read_voters(record) for record in its_records if record["action"] in ("approval.request", "approval.vote"))
        else:
            is_recorded = (command["op"], command["outcome"]) != ("withdraw", DONE) or "approval.withdraw" in actions or "approval.unvote" in actions
        if not is_recorded:
            yield Violation(UNRECORDED, "the trail does not have this command once", [command, *its_records])


# ---- all rules

def check_act(model, events, effects, records):
    commands, shown = [event for event in events if "outcome" in event], [event for event in events if event["op"] == "observe"]
    if len({event["is_in_effect"] for event in shown}) != 1:
        yield Violation(NODES_DIFFER, "the nodes show different effects, or none was asked", shown)
    elif not has_order(model, commands, len(effects), shown[0]["is_in_effect"]):
        yield Violation(NO_ORDER, f"no order of the commands explains their outcomes, {len(effects)} effects in the trail, and the end", events)
    yield from check_uses(model, commands, effects, records)
    yield from check_records(commands, records)


def group_records(trail):
    """The successful changes by slot: its own, and those of approvals."""
    own, of_approvals = collections.defaultdict(list), collections.defaultdict(list)
    for record in trail:
        if record["outcome"] == "ok" and record["action"].startswith("approval."):
            of_approvals[re.search(r'slot \d+ "([^"]*)"', record["detail"])[1]].append(record)
        elif record["outcome"] == "ok":
            own[record["label"]].append(record)
    return own, of_approvals


def check_run(events, trails):
    """Returns the violations, and how often an act of each kind took effect. `trails` has each node's chain of changes."""
    violations = [Violation(NODES_DIFFER, "the nodes have different trails", []) for trail in trails if trail != trails[0]]
    (own, of_approvals), by_slot, counts = group_records(trails[0]), collections.defaultdict(list), collections.Counter()
    for event in events[1:]:
        by_slot[event["slot"]].append(event)
    for slot, its_events in by_slot.items():
        kind = its_events[0]["kind"]
        effects = find_effects(kind, own[slot])
        counts[kind] += len(effects)
        violations += check_act(Model(events[0], kind), its_events, effects, of_approvals[slot])
    return violations + [Violation(NOTHING_DONE, f"no act of the kind {kind} took effect", []) for kind in KINDS if not counts[kind]], counts


# ---- the report

def read_lines(path):
    with open(path) as file:
        return [json.loads(line) for line in file]


def summarize(events, counts):
    act_count = sum(event["op"] == "create" for event in events)
    lines = [f"{act_count} acts; {sum(counts.values())} took effect: " + ", ".join(f"{kind} {counts[kind]}" for kind in KINDS)]
    for op in "request", "vote", "withdraw":
        outcomes = collections.Counter(event["outcome"] for event in events if event["op"] == op)
        lines.append(f"{op} {sum(outcomes.values())}: " + ", ".join(f"{outcome} {count}" for outcome, count in sorted(outcomes.items())))
    return "\n".join(lines)


def report_run(folder):
    """Prints the figures, and the first violations of each rule. Returns the names of the broken rules."""
    events = read_lines(folder + "/history.jsonl")
    trails = [[record for record in read_lines(path) if record["chain"] == "changes"] for path in sorted(glob.glob(folder + "/*.trail"))]
    violations, counts = check_run(events, trails)
    print(summarize(events, counts))
    broken = collections.Counter()
    for violation in violations:
        broken[violation.rule] += 1
        if broken[violation.rule] <= 2:
            print(f"{violation.rule}: {violation.text}", *(json.dumps(event)[:400] for event in violation.events), sep="\n    ")
    print("rules broken: " + (", ".join(f"{rule} {count}" for rule, count in sorted(broken.items())) or "0"), flush=True)
    return set(broken)


if __name__ == "__main__":
    sys.exit(bool(report_run(sys.argv[1])) if len(sys.argv) == 2 else __doc__)
