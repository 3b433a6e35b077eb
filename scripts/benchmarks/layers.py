"""What is measured beside each other: SoftHSM in the application's process, behind p11-kit's remoting, and behind the nodes of clusters. All of it
is started when it is first asked for, and ended and removed at the end."""
import contextlib
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/support"))
from clusters import DevCluster, Trouble, read_json, run, until  # noqa: E402

PIN, SO_PIN, LABEL = "12345678", "87654321", "bench"
TICKS = os.sysconf("SC_CLK_TCK")
PATIENCE_SECONDS = 60
IN_PROCESS = ("softhsm", "memory", "bare-hsm")


def find_module(*patterns):
    found = [path for pattern in patterns for path in glob.glob(pattern)]
    if not found:
        raise SystemExit(f"bench: there is no {patterns[0]}: scripts/install-dependencies")
    return found[0]


def processor_us(pids):
    """What these processes and their children that have ended used of the processors, and the kernel's part of it."""
    total = system = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            times = [int(word) for word in file.read().rpartition(")")[2].split()[11:15]]
        total, system = total + sum(times), system + times[1] + times[3]
    return total * 1e6 / TICKS, system * 1e6 / TICKS


def has_children(pid):
    """A child that has ended counts until its parent has waited for it."""
    for path in glob.glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path, encoding="utf-8", errors="replace") as file:
            if int(file.read().rpartition(")")[2].split()[1]) == pid:
                return True
    return False


def read_stolen_ticks():
    """The ticks of all processors that a virtual machine's host has given to others, and all ticks."""
    with open("/proc/stat", encoding="utf-8") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    return ticks[7], sum(ticks)


def resident_bytes(pid):
    with open(f"/proc/{pid}/statm", encoding="utf-8") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def pin_processes(pids, processors):
    for thread in (int(name) for pid in pids for name in os.listdir(f"/proc/{pid}/task")):
        with contextlib.suppress(ProcessLookupError):   # it has just ended
            os.sched_setaffinity(thread, processors)


