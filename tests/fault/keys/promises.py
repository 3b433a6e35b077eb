#!/usr/bin/env python3
"""promises.py HISTORY: checks the history of a run on master keys. Status 1 if a promise was broken.

A history has one JSON object a line. Each has `op`, and `began` and `ended` in microseconds. A version is its CKA_ID in hex digits.
A command also has `key`, `status`, `warned` (it said that it has no current view) and `is_cut_off` (its only member had lost its lease).

    create, rotate   version, in_backup (null: it did not say); `create` also renames. `rotate --due` has due_version, which it replaced
    wrap             secret, version
    rewrap           files: the version of each secret's file after the command
    list, show       versions: each with key, version, state and in_backup. is_settled: all members were in step, and no other command ran
    destroy          version
    convert, save    nothing more; so too `set`, and `due`, which is a `rotate --due` that made no version
    unwrap           version, opened (the output is the secret), denied (it said that there is no such key), member_has (the version)
    labels           count: the keys that a stock program finds under the label
    backup           versions: those that decrypt in the file, which was complete at `ended`; pending: its other versions; domain
    restore          versions: those that decrypt in the restored file
    replace          domain: the id of the new domain keys. It excuses no loss
    replace-kill     stage: how far `domain replace` had come, one of "checks", "keys", "converted" and "committed"
    go-back          node: the cluster goes on from its state before the last replacement
    retire           node: the node or spare whose token has lost former or abandoned domain keys
    extract          node: the spare; versions: those in the backup; placed: those in its token afterwards
    advice           code: the finding whose remedy the operator follows
    token-command    verb, host, exit, said: a command on a token, or an advised one; so too `token-kill`, which was killed
    spares           good: the spares that checkup calls good; opens: whether each opened the backup; backup_domain: that backup's domain
    audit            opened: "file", "earlier", "copy" (from before the replacement) or null for each secret. follows_restore, follows_going_back
    forget           secrets: those that the run no longer keeps
"""
import collections
import json
import sys

Violation = collections.namedtuple("Violation", "rule text event")
LOST, BACKUP_CLAIM, SILENT_ROTATION = "lost-secret", "false-backup-claim", "silent-rotation"
OUTDATED, NEEDS_MAJORITY, NUMBER_REUSED, SHARED_LABEL = "outdated-view", "unwrap-needs-majority", "number-reused", "shared-label"
OLD_DOMAIN, FALSE_SPARE = "old-domain", "false-spare"


def number_of(version):
    return int(version[4:12], 16)


def select_successes(events, *ops):
    return [event for event in events if event["op"] in ops and event["status"] == 0]


def list_reports(event):
    """The versions that a successful command has named, each with key and version, and perhaps in_backup and state."""
    if event.get("status") != 0:
        return []
    return event["versions"] if event["op"] in ("list", "show") else [event] if event["op"] in ("create", "rotate", "wrap") else []


def split_eras(events, ops=("restore", "go-back")):
    """The events between those that undo changes, or between the events of other kinds."""
    eras = [[]]
    for event in events:
        if event["op"] in ops:
            eras.append([])
        eras[-1].append(event)
    return eras


# ---- secrets and backups

