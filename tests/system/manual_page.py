"""The commands that a page of the manual quotes, run as they stand there, and their output compared with what the page says.

A quoted command has its host's name as the prompt, and its output below it:

    admin$ craton member list
    MEMBER  ID  ROLE ...

Comments in the page, which its readers do not see, say what else there is to know: `<!-- in the background -->` that the next command runs while those of other
hosts do, `<!-- status 1 -->` how the next command ends; any other comment is an event, such as the end of a host."""
import os
import pty
import re
import select
import subprocess
import termios
import threading
import time

PROMPT = re.compile(r"    (\S+)[$#] (.*)")
COMMENT = re.compile(r"<!-- (.*) -->")
PROGRESS = re.compile(r"\w+: |[Ww]aiting |(making|opening|fetching|checking|restoring) |(checked|fetched) \d+ of |(reading|\w+ writes) the backup: |"
                      r"\S+Z warn settings: ")    # what takes longer than a second, and advice
ERASED = re.compile(r"[^\n]*\r\x1b\[K")    # a line of progress that was replaced
FINGERPRINT = re.compile(r"\b[0-9a-f]{8}(?: [0-9a-f]{8})+\b")
VARIABLE = ((FINGERPRINT, "FINGERPRINT"), (re.compile(r"\b(leader|follower|candidate)\b"), "ROLE"), (re.compile(r"\b\d+\.\d+\.\d+\b(?!\.)"), "VERSION"), (re.compile(r"process \d+"), "process N"),
            (re.compile(r"\b[0-9a-f]{16,}\b"), "ID"), (re.compile(r"\b\d{4}-\d\d-\d\d(?: \d\d:\d\d:\d\d)?\b"), "DATE"), (re.compile(r"\b(entry|index|objects) +\d+"), r"\1 N"),
            (re.compile(r"\b\d+ (objects|min)\b"), r"N \1"),
            (re.compile(r"\b[\d.]+ [KM]iB\b"), "SIZE"), (re.compile(r"^(\d+) +\d+ +(\w+)$"), r"\1 N \2"),
            (re.compile(r"\b(from|saved by) +[a-f]\b"), r"\1 NODE"), (re.compile(r"\s+"), " "))


class Untrue(Exception):
    """The page says something else than what happens."""


class Step:
    """A command, or (without a host) an event."""

    def __init__(self, host, command, is_background=False, status=0):
        self.host, self.command, self.is_background, self.status, self.output = host, command, is_background, status, []

    def add(self, line):
        """More of the command after a backslash, or of its output."""
        if self.command.endswith("\\") and not self.output:
            self.command = self.command[:-1] + line.strip()
        else:
            self.output.append(line)


def read_sections(path):
    """{heading: [Step]}"""
    sections, steps, about = {}, [], {}
    with open(path) as file:
        for line in file.read().splitlines():
            if line.startswith("#"):
                steps = sections.setdefault(line.lstrip("# "), [])
            elif match := COMMENT.fullmatch(line):
                about.update(read_comment(match.group(1), steps))
            elif match := PROMPT.match(line):
                steps.append(Step(*match.groups(), **about))
                about = {}
            elif line.startswith("    ") and steps:
                steps[-1].add(line[4:])
    return {heading: steps for heading, steps in sections.items() if steps}


def read_comment(text, steps):
    if text == "in the background":
        return {"is_background": True}
    if text.startswith("status "):
        return {"status": int(text.split()[1])}
    steps.append(Step(None, text))
    return {}


def simplify(line):
    """Without what differs from run to run."""
    for pattern, word in VARIABLE:
        line = pattern.sub(word, line)
    return re.sub(r"\b\d+\b", "N", line).strip() if len(re.findall(r"\b\d+\b", line)) > 4 else line.strip()


class Terminal:
    """One command on a terminal of its own. `answer` gives what is typed at a question, or None."""

    def __init__(self, command, environment, answer):
        self.text, self.answer = "", answer
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen(["setsid", "--ctty", "--wait", *command], env=environment, stdin=slave, stdout=slave, stderr=slave)
        os.close(slave)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        """Until all that the command wrote is read. A daemon that it left behind may keep the terminal."""
        while True:
            has_ended = self.process.poll() is not None
            if not select.select([self.master], [], [], 0 if has_ended else 0.1)[0]:
                if has_ended:
                    return
                continue
            try:
                data = os.read(self.master, 4096)
            except OSError:    # the last process has closed it
                return
            self.text = ERASED.sub("", (self.text + data.decode(errors="replace")).replace("\r\n", "\n"))
            question = self.text.rsplit("\n", 1)[-1]
            typed = self.answer(question) if question else None
            if typed is not None:
                self.wait_for_silence("PIN" in question)
                os.write(self.master, typed.encode() + b"\n")

    def wait_for_silence(self, is_secret):
        """Some programs ask first, then turn the echo off, and forget what was typed before."""
        while is_secret and termios.tcgetattr(self.master)[3] & termios.ECHO and self.process.poll() is None:
            time.sleep(0.01)

    def end(self):
        """Status and lines of a command that has ended."""
        status = self.process.wait()
        self.reader.join()
        return status, self.text.splitlines()


def compare(step, status, lines):
    """Every line of the page was printed, in this order, and nothing else but progress. Where the page shows no output only the status counts."""
    wanted = [simplify(line) for line in step.output]
    for line in lines if step.output else ():
        if wanted and simplify(line) == wanted[0]:
            wanted.pop(0)
        elif line.strip() and not PROGRESS.match(line):
            wanted = ["no line: " + line]
            break
    if status != step.status or wanted:
        raise Untrue("%s: %s\nThe page says:\n%s\nIt was (status %d):\n%s" % (step.host, step.command, "\n".join(step.output), status, "\n".join(lines)))