class Layers:
    def __init__(self, build, product=None):
        """The bench's own programs come from `build`, the product from there or from another build."""
        self.product = product or build
        self.build, self.server, self.environments, self.clusters, self.filled = build, None, {}, [], set()
        self.pictures = {}   # the charts of the measured figures, by their file names in docs/pictures
        self.token = None    # its name and version, if it is not SoftHSM
        self.shim = build + "/tests/fault/fault-token.so"
        self.softhsm = find_module("/usr/lib/softhsm/libsofthsm2.so", "/usr/lib/*/softhsm/libsofthsm2.so")

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix="bench-")
        self.memory = tempfile.mkdtemp(prefix="bench-", dir="/dev/shm")
        return self

    def __exit__(self, _kind, error, _traceback):
        if self.server:
            self.server.terminate()
            self.server.wait()
        for name in self.clusters:
            self.cluster(name).destroy()
        shutil.rmtree(self.folder)
        shutil.rmtree(self.memory)
        if isinstance(error, Trouble):
            raise SystemExit(f"bench: {error}")

    def machine(self):
        with open("/proc/cpuinfo", encoding="utf-8") as file:
            model = next((line.partition(":")[2].strip() for line in file if line.startswith("model name")), os.uname().machine)
        softhsm = subprocess.run(["softhsm2-util", "--version"], stdout=subprocess.PIPE, check=True, text=True).stdout.strip()
        return f"{os.cpu_count()} processors ({model}) with Linux {os.uname().release.partition('-')[0]} and {self.token or 'SoftHSM ' + softhsm}"

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def craton(self, *words):
        return run([self.product + "/craton", *words])

    def read_json(self, *words):
        return read_json([self.product + "/craton", *words, "--json"])

    # ---- clusters

    def cluster(self, name):
        return DevCluster(self.path(name), self.product)

    def start(self, name, nodes, *options, environment=None):
        """Also one that is there and was stopped."""
        if name not in self.clusters:
            self.clusters.append(name)
        self.cluster(name).dev("start", *(["--nodes", nodes] if nodes else []), *options, env=environment)

    def stop(self, name):
        self.cluster(name).dev("stop")

    def destroy(self, name):
        self.cluster(name).dev("destroy")
        self.clusters.remove(name)
        self.environments.pop(name, None)

    def pids(self, layer):
        """Of the processes that serve this layer."""
        if layer == "p11-kit":
            return [self.server.pid]
        if layer in IN_PROCESS:
            return []
        return [node["pid"] for node in self.nodes(layer)]

    def nodes(self, name):
        return self.cluster(name).list_nodes()

    def cluster_environment(self, name):
        if name not in self.clusters:
            nodes, transport = {"one": (1, "unix"), "three": (3, "unix"), "three-tls": (3, "tls"), "hsm": (1, "unix")}[name]
            self.start(name, nodes, "--transport", transport, *(["--module", self.shim] if name == "hsm" else []))
        return self.cluster(name).read_environment()

    def tls_environment(self):
        """The cluster "one" again, for a client that comes over TLS."""
        environment = dict(self.environment("one"))
        self.cluster("one").dev("client", "tls")
        return environment | {"CRATON_CONF": self.path("one", "certificates", "client-tls.conf")}

    # ---- SoftHSM

    def make_token(self, folder):
        configuration = os.path.join(folder, "softhsm2.conf")
        os.mkdir(os.path.join(folder, "tokens"))
        with open(configuration, "w", encoding="utf-8") as file:
            file.write(f"directories.tokendir = {folder}/tokens\nobjectstore.backend = file\nlog.level = ERROR\n")
        subprocess.run(["softhsm2-util", "--module", self.softhsm, "--init-token", "--free", "--label", LABEL, "--pin", PIN, "--so-pin", SO_PIN],
                       env=os.environ | {"SOFTHSM2_CONF": configuration}, stdout=subprocess.DEVNULL, check=True)
        return {"SOFTHSM2_CONF": configuration, "CRATON_MODULE": self.softhsm, "CRATON_PIN": PIN, "CRATON_SLOT_LABEL": LABEL}

    # ---- a slow token: "hsm" is a node in front of it, "bare-hsm" the same token in the application's process

    def make_bare_hsm(self):
        os.mkdir(self.path("bare-hsm"))
        return self.make_token(self.path("bare-hsm")) | {"CRATON_MODULE": self.shim}

    def set_hsm(self, settings):
        """Gives both tokens these settings of tests/fault/token/faults.h."""
        for layer, folder in (("hsm", self.path("hsm", "a")), ("bare-hsm", self.path("bare-hsm"))):
            self.environment(layer)
            with open(os.path.join(folder, "shim.conf"), "w", encoding="utf-8") as file:
                file.write(settings)

    def start_p11_kit(self):
        """p11-kit's server on the token of the layer "softhsm"."""
        client, socket = find_module("/usr/lib/*/pkcs11/p11-kit-client.so"), self.path("p11-kit.sock")
        self.server = subprocess.Popen(["p11-kit", "server", "--foreground", "--provider", self.softhsm, "--name", socket, "pkcs11:token=" + LABEL],
                                       env=os.environ | self.environment("softhsm"), stdout=subprocess.DEVNULL)
        until("p11-kit server listens or ends", lambda: os.path.exists(socket) or self.server.poll() is not None, limit_seconds=PATIENCE_SECONDS)
        if not os.path.exists(socket):
            raise SystemExit("bench: p11-kit server does not start")
        return {"P11_KIT_SERVER_ADDRESS": "unix:path=" + socket, "CRATON_MODULE": client, "CRATON_PIN": PIN, "CRATON_SLOT_LABEL": LABEL}

    # ---- measuring

    def environment(self, layer):
        if layer not in self.environments:
            make = {"softhsm": lambda: self.make_token(self.folder), "memory": lambda: self.make_token(self.memory),
                    "bare-hsm": self.make_bare_hsm, "p11-kit": self.start_p11_kit, "one-tls": self.tls_environment}
            self.environments[layer] = make.get(layer, lambda: self.cluster_environment(layer))()
        return self.environments[layer]

    @contextlib.contextmanager
    def one_processor(self, layer):
        """Runs the layer's processes and all measurements on one processor. Waking an idle one takes a time that varies more than most costs."""
        self.environment(layer)
        pids, allowed = [os.getpid(), *self.pids(layer)], os.sched_getaffinity(0)
        pin_processes(pids, {min(allowed)})
        try:
            yield
        finally:
            pin_processes(pids, allowed)

    def run(self, layer, *words, conf=None):
        """The numbers that `bench WORDS` prints, by name."""
        environment = os.environ | (self.environment(layer) if layer else {}) | ({"CRATON_CONF": conf} if conf else {})
        line = subprocess.run([self.build + "/scripts/benchmarks/bench", *map(str, words)], env=environment, stdout=subprocess.PIPE, check=True, text=True).stdout
        if layer == "p11-kit":
            # The server starts a child for each client. The child's processor time counts for the server only once the server has waited for it.
            until("p11-kit server has no child", lambda: not has_children(self.server.pid), limit_seconds=PATIENCE_SECONDS)
        pairs = dict(pair.split("=", 1) for pair in line.split())
        return {name: float(value) for name, value in pairs.items() if name != "what"}

    def fill(self, name, objects):
        """Data objects in a cluster of one node, which is stopped for it; how many seconds the node then took to start."""
        if name not in self.clusters:
            self.start(name, 1, "--transport", "unix")
        if name not in self.filled:
            self.run(name, "fill", 1)     # the one that the others are copies of
            self.filled.add(name)
        self.stop(name)
        subprocess.run([self.build + "/scripts/benchmarks/craton-objects", self.path(name, "a", "cratond.conf"), str(objects)], check=True)
        start = time.monotonic()
        self.start(name, None)
        return time.monotonic() - start

    def run_cpu(self, layer, *words):
        """The same; cpu_us is of all processes that take part, daemons_us and daemons_system_us of those that serve the layer."""
        self.environment(layer)
        pids = self.pids(layer)
        before = processor_us(pids)
        result = self.run(layer, *words)
        all_us, system_us = ((now - then) / result["calls"] for now, then in zip(processor_us(pids), before))
        return result | {"cpu_us": result["cpu_us"] + all_us, "daemons_us": all_us, "daemons_system_us": system_us}
