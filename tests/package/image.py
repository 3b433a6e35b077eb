"""Root folders for the hosts of machines.py: a minimal Debian with systemd, and a mirror in /srv/mirror with the packages that the pages install."""
import hashlib
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("CRATON_BUILD", SOURCES / "build")).resolve()
BASE = [["apt"], ["systemd"], ["passwd"], ["mawk"], ["sudo"]]
LEFT_OUT = ("/usr/share/doc/", "/usr/share/man/", "/.")


def read_output(*command, **more):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **more).stdout


def parse_relations(text):
    """[[alternative]] of a field such as Depends."""
    return [[re.match(r"\s*([\w.+-]+)", name)[1] for name in group.split("|")] for group in text.split(",") if group.strip()]


def read_dependencies(packages):
    """Without those on each other."""
    own = [package.name.split("_")[0] for package in packages]
    return [group for package in packages for group in parse_relations(read_output("dpkg-deb", "--field", package, "Depends")) if group[0] not in own]


def find_installed_closure(wanted):
    """This machine's essential packages, the wanted ones, and their dependencies."""
    fields = "${db:Status-Status};${Architecture};${binary:Package};${Essential};${Version};${Package},${Provides};${Pre-Depends},${Depends}\n"
    native = ("all", read_output("dpkg", "--print-architecture").strip())
    providers, needs, found, wanted = {}, {}, set(), list(wanted)
    for line in read_output("dpkg-query", "--show", "--showformat", fields).splitlines():
        status, architecture, package, essential, version, names, depends = line.split(";")
        if status != "installed" or architecture not in native or (package.startswith("libraft") and "~bpo" in version):
            continue    # hosts have no backports
        own, *virtual = parse_relations(names)
        providers = {**{name: package for name, in virtual}, **providers, own[0]: package}
        needs[package] = parse_relations(depends)
        wanted = wanted + [own] if essential == "yes" else wanted
    while wanted:
        group = wanted.pop()
        package = next((providers[name] for name in group if name in providers), None)
        if package is None:
            raise LookupError("not installed from this Debian release itself: " + " | ".join(group))
        if package not in found:
            found.add(package)
            wanted += needs[package]
    return sorted(found)


