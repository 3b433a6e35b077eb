"""The parts in which the cluster refuses the server. It must close the connection, log the cause, and serve again when that is gone."""
import os
import shutil
import signal
import ssl
import subprocess

from ceph_gateway import CephGateway
from clusters import PATIENCE_SECONDS, must, read, run, until, write
from part_outages import IMPATIENT, add_key, await_isolation, begin_request, check_waiting, end_request, kill_nodes, start_nodes
from servers import ACTIVATE, Server
from tls_errors import suppress_tls_errors
from ttlv import Refused, act, aes_attributes, create, locate, must_equal, named, read_material
from world import BUILD, LoopbackCluster, begin, passed

PATIENT = "\n[recovery]\nwait = 1h\n"  # a call stays inside the library while no member accepts it


def is_closed(kmip):
    """Waits for the reply to the connection's request, or for its end."""
    with kmip, suppress_tls_errors(ssl.SSLEOFError):
        return kmip.socket.recv(1) == b""
    return True


class Database:
    """A server that is the only client of the slot `db`, and has one key."""

    def __init__(self, world, settings=""):
        self.world, self.folder = world, f"{world.folder}/db"
        self.conf = f"{self.folder}/craton.conf"
        world.admin("slot", "create", "--label", "db", "--allow", "none")
        self.issue_files()
        write(self.conf, read(self.conf) + settings)

        self.server = Server(f"{world.folder}/server", BUILD, self.conf, world.cluster.environment["CRATON_PIN"])
        world.servers.append(self.server)
        self.uid, self.value = add_key(self.server.start(), "master")

    def issue_files(self, *options):
        self.world.admin("client", "add", "db", "--slot", "db", "--output", self.folder, "--force", *options)

    def set_access(self, *options):
        self.world.admin("slot", "access", "db", *options)

    def restart(self):
        self.server.kill()
        self.server.start()

    def is_get_closed(self):
        return is_closed(begin_request(self.server, act("Get", self.uid)))

    def check_refused(self, cause):
        before = len(self.server.log())
        items = act("Get", self.uid), locate(), locate(named("master")), locate(named("unknown")), act("Destroy", self.uid)
        for item, kmip in [(item, begin_request(self.server, item)) for item in items]:
            must(is_closed(kmip), f"{item[0]} has a reply, although: {cause}")

        # The log takes one such line in a second.
        until(f"the log has '{cause}'", lambda: cause in self.server.log()[before:] or not self.is_get_closed())
        log = self.server.log()[before:]
        must(cause in log and "majority" not in log, f"the log has another cause than '{cause}': {log}")

    def check_command(self, cause):
        said = run([self.server.program, "create", "new", "-c", self.server.path("kmip.conf")], succeeds=False)
        must(cause in said and "majority" not in said, f"`create` prints another cause than '{cause}': {said}")

    def check_served(self):
        with self.server.connect() as kmip:
            must_equal((kmip.get(self.uid), kmip.locate()), (self.value, [self.uid]), "the keys")

    def check_episode(self, cause, repair):
        self.check_refused(cause)
        self.check_command(cause)
        self.restart()
        self.check_refused(cause)
        repair()
        self.check_served()

    def check_failed_start(self, status, cause):
        """A client waits at the socket, which stays open as systemd's does."""
        server = self.server
        server.kill()
        client = begin(self.is_get_closed)
        until("the client waits", server.count_connections)
        done = subprocess.run([*ACTIVATE, server.program, "-c", server.path("kmip.conf")], stdin=server.listener, capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS)
        must(done.returncode == status and cause in done.stderr, f"status {done.returncode}: {done.stderr}")
        must(client.result(), "a server that cannot start has replied")


def refusal(world):
    world.found()
    database = Database(world)
    database.set_access("--allow", "none")
    database.check_episode("client:db is not on its access list", lambda: database.set_access("--add", "client:db"))
    passed("a server that is taken off the slot closes its connections until it is admitted again")


# ---- the slot and its PIN

def check_lowered_rights(database):
    database.set_access("--add", "client:db=use")
    with database.server.connect() as kmip:
        must_equal(kmip.locate(), [database.uid], "Locate")
        error = begin(kmip.call, create(aes_attributes())).exception()
        must(isinstance(error, Refused) and "rights" in str(error), f"Create: {error}")
        error = begin(kmip.get, database.uid).exception()
        must(isinstance(error, Refused) and "rights" in str(error), f"Get: {error}")
    until("the log has the cause", lambda: "allow no reading" in database.server.log())
    database.set_access("--add", "client:db=all")
    database.check_served()
    passed("with lowered rights, the list is complete, and a change and a fetch are refused")


def check_pins(world, database):
    path = database.server.path("pin")
    world.admin("slot", "pin", "db", "--reset", environment={"CRATON_NEW_PIN": "another-pin"})
    must(database.is_get_closed(), "Get has a reply, although the PIN is wrong")  # after the wait for a new PIN file
    for _ in range(3):  # more requests than the wrong PINs that lock a client out
        database.check_refused("the PIN is wrong")
    os.remove(path)
    database.check_refused(f"{path}:")
    write(path, "another-pin\n")
    database.check_served()
    passed("with a changed or missing PIN, connections are closed until the file has the right one")

    write(path, "wrong-pin\n")
    database.check_failed_start(78, "the PIN is wrong")
    until("the PIN is locked", lambda: "locked" in world.run(f"{BUILD}/craton", "key", "list", "-c", database.conf, succeeds=False,
                                                             environment={"CRATON_PIN": os.urandom(6).hex()}))
    write(path, "another-pin\n")
    kmip = begin_request(database.server.start(), act("Get", database.uid))
    must_equal(read_material(end_request(kmip)), database.value, "Get")
    passed("a request outlasts the lockout of the PIN")


