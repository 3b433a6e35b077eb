"""An application on the host `app`, which runs as the host's ordinary user while the reader follows a page (tests/support/programs/teller.c)."""
import os
import shutil
import threading
import time

from checks import Untrue, until
from clusters import Teller
from image import BUILD
from machines import ENVIRONMENT
from reader import PIN

PAUSE_SECONDS = int(os.environ.get("LOAD_PAUSE_MS", 0)) / 1000    # after each signature, as in tests/support/programs/keys.c
CLIENT_PORT, ESTABLISHED = 7400, "01"
TELLER = f"CRATON_MODULE=/usr/lib/craton/libcraton-pkcs11.so CRATON_SLOT_LABEL=payments CRATON_PIN={PIN} teller"


class Application:
    """Signs all the time, and makes a key now and then, in one process and session. It uses the last key that it made, or the first one where the
    others may be lost."""

    def __init__(self, machine, settings="[timeouts]\ncommand = 60s\n", keeps_first=False):
        self.machine, self.keeps_first = machine, keeps_first
        self.calls, self.longest, self.failure, self.is_over = {"sign": 0, "make": 0}, 0, None, False
        shutil.copy(BUILD / "tests/support/programs/teller", machine.get_path("/usr/bin"))
        installed = machine.get_path("/etc/craton/web/craton.conf")    # the pages of earlier releases unpack the archive by hand
        with open(installed if installed.exists() else machine.get_path("/etc/craton/craton.conf"), "a") as file:
            file.write(settings)
        self.teller = Teller(machine.wrap_command(TELLER, is_root=False), ENVIRONMENT)
        self.call_slot("make", "key-0")
        self.thread = threading.Thread(target=self.use_keys, daemon=True)
        self.thread.start()

    def call_slot(self, word, label):
        began = time.monotonic()
        try:
            self.teller.must(word, label)
        except Untrue as error:
            self.failure = self.failure or f"call {sum(self.calls.values()) + 1} of the application: {error}"
        self.longest = max(self.longest, time.monotonic() - began)
        self.calls[word] += 1

    def use_keys(self):
        while not self.is_over and not self.failure:
            for _ in range(20):
                self.call_slot("sign", f"key-{0 if self.keeps_first else self.calls['make'] - 1}")
                time.sleep(PAUSE_SECONDS)
            self.call_slot("make", f"key-{self.calls['make']}")

    def check_progress(self):
        """It makes another key, and has seen no error."""
        made = self.calls["make"]
        until("the application makes a key again", lambda: self.calls["make"] > made + 1 or self.failure)
        if self.failure:
            raise Untrue(self.failure)
        print(f"ok: the application saw no error: {self.calls['sign']} signatures, {self.calls['make']} keys, longest call {self.longest:.1f} s", flush=True)
        self.longest = 0

    def list_connections(self):
        """The host's sockets that are connected to a node."""
        rows = (line.split() for line in self.machine.run("cat /proc/net/tcp").splitlines()[1:])
        return {row[9] for row in rows if row[2].endswith(f":{CLIENT_PORT:04X}") and row[3] == ESTABLISHED}

    def check_new_process(self):
        """An application that starts now uses the first key and a new one."""
        output = self.machine.run(r"printf 'sign key-0\nmake proof\nsign proof\ndestroy proof\n' | " + TELLER, is_root=False)
        if [line.split(" ")[0] for line in output.splitlines()] != ["ready", "0x0", "0x0", "0x0", "0x0"]:
            raise Untrue("an application that starts now: " + output)

    def stop(self):
        self.check_progress()
        self.is_over = True
        self.thread.join()
        self.teller.process.stdin.close()
        self.teller.process.wait()