class Secrets:
    """The acknowledged secrets, as the history goes on."""

    def __init__(self):
        self.versions = {}  # secret: the versions that its file has had, in order
        self.announced, self.lacking, self.restored = set(), set(), set()
        self.existing = set()  # the versions that the cluster is known to have
        self.old_versions, self.old_secrets = set(), set()  # as of the last replacement

    def note_existing(self, event):
        if select_successes([event], "create", "rotate", "wrap"):
            self.existing.add(event["version"])
        elif event["op"] == "rewrap":
            self.existing |= set(event["files"].values())
        elif event["op"] == "restore":
            self.existing = set(event["versions"])
        elif event["op"] == "replace":
            self.old_versions, self.old_secrets = set(self.existing), set(self.versions)
        elif event["op"] == "go-back":
            self.existing = set(self.old_versions)

    def note(self, event):
        self.note_existing(event)
        self.lacking |= {report["version"] for report in list_reports(event) if report.get("in_backup") is False}
        if select_successes([event], "create", "rotate"):
            self.announced.add(event["version"])
        elif select_successes([event], "wrap"):
            self.versions[event["secret"]] = [event["version"]]
        elif event["op"] == "rewrap":
            for secret, version in event["files"].items():
                self.versions[secret].append(version)
        elif event["op"] == "restore":
            self.restored = set(event["versions"])
        elif event["op"] == "forget":
            for secret in event["secrets"]:
                del self.versions[secret]

    def explain_loss_by_going_back(self, secret, opened):
        """Going back leaves out only the versions that were made after the replacement."""
        if opened != "file" and self.versions[secret][-1] in self.old_versions:
            return "does not open after going back, although its version is older than the replacement"
        if not opened and secret in self.old_secrets:
            return "does not open after going back, not even from a copy that is older than the replacement"
        return None

    def explain_loss(self, secret, audit):
        """None if the secret opens, or may be lost. An interrupted rotation has promised nothing about its version."""
        opened, versions = audit["opened"][secret], self.versions[secret]
        if audit.get("follows_going_back"):
            return self.explain_loss_by_going_back(secret, opened)
        if not audit["follows_restore"]:
            return None if opened == "file" else "does not open, although no backup was restored"
        if opened:
            return None
        if self.restored & set(versions):
            return "does not open, although the restored backup could open it before a rotation"
        if versions[0] in self.announced and versions[0] not in self.lacking:
            return "is lost with a version that no command had reported as in no backup"
        return None


def check_secrets(events):
    secrets, unchecked = Secrets(), None
    for event in events:
        secrets.note(event)
        if event["op"] in ("wrap", "rewrap", "destroy", "restore", "replace", "replace-kill", "go-back", "retire"):
            unchecked = event
        if event["op"] != "audit":
            continue
        unchecked = None
        for secret in secrets.versions:
            reason = secrets.explain_loss(secret, event) if secret in event["opened"] else "was not tried"
            if reason:
                yield Violation(LOST, f"{secret} {reason}", event)
    if unchecked:
        yield Violation(LOST, "the secrets were not tried after this", unchecked)


def check_extractions(events):
    for event in (event for event in events if event["op"] == "extract"):
        for version in sorted(set(event["versions"]) - set(event["placed"])):
            yield Violation(LOST, f"the extraction into {event['node']} has left out version {version}", event)


def check_backup_claims(events):
    """A backup that has a version from the time when it was pending opens its files only after another rotation. So it does not count for the version
    that wraps, whose files the operator takes for safe."""
    decrypting, stored = {}, {}  # version: when the first such backup was complete
    for event in reversed([event for event in events if event["op"] == "backup"]):
        decrypting.update(dict.fromkeys(event["versions"], event["ended"]))
        stored.update(dict.fromkeys(event["versions"] + event["pending"], event["ended"]))
    for event in events:
        if "due_version" in event and stored.get(event["due_version"], float("inf")) > event["ended"]:
            yield Violation(BACKUP_CLAIM, f"rotate --due has not waited for a backup of version {event['due_version']}", event)
        for report in list_reports(event):
            saved = decrypting if report.get("state", "active") == "active" else stored
            if saved.get(report["version"], float("inf")) <= event["ended"]:
                continue
            if report.get("in_backup"):
                yield Violation(BACKUP_CLAIM, f"no backup has version {report['version']}, or only as a pending one", event)
            elif event["op"] == "rotate" and report["in_backup"] is None:
                yield Violation(SILENT_ROTATION, f"it does not say that version {report['version']} is in no backup", event)


def split_domains(events):
    """The events under each domain. Going back continues the span before the last replacement."""
    spans, present = [], []
    for part in split_eras(events, ("replace", "go-back")):
        if part and part[0]["op"] == "go-back":
            present.pop()
        else:
            spans.append([])
            present.append(spans[-1])
        present[-1] += part
    return spans


def check_domains(events):
    """Each replacement brings a domain that no earlier event has. From then on all backups have that domain, and only they count."""
    former = set()
    for span in split_domains(events):
        named = [event for event in span if "domain" in event]
        for event in named:
            if event["domain"] in former or event["domain"] != named[0]["domain"]:
                yield Violation(OLD_DOMAIN, f"domain {event['domain']} is not the new one", event)
        former |= {event["domain"] for event in named}
        yield from check_backup_claims(span)


# ---- spare tokens

