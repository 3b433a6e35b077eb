"""Instances of craton-kmip on the loopback, for the tests and the bench."""
import os
import socket
import subprocess
import sys

import ttlv

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support"))
from clusters import PATIENCE_SECONDS, must, read, run, until, write  # noqa: E402

# Passes standard input on as systemd passes a socket: sd_listen_fds(3).
ACTIVATE = ["sh", "-c", 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&0 </dev/null', "sh"]


class Server:
    """One instance, with the files of `craton-kmip init`. The test holds its listening socket, as systemd does, so clients can connect while it is dead."""

    def __init__(self, folder, build, conf, pin, keys="readable"):
        self.folder, self.program, self.process = folder, f"{build}/craton-kmip", None
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.make_files(conf, pin, keys)
        self.files = ttlv.TlsFiles(self.path("server.pem"), self.path("clients/db.pem"), self.path("clients/db.key"))
        self.context = ttlv.make_tls_context(self.files)
        write(self.path("log"), "")

    def make_files(self, conf, pin, keys):
        os.mkdir(self.folder, 0o700)
        run([self.program, "init", "-c", self.path("kmip.conf"), "--listen", f"127.0.0.1:{self.port}", "--keys", keys],
            env=os.environ | {"CRATON_CONF": conf, "CRATON_PIN": pin})

    def path(self, name):
        return f"{self.folder}/{name}"

    def log(self):
        return read(self.path("log"))

    def start(self):
        before = self.log().count("listening")
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen([*ACTIVATE, self.program, "-c", self.path("kmip.conf")], stdin=self.listener, stdout=log, stderr=log)
        until("craton-kmip listens", lambda: self.log().count("listening") > before or self.process.poll() is not None, pause_seconds=0.01)
        must(self.process.poll() is None, f"craton-kmip has ended: {self.log()}")
        return self

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.process.terminate()
        must(self.process.wait(PATIENCE_SECONDS) == 0, f"craton-kmip has ended with status {self.process.returncode}: {self.log()}")

    def connect(self, minor=4, **habits):
        return ttlv.Connection(self.context, self.port, minor, **habits)

    def create_key(self, name):
        """The identifier of an active key from `craton-kmip create`."""
        done = subprocess.run([self.program, "create", name, "-c", self.path("kmip.conf")], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        must(done.returncode == 0, f"craton-kmip create {name}: status {done.returncode}: {done.stderr}")
        return done.stdout.strip()

    def count_connections(self):
        """Those that a client holds open, accepted or not."""
        rows = (line.split() for line in read("/proc/net/tcp").splitlines()[1:])
        return sum(row[2] == f"0100007F:{self.port:04X}" and row[3] == "01" for row in rows)
