"""Runs a test on fresh hosts with the packages of CRATON_BUILD.

The packages and the image are kept in the build folder, where the tests of one run share them."""
import contextlib
import fcntl
import os
import shutil
import sys
import tempfile
from pathlib import Path

from checks import Untrue
from image import BUILD, SOURCES, bootstrap_image, copy_image, copy_mirror, read_dependencies, read_output
from machines import Hosts, make_cgroup
from page import find_debian_packages
from reader import Reader

sys.path.append(str(SOURCES / "tests/fault"))
from isolation import run_apart  # noqa: E402

# Not the pages: the tests read those in the sources.
PACKAGED = [BUILD / "craton", BUILD / "cratond", BUILD / "craton-kmip", BUILD / "libcraton-pkcs11.so", SOURCES / "meson.build", SOURCES / "scripts/package",
            *(path for folder in ("debian", "deploy/examples", "tools/mariadb", "packaging") for path in sorted((SOURCES / folder).rglob("*")))]
PAGES_OF_PACKAGE = {"mariadb-plugin-craton": ["databases.md", "standalone.md"], "craton-kmip": ["kmip.md"]}    # only their hosts get it


def make_cached(name, inputs, make, key=None):
    """The folder that make(folder) has made since the key or an input file last changed."""
    folder = BUILD / "tests/package/cache" / name
    folder.parent.mkdir(parents=True, exist_ok=True)
    current = repr([key, *((str(path), path.stat().st_mtime_ns) for path in inputs)])
    with open(f"{folder}.stamp", "a+") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        stamp.seek(0)
        if stamp.read() != current:
            stamp.truncate(0)
            shutil.rmtree(folder, ignore_errors=True)
            make(folder)
            stamp.write(current)
    return folder


def build_packages(name="packages", formats="deb"):
    return make_cached(name, PACKAGED, lambda folder: read_output(SOURCES / "scripts/package", "--output", folder, "--prebuilt", BUILD, "--only", formats))


def build_bundles():
    return build_packages("bundles", "rpm,tar")


def create_kmip_key(folder, name, port=5696, pid="self"):
    """The size of the fetched key, such as "32 bytes". The server listens in the network of that process, and `folder` has the files of its `init`."""
    return read_output("nsenter", f"--net=/proc/{pid}/ns/net", sys.executable, SOURCES / "tests/package/create-kmip-key", folder, str(port), name).strip()


def find_packages(folder):
    return sorted(path for path in Path(folder).resolve().glob("*.deb") if "-dbgsym_" not in path.name)


def make_image(page, wanted):
    """The layers of the hosts' root folder."""
    inputs = [Path("/var/lib/dpkg/status"), SOURCES / "tests/package/image.py"]
    return f"{make_cached('mirror for ' + page, inputs, lambda root: copy_mirror(root, wanted), wanted)}:{make_cached('image', inputs, copy_image)}"


def probe_privileges():
    try:
        make_cgroup().rmdir()
    except (OSError, StopIteration):
        return False
    return os.geteuid() == 0


def run_test(test, reader):
    try:
        test(reader)
        reader.judge_home_folders()
    except Untrue as error:
        reader.show_unfinished()
        for machine in reader.hosts.machines.values():
            if machine.is_on():
                print(machine.try_run("journalctl --quiet --lines 15 --unit 'craton*' --unit 'mariadb*' --unit 'postgresql*' 2>/dev/null").stdout, end="")
        reader.differences.append(str(error))
    for difference in reader.differences:
        print("FAILED: " + difference)
    return 1 if reader.differences else 0


def run_on_hosts(page, test, release=None, source=None, more=()):
    """The exit status for test(reader). The mirror has what install.md and this page install, and `more`.

    With a release, the hosts are a bootstrapped Debian of that name, and the packages are those in the folder `source`."""
    def run_isolated(why_not):
        if why_not:
            print(f"skipped: {page} on hosts: this system permits no namespaces ({why_not})")
            return 77
        with contextlib.ExitStack() as stack:
            return run_test(test, Reader(Hosts(stack, image, packages)))

    if not probe_privileges():
        print(f"skipped: {page} on hosts: booting them needs root and a writable cgroup2 hierarchy")
        return 77
    os.umask(0o022)
    packages = [path for path in find_packages(source or build_packages()) if page in PAGES_OF_PACKAGE.get(path.name.split("_")[0], [page])]
    wanted = [[name] for name in sorted(find_debian_packages("install.md") | find_debian_packages(page) | set(more))] + read_dependencies(packages)
    with tempfile.TemporaryDirectory(prefix="craton-image-") as folder:
        image = Path(folder, "image") if release else make_image(f"{page} and more" if more else page, wanted)
        if release:
            bootstrap_image(image, release, wanted)
        return run_apart(run_isolated)
