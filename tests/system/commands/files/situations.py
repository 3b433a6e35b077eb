"""The columns of the table. Each function changes the scene of a cell, runs the command as root, and checks one promise."""
import contextlib
import os
import pathlib
import stat
import struct

from cell import FOLDER, Access, list_files
from clusters import must, run
from table import FOLLOWS, REFUSES

OTHER = 65534  # the ids of another user and its group
NEIGHBOURS = (".backup", ".new", ".part", ".old", ".tmp", ".270101")


def set_acl(path, kind, owner, named_user, others):
    """Does the work of setfacl(1). The named user is OTHER, and the file's group gets nothing."""
    entries = [(0x01, owner, -1), (0x02, named_user, OTHER), (0x04, 0, -1), (0x10, named_user, -1), (0x20, others, -1)]
    os.setxattr(path, "system.posix_acl_" + kind, struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries))


def move_behind_link(path, link_owner):
    """Moves a file or folder, if it exists, into the folder `safe`, which only root can change."""
    target = pathlib.Path("safe", path.name).absolute()
    target.parent.mkdir(0o755)
    path.parent.mkdir(0o755, exist_ok=True)
    if path.exists():
        path.rename(target)
    for successor in path.parent.glob(path.name + ".next-*"):  # a client's requested key waits beside the real file
        successor.rename(target.with_name(successor.name))
    path.symlink_to(target)
    os.lchown(path, link_owner, link_owner)


def own_link(cell):
    move_behind_link(cell.file, 0)
    cell.run()
    # A command that only creates its file may take the link for a file that exists.
    cell.expect(is_written=cell.row.link != REFUSES and (cell.replaces or cell.status == 0))


def own_folder_link(cell):
    move_behind_link(FOLDER, 0)
    cell.run()
    cell.expect(is_written=True)


def expect_after_other_owner(cell, is_written):
    if is_written and cell.row.takes_over:
        cell.outputs_before = [file._replace(access=Access(0, 0, 0o600, False)) for file in cell.outputs_before]
    cell.expect(is_written)


def others_link_to_their_file(cell):
    os.chown(cell.file, OTHER, OTHER)
    move_behind_link(cell.file, OTHER)
    os.chown("safe", OTHER, OTHER)
    cell.run()
    expect_after_other_owner(cell, is_written=cell.row.link == FOLLOWS and not cell.row.only_own)


def others_link_to_roots_file(cell):
    move_behind_link(cell.file, OTHER)
    cell.run()
    cell.expect(is_written=False)
    cell.expect_unchanged("safe/*")


def others_link_to_roots_folder(cell):
    move_behind_link(FOLDER, OTHER)
    cell.run()
    cell.expect(is_written=False)
    cell.expect_unchanged("safe/*")


def acl(cell):
    set_acl(cell.file, "access", owner=6, named_user=4, others=0)
    cell.run()
    cell.expect(is_written=True)


def other_owner(cell):
    os.chown(cell.file, OTHER, OTHER)
    cell.run()
    expect_after_other_owner(cell, is_written=not cell.row.only_own)


def other_group_below_default_acl(cell):
    """The file has no ACL, and must not get that of its folder."""
    os.chown(cell.file, 0, OTHER)
    cell.file.chmod(0o640)
    set_acl(cell.file.parent, "default", owner=7, named_user=7, others=5)
    cell.run()
    cell.expect(is_written=True)


def expect_closed_secrets(cell):
    cell.expect(is_written=True)
    for name, file in list_files().items():
        is_secret = b"PRIVATE KEY" in file.content or name.endswith(("pin", ".secret")) or (cell.is_output(name) and not cell.row.is_public)
        forbidden = stat.S_IRWXO if is_secret else stat.S_IWOTH
        must(file.is_link or not file.access.mode & forbidden, f"{name} is open to all: {file.access}")


def open_umask(cell):
    cell.run(umask=0)
    expect_closed_secrets(cell)


def open_default_acl(cell):
    for folder, _, _ in os.walk(FOLDER):
        set_acl(folder, "default", owner=7, named_user=5, others=5)
    cell.run()
    expect_closed_secrets(cell)


def full_disk(cell):
    """The files are held open, so that the command gains no space by removing one."""
    pathlib.Path("filler").write_text("A size of 0 would mean no limit.")
    disk = os.statvfs(".")
    run(["mount", "-o", f"remount,size={(disk.f_blocks - disk.f_bfree) * disk.f_frsize}", os.getcwd()])
    with contextlib.ExitStack() as held:
        for name in filter(os.path.isfile, list_files()):
            held.enter_context(open(name))
        cell.run()
    if cell.row.appends and cell.file.exists() and not cell.file.stat().st_size:
        cell.file.unlink()
    cell.expect(is_written=False)
    cell.expect_unchanged("*", but=cell.row.owns)


def neighbours(cell):
    """Beside a file that exists they are copies of it, as an operator makes them."""
    stem = str(FOLDER / cell.row.file.split("/")[0] if not cell.file.parent.exists() else cell.file).replace("*", "copy")
    for ending in NEIGHBOURS:
        pathlib.Path(stem + ending).touch(0o600)
        pathlib.Path(stem + ending).write_bytes(cell.file.read_bytes() if cell.replaces else b"the operator's\n")
    cell.run()
    cell.expect_unchanged(*(stem + ending for ending in NEIGHBOURS), but=cell.row.owns)
    cell.expect(is_written=True)


def list_situations(row, replaces):
    situations = [neighbours, full_disk, own_folder_link, others_link_to_roots_folder]
    if "*" not in row.file:
        situations += [own_link, others_link_to_roots_file]
    if replaces:
        return situations + [others_link_to_their_file, acl, other_owner, other_group_below_default_acl]
    return situations + [open_umask, open_default_acl]
