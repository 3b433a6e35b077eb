"""A cluster with many keys: how long each step of its life takes, how much memory its processes need at most, and how much disk."""
import contextlib
import glob
import os
import shutil
import statistics
import subprocess
import sys
import time

import tables
from layers import Layers

HEAD = ["step", "time", "memory", "disk"]
TRIED = 100  # pairs that sign and decrypt after a step
FOLLOWED_CHANGES = 5
FOLLOW_PATIENCE_SECONDS = 600


class Scale(Layers):
    """One row for each step. The cluster is "many", its nodes a and b."""

    def __init__(self, build, folder, objects, originals):
        super().__init__(build)
        self.objects, self.originals, self.parent, self.rows = objects, originals, folder, []

    def __enter__(self):
        os.environ["TMPDIR"] = self.parent
        return super().__enter__()

    # ---- measuring

    def pids_by_name(self):
        nodes = self.cluster("many").list_nodes()
        return {node["name"]: node["pid"] for node in nodes if node.get("pid")}

    def node_peaks(self):
        """Of each node that runs, since forget_peaks() or its start."""
        peaks = {}
        for name, pid in self.pids_by_name().items():
            with open(f"/proc/{pid}/status", encoding="utf-8") as file:
                peaks[name] = next(int(line.split()[1]) * 1024 for line in file if line.startswith("VmHWM:"))
        return peaks

    def forget_peaks(self):
        for pid in self.pids_by_name().values():
            with open(f"/proc/{pid}/clear_refs", "w", encoding="utf-8") as file:
                file.write("5")

    def disk_bytes(self, *names):
        """What the file, or all files of the folder, take."""
        top = self.path("many", *names)
        files = [os.path.join(at, name) for at, _, names in os.walk(top) for name in names] or [top]
        total = 0
        for file in files:
            with contextlib.suppress(FileNotFoundError):  # removed since it was listed
                total += os.stat(file).st_blocks * 512
        return total

    def step(self, what, run, *files):
        """`run` returns the peak memory of a program, or anything else: then it is that of the nodes."""
        if os.path.exists(self.path("many")):
            self.forget_peaks()
        start = time.monotonic()
        peak = run()
        seconds = time.monotonic() - start
        peaks = {"": peak} if isinstance(peak, int) else self.node_peaks()
        memory = ", ".join(f"{name} {tables.size(each)}".strip() for name, each in peaks.items()) or "–"
        self.rows.append([what, tables.duration(seconds * 1e6), memory, tables.size(self.disk_bytes(*files)) if files else "–"])
        print("  ".join(self.rows[-1]), file=sys.stderr, flush=True)

    def run_program(self, *words):
        """Its peak memory, in bytes."""
        with open(self.path("output"), "w+", encoding="utf-8") as output:
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=os.environ | self.environment("many"))
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            output.seek(0)
            if process.returncode:
                raise SystemExit(f"scale: {' '.join(words)}: {output.read()}")
        return usage.ru_maxrss * 1024

    def try_keys(self):
        self.run("many", "try-keys", TRIED, self.objects // 2)

    def list_keys(self, *options):
        """The peak memory of `craton key list`, which must print a line for each pair."""
        peak = self.run_program(self.build + "/craton", "-c", self.path("many", "admin.conf"), "key", "list", *options)
        with open(self.path("output"), encoding="utf-8") as output:
            listed = sum("rsa-" in line for line in output)
        if listed != self.objects // 2:
            raise SystemExit(f"scale: craton key list shows {listed} of {self.objects // 2} pairs")
        return peak

    def check_objects(self):
        status = self.read_json("-c", self.path("many", "admin.conf"), "status")
        found = {(member["digest"], member["objects"]) for member in status["members"]}
        if len(found) != 1 or found.pop()[1] != self.objects:
            raise SystemExit(f"scale: the nodes do not have the same {self.objects} objects: {status}")

    # ---- the steps

    def make_originals(self):
        self.start("many", 1, "--transport", "unix")
        self.run_program(self.build + "/scripts/benchmarks/bench", "keys", str(self.originals))
        self.stop("many")

    def make_copies(self):
        return self.run_program(self.build + "/scripts/benchmarks/craton-objects", "--keys", self.path("many", "a", "cratond.conf"), str(self.objects))

    def recover(self):
        """The copies came without log entries: so a new log has to begin behind them."""
        return self.run_program(self.build + "/cratond", "-c", self.path("many", "a", "cratond.conf"), "recover", "--yes")

    def restart(self):
        self.stop("many")
        self.start("many", None)

    def lose_everything(self):
        """All but the token of node a, with which the backup is restored."""
        self.stop("many")
        for name in ("a", "b"):
            shutil.rmtree(self.path("many", name, "state"))

    def run_all(self):
        admin, backup = (self.build + "/craton", "-c", self.path("many", "admin.conf")), self.path("many", "backup")
        self.step("keys made by the slot", self.make_originals)
        self.step("copies, sealed by the token", self.make_copies, "a", "state", "directory.db")
        self.step("recover", self.recover, "a", "state")
        self.step("start", lambda: self.start("many", None))
        self.step(f"{TRIED} pairs sign and decrypt", self.try_keys)
        self.step(f"key list, {self.objects // 2:,} pairs", self.list_keys)
        self.step("key list --json", lambda: self.list_keys("--json"))
        self.step("snapshot", lambda: self.craton(*admin[1:], "snapshot"), "a", "state", "snapshots")
        self.step("another node joins", lambda: self.craton("dev", "add", "--dir", self.path("many")), "b", "state")
        self.check_objects()
        self.step("both stop and start", self.restart)
        self.step("backup save", lambda: self.run_program(*admin, "backup", "save", backup) and None, "backup")
        self.step("backup verify", lambda: self.run_program(self.build + "/craton", "backup", "verify", backup))
        self.lose_everything()
        self.step("restore", lambda: self.run_program(self.build + "/cratond", "-c", self.path("many", "a", "cratond.conf"), "restore", backup, "--yes"),
                  "a", "state")
        self.step("start of the restored node", lambda: self.craton("dev", "start", "a", "--dir", self.path("many")))
        self.step(f"{TRIED} pairs sign and decrypt", self.try_keys)
        return tables.table(HEAD, self.rows)

    # ---- `craton backup follow`

    def await_followed(self, slots: int) -> tuple[float, float]:
        """When the first backup with so many slots was begun, and when it got its name."""
        seen: set[str] = set()
        deadline = time.monotonic() + FOLLOW_PATIENCE_SECONDS
        while time.monotonic() < deadline:
            newest = max(glob.glob(self.path("followed", "*.backup")), default="")
            if newest and newest not in seen:
                seen.add(newest)
                backup = self.read_json("backup", "verify", newest)
                if len(backup["slots"]) >= slots:
                    return backup["taken_ms"] / 1000, os.stat(newest).st_ctime
            time.sleep(0.01)
        raise SystemExit("scale: the follower has not saved the change")

    def run_follower(self) -> str:
        """Each change comes just after a backup, so it waits for the whole rest."""
        self.make_originals()
        self.make_copies()
        self.recover()
        self.start("many", None)
        os.mkdir(self.path("followed"))
        admin = ("-c", self.path("many", "admin.conf"))
        with subprocess.Popen([self.build + "/craton", *admin, "backup", "follow", self.path("followed")], stdout=subprocess.DEVNULL) as follower:
            try:
                backups, delays = [self.await_followed(1)], []
                for i in range(FOLLOWED_CHANGES):
                    changed = time.time()
                    self.run_program(self.build + "/craton", *admin, "slot", "create", "--label", f"change-{i}")
                    backups.append(self.await_followed(i + 2))
                    delays.append(backups[-1][1] - changed)
            finally:
                follower.terminate()
        works = [named - begun for begun, named in backups[:-1]]
        row = [tables.duration(seconds * 1e6) for seconds in (statistics.median(works), statistics.median(delays), max(delays))]
        share = sum(works) / (backups[-1][0] - backups[0][0])
        return tables.table(["one backup", "change to backup, median", "longest", "share of the time"], [[*row, f"{100 * share:.1f} %"]])


def measure(build, folder, objects, originals, follows):
    with Scale(build, folder, objects, originals) as scale:
        return (scale.run_follower() if follows else scale.run_all()) + f"\n{objects:,} objects on {scale.machine()}.\n"
