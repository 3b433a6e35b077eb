"""The simulator swtpm behind the resource manager tpm2-abrmd. A relay between the two counts the commands."""
import contextlib
import os
import re
import socket
import socketserver

from clusters import must, run, until
from device import SYSTEM_LIBRARIES, Device, end_process
from keys import to_number

HEADER_SIZE = 10
TPM_RC_AUTH_FAIL, FORMAT_ONE_MASK = 0x8e, 0xbf


def receive_message(connection):
    header = connection.recv(HEADER_SIZE, socket.MSG_WAITALL)
    rest_size = to_number(header[2:6]) - HEADER_SIZE
    return header + connection.recv(rest_size, socket.MSG_WAITALL) if rest_size > 0 else header


def is_listening(path):
    with socket.socket(socket.AF_UNIX) as probe:
        return probe.connect_ex(path) == 0


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        device = self.server.device
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as simulator:
            command = receive_message(self.request)
            if not command:
                return

            simulator.connect(f"{device.folder}/tpm")
            simulator.sendall(command)
            reply = receive_message(simulator)
            device.command_count += 1
            device.wrong_pin_count += to_number(reply[6:10]) & FORMAT_ONE_MASK == TPM_RC_AUTH_FAIL
            self.request.sendall(reply)


class Tpm(Device):
    """`unplug` ends the simulator and its resource manager, and `lock` is the TPM's lockout."""
    KEYS = (("rsa", 2048), ("ec", 256), ("ec", 384), ("aes", 256), ("hmac", 256))
    RECIPE = "A TPM"
    module, label, pin = f"{SYSTEM_LIBRARIES}/pkcs11/libtpm2_pkcs11.so", "tpm", "12345678"

    def start(self):
        os.makedirs(f"{self.folder}/store")
        os.symlink("tpm.ctrl", f"{self.folder}/relay.ctrl")
        bus, manager = f"unix:path={self.folder}/bus", "tabrmd:bus_type=session"
        # The module's other backend, FAPI, would open the machine's own TPM.
        self.variables = {"DBUS_SESSION_BUS_ADDRESS": bus, "TPM2_PKCS11_STORE": f"{self.folder}/store", "TPM2_PKCS11_TCTI": manager,
                          "TPM2TOOLS_TCTI": manager, "TPM2_PKCS11_BACKEND": "esysdb", "TSS2_FAPICONF": "/dev/null", "TSS2_LOG": "all+NONE",
                          "TPM2_PKCS11_LOG_LEVEL": "0"}
        self.serve(socketserver.ThreadingUnixStreamServer(f"{self.folder}/relay", Relay))
        self.spawn("dbus-daemon", "--session", "--nofork", "--address", bus)
        until("D-Bus listens", lambda: is_listening(f"{self.folder}/bus"))
        self.power_on()

        self.run_tool("tpm2_ptool", "init")
        self.run_tool("tpm2_ptool", "addtoken", "--pid", "1", "--label", self.label, "--sopin", "87654321", "--userpin", self.pin)
        for key in self.keys:
            self.add_key(key)

    def list_recipe_variables(self):
        """`init` takes the store and the resource manager from the shell."""
        return self.variables

    def run_tool(self, *command, succeeds=True):
        return run(command, succeeds, env={**os.environ, **self.variables})

    def drain(self):
        """The resource manager unloads a key after it has replied, and before it takes the next command."""
        self.run_tool("tpm2_getrandom", "--hex", "1")

    def add_key(self, key):
        key.id = key.label.encode()
        options = ["--label", self.label, "--userpin", self.pin, "--key-label", key.label, "--id", key.label]
        if key.family == "aes":    # The module imports none.
            key.value = None
            self.run_tool("tpm2_ptool", "addkey", "--algorithm", f"aes{key.bits}", *options)
            return

        with open(f"{self.folder}/key", "wb") as file:
            file.write(key.encode())
        self.run_tool("tpm2_ptool", "import", "--algorithm", key.family.replace("ec", "ecc"), "--privkey", file.name, *options)

    def power_on(self):
        sockets = [f"type=unixio,path={self.folder}/{name}" for name in ("tpm", "tpm.ctrl")]
        self.simulator = self.spawn("swtpm", "socket", "--tpm2", "--tpmstate", f"dir={self.folder}", "--server", sockets[0], "--ctrl", sockets[1],
                                    "--flags", "not-need-init,startup-clear")
        until("swtpm listens", lambda: is_listening(f"{self.folder}/tpm") and is_listening(f"{self.folder}/tpm.ctrl"))
        self.manager = self.spawn("/usr/sbin/tpm2-abrmd", "--allow-root", "--session", "--flush-all", "--tcti", f"swtpm:path={self.folder}/relay")
        until("the TPM answers", lambda: self.run_tool("tpm2_getcap", "properties-variable", succeeds=None), lambda text: "inLockout" in text)
        self.limit_tries(1000)    # A TPM counts each loss of power as a wrong PIN.

    def limit_tries(self, count):
        self.run_tool("tpm2_dictionarylockout", "--setup-parameters", f"--max-tries={count}", "--recovery-time=1000", "--lockout-recovery-time=1")

    def restart(self):
        with self.unplug():
            pass

    @contextlib.contextmanager
    def unplug(self):
        end_process(self.simulator)
        end_process(self.manager)
        yield
        self.power_on()

    @contextlib.contextmanager
    def lock(self):
        """Another program gives a wrong password, past the relay."""
        self.limit_tries(1)
        self.run_tool("tpm2_nvdefine", "1", "--size=1", "--attributes=authread|authwrite", "--index-auth=right")
        self.run_tool("tpm2_nvread", "1", "--auth=wrong", "--size=1", "--tcti", f"swtpm:path={self.folder}/tpm", succeeds=False)
        must(re.search(r"inLockout: +1", self.run_tool("tpm2_getcap", "properties-variable")), "the TPM is not locked")
        yield
        self.run_tool("tpm2_dictionarylockout", "--clear-lockout")
        self.run_tool("tpm2_nvundefine", "1")
        self.limit_tries(1000)


class TpmWithoutPin(Tpm):
    RECIPE = "A TPM without a PIN"
    pin = ""
