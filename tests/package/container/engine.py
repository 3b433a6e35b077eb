"""Runs a test with Podman and the image of CRATON_BUILD's packages. Podman has a storage and a network of its own, and leaves nothing on this machine."""
import os
import re
import subprocess
import sys
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[3]
sys.path += [str(SOURCES / "tests/package"), str(SOURCES / "tests/fault")]
from checks import Untrue  # noqa: E402
from harness import build_packages, find_packages, make_cached  # noqa: E402
from isolation import run_apart  # noqa: E402

CONTAINER = SOURCES / "deploy/container"
WORK = Path("/run/test")    # on the tmpfs of run_apart
LOCKED_BYTES = 65536        # the smallest limit that container engines set
NAME_SERVER = "10.78.0.53"  # in the test's own network; Podman would replace 127.0.0.1 with public servers
SETTINGS = f"""
[containers]
cgroups = "disabled"
default_ulimits = ["memlock={LOCKED_BYTES}:{LOCKED_BYTES}", "nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "crun"
cgroup_manager = "cgroupfs"
events_logger = "none"
[network]
network_backend = "netavark"
network_config_dir = "{WORK}/networks"
"""


def try_run(*command, **more):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **more)


def run(*command, **more):
    result = try_run(*command, **more)
    if result.returncode:
        raise Untrue(f"{' '.join(map(str, command))}: status {result.returncode}\n{result.stdout}")
    return result.stdout


def inspect_container(name, field):
    return run("podman", "inspect", "--type=container", "--format={{" + field + "}}", name).strip()


def read_log(name):
    return run("podman", "logs", name)


def read_page_blocks(heading, language="sh"):
    """The code blocks of a section of docs/containers.md."""
    section = (SOURCES / "docs/containers.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(rf"(?s)```{language}\n(.*?)```", section)


def build_image():
    packages, script = build_packages("packages for the image", "deb,portable"), SOURCES / "scripts/image"
    inputs = [script, *sorted(CONTAINER.glob("craton-*")), *find_packages(packages)]
    return make_cached("container image", inputs, lambda folder: run(script, "--packages", packages, "--output", folder / "image.tar")) / "image.tar"


def configure_podman():
    """crun refuses a mixture of both versions of cgroups, also when it uses none."""
    run("mount", "-t", "cgroup2", "-o", "ro", "cgroup2", "/sys/fs/cgroup")
    for folder in ("/dev/shm", "/var/lib", "/var/tmp"):
        run("mount", "-t", "tmpfs", "tmpfs", folder)
    WORK.mkdir()
    run("ip", "address", "add", NAME_SERVER, "dev", "lo")
    (WORK / "resolv.conf").write_text(f"nameserver {NAME_SERVER}\n")    # Podman passes unknown names on to this server
    # Without udev a bridge has the lowest MAC address of its ports, which changes when that container stops. The others then lose Podman's DNS
    # for seconds, unless the change is announced.
    Path("/proc/sys/net/ipv4/conf/all/arp_notify").write_text("1")
    if os.path.exists("/etc/resolv.conf"):    # it may be a link into the machine's /run
        run("mount", "--bind", WORK / "resolv.conf", "/etc/resolv.conf")
    (WORK / "containers.conf").write_text(SETTINGS)
    (WORK / "storage.conf").write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{WORK}/storage"\nrunroot = "{WORK}/state"\n')
    os.environ.update(CONTAINERS_CONF=str(WORK / "containers.conf"), CONTAINERS_STORAGE_CONF=str(WORK / "storage.conf"), HOME=str(WORK))


def reap_orphans():
    """Returns in a child. Process 1 stays behind for Podman's monitors, which count as running until they are reaped."""
    child = os.fork()
    while child:
        pid, status = os.wait()
        if pid == child:
            sys.exit(os.waitstatus_to_exitcode(status))


def run_with_podman(test):
    """The exit status for test(the image's archive)."""
    def run_isolated(why_not):
        if why_not:
            print(f"skipped: containers: this system permits no namespaces ({why_not})")
            return 77
        reap_orphans()
        configure_podman()
        try:
            print(run("podman", "load", "--quiet", "--input", archive), end="")
            test(archive)
        except Untrue as error:
            for name in run("podman", "ps", "--all", "--format={{.Names}}").split():
                print(f"---- {name}\n" + try_run("podman", "logs", "--tail=15", name).stdout, end="")
            print(f"FAILED: {error}")
            return 1
        return 0

    if os.geteuid() != 0:
        print("skipped: containers: their networks and volumes need root")
        return 77
    os.umask(0o022)
    archive = build_image()
    return run_apart(run_isolated)
