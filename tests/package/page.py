"""The commands that a page of the manual quotes, and the comparison of their output with the page.

A command has its host as the prompt, `$` for the operator's account and `#` for its `sudo -s`, and its output below it:

    admin$ craton member list
    MEMBER  ID  ROLE ...

An `sh` block is one command for root, on the hosts that the paragraph before it names: "**On hsm-b and hsm-c**" or "**On each host**". If the
paragraph before a command says "repeat this until" or "After a moment", the command is repeated until it has the page's result.

Comments, which the page's readers do not see, say the rest: `<!-- status 1 -->` how the next command ends, and `<!-- not run -->` that the next block needs
something that the hosts lack. Any other comment is an event (events.py)."""
import re
from dataclasses import dataclass, field
from pathlib import Path

from checks import Untrue
from questions import find_announcements

DOCS = Path(__file__).resolve().parents[2] / "docs"
FIRST_HOSTS = ["hsm-a", "hsm-b", "hsm-c"]
BLOCK = re.compile(r"```(?s:.*?)\n```|(?:    .*\n+)+|.+(?:\n.+)*")    # fenced, indented, or a paragraph
PROMPT = re.compile(r"([a-z][\w-]*)([$#]) (.*)")
PROGRESS = re.compile(r"\w+: |[Ww]aiting |(making|opening|fetching|checking|restoring) |(checked|fetched) \d+ of |(reading|\w+ writes) the backup: |"
                      r"\S+Z warn settings: ")    # what takes longer than a second, and advice
FINGERPRINT = re.compile(r"\b[0-9a-f]{8}(?: [0-9a-f]{8})+\b")
CODE = re.compile(r"\b[0-9A-Z]{8}(?:-[0-9A-Z]{8}){7}\b")
VARIABLE = [(re.compile(pattern), word) for pattern, word in (
    (FINGERPRINT, "FINGERPRINT"), (CODE, "CODE"),
    (r"\b(leader|follower|candidate)\b", "ROLE"), (r"\b\d+\.\d+\.\d+\b(?!\.)", "VERSION"), (r"process \d+", "process N"),
    (r"\b[0-9a-f]{16,}\b", "ID"), (r"\b\d{4}-\d\d-\d\d(?: \d\d:\d\d:\d\d)?\b", "DATE"), (r"\b(entry|index|objects) +\d+", r"\1 N"),
    (r"\b\d+ (objects|min)\b", r"N \1"), (r"\b[\d.]+ [KM]iB\b", "SIZE"), (r"^(\d+) +\d+ +(\w+)$", r"\1 N \2"),
    (r"\b(from|saved by) +[a-f]\b", r"\1 NODE"), (r"\s+", " "))]


@dataclass
class Step:
    """A command, or without hosts an event."""
    hosts: list
    command: str
    is_root: bool = True
    is_repeated: bool = False    # until it succeeds and prints what the page shows
    status: int = 0
    output: list = field(default_factory=list)
    announcements: list | None = None    # see questions.py; None for a command that is not from today's manual


def parse_prompts(block):
    steps = []
    for line in (line[4:] for line in block.splitlines() if line):
        if match := PROMPT.fullmatch(line):
            steps.append(Step([match[1]], match[3], is_root=match[2] == "#"))
        elif not steps:
            raise Untrue("a command without its host: " + line)
        elif steps[-1].command.endswith("\\"):
            steps[-1].command += "\n" + line
        else:
            steps[-1].output.append(line)
    return steps


def parse_script(block, paragraph):
    match = re.match(r"\*\*On ([^*]+)\*\*", paragraph)
    if not match:
        raise Untrue("a block without its hosts:\n" + block)
    hosts = FIRST_HOSTS if match[1] == "each host" else re.split(", | and ", match[1])
    return [Step(hosts, "\n".join(block.splitlines()[1:-1]))]


def parse_steps(blocks):
    steps = []
    for previous, block in zip(["", *blocks], blocks):
        if event := re.fullmatch(r"<!-- (?!status \d|not run)(.*) -->", block):
            steps.append(Step([], event[1]))
        elif block.startswith(("    ", "```sh")) and previous != "<!-- not run -->":
            found = parse_script(block, previous) if block.startswith("```") else parse_prompts(block)
            if status := re.fullmatch(r"<!-- status (\d+) -->", previous):
                found[0].status = int(status[1])
            found[0].is_repeated = "repeat this until" in previous or "After a moment" in previous
            steps += found
    return steps


def split_sections(text):
    """{heading: [block]}. The first section is the page's introduction."""
    sections, blocks = {}, []
    for block in BLOCK.findall(text):
        if block.startswith("#"):
            blocks = sections.setdefault(block.lstrip("# "), [])
        else:
            blocks.append(block)
    return sections


def read_sections(name):
    """{heading: [Step]}, of the sections that have commands."""
    sections, found = split_sections((DOCS / name).read_text()), {}
    introduction = next(iter(sections.values()))
    for heading, blocks in sections.items():
        paragraphs = [block for block in introduction + blocks if not block.startswith(("    ", "```"))]
        sentences = [sentence for paragraph in paragraphs for sentence in find_announcements(paragraph)]
        for step in parse_steps(blocks):
            step.announcements = sentences + step.output
            found.setdefault(heading, []).append(step)
    return found


def find_debian_packages(name):
    """The packages that the page installs from Debian's mirror."""
    commands = "\n".join(step.command for steps in read_sections(name).values() for step in steps)
    return {word for words in re.findall(r"apt-get install ([^&;\n]*)", commands) for word in words.split() if word[0].isalnum()}


def simplify_line(line):
    """Without what differs from run to run."""
    for pattern, word in VARIABLE:
        line = pattern.sub(word, line)
    return re.sub(r"\b\d+\b", "N", line).strip() if len(re.findall(r"\b\d+\b", line)) > 4 else line.strip()


def find_difference(step, lines):
    """None if every line of the page was printed, in this order, and nothing else but progress. A page may leave out all output, or the rest: "..."."""
    wanted = list(step.output) or ["..."]
    for line in lines:
        if wanted == ["..."]:
            break
        if wanted and simplify_line(line) == simplify_line(wanted[0]):
            wanted.pop(0)
        elif line.strip() and not PROGRESS.match(line):
            return "the page lacks: " + line
    return "it did not print: " + wanted[0] if wanted and wanted != ["..."] else None
