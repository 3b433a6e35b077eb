"""A command on a terminal of its own, with a user who answers its questions."""
import contextlib
import os
import pty
import re
import select
import signal
import subprocess
import termios
import threading
import time

from checks import until
from machines import ENVIRONMENT

ERASED = re.compile(r"[^\n]*\r\x1b\[K")    # a line of progress that was replaced
CONTROL_C = "\x03"
# Signals must spare nsenter: a host can't stop while the process that nsenter has started is an orphan outside it. run_apart ignores SIGINT.
OWN_SESSION = ["env", "--default-signal", "setsid", "--ctty"]


class Terminal:
    """answer(question) gives the keys to press when the last line is `question`, or None."""

    def __init__(self, machine, script, is_root, answer):
        self.text, self.answer = "", answer
        self.questions = []    # those that were answered
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen(machine.wrap_for_operator(script, is_root, OWN_SESSION), env=ENVIRONMENT, stdin=slave, stdout=slave, stderr=slave)
        os.close(slave)
        self.thread = threading.Thread(target=self.read_output, daemon=True)
        self.thread.start()

    def read_output(self):
        """Until all that the command wrote is read. A daemon that it left behind may keep the terminal."""
        while True:
            has_ended = self.has_ended()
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
            keys = self.answer(question) if question else None
            if keys is not None:
                self.questions.append(question)
                self.wait_for_silence("PIN" in question or "pass phrase" in question)
                self.press_keys(keys)

    def wait_for_silence(self, is_secret):
        """Some programs ask first, then turn the echo off, and forget what was typed before."""
        while is_secret and termios.tcgetattr(self.master)[3] & termios.ECHO and not self.has_ended():
            time.sleep(0.01)

    def press_keys(self, keys):
        os.write(self.master, keys.encode())

    def has_ended(self):
        return self.process.poll() is not None

    def kill_command(self):
        until("the command has its terminal", lambda: os.tcgetpgrp(self.master) or self.has_ended())
        if group := os.tcgetpgrp(self.master):
            with contextlib.suppress(ProcessLookupError):    # it has just ended
                os.killpg(group, signal.SIGKILL)

    def close(self):
        """The status of a command that has ended. `text` is complete afterwards."""
        status = self.process.wait()
        self.thread.join()
        os.close(self.master)
        return status
