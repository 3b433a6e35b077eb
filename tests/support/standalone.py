"""A server of `cratond standalone --dir`, and HSMs that can be unplugged. It needs python3-cryptography."""
import contextlib
import glob
import json
import os
import socket
import subprocess
import tempfile

from clusters import BUILD, Teller, must, read_json, run, until, write
from resident import OwnerToken

SLOT, SLOT_PIN, SO_PIN = "web", "13571357", "87654321"
PORT_BLOCK = 10

# The exit status while a token or a node fails.
UNAVAILABLE = 69


def reserve_port_blocks():
    """Sockets that keep two blocks of ports from other servers, by the method of tools/setup/standalone/request.c."""
    for first in range(20000, 32000, 2 * PORT_BLOCK):
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
            holders = [stack.enter_context(socket.socket()) for _ in range(2 * PORT_BLOCK)]
            for port, holder in enumerate(holders, first):
                holder.bind(("127.0.0.1", port))
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            stack.pop_all()
            return holders
    raise OSError("no ports are free")


class Hsm:
    """A SoftHSM token behind the module of tests/fault/token."""

    def __init__(self, folder, name, *keys):
        self.folder, self.label = f"{folder}/{name}", name
        self.token = OwnerToken.create(self.folder, name)
        self.token.put(*keys)
        write(f"{self.folder}/so-pin", SO_PIN)

    def list_options(self, option="--token", has_so_pin=False):
        options = [option, self.label, "--environment", f"SOFTHSM2_CONF={self.token.conf}", "--pin-file", f"{self.folder}/pin"]
        return options + ["--so-pin-file", f"{self.folder}/so-pin"] * has_so_pin

    def set_fault(self, fault):
        """`fault` as in tests/fault/token/faults.h."""
        write(f"{self.folder}/shim.conf", fault + "\n")

    def list_objects(self):
        """SoftHSM has a file for each object of the token."""
        return sorted(glob.glob(f"{self.folder}/tokens/*/*-*.object"))


class Server:
    def __init__(self, folder, build):
        self.folder, self.build, self.pin_file = folder, build, f"{folder}.pin"
        self.module = ["--module", f"{build}/tests/fault/fault-token.so"]
        self.command = [f"{build}/cratond", "standalone", "--dir", folder, "--slot-pin-file", self.pin_file]
        write(self.pin_file, SLOT_PIN)

    def keep_ports(self):
        """The command itself keeps its ports only during its first run, but tests stop and restart the server."""
        self.holders = reserve_port_blocks()
        first = self.holders[0].getsockname()[1]
        self.command += ["--client-port", str(first), "--port", str(first + PORT_BLOCK)]

    def name_hsms(self, *hsms, has_so_pin=False):
        return self.module + [word for hsm in hsms for word in hsm.list_options(has_so_pin=has_so_pin)]

    def set_up(self, *options, statuses=(0,)):
        """The command's JSON, with its messages as "text"."""
        done = subprocess.run([*self.command, "--json", *options], stdin=subprocess.DEVNULL, capture_output=True, text=True, start_new_session=True)
        must(done.returncode in statuses, f"standalone {' '.join(options)}: status {done.returncode}: {done.stderr}")
        return json.loads(done.stdout) | {"text": done.stderr}

    def refuse(self, reason, *options):
        output = run([*self.command, *options], succeeds=False, start_new_session=True)
        must(reason in output, f"standalone {' '.join(options)} does not say {reason!r}: {output}")

    def stop(self):
        if os.path.exists(f"{self.folder}/standalone.conf"):
            run([*self.command, "--stop", "--force"])

    def administer(self, *words, succeeds=True):
        return read_json([f"{self.build}/craton", "--conf", f"{self.folder}/authority/admin.conf", "--json", *words], succeeds=succeeds)

    def read_status(self):
        return run([f"{self.build}/craton", "status", "--conf", f"{self.folder}/craton.conf"], succeeds=None)

    def list_findings(self):
        return [finding["code"] for finding in self.administer("status", succeeds=None)["findings"]]

    def await_tokens(self, *working):
        """Waits until the command reports exactly these nodes' HSMs as working."""
        def list_working():
            return tuple(token["node"] for token in self.set_up(statuses=(0, UNAVAILABLE))["tokens"] if token["works"])

        until(f"the HSMs of {working} work", list_working, working.__eq__)

    def read_environment(self):
        """The variables for an application of the tests or the bench."""
        return dict(CRATON_CONF=f"{self.folder}/craton.conf", CRATON_MODULE=f"{self.build}/libcraton-pkcs11.so", CRATON_PIN=SLOT_PIN, CRATON_SLOT_LABEL=SLOT)

    def start_teller(self):
        return Teller([f"{self.build}/tests/support/programs/teller"], os.environ | self.read_environment())

    def list_files(self):
        """The settings and secrets, each with the facts that a rewrite would change."""
        paths = glob.glob(f"{glob.escape(self.folder)}/*.conf") + glob.glob(f"{glob.escape(self.folder)}/?/*.*")
        return {path: (os.stat(path).st_ino, os.stat(path).st_mtime_ns) for path in paths}


@contextlib.contextmanager
def open_server(name="server"):
    """A server that is not set up yet, in a temporary folder that becomes the current one."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        os.chdir(folder)
        server = Server(f"{folder}/{name}", BUILD)
        server.keep_ports()
        try:
            yield server
        finally:
            server.stop()
