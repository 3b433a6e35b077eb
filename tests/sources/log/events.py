#!/usr/bin/env python3
"""events.py: checks the form of every log line in the sources, and compares events, levels and facts with docs/log.md in both directions.
events.py LOG...: checks that every line of these logs parses and is listed there."""
import collections
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
MODULES = ("common", "raft", "store", "backend", "node", "ha", "pkcs11", "tools/cli", "tools/commands", "tools/kmip", "tools/setup")
LOGGER = ("log", "report")  # files of common/base/log/
LEVELS = ("error", "warn", "info", "debug")
FORMAT_POSITION = {"log_line": 2, "log_formatted": 2, "report_line": 3, "log_audit": 1, **{"log_" + level: 1 for level in LEVELS}}
AUDIT_FACTS = {"client", "origin", "program", "request", "result", "reason", "suppressed"}  # that log_audit adds
AUDIT_LEVELS = {"info", "warn"}  # docs/log.md writes "audit" for these

STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|#define log_audit(?:\\\n|[^\n])*|{STRING}|'(?:\\.|[^'\\])+'|\w+|\S", re.S)
WORD = r"[A-Za-z][\w'-]*"
FACT = rf' ([a-z][a-z0-9_]*)=(?:{STRING}|[^ "=\\]+)'
TEXT = re.compile(rf"({WORD}(?:,? {WORD}){{0,5}})((?:{FACT})*)")
FORM = "is not an event of at most six words followed by key=value facts, each key once"

# An item of docs/log.md, on one line: * `event` (levels: facts), `event` (levels): Meaning. *Remedy.*
ENTRY = r"`([^`]+)` \(([a-z, ]+)(?:: ([\w, ]+))?\)"
ITEM = re.compile(rf"\* (?P<events>(?:{ENTRY}(?:, )?)+):(?P<meaning> [^*]+?)?(?P<remedy> \*[^*]+\*)?")

Event = collections.namedtuple("Event", "levels facts place")


def parse_text(text):
    """The event's name and the keys of its facts; None if the text has another form."""
    match = TEXT.fullmatch(text)
    keys = re.findall(FACT, match[2]) if match else []
    return (match[1], keys) if match and len(set(keys)) == len(keys) else None


def split_arguments(source, start):
    """The tokens of each argument of the call whose opening parenthesis ends at `start`."""
    arguments, depth = [[]], 0
    for token in (match[0] for match in TOKEN.finditer(source, start)):
        depth += (token in ("(", "{")) - (token in (")", "}"))
        if depth < 0:
            break
        if token == "," and depth == 0:
            arguments.append([])
        elif not token.startswith("/*"):
            arguments[-1].append(token)
    return arguments


def find_calls():
    """Place, levels and format of each call that logs. Anything in a format that is not a literal counts as a conversion."""
    yield "common/base/log/log.h", {"warn"}, re.search(r'LOG_GAP_FORMAT "(.*)"', (ROOT / "common/base/log/log.h").read_text(encoding="utf-8"))[1]
    for path in sorted(path for module in MODULES for path in (ROOT / module).rglob("*.[ch]")):
        source = path.read_text(encoding="utf-8")
        if (path.parent.name == "log" and path.stem in LOGGER) or not any(name in source for name in FORMAT_POSITION):
            continue
        for match in TOKEN.finditer(source):
            if match[0] not in FORMAT_POSITION:
                continue
            arguments = split_arguments(source, match.end() + 1)
            levels = {level for level in LEVELS if match[0] == "log_" + level or f"LOG_{level.upper()}_LINE" in arguments[0]}
            text = "".join(token[1:-1].replace('\\"', '"') if token[0] == '"' else "%" for token in arguments[FORMAT_POSITION[match[0]]])
            line = source.count("\n", 0, match.start()) + 1
            yield f"{path.relative_to(ROOT)}:{line}", AUDIT_LEVELS if match[0] == "log_audit" else levels, text


def read_sources(errors):
    events = {}
    for place, levels, text in find_calls():
        parsed = parse_text(text)
        if not parsed or not levels:
            errors.append(f"{place}: `{text}` {FORM if levels else 'has no constant level'}")
            continue
        event = events.setdefault(parsed[0], Event(set(), [], place))
        event.levels.update(levels)
        event.facts.extend(key for key in parsed[1] if key not in event.facts)
    return events


def read_manual(errors):
    events = {}
    for number, line in enumerate((ROOT / "docs/log.md").read_text(encoding="utf-8").splitlines(), 1):
        item = ITEM.fullmatch(line)
        for name, level, facts in re.findall(ENTRY, item["events"]) if item else []:
            levels = AUDIT_LEVELS if level == "audit" else set(level.split(", "))
            event = Event(levels, re.findall(r"\w+", facts), f"docs/log.md:{number}")
            if name in events:
                errors.append(f"{event.place}: `{name}` is listed twice")
            if not item["meaning"] or (level != "audit" and levels & {"error", "warn"} and not item["remedy"]):
                errors.append(f"{event.place}: `{name}` lacks its meaning or remedy")
            events[name] = event
    return events


def format_entry(name, event):
    levels = ", ".join(level for level in LEVELS if level in event.levels)
    return f"`{name}` ({levels}: {', '.join(event.facts)})" if event.facts else f"`{name}` ({levels})"


def check_sources(manual, errors):
    sources = read_sources(errors)
    errors.extend(f"{event.place}: no source logs `{name}`" for name, event in manual.items() if name not in sources)
    for name, event in sources.items():
        listed = manual.get(name)
        if not listed or listed.levels != event.levels or set(listed.facts) != set(event.facts):
            errors.append(f"{event.place}: docs/log.md needs the item * {format_entry(name, event)}: Meaning. *Remedy.*")


def check_log(path, manual, errors):
    for line in pathlib.Path(path).read_text(encoding="utf-8").splitlines():
        match = re.fullmatch(r"(?:\S+Z |<\d>)(\w+) (\w+): (.*)", line)
        parsed = match and parse_text(match[3])
        listed = parsed and manual.get(parsed[0])
        if not parsed:
            errors.append(f"{path}: `{line}` {FORM}")
        elif not listed or match[1] not in listed.levels or set(parsed[1]) - set(listed.facts) - (AUDIT_FACTS if match[2] == "audit" else set()):
            errors.append(f"{path}: `{line}` is not as docs/log.md lists it")


def main(logs):
    errors = []
    manual = read_manual(errors)
    for path in logs:
        check_log(path, manual, errors)
    if not logs:
        check_sources(manual, errors)
    print("\n".join(errors) or f"ok: {len(manual)} events")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
