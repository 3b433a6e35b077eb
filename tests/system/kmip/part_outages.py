"""The parts in which the server has no current view of the cluster. It must then never say "not found", and never end a list."""
import os
import select
import signal

from clusters import Trouble, until, write
from ttlv import ITEM_NOT_FOUND, INVALID_FIELD, act, aes_attributes, locate, must_equal, must_refuse, named, read_material, register_key, request
from world import begin, passed

# The library gives up soon, so that the server's own waiting is tested.
IMPATIENT = "\n[timeouts]\nconnect = 500ms\ncommand = 1s\n[recovery]\ninterval = 200ms\n"
WATCH_SECONDS = 4  # how long a request is watched that must get no reply; the library gives up several times in that span
UNKNOWN_ID = "0123456789abcdef" * 2


def add_key(server, name):
    value = os.urandom(32)
    with server.connect() as kmip:
        return kmip.make(register_key(value, aes_attributes(), named(name))), value


def begin_request(server, item):
    kmip = server.connect(0)
    kmip.begin(item)
    return kmip


def end_request(kmip):
    with kmip:
        return kmip.end()[0]


def has_reply(kmip):
    return bool(select.select([kmip.socket], [], [], 0)[0])


def check_waiting(requests):
    select.select([kmip.socket for kmip in requests.values()], [], [], WATCH_SECONDS)
    for what, kmip in requests.items():
        if has_reply(kmip):
            raise Trouble(f"no current view, but a reply to {what}: {end_request(kmip)}")


def check_outage(world, server, known, recover, new={}):
    """`known` and `new` have the identifier and value for each name. The member that is left has not seen the new keys."""
    name, (uid, value) = next(iter(known.items()))
    waiting = {"an unknown name": locate(named("unknown")), "an unknown id": act("Get", UNKNOWN_ID), "a list": locate(),
               "an empty list": locate(aes_attributes(128)), "the end of a list": locate(maximum=16, offset=len(known))}
    for each, (new_uid, _) in new.items():
        waiting |= {each: locate(named(each)), new_uid: act("Get", new_uid)}
    waiting = {what: begin_request(server, item) for what, item in waiting.items()}
    with server.connect(0) as kmip:
        must_equal((kmip.locate(named(name), maximum=16), kmip.get(uid)), ([uid], value), "Locate and Get of a known key")
    check_waiting(waiting)
    recover()
    must_refuse([ITEM_NOT_FOUND], end_request, waiting.pop("an unknown id"))
    for new_uid, new_value in new.values():
        must_equal(read_material(end_request(waiting.pop(new_uid))), new_value, "Get of a new key")
    must_equal({what: end_request(kmip).all("UniqueIdentifier") for what, kmip in waiting.items()},
               {"an unknown name": [], "a list": [pair[0] for pair in (known | new).values()], "an empty list": [],
                "the end of a list": [pair[0] for pair in new.values()]} | {each: [pair[0]] for each, pair in new.items()}, "the replies after the outage")
    world.cluster.settle()


def await_isolation(cluster, node):
    cluster.until(f"node {node.name} is out of contact", lambda: node.status().get("in_contact") is False)


def signal_nodes(nodes, number):
    for node in nodes:
        node.signal(number)


def kill_nodes(nodes):
    for node in nodes:
        node.end(signal.SIGKILL)


def start_nodes(nodes):
    for node in nodes:
        node.start()


def minority(world):
    cluster = world.found()
    server, (left, *others) = world.add_server(settings=IMPATIENT), cluster.nodes
    known = {"known": add_key(server, "known")}

    kill_nodes(others)
    await_isolation(cluster, left)
    check_outage(world, server, known, lambda: start_nodes(others))
    passed("with two nodes killed, known keys are served, and all else waits for the majority")

    signal_nodes(others, signal.SIGSTOP)
    await_isolation(cluster, left)
    check_outage(world, server, known, lambda: signal_nodes(others, signal.SIGCONT))
    passed("with two nodes stopped, the same")

    # An instance that has seen a change takes no answer from a member that lacks it. Even an idle one can see it, when its library probes a lost member.
    server.kill()
    left.end(signal.SIGKILL)
    new = {"new": add_key(world.add_server(), "new")}
    kill_nodes(others)
    left.start()
    await_isolation(cluster, left)
    check_outage(world, server.start(), known, lambda: start_nodes(others), new)
    passed("through a member that is out of date, a key that it lacks is waited for")

    kill_nodes(others)
    await_isolation(cluster, left)
    server.kill()
    check_outage(world, server.start(), known | new, lambda: start_nodes(others))
    passed("a server that starts without a majority serves known keys")


