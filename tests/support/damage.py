"""A real cluster whose tokens give wrong results on command, and damage to its files."""
import contextlib
import os
import re
import shutil
import sqlite3
import subprocess
import tempfile

from clusters import BUILD, WITH_PRIME_POOL, DevCluster, must, read, read_json, run, until, write
from cryptoki import Module, Session

PAGE_SIZE = 4096


def read_bytes(path):
    with open(path, "rb") as file:
        return file.read()


def overwrite(path, offset, data):
    """In place, so that a process that has the file open sees it. Like a bad disk, it leaves the file's time as it was."""
    with open(path, "r+b") as file:
        before = os.stat(file.fileno())
        os.pwrite(file.fileno(), data, offset)
        os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))


def flip_bit(path, offset, bit=0):
    overwrite(path, offset, bytes([read_bytes(path)[offset] ^ 1 << bit]))


def zero_page(path, page):
    """Pages count from 0. The file keeps its size."""
    overwrite(path, page * PAGE_SIZE, bytes(min(PAGE_SIZE, os.path.getsize(path) - page * PAGE_SIZE)))


class DamageCluster(DevCluster):
    """Its nodes use fault-token.so."""

    def craton(self, *words, **how):
        """The output of an administrator's command; `how` as for run."""
        return run([f"{self.build}/craton", "-c", f"{self.folder}/admin.conf", *words], **how)

    def craton_json(self, *words, succeeds=None):
        return read_json([f"{self.build}/craton", "-c", f"{self.folder}/admin.conf", *words, "--json"], succeeds)

    def find_leader(self):
        return until("a node leads", lambda: [each["name"] for each in self.craton_json("status")["members"] if each.get("role") == "leader"])[0]

    def add_settings(self, name, text):
        """Merges sections into the node's cratond.conf, for its next start."""
        path = f"{self.folder}/{name}/cratond.conf"
        for section in re.split(r"(?m)^(?=\[)", text)[1:]:
            head, present = section.partition("\n")[0] + "\n", read(path)
            write(path, present.replace(head, f"{section}\n") if head in present else f"{present}\n{section}\n")

    @contextlib.contextmanager
    def open_session_with(self, conf):
        """A session of this process that has logged in. One can be open at a time."""
        environment = self.read_environment()
        os.environ["CRATON_CONF"] = conf
        with Module(environment["CRATON_MODULE"], environment["CRATON_SLOT_LABEL"], environment["CRATON_PIN"]) as module:
            yield Session(module)

    def open_session(self, *names, more=""):
        """The same for an application that knows only these members."""
        self.write_application_conf(f"{self.folder}/session.conf", names, more)
        return self.open_session_with(f"{self.folder}/session.conf")

    @contextlib.contextmanager
    def run_node(self, name):
        """Runs the node of $CRATON_BUILD without the supervisor, with an empty log."""
        with open(f"{self.folder}/{name}/log", "w") as log:
            node = subprocess.Popen([f"{BUILD}/cratond", "-c", f"{self.folder}/{name}/cratond.conf"], stderr=log)
        try:
            yield node
        finally:
            node.terminate()
            node.wait()

    def falsify(self, name, function, effect="result", count=1, **more):
        """Orders `count` wrong results, or lasting ones with 0. `more` has further settings of tests/fault/token/wrong.h."""
        write(f"{self.folder}/{name}/shim.conf.wrong", "")
        settings = {"function": function, "count": count, **more}
        self.set_token(name, f"wrong = {effect}\n" + "\n".join(f"wrong_{key} = {value}" for key, value in settings.items()))

    def falsify_request(self, name, function, effect="result", **more):
        """Orders one wrong result for a request. An earlier wrong result starts the node's self-test, which must not get this one."""
        self.falsify(name, function, effect, spares="health-care", **more)

    def list_wrong_results(self, name):
        """The function of each wrong result since falsify."""
        return read(f"{self.folder}/{name}/shim.conf.wrong").split()

    def state_path(self, name, file=""):
        return f"{self.folder}/{name}/state/{file}"

    def damage_object(self, name, label, offset=-50):
        """Flips one bit in the stored object with this label, by default in its wrapped key. The node may be running."""
        paths = [path for file in ("directory.db", "directory.db-wal") if os.path.exists(path := self.state_path(name, file))]
        with tempfile.TemporaryDirectory() as folder:
            copies = [shutil.copy(path, folder) for path in paths]
            with contextlib.closing(sqlite3.connect(copies[0])) as database:
                bodies = [body for body, in database.execute("SELECT body FROM objects") if bytes([len(label)]) + label in body]
        must(bodies, f"node {name} has no object {label}")

        pattern, flipped = bodies[-1][offset:][:48], 0
        for path in paths:
            while (position := read_bytes(path).find(pattern)) >= 0:
                flip_bit(path, position)
                flipped += 1
        must(flipped, f"the object {label} is not in the files of node {name}")


@contextlib.contextmanager
def start_cluster(*options, settings=""):
    """A running cluster of $CRATON_BUILD in a temporary folder. `options` go to `craton dev start`, and `settings` into each cratond.conf."""
    with tempfile.TemporaryDirectory() as folder:
        cluster = DamageCluster(f"{folder}/c", BUILD)
        try:
            cluster.dev("start", "--module", f"{BUILD}/tests/fault/fault-token.so", *options, wrapper=[WITH_PRIME_POOL])
            if settings:
                names = [node["name"] for node in cluster.list_nodes()]
                cluster.dev("stop")
                for name in names:
                    cluster.add_settings(name, settings)
                cluster.dev("start", wrapper=[WITH_PRIME_POOL])
            yield cluster
        finally:
            cluster.destroy()