def check_outdated_member(world, database):
    left, *others = world.cluster.nodes
    database.server.kill()
    database.set_access("--allow", "none")
    world.cluster.settle()
    left.end(signal.SIGKILL)
    database.set_access("--add", "client:db")
    kill_nodes(others)
    left.start()
    await_isolation(world.cluster, left)

    kmip = begin_request(database.server.start(), act("Get", database.uid))
    check_waiting({"Get": kmip})
    start_nodes(others)
    must_equal(read_material(end_request(kmip)), database.value, "Get")
    passed("a request waits while only a member that is out of date refuses the server")


def check_closed_sessions(world, database):
    with database.server.connect() as kmip:
        kmip.get(database.uid)
        before = len(database.server.log())
        kill_nodes(world.cluster.nodes)
        kmip.begin(act("Get", database.uid))
        until("the request waits", lambda: "request waits for the cluster" in database.server.log()[before:])
        start_nodes(world.cluster.nodes)
        must_equal(read_material(kmip.end()[0]), database.value, "Get")
    passed("a request outlasts an outage in which the library closes its sessions")


def refused_slot(world):
    world.found()
    database = Database(world, IMPATIENT + "mode = basic\n")
    check_lowered_rights(database)

    world.admin("cluster", "set", "keep-destroyed", "1h")
    world.admin("slot", "remove", "db", "--yes")
    database.check_episode("the slot does not exist", lambda: world.admin("slot", "undelete", "db"))
    passed("without the slot, connections are closed until it is undeleted")

    check_pins(world, database)
    check_outdated_member(world, database)
    check_closed_sessions(world, database)


# ---- certificates

def check_expired_server(database):
    cause = "has expired"
    database.issue_files("--lifetime", "3s")
    until("the certificate has expired", database.is_get_closed)
    database.check_refused(f"{cause}; if `date` is right here, have an administrator repeat its `craton client add` with --force, "
                           f"and run `craton client install FILE.tar --replace --folder {database.folder}`")
    database.check_command(cause)
    shutil.copytree(database.folder, f"{database.folder}.expired")
    database.issue_files()
    database.check_served()

    shutil.copytree(f"{database.folder}.expired", database.folder, dirs_exist_ok=True)
    database.check_failed_start(1, cause)
    database.issue_files()
    database.server.start()
    passed("with an expired certificate, connections are closed until it is renewed")


def check_other_authority(world, database):
    other = LoopbackCluster(3, f"{world.folder}/other", BUILD, None)
    kept = read(database.conf)
    files = read(f"{other.folder}/craton.conf").split("[tls]")[1].split("\n[")[0]
    write(f"{other.folder}/mixed.conf", kept.replace(kept.split("[tls]")[1].split("\n[")[0], files))

    path = database.server.path("kmip.conf")
    settings = read(path)
    write(path, settings.replace(database.conf, f"{other.folder}/mixed.conf"))
    database.restart()
    database.check_refused("[tls] authority must be the same")
    write(path, settings)
    database.restart()
    passed("with the files of another cluster, connections are closed")


def check_expired_nodes(world, database):
    world.admin("certificate", "renew", "--lifetime", "12s", environment={"CRATON_AUTHORITY": f"{world.cluster.folder}/authority"})
    until("the nodes' certificates have expired", lambda: run([f"{BUILD}/craton", "doctor", "-c", database.conf], succeeds=None),
          lambda said: said.count("certificate has expired") >= len(world.cluster.nodes), pause_seconds=1)
    database.restart()  # its open connections outlast the certificates
    database.check_refused("is not accepted: certificate has expired")
    database.check_command("is not accepted: certificate has expired")
    passed("when the nodes' certificates have expired, connections are closed")


def refused_certificate(world):
    world.found()
    database = Database(world, PATIENT)
    world.admin("client", "remove", "db", "--yes", "--force")
    database.check_episode("is revoked", database.issue_files)
    passed("with a revoked certificate, connections are closed even while the library waits")

    check_expired_server(database)
    check_other_authority(world, database)
    check_expired_nodes(world, database)


# ---- libkmip

def refused_ceph(world):
    world.found()
    database = Database(world)
    ceph = CephGateway(database.server)
    try:
        ceph.start()
        stored = ceph.store()
        error = begin(ceph.upload, "unknown", b"data").exception()
        must("NoSuchKey" in str(error), f"Ceph's upload with an unknown key: {error!r}")

        database.set_access("--allow", "none")
        for call, *arguments in (ceph.load, stored), (ceph.upload, "master", b"data"):
            error = begin(call, *arguments).exception()
            must("InvalidArgument</Code><Message>Failed to retrieve the actual key" in str(error), f"Ceph's {call.__name__}: {error!r}")
        until("libkmip reports a failure", lambda: "kmip process failed" in ceph.log())
        passed("libkmip reports the closed connection as a failure, which Ceph does not take for a missing key")

        database.set_access("--add", "client:db")
        ceph.restart_gateway()
        ceph.load(stored)
        passed("after the repair and a restart of its gateway, Ceph reads its object")
    finally:
        ceph.close()
