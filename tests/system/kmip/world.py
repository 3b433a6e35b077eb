"""What a part of tests/system/kmip/run works with: three real nodes, instances of craton-kmip, and clients under load."""
import concurrent.futures
import os
import random
import shutil
import signal
import sys
import threading
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../fault"))
from cluster import QUICK, Cluster  # noqa: E402
from clusters import BUILD, must, read, run, until, write  # noqa: E402
from servers import Server  # noqa: E402

BEGAN = time.monotonic()


def passed(what):
    print(f"ok: {what} ({time.monotonic() - BEGAN:.0f} s)", flush=True)


class LoopbackCluster(Cluster):
    """It keeps the state with which `craton dev` has founded it."""

    def make(self, count, _module):
        self.create("--nodes", count, "--transport", "tls")
        self.names, self.reservations = list("abc"), self.reserve_ports()
        for name in self.names:
            write(f"{self.folder}/{name}/admin.conf", QUICK + self.members(name))
        self.write_members(self.names)


class World:
    def __init__(self, folder):
        self.folder, self.cluster, self.servers = folder, None, []

    def found(self, build=BUILD):
        self.cluster = LoopbackCluster(3, f"{self.folder}/cluster", build, None)
        for node in self.cluster.nodes:
            node.start()
        self.cluster.settle()
        return self.cluster

    def add_server(self, conf="craton.conf", *, keys="readable", settings="", build=BUILD):
        """`conf` is a file in the cluster's folder, to which `settings` are added."""
        path = f"{self.cluster.folder}/{conf}.{len(self.servers)}"
        write(path, read(f"{self.cluster.folder}/{conf}") + settings)
        self.servers.append(Server(f"{self.folder}/server-{len(self.servers)}", build, path, self.cluster.environment["CRATON_PIN"], keys))
        return self.servers[-1].start()

    def run(self, *command, environment={}, **how):
        """A program with the variables of an application."""
        return run(command, env=os.environ | self.cluster.environment | environment, **how)

    def admin(self, *words, **how):
        return self.run(f"{BUILD}/craton", "-c", f"{self.cluster.folder}/admin.conf", *words, **how)

    def save_backup(self):
        self.admin("backup", "save", f"{self.folder}/backup")

    def restore_backup(self, during_outage=lambda: None):
        """All disks are lost. Node a goes on alone."""
        backup, first = f"{self.folder}/backup", self.cluster.nodes[0]
        for node in self.cluster.nodes:
            node.end(signal.SIGKILL)
            shutil.rmtree(node.path("state"))
        result = during_outage()
        run(first.command("restore", backup, "--yes"))
        first.start()
        self.cluster.until("the restored node serves", lambda: self.cluster.serves(first))
        return result

    def stop_servers(self):
        for server in self.servers:
            server.stop()

    def print_logs(self):
        for server in self.servers:
            print(f"---- {server.folder}\n{server.log()[-1500:]}")
        for node in self.cluster.nodes if self.cluster else ():
            print(f"---- node {node.name}: {node.last_words()}")

    def close(self):
        for server in self.servers:
            server.kill()
        for node in self.cluster.nodes if self.cluster else ():
            node.signal(signal.SIGKILL)
            if node.process:
                node.process.wait()


def begin(call, *arguments):
    """A future. Its thread does not keep a test that has failed from ending."""
    future = concurrent.futures.Future()

    def work():
        try:
            future.set_result(call(*arguments))
        except BaseException as error:
            future.set_exception(error)
    threading.Thread(target=work, daemon=True).start()
    return future


class Clients:
    """Clients with the methods of imitations.py, and all that they have stored. Any error of one of them fails the test."""

    def __init__(self, clients):
        self.stored = {client: [] for client in clients}
        self.rounds = dict.fromkeys(clients, 0)

    def take_turn(self, client):
        self.stored[client].append(client.store())
        client.load(random.choice(self.stored[client]))
        self.rounds[client] += 1

    def begin_all(self, work):
        return {client: begin(work, client) for client in self.stored}

    def end_all(self, futures):
        for client, future in futures.items():
            if future.exception():
                print(f"the client {type(client).__name__} has seen an error")
            future.result()

    def load_all(self, client):
        for each in self.stored[client]:
            client.load(each)

    def work_through(self, event):
        """The event comes while all clients work. Each then begins two more turns, and no more: the slot must stay small for those that list it."""
        has_happened, before = threading.Event(), sum(self.rounds.values())

        def work(client):
            while not has_happened.is_set():
                self.take_turn(client)
            for _ in range(2):
                self.take_turn(client)
        futures = self.begin_all(work)
        try:
            until("the clients work", lambda: sum(self.rounds.values()) >= before + len(futures) or any(each.done() for each in futures.values()),
                  pause_seconds=0.01)
            event()
        finally:
            has_happened.set()
        self.end_all(futures)

    def check_failures(self, world, server):
        self.kill_nodes(world.cluster)
        self.kill_server(server)
        world.save_backup()
        self.end_all(world.restore_backup(lambda: self.begin_all(self.load_all)))
        self.end_all(self.begin_all(self.take_turn))
        passed("clients that ask while all disks are lost wait for the restore, find all their keys, and make new ones")
        turns = ", ".join(f"{type(client).__name__} {count}" for client, count in self.rounds.items())
        print(f"no error in these turns: {turns}")

    def kill_nodes(self, cluster):
        leader = cluster.leader()
        for node in sorted(cluster.nodes, key=lambda node: node is not leader):
            self.work_through(lambda: node.end(signal.SIGKILL))
            self.work_through(node.start)
            cluster.settle()
        passed("no client sees an error while each node is killed and started, the leader first")

    def kill_server(self, server):
        """Between the clients' requests: no server can save a connection that dies with it, and Ceph would use its idle one again."""
        until("the clients have closed their connections", lambda: server.count_connections() == 0)
        server.kill()
        futures = self.begin_all(lambda client: client.load(self.stored[client][0]))
        until("all clients wait at the socket", lambda: server.count_connections() >= len(futures) or any(each.done() for each in futures.values()))
        must(not any(each.done() and not each.exception() for each in futures.values()), "a client has its key without the server")
        server.start()
        self.end_all(futures)
        self.end_all(self.begin_all(self.take_turn))
        passed("clients that connect while the killed server is dead see no error")
