"""An application beside one of two sites, with a witness at a third place, and 40 ms between any two of them."""
import configparser
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import tables
from layers import PATIENCE_SECONDS, Layers, until
from relay import Relay, Site

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/fault"))
import isolation  # noqa: E402
from clusters import Trouble, read, read_json, request, write  # noqa: E402

ROUND_TRIP_SECONDS = 0.040
LAYOUTS = {"2+witness": 1, "2+2+witness": 2}    # members at each site
HTTP_PORT = 9741        # of the first node
STARTS = 5
NEW_PROCESSES = 20
CREATIONS = 10
IDLE_APPLICATIONS, IDLE_CALLS = 5, 20


class Layout:
    """A running cluster. `near` is the leader's site, `far` the other one with members."""

    def __init__(self, layers: Layers, members_per_site: int) -> None:
        self.layers, self.cluster = layers, layers.cluster(f"sites-{members_per_site}")
        self.cluster.create("--nodes", 2 * members_per_site, "--witness", "--transport", "tls")
        settings = configparser.ConfigParser()
        settings.read(f"{self.cluster.folder}/dev.conf")
        nodes = {section.split()[1]: settings[section] for section in settings.sections() if section.startswith("node ")}
        self.near, self.far, self.third = sites = Site(), Site(), Site()
        self.sites = {name: sites[number // members_per_site] for number, name in enumerate(nodes)}
        self.members = [name for name, node in nodes.items() if not node.getboolean("witness")]
        self.relay = Relay(ROUND_TRIP_SECONDS)
        self.processes: list[subprocess.Popen] = []
        for name, node in nodes.items():
            for site in set(sites) - {self.sites[name]}:
                self.relay.link(site, self.sites[name], int(node["peer_port"]))
                self.relay.link(site, self.sites[name], int(node["client_port"]))

    def start(self) -> None:
        for name in self.members:
            self.start_node(name)
        self.find_leader()
        self.start_node(list(self.sites)[-1])
        self.find_leader()

    def start_node(self, name: str) -> None:
        folder = f"{self.cluster.folder}/{name}"
        write(f"{folder}/cratond.conf", read(f"{folder}/cratond.conf") + f"\n[http]\nlisten = {self.get_http_address(name)}\n")
        with self.sites[name].enter(), open(f"{folder}/log", "ab") as log:
            self.processes.append(subprocess.Popen([self.layers.product + "/cratond", "-c", f"{folder}/cratond.conf"], stdout=log, stderr=log))

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def get_http_address(self, name: str) -> str:
        return f"127.0.0.1:{HTTP_PORT + list(self.sites).index(name)}"

    def find_leader(self) -> None:
        """Waits until all started nodes are in contact with a leader that is a member, and names its site `near`."""
        def read_roles() -> dict[str, str]:
            nodes = read_json([self.layers.product + "/craton", "-c", conf, "status", "--json"], succeeds=None)["members"]
            return {node["name"]: node["role"] for node in nodes if node.get("in_contact") and (node["state"] == "serving" or node["name"] not in self.members)}

        def is_settled(roles: dict[str, str]) -> bool:
            return len(roles) == len(names) and "leader" in map(roles.get, self.members)
        conf, names = f"{self.cluster.folder}/sockets.conf", list(self.sites)[:len(self.processes)]
        write(conf, "[members]\nlearn = no\n" + "".join(f"[member {name}]\naddress = unix:{self.cluster.folder}/{name}/socket\n" for name in names))
        roles = until("the nodes follow a member", read_roles, is_settled, limit_seconds=PATIENCE_SECONDS)
        if any(role == "leader" and self.sites[name] is self.far for name, role in roles.items()):
            self.near, self.far = self.far, self.near

    def make_environment(self, first: Site) -> dict[str, str]:
        """For an application whose craton.conf begins with the members of this site."""
        head, *sections = re.split(r"(?m)^(?=\[member )", read(f"{self.cluster.folder}/craton.conf"))
        sections.sort(key=lambda text: self.sites[text[len("[member "):text.index("]")]] is not first)
        path = f"{self.cluster.folder}/first-{first.namespace}.conf"
        write(path, head + "".join(sections))
        return os.environ | self.cluster.read_environment() | {"CRATON_CONF": path}

    def count_signatures(self, name: str) -> int:
        with self.sites[name].enter():
            metrics = request(self.get_http_address(name), "/metrics")[1]
        return sum(map(int, re.findall(r'(?m)^craton_requests_total\{kind="sign",.*\} (\d+)$', metrics)))

    def run(self, site: Site, command: list[str], data: bytes = b"") -> bytes:
        with site.enter():
            return subprocess.run(command, env=self.make_environment(self.far), input=data, stdout=subprocess.PIPE, check=True).stdout

    @contextlib.contextmanager
    def start_application(self, site: Site, what: str, first: Site) -> Iterator[Callable[[], float]]:
        """Gives a function that has it make one call of `bench`, and returns the seconds for that."""
        def call() -> float:
            begin = time.monotonic()
            assert process.stdin and process.stdout
            process.stdin.write(f"{what} 1\n".encode())
            if not process.stdout.readline():
                raise Trouble("a call failed")
            return time.monotonic() - begin
        with site.enter():
            process = subprocess.Popen([self.layers.build + "/scripts/benchmarks/bench", "repeat", what], env=self.make_environment(first), bufsize=0,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        with process:
            yield call

    def count_round_trips(self, measure_seconds: Callable[[], float]) -> float:
        """The time that the delay adds, in round trips."""
        self.relay.round_trip_seconds = 0
        undelayed = measure_seconds()
        self.relay.round_trip_seconds = ROUND_TRIP_SECONDS
        return (measure_seconds() - undelayed) / ROUND_TRIP_SECONDS


def sign_each_second(layout: Layout) -> None:
    with contextlib.ExitStack() as stack:
        calls = [stack.enter_context(layout.start_application(layout.near, "ecdsa", layout.far)) for _ in range(IDLE_APPLICATIONS)]
        for call in calls * IDLE_CALLS:
            time.sleep(max(0, 1 / IDLE_APPLICATIONS - call()))


def sign_in_new_processes(layout: Layout) -> None:
    for _ in range(NEW_PROCESSES):
        with layout.start_application(layout.near, "ecdsa", layout.far) as call:
            call()


def sign_without_pause(layout: Layout) -> None:
    layout.run(layout.near, [layout.layers.build + "/scripts/benchmarks/bench", "ecdsa", "4", "1"])


def measure_near_share(layout: Layout, sign: Callable[[Layout], None]) -> float:
    """In percent of the signatures that the nodes have made, so a hedge counts, too."""
    before = {name: layout.count_signatures(name) for name in layout.members}
    sign(layout)
    counts = {name: layout.count_signatures(name) - before[name] for name in layout.members}
    return 100 * sum(count for name, count in counts.items() if layout.sites[name] is layout.near) / sum(counts.values())


def measure_start(layout: Layout, site: Site, first: Site) -> float:
    def time_first_signature() -> float:
        with layout.start_application(site, "ecdsa", first) as call:
            return call()
    return layout.count_round_trips(lambda: statistics.median(time_first_signature() for _ in range(STARTS)))


def measure_creation(layout: Layout, site: Site, witness_distance: float = 1) -> float:
    """A mean, because a median would hide creations that the library sends to the other site."""
    def time_creation() -> float:
        with layout.start_application(site, "create-aes", site) as call:
            call()
            return statistics.mean(call() for _ in range(CREATIONS))
    layout.third.distance = witness_distance
    round_trips = layout.count_round_trips(time_creation)
    layout.third.distance = 1
    return round_trips


def measure_unwrap(layout: Layout, site: Site, silent: Site) -> float:
    """The seconds that silence adds to the slowest command. The first one starts as the silence does."""
    def time_unwrap() -> float:
        begin = time.monotonic()
        layout.run(site, [craton, "key", "unwrap", "master"], wrapped)
        return time.monotonic() - begin
    craton = layout.layers.product + "/craton"
    wrapped = layout.run(layout.near, [craton, "key", "wrap", "master"], b"a password")
    usual = statistics.median(time_unwrap() for _ in range(3))
    silent.is_silent = True
    longest = max(time_unwrap() for _ in range(3))
    silent.is_silent = False
    return longest - usual


# the title, the unit, the measurement
ROWS: list[tuple[str, str, Callable[[Layout], float]]] = [
    ("signatures made at the application's site: one a second", " %", lambda layout: measure_near_share(layout, sign_each_second)),
    ("the same, the first of each process", " %", lambda layout: measure_near_share(layout, sign_in_new_processes)),
    ("the same, 4 threads without pause", " %", lambda layout: measure_near_share(layout, sign_without_pause)),
    ("round trips to a new process's first signature: near members first", "", lambda layout: measure_start(layout, layout.near, layout.near)),
    ("the same, far members first", "", lambda layout: measure_start(layout, layout.near, layout.far)),
    ("the same, and the leader at the far site", "", lambda layout: measure_start(layout, layout.far, layout.near)),
    ("round trips to create a key: at the leader's site", "", lambda layout: measure_creation(layout, layout.near)),
    ("the same, at the other site", "", lambda layout: measure_creation(layout, layout.far)),
    ("at the leader's site, with the witness three times as far", "", lambda layout: measure_creation(layout, layout.near, 3)),
    ("`craton key unwrap`: longer while the far site is silent", " s", lambda layout: measure_unwrap(layout, layout.near, layout.far)),
    ("the same, if that site had the leader", " s", lambda layout: measure_unwrap(layout, layout.far, layout.near)),
]


def measure_layout(layers: Layers, members_per_site: int, rounds: int) -> dict[str, float]:
    def measure_round() -> dict[str, float]:
        figures = {}
        for title, _, measure in ROWS:
            layout.find_leader()
            figures[title] = measure(layout)
        return figures
    layout = Layout(layers, members_per_site)
    try:
        layout.start()
        layout.run(layout.near, [layers.product + "/craton", "key", "create", "master"])
        with layout.start_application(layout.near, "ecdsa", layout.near) as call:    # which makes the key for all
            call()
        return tables.medians([measure_round() for _ in range(rounds)])
    finally:
        layout.stop()


def sites(layers: Layers, rounds: int) -> str:
    def measure_apart(why_not: str | None) -> int:
        if why_not:
            print(f"bench: sites needs namespaces: {why_not}", file=sys.stderr)
            return 1
        write(path, json.dumps([measure_layout(layers, count, rounds) for count in LAYOUTS.values()]))
        return 0
    path = layers.path("sites.json")
    if (child := os.fork()) == 0:   # after run_apart a process can start no other
        os._exit(isolation.run_apart(measure_apart))
    if os.waitpid(child, 0)[1] != 0:
        raise SystemExit("bench: sites: the measurement failed")
    columns = json.loads(read(path))
    return tables.table(["40 ms between the sites", *LAYOUTS], [[title, *(f"{column[title]:.1f}{unit}" for column in columns)] for title, unit, _ in ROWS])
