"""The backups of a run. Their contents are read from the files (docs/disk-format.md), and not asked of the programs under test."""
import collections
import ctypes
import glob
import os
import struct
import threading
import time

from world import now_us

Backup = collections.namedtuple("Backup", "path domain index versions pending")  # `versions` decrypt, `pending` do not
CKA_ID, CKA_DECRYPT = 0x102, 0x105
HEAD_INDEX, RECORD_OBJECT, BACKUP_OBJECT, OBJECT_ATTRIBUTES, ATTRIBUTE_TYPE, ATTRIBUTE_VALUE = 7, 3, 1, 3, 1, 2  # backup.proto and craton.proto
HEAD_DOMAIN = 5
zstd = ctypes.CDLL("libzstd.so.1")


def read_varint(data, at):
    value = shift = 0
    while data[at] & 0x80:
        value, shift, at = value | (data[at] & 0x7f) << shift, shift + 7, at + 1
    return value | data[at] << shift, at + 1


def read_field(message, number):
    """The values of a field of a protobuf message that has only varints and strings of bytes."""
    values, at = [], 0
    while at < len(message):
        tag, at = read_varint(message, at)
        value, at = read_varint(message, at)
        assert tag & 7 in (0, 2), f"wire type {tag & 7}"
        if tag & 7 == 2:
            value, at = message[at:at + value], at + value
        if tag >> 3 == number:
            values.append(value)
    return values


def list_records(data, at):
    while (sizes := struct.unpack_from(">II", data, at)) != (0, 0):
        block = ctypes.create_string_buffer(sizes[0])
        size = zstd.ZSTD_decompress(block, ctypes.c_size_t(sizes[0]), data[at + 8:at + 8 + sizes[1]], ctypes.c_size_t(sizes[1]))
        assert size == sizes[0], "a block of the backup is damaged"
        at, rest = at + 8 + sizes[1], block.raw
        while rest:
            end = 4 + struct.unpack_from(">I", rest)[0]
            yield rest[4:end]
            rest = rest[end:]


def read_attributes(message):
    return {sum(read_field(attribute, ATTRIBUTE_TYPE)): b"".join(read_field(attribute, ATTRIBUTE_VALUE))
            for attribute in read_field(message, OBJECT_ATTRIBUTES)}


def read_backup(path):
    with open(path, "rb") as file:
        data = file.read()
    head_end = 12 + struct.unpack_from(">I", data, 8)[0]
    head = data[12:head_end]
    objects = [read_field(found, BACKUP_OBJECT)[0] for record in list_records(data, head_end + 32) for found in read_field(record, RECORD_OBJECT)]
    backup = Backup(path, read_field(head, HEAD_DOMAIN)[0].hex(), read_field(head, HEAD_INDEX)[0], [], [])
    for attributes in map(read_attributes, objects):
        if CKA_DECRYPT in attributes:
            (backup.versions if any(attributes[CKA_DECRYPT]) else backup.pending).append(attributes[CKA_ID].hex())
    return backup


class Backups:
    """`saved` and `followed` are the folders of `backup save` and `backup follow`. Each file gets a link in a third, which nothing thins."""

    def __init__(self, folder, history):
        self.saved, self.followed, self.kept = (f"{folder}/{name}" for name in ("saved", "followed", "kept"))
        self.history, self.lock = history, threading.Lock()
        self.seen, self.last, self.index_min = set(), None, 0
        self.newest = None  # Unlike `last`, it may be of a cluster that was lost or abandoned.
        for path in self.saved, self.followed, self.kept:
            os.mkdir(path, 0o700)

    def collect(self):
        with self.lock:
            for path in sorted(set(glob.glob(self.saved + "/*.backup") + glob.glob(self.followed + "/*.backup")) - self.seen):
                self.seen.add(path)
                self.keep(path, f"{self.kept}/{len(self.seen)}.backup")

    def keep(self, path, link):
        try:
            os.link(path, link)
        except FileNotFoundError:  # it has just been thinned
            return
        backup = read_backup(link)
        written_us = now_us() - (time.time_ns() - os.stat(link).st_mtime_ns) // 1000
        self.history.add(op="backup", began=written_us, ended=written_us, file=path, domain=backup.domain, index=backup.index,
                         versions=backup.versions, pending=backup.pending)
        self.newest = backup
        if backup.index >= self.index_min and (not self.last or backup.index > self.last.index):
            self.last = backup

    def note_restore(self, backup, index):
        """A backup of the lost cluster that is only completed now is of no use to the new one, whose log begins at `index`."""
        with self.lock:
            self.last, self.index_min = backup, index