def check_spares(events):
    """The latest backup opens with every spare that checkup calls good. That is tried after each removal of domain keys and each change of era."""
    unchecked, domain = None, None
    for event in events:
        if event["op"] in ("retire", "extract", "go-back", "restore", "advice"):
            unchecked = event
        if event["op"] == "backup":
            domain = event.get("domain")
        if event["op"] != "spares":
            continue

        unchecked = None
        if event["backup_domain"] != domain:
            yield Violation(FALSE_SPARE, "the spares were not tried with the latest backup", event)
        for name in event["good"]:
            if not event["opens"].get(name):
                yield Violation(FALSE_SPARE, f"checkup calls spare {name} good, but it does not open the latest backup", event)
    if unchecked:
        yield Violation(FALSE_SPARE, "the spares were not tried after this", unchecked)


# ---- views, within one era

class View:
    """The changes that had returned when a command began. A current view has them."""

    def __init__(self, era, command):
        before = [event for event in era if event["ended"] < command["began"]]
        settled = [report for event in before if event.get("is_settled") for report in list_reports(event) if report["state"] == "active"]
        self.made = select_successes(before, "create", "rotate")
        self.newest = {report["key"]: report["version"] for report in sorted(self.made + settled, key=lambda report: number_of(report["version"]))}
        self.destroyed = {event["version"] for event in select_successes(before, "destroy")}
        self.perhaps_destroyed = {event["version"] for event in era if event["op"] == "destroy" and event["began"] < command["ended"]}

    def check_wrapping(self, key, version):
        if version in self.destroyed:
            yield f"version {version} had been destroyed"
        elif key in self.newest and number_of(version) < number_of(self.newest[key]):
            yield f"version {version} had been replaced by {self.newest[key]}"

    def check_listing(self, key, reports):
        states = {report["version"]: report["state"] for report in reports if report["key"] == key and report["state"] != "destroyed"}
        active = [version for version, state in states.items() if state == "active"]
        yield from (f"version {version} had been destroyed" for version in sorted(self.destroyed & set(states) - set(active)))
        if active:
            yield from self.check_wrapping(key, max(active, key=number_of))
        newest = self.newest.get(key)
        if newest and newest not in self.perhaps_destroyed and states.get(newest, "pending") == "pending":
            yield f"version {newest} is missing"


def find_outdated(era, event):
    view = View(era, event)
    if event["op"] in ("wrap", "rotate"):
        yield from view.check_wrapping(event["key"], event["version"])
    if event["op"] == "rotate" and any(made["version"] == event["version"] for made in view.made):
        yield f"version {event['version']} is not new"
    if event["op"] == "rewrap":
        for version in sorted(set(event["files"].values())):
            yield from view.check_wrapping(event["key"], version)
    if event["op"] in ("list", "show"):
        for key in [event["key"]] if event["key"] else view.newest:
            yield from view.check_listing(key, event["versions"])


def check_views(era):
    for event in select_successes(era, "wrap", "rotate", "rewrap", "list", "show", "convert", "destroy"):
        reasons = [] if event["warned"] else list(find_outdated(era, event))
        if event["is_cut_off"] and not event["warned"] and not reasons:
            reasons = ["its member had no majority"]
        yield from (Violation(OUTDATED, f"{event['op']} gives no warning, but {reason}", event) for reason in reasons)


def check_unwrapping(era):
    existing = {report["version"] for event in era for report in list_reports(event)} | set(era[0]["versions"] if era[0]["op"] == "restore" else ())
    for event in (event for event in era if event["op"] == "unwrap" and not event["opened"]):
        if event["status"] == 0:
            yield Violation(LOST, "unwrap prints something else than the secret", event)
        elif event["member_has"]:
            yield Violation(NEEDS_MAJORITY, f"the member has version {event['version']}, but does not unwrap", event)
        elif event["denied"] and not event["warned"] and event["version"] in existing - View(era, event).perhaps_destroyed:
            yield Violation(OUTDATED, f"unwrap gives no warning, but denies version {event['version']}", event)


# ---- numbers and labels, within one era

def check_numbers(era):
    """Simultaneous rotations may make several pending versions with one number, of which one is switched on, and the others are destroyed."""
    owners, reported = {}, set()
    for event in era:
        for report in list_reports(event):
            version = report["version"]
            first = version if report.get("state") in ("pending", "destroyed") else owners.setdefault((report["key"], number_of(version)), version)
            if first != version and version not in reported:
                reported.add(version)
                yield Violation(NUMBER_REUSED, f"{first} and {version} are both version {number_of(version)} of {report['key']}", event)