def copy_image(root):
    """From the files of the packages that this machine has installed, which takes a tenth of the time of bootstrap_image."""
    names = find_installed_closure(BASE)
    paths = {os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path)) for path in read_output("dpkg-query", "--listfiles", *names).splitlines()
             if not path.startswith((*LEFT_OUT, "/usr/share/locale/")) and os.path.lexists(path)}
    root.mkdir()
    read_output("bash", "-o", "pipefail", "-c", 'tar -c -C / --no-recursion --verbatim-files-from -T - | tar -x -C "$0"', root,
                input="".join(path[1:] + "\n" for path in sorted(paths - {"/proc", "/sys", "/tmp"})))
    for folder in ("proc", "sys", "tmp", "mnt", "usr/local/bin", "usr/local/sbin", "var/lib/dpkg/info", "var/lib/dpkg/updates"):
        (root / folder).mkdir(parents=True, exist_ok=True)
    (root / "tmp").chmod(0o1777)
    (root / "var/lib/dpkg/status").write_text(read_output("dpkg-query", "--status", *names))
    for file in ("format", *(name + ".list" for name in names)):
        shutil.copy("/var/lib/dpkg/info/" + file, root / "var/lib/dpkg/info")
    for file in ("passwd", "group"):
        shutil.copy(root / f"usr/share/base-passwd/{file}.master", root / "etc" / file)
    shutil.copy(root / "usr/share/libc-bin/nsswitch.conf", root / "etc")
    (root / "usr/lib/ssl").mkdir(exist_ok=True)
    (root / "usr/lib/ssl/openssl.cnf").symlink_to("/etc/ssl/openssl.cnf")    # as packaged: a machine may divert it to a file of no package
    read_output("ldconfig", "-N", "-r", root)    # likewise, a library's link may lead to a newer version of no package
    # The rest is the work of maintainer scripts and of Debian's installer.
    (root / "sbin/init").symlink_to("/lib/systemd/systemd")
    (root / "usr/bin/awk").symlink_to("mawk")
    (root / "usr/bin/which").symlink_to("which.debianutils")
    for kind in ("auth", "account", "password", "session"):
        (root / f"etc/pam.d/common-{kind}").write_text(f"{kind} required pam_unix.so\n")
    (root / "etc/pam.d/common-session-noninteractive").symlink_to("common-session")
    (root / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/srv/mirror ./\n")


def list_files(name):
    """{path in the package: path on this machine}, each folder before its files."""
    listing = read_output("dpkg-query", "--listfiles", name)
    diverted = dict(re.findall(r"(?m)^(/.*)\n(?:locally diverted|diverted by \S+) to: (.*)", listing))
    paths = sorted(path for path in listing.splitlines() if path.startswith("/") and not path.startswith(LEFT_OUT))
    folders = {os.path.dirname(path) for path in paths}    # /lib is a folder in a package, and a link on this machine
    sources = {path: os.path.realpath(path) if path in folders else diverted.get(path, path) for path in paths}
    return {path: source for path, source in sources.items() if os.path.lexists(source)}


def repack_package(name, mirror):
    """Makes an installed package a file again; its entry for the mirror's index."""
    control = re.sub(r"(?m)^(Status|Config-Version|Conffiles):.*\n( .*\n)*", "", read_output("dpkg-query", "--status", name))
    package, files = mirror / (name.split(":")[0] + ".deb"), list_files(name)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "debian-binary").write_text("2.0\n")
        Path(folder, "control").write_text(control)
        with tarfile.open(folder + "/control.tar", "w", format=tarfile.GNU_FORMAT) as archive:
            archive.add(folder + "/control", "./control")
            for script in read_output("dpkg-query", "--control-list", name).split():
                archive.add(f"/var/lib/dpkg/info/{name}.{script}", "./" + script)
        with tarfile.open(folder + "/data.tar", "w", format=tarfile.GNU_FORMAT) as archive:
            for path, source in files.items():
                archive.add(source, "." + path, recursive=False)
            if "/usr/share" in files and all(map(os.path.isdir, files.values())):    # dpkg forgets a package that has no file of its own
                archive.add(folder + "/control", f"./usr/share/{package.stem}.control")
        read_output("ar", "rcS", package, "debian-binary", "control.tar", "data.tar", cwd=folder)
    return f"{control}Filename: ./{package.name}\nSize: {package.stat().st_size}\nSHA256: {hashlib.sha256(package.read_bytes()).hexdigest()}\n"


def copy_mirror(root, wanted):
    """A layer for the image of copy_image. A host has none of these packages until a page's apt-get installs them."""
    mirror = root / "srv/mirror"
    mirror.mkdir(parents=True)
    names = sorted(set(find_installed_closure(BASE + wanted)) - set(find_installed_closure(BASE)))
    (mirror / "Packages").write_text("\n".join(repack_package(name, mirror) for name in names))


def bootstrap_debian(root, release, include):
    """From the mirrors that this machine uses, without backports. Debian 12 has clang 22 among its security updates."""
    def find_mirror(label):
        return read_output("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages", "Label: " + label).split()[0]

    sources = [f"deb {find_mirror('Debian')} {release} main", f"deb {find_mirror('Debian-Security')} {release}-security main"]
    read_output("unshare", "--mount", "mmdebstrap", "--quiet", "--mode=root", "--variant=apt", "--dpkgopt=force-unsafe-io",
                "--include=" + ",".join(include), release, root, *sources)


def bootstrap_image(root, release, wanted):
    """The wanted packages are installed already, because this machine's files may be of another release."""
    bootstrap_debian(root, release, ["dbus", *(group[0] for group in BASE + wanted)])
    (root / "etc/apt/sources.list").write_text("")
