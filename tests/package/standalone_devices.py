"""The HSMs of the server in docs/standalone.md. They outlive its disk, and each can be cut off."""
import concurrent.futures
import contextlib
import os
import re
import subprocess
import sys

from checks import Untrue, check_equal
from image import BUILD, SOURCES
from reader import PIN, SO_PIN

sys.path += [str(SOURCES / "tests/interop/devices"), str(SOURCES / "tests/fault")]
os.environ.setdefault("CRATON_BUILD", str(BUILD))
from device import LIBRARIES, SYSTEM_LIBRARIES  # noqa: E402
from isolation import CLONE_NEWNET, libc  # noqa: E402
from keys import Key  # noqa: E402
from yubihsm import READING_COMMANDS, YubiHsm  # noqa: E402

TOKENS = "/var/lib/craton-tokens"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"


def call_in_network(machine, function):
    """Returns the result of function(), whose sockets belong to the machine's network."""
    def enter_and_call():
        with open("/run/netns/" + machine.name) as network:
            if libc.setns(network.fileno(), CLONE_NEWNET) != 0:
                raise Untrue(f"the network of {machine.name} cannot be entered")
        return function()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(enter_and_call).result()


class YubiHsms:
    """Two simulated YubiHSMs with the same keys, at the page's addresses. A third, `c`, waits as a successor."""

    def __init__(self, machine, stack):
        if not os.path.isdir(LIBRARIES):
            raise Untrue(f"{LIBRARIES} is missing; run scripts/fetch-devices")

        self.machine, self.devices = machine, {}
        self.keys = [Key("ec", 256, "web"), Key("aes", 256, "mariadb")]
        for number, name in enumerate("abc"):
            device = self.devices[name] = YubiHsm(machine.hosts.folder / f"yubihsm-{name}", self.keys, has_usual_address=True)
            device.port += number
            device.serial += number
            call_in_network(machine, lambda: stack.enter_context(device))

    def install(self):
        """Puts Yubico's module where its packages would."""
        self.machine.run(f"apt-get install -y libcurl4 && mkdir -p {SYSTEM_LIBRARIES}/pkcs11")
        subprocess.run(["sh", "-c", 'cp -a --parents libyubihsm* pkcs11/yubihsm_pkcs11.so "$0"', self.machine.get_path(SYSTEM_LIBRARIES)], cwd=LIBRARIES,
                       check=True)

    def adapt_command(self, command):
        return command

    def cut(self, name):
        return self.devices[name].unplug()

    def check_untouched(self):
        for name, device in self.devices.items():
            check_equal(f"YubiHSM {name} has got no command that writes", set(device.commands) - READING_COMMANDS, set())
            check_equal(f"YubiHSM {name} has got no wrong PIN", device.wrong_pin_count, 0)


class SoftHsms:
    """The tokens hsm-a, hsm-b and hsm-c, each in a folder of its own.

    SoftHSM goes on from memory when its folder is moved. So $HSM is tests/fault/token around it, which can take a token out of its slot."""

    def __init__(self, machine, has_keys):
        self.machine, self.has_keys = machine, has_keys

    def install(self):
        """A new server gets the lost server's tokens."""
        machine = self.machine
        machine.run("apt-get install -y libinih1 opensc openssl && mkdir -p /opt/hsm && echo export HSM=/opt/hsm/module.so >>~/.shell")
        subprocess.run(["cp", BUILD / "tests/fault/fault-token.so", machine.get_path("/opt/hsm/module.so")], check=True)

        if machine.old_disks:
            subprocess.run(["cp", "-a", *(machine.old_disks[0] / TOKENS[1:]).glob("hsm-?"), machine.get_path(TOKENS)], check=True)
        else:
            machine.run("openssl genpkey -algorithm RSA -out /run/root-ca.key")
            # softhsm2-util reads an AES key as a line of text, so a null byte or a line end would cut it short.
            machine.run("printf %s $(openssl rand -hex 16) >/run/mariadb.key")
            for name in "abc":
                self.create_token("hsm-" + name)
        machine.run(f"chown -R craton: {TOKENS}/hsm-?")

    def create_token(self, label):
        script = f"""
            mkdir -p {TOKENS}/{label}/tokens
            export SOFTHSM2_CONF={TOKENS}/{label}/softhsm2.conf
            echo 'directories.tokendir = {TOKENS}/{label}/tokens' >$SOFTHSM2_CONF
            softhsm2-util --init-token --free --label {label} --pin {PIN} --so-pin {SO_PIN}
        """
        keys = f"""
            softhsm2-util --import /run/root-ca.key --token {label} --pin {PIN} --label root-ca --id 01
            softhsm2-util --import /run/mariadb.key --aes --token {label} --pin {PIN} --label mariadb --id 02
        """
        self.machine.run(script + keys if self.has_keys else script)

    def adapt_command(self, command):
        """Each token needs a variable, which the page's HSMs do not."""
        return re.sub(r"--token (hsm-\w)", rf"\g<0> --environment SOFTHSM2_CONF={TOKENS}/\1/softhsm2.conf", command)

    @contextlib.contextmanager
    def cut(self, name):
        control = f"{TOKENS}/hsm-{name}/shim.conf"
        self.machine.run(f"echo 'removed = yes' >{control}.new && mv {control}.new {control}")
        yield
        self.machine.run("rm " + control)