def check_start_without_cluster(world, server):
    uid, value = add_key(server, "early")
    server.kill()
    kill_nodes(world.cluster.nodes)
    server.start()
    waiting = {"Locate": begin_request(server, locate(named("early"))), "Get": begin_request(server, act("Get", uid)),
               "Register": begin_request(server, register_key(value, aes_attributes(), named("patient")))}
    check_waiting(waiting)
    start_nodes(world.cluster.nodes)
    must_equal((end_request(waiting["Locate"]).all("UniqueIdentifier"), read_material(end_request(waiting["Get"]))), ([uid], value), "Locate and Get")
    made = end_request(waiting["Register"])["UniqueIdentifier"]
    with server.connect() as kmip:
        must_equal(kmip.locate(named("patient")), [made], "Locate")
    world.cluster.settle()
    passed("a server that starts while the cluster is down answers when it is back")


def check_lost_reply(server, other):
    item = register_key(os.urandom(32), aes_attributes(), named("repeated"))
    with server.connect() as lost, other.connect() as kmip:
        lost.socket.sendall(request(4, [item]))
        first = until("the key exists", lambda: kmip.locate(named("repeated")))
        server.kill()
    for each in (server.start(), other):
        with each.connect() as kmip:
            must_equal([kmip.make(item)], first, "the repeated Register")
            must_refuse([INVALID_FIELD], kmip.call, register_key(os.urandom(32), aes_attributes(), named("repeated")))
            must_equal(kmip.locate(named("repeated")), first, "Locate")
    passed("a Register that is repeated after a lost reply makes no second key, and one with another value is refused")


def check_register_in_doubt(world, server):
    """The leader has the change in its log, and cannot commit it before the library gives up."""
    cluster = world.cluster
    with server.connect() as kmip:
        before, leader = kmip.locate(), cluster.leader()
        followers = [node for node in cluster.nodes if node is not leader]
        signal_nodes(followers, signal.SIGSTOP)
        waiting = begin_request(server, register_key(os.urandom(32), aes_attributes()))
        check_waiting({"Register": waiting})
        signal_nodes(followers, signal.SIGCONT)
        made = end_request(waiting)["UniqueIdentifier"]
        cluster.settle()
        must_equal(kmip.locate(), [*before, made], "the keys")
    passed("a Register without a name that meets an outage makes one key")


def check_older_backup(world, server):
    """The server has seen changes that the backup lacks."""
    kept, kept_value = add_key(server, "kept")
    world.save_backup()
    with server.connect() as kmip:
        lost, lost_value = add_key(server, "later")
        must_equal([kmip.get(kept), kmip.get(lost)], [kept_value, lost_value], "Get")
        kmip.call(act("Destroy", kept))
        must_refuse([ITEM_NOT_FOUND], kmip.get, kept)
        world.restore_backup()
        new, new_value = add_key(server, "later")
        must_refuse([ITEM_NOT_FOUND], kmip.get, lost)
        must_equal([kmip.get(kept), kmip.get(new), kmip.locate(named("later"))], [kept_value, new_value, [new]], "the keys after the restore")
    passed("after the restore of an older backup, an open connection sees that backup's keys")


def restarts(world):
    world.found()
    server = world.add_server(settings=IMPATIENT)
    check_start_without_cluster(world, server)
    check_lost_reply(server, world.add_server())
    check_register_in_doubt(world, server)
    check_older_backup(world, server)


def check_ended_logins(world, server, uid, value):
    def end_logins():
        for _ in range(20):
            world.admin("slot", "logout", "craton")

    def read_key(ending):
        with server.connect(0) as kmip:
            while not ending.done():
                must_equal((kmip.locate(), kmip.locate(named("key")), kmip.get(uid)), ([uid], [uid], value), "Locate and Get")
    ending = begin(end_logins)
    for each in [begin(read_key, ending) for _ in range(3)] + [ending]:
        each.result()
    passed("no Locate is empty while the slot's logins are ended 20 times")


def check_changed_pin(world, server, uid):
    world.admin("slot", "pin", "craton", "--reset", environment={"CRATON_NEW_PIN": "another-pin"})
    waiting = [begin_request(server, locate(named("key"))) for _ in range(12)]  # more than the wrong PINs that lock a client out
    until("the log has the refusal", lambda: "the PIN is wrong" in server.log())

    write(server.path("pin"), "another-pin\n")
    for kmip in waiting:
        must_equal(end_request(kmip).all("UniqueIdentifier"), [uid], "Locate")
    passed("after a change of the PIN, requests wait until the file has the new one")


def logins(world):
    world.found()
    server = world.add_server(settings=IMPATIENT)
    uid, value = add_key(server, "key")
    check_ended_logins(world, server, uid, value)
    check_changed_pin(world, server, uid)
