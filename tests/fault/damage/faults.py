"""The faults of a damage run, and their order for a seed."""
import collections
import contextlib
import fnmatch
import glob
import itertools
import os
import random

from clusters import must, write
from damage import PAGE_SIZE, flip_bit, overwrite, read_bytes, zero_page

# The files of a state folder, and how often each is drawn.
FILES = {"directory.db": 6, "directory.db-wal": 3, "directory.db-shm": 2, "log.db": 2, "log.db-wal": 2, "snapshots/*.snapshot": 3, "watermark": 1, "node": 1,
         "state": 1, "member": 1, "acquaintances": 1, "last-run": 1, "probe": 1, "pin-checks": 1, "clients": 1, "repairs": 1, "node.lock": 1, "tls/*": 1}
# The output of `cratond join` is not state, and audit records wait only for a moment.
OTHER_FILES = ("background", "cratond.log", "audit/*")

# For each function: how often it is drawn, and the highest n, which is about its number of results in one round of the application.
RUNNING_FUNCTIONS = {"C_WrapKey": (10, 30), "C_UnwrapKey": (12, 36), "C_CreateObject": (10, 18), "C_DeriveKey": (2, 2), "C_GenerateKey": (1, 1),
                     "C_GenerateKeyPair": (3, 3), "C_GetAttributeValue": (12, 18), "C_Sign": (16, 100), "C_SignFinal": (1, 2), "C_Encrypt": (4, 20),
                     "C_EncryptUpdate": (1, 4), "C_EncryptFinal": (1, 2), "C_Decrypt": (1, 4), "C_DecryptUpdate": (1, 1), "C_DecryptFinal": (1, 2),
                     "C_Verify": (2, 2), "C_VerifyFinal": (1, 1), "C_DigestFinal": (1, 1), "C_GenerateRandom": (1, 2), "C_CopyObject": (1, 3)}
STARTING_FUNCTIONS = {"C_GetSlotList": (1, 1), "C_GetSlotInfo": (1, 1), "C_GetTokenInfo": (2, 3), "C_GetSessionInfo": (1, 1), "C_GetMechanismList": (1, 1),
                      "C_GetMechanismInfo": (1, 40), "C_FindObjects": (3, 8), "C_GetAttributeValue": (4, 30), "C_Sign": (2, 3), "C_CreateObject": (1, 8),
                      "C_WrapKey": (1, 6), "C_UnwrapKey": (1, 8)}
STUCK_KEYS = 2    # a generator that gives a constant only once cannot be told from a sound one
TOKEN_EFFECTS = {"wrong-result": "result", "wrong-key": "key"}
DISK_ERRORS = {"read-error": ("read_error",), "write-error": ("write_error", "fsync_error")}


class Fault(collections.namedtuple("Fault", "damage target state")):
    """The target is a file, a function of the token, or "key" for a stored key in the directory. The node is "running" or "stopped"."""

    def __str__(self):
        return ":".join(self)

    @property
    def is_in_token(self):
        return self.damage in TOKEN_EFFECTS

    @property
    def file(self):
        return "directory.db" if self.target == "key" else self.target


def list_faults():
    """Each fault as often as it is drawn."""
    faults = [Fault("wrong-key", "C_WrapKey", "running")] * 8
    for state, functions in (("running", RUNNING_FUNCTIONS), ("stopped", STARTING_FUNCTIONS)):
        faults += [Fault("wrong-result", function, state) for function, (weight, _) in functions.items() for _ in range(weight)]
        faults += [Fault("flipped-bit", "key", state)] * 6
        for damage in ("flipped-bit", "zeroed-page", "older-page", *DISK_ERRORS):
            faults += [Fault(damage, file, state) for file, weight in FILES.items() for _ in range(weight)]
    return faults


def draw_faults(seed, count, patterns):
    """An endless series. Each seed begins `count` places further in one shuffled list, so consecutive seeds cover all of it."""
    faults = [fault for fault in list_faults() if any(fnmatch.fnmatch(str(fault), pattern) for pattern in patterns)]
    must(faults, f"no fault matches {patterns}")
    random.Random(0).shuffle(faults)
    return itertools.islice(itertools.cycle(faults), seed * count % len(faults), None)


def find_files(node, pattern):
    return sorted(glob.glob(node.path(f"state/{pattern}")))


