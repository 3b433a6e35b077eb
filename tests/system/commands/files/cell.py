"""One run of one row's command, on a small disk of its own. The disk is the current folder during the run."""
import collections
import fnmatch
import itertools
import os
import pathlib
import re
import stat
import subprocess
import tempfile

from clusters import PATIENCE_SECONDS, must, run

SCENES = pathlib.Path(__file__).resolve().with_name("scenes.sh")
WORK = pathlib.Path("/run/files")  # in the test's own /run
FOLDER = pathlib.Path("d")
ACL = "system.posix_acl_access"
RUNNING = {"state", "tokens", "log", "supervisor.log", "supervisor.pid"}

File = collections.namedtuple("File", "content is_link access")
numbers = itertools.count()


class Access(collections.namedtuple("Access", "user group mode acl")):
    def __str__(self):
        return f"{self.user}:{self.group} {self.mode:04o} {'with' if self.acl else 'without'} ACL"


def read_file(path):
    status = path.lstat()
    acl = ACL in os.listxattr(path, follow_symlinks=False) and os.getxattr(path, ACL)
    content = bytes(path.readlink()) if path.is_symlink() else path.read_bytes()
    return File(content, path.is_symlink(), Access(status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode), acl))


def list_files():
    """The files and links on the disk, without those that a running node changes."""
    paths = [pathlib.Path(folder, name) for folder, folders, files in os.walk(".") for name in folders + files]
    return {str(path): read_file(path) for path in paths if RUNNING.isdisjoint(path.parts) and (path.is_symlink() or path.is_file())}


def run_shell(line, umask=0o077):
    """Returns the exit status and the output. That goes to a file, because a node in the background would keep a pipe open."""
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        status = subprocess.run(["bash", "-c", f'. "$0"; {line}', SCENES], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                umask=umask, timeout=PATIENCE_SECONDS).returncode
        output.seek(0)
        return status, output.read().strip()


def prepare(line):
    status, output = run_shell(line)
    must(status == 0, f"{line} has failed: {output[-800:]}")


class Cell:
    def __init__(self, row):
        self.row, self.file = row, FOLDER / row.file

    def __enter__(self):
        os.environ.update(FILE=str(self.file), NAME=f"name{next(numbers)}")
        run(["mount", "-t", "tmpfs", "-o", "mode=755,size=512m", "tmpfs", WORK / "disk"])
        os.chdir(WORK / "disk")
        FOLDER.mkdir(0o755)
        return self

    def __exit__(self, *_):
        os.chdir(WORK)
        prepare("clear_scene")

    def set_scene(self):
        prepare(self.row.scene)
        self.replaces = self.file.exists()

    def is_output(self, name):
        return fnmatch.fnmatch(name, str(self.file))

    def read_outputs(self):
        """The row's file, as a program finds it that follows links."""
        return [read_file(path.resolve()) for path in FOLDER.glob(self.row.file) if path.exists()]

    def run(self, umask=0o022):
        self.files_before, self.outputs_before = list_files(), self.read_outputs()
        self.status, self.output = run_shell(self.row.line or f"{self.row.command} {self.row.arguments}", umask)
        self.outcome = f"status {self.status}: {self.output[-300:]!r}"
        must(0 <= self.status < 126, f"the command has crashed, or is missing; {self.outcome}")

    def expect(self, is_written):
        """Either the file is new and has its former access, or it is untouched and the command says so. Links stay in both cases."""
        self.expect_unchanged(*(name for name, file in self.files_before.items() if file.is_link))
        outputs = self.read_outputs()
        if not is_written:
            must(outputs == self.outputs_before, f"the file was written; status {self.status}")
            has_warned = self.row.warning and re.search(self.row.warning, self.output)
            must(self.status != 0 or has_warned, f"the command reports no failure; {self.outcome}")
            return

        must(self.status == 0, f"the command has failed; {self.outcome}")
        must(outputs and [file.content for file in outputs] != [file.content for file in self.outputs_before], f"the file was not written; {self.outcome}")
        for before, after in zip(self.outputs_before, outputs):
            must(after.access == before.access, f"the file had {before.access}, and now has {after.access}")

    def expect_unchanged(self, *patterns, but=()):
        before, after = self.files_before, list_files()
        names = {name for pattern in patterns for name in fnmatch.filter(before | after, pattern)}
        names -= {name for pattern in but for name in fnmatch.filter(names, f"{FOLDER}/{pattern}")}
        changes = [f"{name} was {'removed' if name not in after else 'changed' if name in before else 'left behind'}"
                   for name in sorted(names) if before.get(name) != after.get(name)]
        must(not changes, f"{', '.join(changes)}; status {self.status}")
