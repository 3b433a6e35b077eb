"""The interface of a simulated device with its maker's real module. The simulators follow the makers' documents and modules; none was compared
with hardware."""
import contextlib
import http.server
import os
import subprocess
import sysconfig
import threading

from clusters import BUILD

UNPACKED = f"{BUILD}/devices/root"    # by scripts/fetch-devices
SYSTEM_LIBRARIES = f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
LIBRARIES = UNPACKED + SYSTEM_LIBRARIES


class Device:
    """The device has `keys`, keeps its files in `folder`, and runs inside `with`. A subclass sets these:

    module, label, pin, variables   how a program reaches the token
    KEYS                            the arguments of Key for each kind of key that the device can hold
    OUTAGES                         the names of its methods that make it unusable during a `with` block: unplug, lock
    RECIPE                          the heading of its commands in docs/tokens.md

    With `has_usual_address`, it is where the recipe expects it. Only one such device can run in a namespace."""
    KEYS = ()
    OUTAGES = ("unplug", "lock")

    def __init__(self, folder, keys, has_usual_address=False):
        os.makedirs(folder)
        self.has_usual_address = has_usual_address
        self.folder, self.keys, self.variables = folder, keys, {}
        self.command_count = 0      # commands that have reached the device
        self.wrong_pin_count = 0    # logins that would have used up one of the PIN's tries
        self.is_unplugged = self.is_locked = False
        self.cleanup = contextlib.ExitStack()

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self.cleanup)
            self.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def start(self):
        """Starts the device, and sets each key's id."""
        raise NotImplementedError

    def restart(self):
        """The device forgets its sessions and logins, and is usable again at once."""
        raise NotImplementedError

    def drain(self):
        """Returns when all commands that belong to finished calls have reached the device."""

    @contextlib.contextmanager
    def unplug(self):
        self.is_unplugged = True
        yield
        self.restart()
        self.is_unplugged = False

    @contextlib.contextmanager
    def lock(self):
        self.is_locked = True
        yield
        self.is_locked = False

    def format_settings(self, pin_file):
        """The sections of cratond.conf that make it a second token."""
        label = "".join(f"%{byte:02x}" for byte in self.label.encode())
        text = f"\n[resident]\nmodule = {self.module}\nuri = pkcs11:token={label}\n"
        if self.pin:
            text += f"pin_file = {pin_file}\n"
        return text + "".join(f"[resident-environment {name}]\nvalue = {value}\n" for name, value in self.variables.items())

    def list_recipe_variables(self):
        """The variables that the reader of its recipe has set."""
        return {}

    def spawn(self, *command):
        """Starts a program that ends with the device at the latest."""
        with open(f"{self.folder}/log", "a") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, **self.variables})
        self.cleanup.callback(end_process, process)
        return process

    def serve(self, server):
        """Runs a server of `socketserver` until the device ends."""
        server.device, server.daemon_threads = self, True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.cleanup.callback(server.server_close)
        self.cleanup.callback(server.shutdown)
        return server

    def serve_http(self, usual_port, tls=None):
        """Hands each request to self.answer_http(request, body), and returns the port. The answer is a status, a content type and a body, or
        None to close the connection."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", usual_port if self.has_usual_address else 0), HttpHandler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        return self.serve(server).server_port


def end_process(process):
    process.kill()
    process.wait()


class HttpHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(OSError):    # A node may kill its module at any time.
            super().handle()

    def read_body(self):
        if not self.headers.get("Transfer-Encoding"):
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))

        body = b""
        while chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]:
            body += chunk
        return body

    def do_GET(self):
        answer = self.server.device.answer_http(self, self.read_body())
        if answer is None:
            self.close_connection = True
            return

        status, content_type, body = answer
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET
