"""Hosts that boot a real systemd from a root folder, each in namespaces of its own, on a network that only they share. They can't see the sources.

Each has the operator's account, with sudo and with the packages in its home folder, and /mnt/safe, a disk that all of them reach.
To be used as root, inside run_apart (tests/fault/isolation.py)."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from checks import Untrue, until

HERE = Path(__file__).resolve().parent
NAMES = ("hsm-a", "hsm-b", "hsm-c", "hsm-d", "hsm-e", "admin", "app", "db", "bob", "third")
ADDRESSES = {name: f"10.77.0.{number}" for number, name in enumerate(NAMES, 1)}
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "USER": "root", "TERM": "dumb", "SYSTEMD_PAGER": "",
               "DEBIAN_FRONTEND": "noninteractive"}
OPERATOR = "me"
HOME = "/home/" + OPERATOR
# Unlike Debian's file, this one sets no use_pty, which would hide from terminal.py whether a command has turned the echo off.
SUDOERS = f"""Defaults env_reset, !use_pty, secure_path="{ENVIRONMENT['PATH']}", env_keep+="SYSTEMD_PAGER DEBIAN_FRONTEND"
root, {OPERATOR} ALL=(ALL:ALL) NOPASSWD: ALL
"""
MASKED = ("getty.target", "timers.target", "systemd-logind.service", "systemd-firstboot.service", "systemd-binfmt.service", "systemd-sysctl.service",
          "systemd-timesyncd.service", "systemd-networkd.service", "systemd-journal-catalog-update.service", "e2scrub_reap.service")


def run_ip(arguments):
    subprocess.run(["ip", *arguments.split()], check=True)


def build_login(user):
    return ["setpriv", "--reuid", user, "--regid", user, "--init-groups", "--reset-env"]


class Machine:
    def __init__(self, name, hosts):
        self.name, self.hosts, self.process, self.pid = name, hosts, None, None
        self.folder, self.cgroup = hosts.folder / name, hosts.cgroup / name
        self.disk = self.folder / "changes"    # all that differs from the image
        self.old_disks = []    # the latest first
        self.user = "web" if name == "app" else OPERATOR    # runs a test's own commands that are not root's
        for arguments in (f"netns add {name}", f"link add {name} type veth peer name eth0 netns {name}", f"link set {name} master switch",
                          f"-n {name} address add {ADDRESSES[name]}/24 dev eth0", f"-n {name} link set eth0 up"):
            run_ip(arguments)

    def prepare_disk(self):
        etc = self.disk / "etc"
        (etc / "systemd/system").mkdir(parents=True)
        for unit in MASKED:
            (etc / "systemd/system" / unit).symlink_to("/dev/null")
        names = {**ADDRESSES, "localhost": "127.0.0.1", self.name: "127.0.1.1"}    # as Debian's installer writes the host's own name
        hosts = "".join(f"{address} {host}.example.org {host}\n" for host, address in names.items())
        for file, text in (("hosts", hosts), ("hostname", self.name), ("resolv.conf", ""), ("machine-id", os.urandom(16).hex())):
            (etc / file).write_text(text + "\n")
        (etc / "sudoers").write_text(SUDOERS)

        home, programs = self.disk / HOME[1:], self.disk / "usr/local/bin"
        (self.disk / "root").mkdir(mode=0o700)
        home.mkdir(mode=0o700, parents=True)
        programs.mkdir(parents=True)
        shutil.copy(HERE / "scp", programs)
        for package in self.hosts.packages:
            shutil.copy(package, home)

    def create_users(self):
        self.run(f"useradd --user-group {OPERATOR} && chown -R {OPERATOR}: {HOME}")
        if self.user != OPERATOR:
            self.run(f"useradd --create-home --user-group {self.user}")

    def is_on(self):
        return self.process is not None

    def boot(self):
        is_new = not self.disk.exists()
        if is_new:
            self.prepare_disk()
        run_ip(f"link set {self.name} up")
        self.cgroup.mkdir()
        self.process = subprocess.Popen(["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.cgroup, "nsenter", "--net=/run/netns/" + self.name,
                                         "unshare", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--kill-child",
                                         HERE / "boot", self.hosts.image, self.folder, self.name, self.hosts.safe],
                                        stdin=subprocess.DEVNULL, env=ENVIRONMENT, start_new_session=True)
        self.pid = until(self.name + " has started systemd", self.find_systemd)
        self.run("systemctl start basic.target; install -d -m 1777 /run/outbox")
        if is_new:
            self.create_users()

    def find_systemd(self):
        if self.process.poll() is not None:
            raise Untrue(f"{self.name} does not boot: status {self.process.returncode}")
        scope = self.cgroup / "init.scope/cgroup.procs"
        pids = map(int, scope.read_text().split()) if scope.exists() else ()
        return min((pid for pid in pids if pid != self.process.pid and os.path.exists(f"/proc/{pid}/root/run/systemd/private")), default=None)

    def get_path(self, path):
        return Path(f"/proc/{self.pid}/root{path}")

    def wrap_shell(self, prefix, folder, script):
        return ["sh", "-c", 'echo $$ >"$0/init.scope/cgroup.procs" && exec "$@"', str(self.cgroup), "nsenter", "--target", str(self.pid), "--all",
                *prefix, "bash", "-e", "-o", "pipefail", "-c", f"cd {folder}; [ ! -e ~/.shell ] || . ~/.shell\n{script}"]

    def wrap_command(self, script, is_root=True):
        """For a test's own commands. Root works in the operator's home folder, as on the pages."""
        if is_root:
            return self.wrap_shell([], HOME, script)
        return self.wrap_shell(build_login(self.user), "~", script)

    def wrap_for_operator(self, script, is_root, prefix=()):
        """For a page's commands. Root's shell has the folder and the variables that `sudo -s` gives it."""
        login = [*prefix, *build_login(OPERATOR), "env", "SYSTEMD_PAGER=", "DEBIAN_FRONTEND=noninteractive"]
        if is_root:
            login += ["sudo", "env", "SUDO_COMMAND=/bin/bash"]
        return self.wrap_shell(login, HOME, script)

    def try_run(self, script, is_root=True):
        return subprocess.run(self.wrap_command(script, is_root), env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True)

    def run(self, script, is_root=True):
        """Its output. An error ends the test."""
        done = self.try_run(script, is_root)
        if done.returncode:
            raise Untrue(f"{self.name}: {script}\nstatus {done.returncode}: {done.stdout}")
        return done.stdout

    def switch_off(self):
        """As if the power failed: no process ends in order, and nothing answers at the host's address."""
        if not self.is_on():
            return
        run_ip(f"link set {self.name} down")
        self.process.kill()
        self.process.wait()
        self.process = None
        until(self.name + " has no processes", lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text())
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(folder)

    def replace_disk(self):
        """Switches the host off. It boots next from an empty disk."""
        self.switch_off()
        if self.disk.exists():
            self.old_disks.insert(0, self.disk.rename(self.folder / f"old-{len(self.old_disks)}"))


class Hosts:
    """hosts[name] is that Machine, booted if it was off. They run until the ExitStack is closed."""

    def __init__(self, stack, image, packages):
        self.image, self.packages, self.cgroup = image, packages, make_cgroup()
        stack.callback(self.cgroup.rmdir)
        self.folder = Path("/run/hosts")    # in memory: an overlay can't keep its changes on every file system
        self.safe = self.folder / "safe"
        self.safe.mkdir(parents=True)
        self.safe.chmod(0o777)
        run_ip("link add switch up type bridge forward_delay 0")
        self.machines = {name: Machine(name, self) for name in NAMES}
        for machine in self.machines.values():
            stack.callback(machine.switch_off)

    def __getitem__(self, name):
        machine = self.machines[name]
        if not machine.is_on():
            machine.boot()
        return machine


def make_cgroup():
    """Below the one of this process, so that its limits hold for the hosts, too."""
    mount = next(line.split()[1] for line in Path("/proc/mounts").read_text().splitlines() if line.split()[2] == "cgroup2")
    own = next(line[3:] for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0::"))
    return Path(tempfile.mkdtemp(prefix="craton-", dir=mount + own))