def is_label_due(era, labels, is_new):
    """A key that renames its versions has completed a rotation or conversion, and no interrupted one came at the same time or later."""
    changes = [event for event in era if event["op"] in ("rotate", "convert") and event["key"] == labels["key"] and event["began"] < labels["ended"]]
    renames_since = min([-1] * is_new + [event["began"] for event in select_successes(changes, "convert")], default=float("inf"))
    doubt_until = max((event["ended"] for event in changes if event["status"] != 0 or event["ended"] > labels["began"]), default=-1)
    return any(event["began"] >= renames_since and event["began"] > doubt_until for event in changes)


def check_labels(era, new_keys):
    for event in era:
        if event["op"] == "labels" and event["count"] != 1 and is_label_due(era, event, event["key"] in new_keys):
            yield Violation(SHARED_LABEL, f"{event['count']} keys have the label {event['key']} after a completed rotation", event)


def check_history(events):
    """The violations."""
    events = sorted(events, key=lambda event: event["ended"])
    new_keys = {event["key"] for event in select_successes(events, "create") if event["renames"]}
    violations = [*check_secrets(events), *check_extractions(events), *check_domains(events), *check_spares(events)]
    for era in split_eras(events):
        violations += [*check_views(era), *check_unwrapping(era), *check_numbers(era), *check_labels(era, new_keys)]
    return violations


# ---- the report

def format_counts(words):
    return ", ".join(f"{word} {count}" for word, count in sorted(collections.Counter(words).items())) or "none"


def summarize_tokens(events):
    def select(op):
        return [event for event in events if event["op"] == op]
    outcomes = [opened or "left out" for event in select("audit") if event.get("follows_going_back") for opened in event["opened"].values()]
    return (f"secrets after going back: {format_counts(outcomes)}\n"
            f"findings followed: {format_counts(event['code'] for event in select('advice'))}\n"
            f"commands on tokens, killed: {format_counts(event['verb'] for event in select('token-kill'))}\n"
            f"commands on tokens, refused: {format_counts(event['verb'] for event in select('token-command') if event['exit'])}\n"
            f"good spares tried: {sum(len(event['good']) for event in select('spares'))}")


def summarize(events):
    commands = [event for event in events if "status" in event]
    outcomes = collections.Counter(opened for event in events if event["op"] == "audit" and event["follows_restore"] for opened in event["opened"].values())
    ops = collections.Counter(event["op"] for event in events if event.get("status", 0) == 0)
    stages = collections.Counter(event["stage"] for event in events if event["op"] == "replace-kill")
    return (f"{len(commands)} commands: {sum(event['status'] < 0 for event in commands)} killed, {sum(event['status'] > 0 for event in commands)} failed, "
            f"{sum(event['is_cut_off'] for event in commands)} through a member that was cut off\n"
            f"completed: {', '.join(f'{op} {count}' for op, count in sorted(ops.items()))}\n"
            f"domain replaced {ops['replace']} times; killed {stages['checks']} times before new keys, {stages['keys']} times with them, "
            f"{stages['converted']} times after the conversion, {stages['committed']} times after the commit\n"
            f"secrets after restores: {outcomes['file']} open from FILE, {outcomes['earlier']} from FILE.earlier, {outcomes[None]} do not open")


def report_history(path):
    """Prints the figures, and the first violations of each rule. Returns the names of the broken rules."""
    with open(path) as file:
        events = [json.loads(line) for line in file]
    print(summarize(events))
    print(summarize_tokens(events))
    broken = collections.Counter()
    for violation in check_history(events):
        broken[violation.rule] += 1
        if broken[violation.rule] <= 3:
            print(f"{violation.rule}: {violation.text}\n    {json.dumps(violation.event)[:600]}")
    print("promises broken: " + (", ".join(f"{rule} {count}" for rule, count in sorted(broken.items())) or "0"), flush=True)
    return set(broken)


if __name__ == "__main__":
    sys.exit(bool(report_history(sys.argv[1])) if len(sys.argv) == 2 else __doc__)