def require_known_files(node):
    """A new file of the product must not escape the faults. The node is stopped, so it has no temporary files."""
    for path in glob.glob("**", root_dir=node.path("state"), recursive=True):
        is_known = any(fnmatch.fnmatch(path, pattern) for pattern in (*FILES, *OTHER_FILES))
        must(is_known or os.path.isdir(node.path(f"state/{path}")), f"node {node.name} has the file {path}, which no fault damages")


def split_pages(data):
    return [data[offset:offset + PAGE_SIZE] for offset in range(0, len(data), PAGE_SIZE)]


class Injector:
    """Each injection returns its details, or None if the file offers nothing to damage."""

    def __init__(self, hosts):
        self.hosts = hosts
        self.versions = collections.defaultdict(list)    # the last two contents, by node and pattern

    def remember_files(self):
        for node, pattern in itertools.product(self.hosts.nodes, FILES):
            for path in find_files(node, pattern)[-1:]:
                with contextlib.suppress(FileNotFoundError):    # a newer snapshot has replaced it
                    versions, data = self.versions[node, pattern], read_bytes(path)
                    if data not in versions:
                        versions[:] = [*versions[-1:], data]

    def falsify(self, fault, node, dice):
        functions = RUNNING_FUNCTIONS if fault.state == "running" else STARTING_FUNCTIONS
        nth, bit = dice.randint(1, functions[fault.target][1]), dice.randrange(1 << 16)
        if fault.target == "C_GenerateKey":
            self.hosts.falsify(node.name, fault.target, "stuck", count=STUCK_KEYS, nth=nth)
        else:
            self.hosts.falsify(node.name, fault.target, TOKEN_EFFECTS[fault.damage], nth=nth, bit=bit)
        return f"nth={nth} bit={bit}"

    def break_disk(self, fault, node, path, dice):
        """Reads fail for one page of this very file. Writes also fail for a file that is to replace it."""
        orders = [f"{dice.choice(DISK_ERRORS[fault.damage])} = EIO"]
        if fault.damage == "read-error":
            orders += [f"inode = {os.stat(path).st_ino}", f"read_page = {dice.randrange(os.path.getsize(path) or 1) // PAGE_SIZE + 1}"]
        write(node.path("disk.conf.met"), "")
        write(node.path("disk.conf"), "\n".join([*orders, f"file = {fault.file.partition('*')[0]}\n"]))
        return " ".join(orders).replace(" = ", "=")

    def put_back_page(self, fault, node, path, dice):
        pages = split_pages(read_bytes(path))
        choices = [(number, old[:len(new)]) for version in self.versions[node, fault.file]
                   for number, (old, new) in enumerate(zip(split_pages(version), pages)) if old[:len(new)] != new[:len(old)]]
        if not choices:
            return None
        number, old = dice.choice(choices)
        overwrite(path, number * PAGE_SIZE, old)
        return f"page={number}"

    def damage_bytes(self, fault, path, dice):
        """Bytes that are 0 are mostly free space, so the damage goes to others if the file has any."""
        pages = list(enumerate(split_pages(read_bytes(path))))
        used = [(number, page) for number, page in pages if any(page)]
        if not pages or (not used and fault.damage == "zeroed-page"):
            return None
        number, page = dice.choice(used or pages)
        if fault.damage == "zeroed-page":
            zero_page(path, number)
            return f"page={number}"
        offset, bit = number * PAGE_SIZE + dice.choice([at for at, byte in enumerate(page) if byte or not used]), dice.randrange(8)
        flip_bit(path, offset, bit)
        return f"offset={offset} bit={bit}"

    def inject(self, fault, node, dice, label):
        """`label` names the stored key that the target "key" stands for."""
        if fault.is_in_token:
            return self.falsify(fault, node, dice)
        if fault.target == "key":
            self.hosts.damage_object(node.name, label)
            return f"label={label.decode()}"

        for path in find_files(node, fault.file)[-1:]:
            with contextlib.suppress(FileNotFoundError):
                if fault.damage in DISK_ERRORS:
                    return self.break_disk(fault, node, path, dice)
                if fault.damage == "older-page":
                    return self.put_back_page(fault, node, path, dice)
                return self.damage_bytes(fault, path, dice)
        return None

    def has_fired(self, fault, node):
        if fault.is_in_token:
            return bool(self.hosts.list_wrong_results(node.name))
        return fault.damage not in DISK_ERRORS or os.path.getsize(node.path("disk.conf.met")) > 0

    def lift(self, node):
        """Ends the orders to the token and the disk. Damaged bytes stay."""
        self.hosts.set_token(node.name, "")
        write(node.path("disk.conf"), "")
