"""The parts about KMIP objects beside the rest of the product: PKCS#11 programs, `craton key`, and the latest release."""
import functools
import os
import shutil
import signal
import subprocess

import imitations
from clusters import must, run, write
from part_outages import add_key
from part_trail import check_export, check_life
from ttlv import (DEACTIVATED, ITEM_NOT_FOUND, PASSWORD, PERMISSION_DENIED, TEXT, act, aes_attributes, attribute, create, must_equal, must_refuse,
                  named, register_key, register_secret, revoke)
from world import BUILD, Clients, passed

MODULE = f"{BUILD}/libcraton-pkcs11.so"
SENSITIVE, NOT_EXTRACTABLE = 0x16, 0x17  # Result Reasons of KMIP 1.4
LATEST_RELEASE = "0.6.0"
UPGRADE_CLIENTS = imitations.PgTde, imitations.LibmongocryptOpaque, imitations.MongoDbDelegated  # for keys, Secret Data and encryption


def run_tool(world, *words, is_logged_in=True, **how):
    return world.run("pkcs11-tool", "--module", MODULE, *(["--login", "--pin", "env:CRATON_PIN"] if is_logged_in else []), *words, **how)


def read_with_tool(world, label, **how):
    path = f"{world.folder}/{label}.value"
    said = run_tool(world, "--read-object", "--type", "secrkey", "--label", label, "--output-file", path, **how)
    if not os.path.exists(path):
        return said
    with open(path, "rb") as file:
        return file.read()


def check_other_objects(world, server):
    path = f"{world.folder}/planted"
    write(path, "p" * 32)
    world.admin("slot", "set", "craton", "--require-login", "no")
    run_tool(world, "--keygen", "--key-type", "AES:32", "--label", "shared", "--id", "01", "--private", "--extractable")
    run_tool(world, "--write-object", path, "--type", "data", "--label", "shared", "--private")
    run_tool(world, "--write-object", path, "--type", "data", "--label", "shared", is_logged_in=False)
    run_tool(world, "--write-object", path, "--type", "secrkey", "--key-type", "AES:32", "--label", "shared", "--id", "02", is_logged_in=False)
    with server.connect() as kmip:
        must_equal((kmip.locate(), kmip.locate(named("shared"))), ([], []), "Locate beside other objects")
        uid, value = add_key(server, "shared")
        must_equal((kmip.locate(), kmip.locate(named("shared")), kmip.get(uid)), ([uid], [uid], value), "Locate and Get")
        kmip.call(act("Destroy", uid))
    must_equal(run_tool(world, "--list-objects").count("shared"), 4, "pkcs11-tool's objects after Destroy")
    passed("pkcs11-tool's keys and data with the same label, private or public, stay invisible and untouched")
    for kind, more in (("secrkey", ["--id", "01"]), ("secrkey", ["--id", "02"]), ("data", []), ("data", [])):
        run_tool(world, "--delete-object", "--type", kind, "--label", "shared", *more)


def check_keytool(world, server):
    with server.connect() as kmip:
        for _ in range(3):
            kmip.call(create(aes_attributes()))
            kmip.call(register_key(os.urandom(32), aes_attributes(), named("Symmetric Key")))
    add_key(server, "for-java")
    write(f"{world.folder}/java.cfg", f"name = Craton\nlibrary = {MODULE}\nslotListIndex = 0\n")
    listed = world.run("keytool", "-list", "-keystore", "NONE", "-storetype", "PKCS11", "-storepass:env", "CRATON_PIN",
                       "-providerClass", "sun.security.pkcs11.SunPKCS11", "-providerArg", f"{world.folder}/java.cfg")
    must("for-java" in listed, f"keytool does not list the key: {listed}")
    passed("keytool lists a slot with several unnamed keys")


def check_undelete(world, server):
    world.admin("cluster", "set", "keep-destroyed", "1d")
    value = os.urandom(32)
    with server.connect() as kmip:
        for name, item in (("key", register_key(value, aes_attributes(), named("key"))), ("secret", register_secret(value, PASSWORD, named("secret")))):
            uid = kmip.make(item)
            kmip.batch(act("Activate", uid), act("AddAttribute", uid, attribute("x-owner", TEXT, "db")), revoke(uid))
            before = kmip.attributes(uid, "Name", "State", "x-owner", "Initial Date")
            kmip.call(act("Destroy", uid))
            must_refuse([ITEM_NOT_FOUND], kmip.get, uid)
            world.admin("key", "undelete", name)
            must_equal((kmip.locate(named(name)), kmip.get(uid), kmip.attributes(uid, *before)), ([uid], value, before | {"State": DEACTIVATED}), "undeleted")
        passed("`craton key undelete` brings back a key and a secret with their identifiers, states and attributes")

        uid, = kmip.locate(named("key"))
        kmip.call(act("Destroy", uid))
        successor, _ = add_key(server, "key")
        world.admin("key", "undelete", "key", succeeds=False)
        must_equal(kmip.locate(named("key")), [successor], "Locate")
        passed("it does not give a name to a second key")

        world.admin("key", "destroy", "key", "--yes")
        must_refuse([ITEM_NOT_FOUND], kmip.get, successor)
        passed("after `craton key destroy` the key is not found")


def check_closed_keys(world, readable):
    closed = world.add_server(keys="closed")
    with closed.connect() as kmip, closed.connect(2) as older, readable.connect() as other:
        uids = {"created": kmip.make(create(aes_attributes(), named("created"))), "registered": add_key(closed, "registered")[0],
                "prepared": closed.create_key("prepared")}
        for name, uid in uids.items():
            for each in (kmip, other):
                must_refuse([PERMISSION_DENIED, SENSITIVE, NOT_EXTRACTABLE], each.get, uid)
            must_refuse([PERMISSION_DENIED], older.get, uid)
            said = read_with_tool(world, name, succeeds=False)
            must("CKR_ATTRIBUTE_SENSITIVE" in said, f"pkcs11-tool does not call the key sensitive: {said}")
    _, value = add_key(readable, "readable")
    must_equal(read_with_tool(world, "readable"), value, "a readable key in pkcs11-tool")
    for client in (kind(closed) for kind in imitations.ENCRYPTING):
        client.load(client.store())
    passed("closed keys encrypt and decrypt, and neither an instance nor pkcs11-tool gets their value")


def slot(world):
    world.found()
    server = world.add_server()
    for check in (check_other_objects, check_keytool, check_undelete, check_closed_keys):
        check(world, server)


def build_release(version):
    run([os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/build-released"), version])
    return f"{BUILD}/released-{version}/build"


def replace_node(cluster, node, build):
    node.end(signal.SIGTERM)
    node.cratond = f"{build}/cratond"
    node.start()
    cluster.settle()


def open_gate(cluster):
    upgrade = [f"{BUILD}/craton", "-c", f"{cluster.folder}/admin.conf", "cluster", "upgrade"]
    cluster.until("the gate opens", lambda: subprocess.run(upgrade, capture_output=True).returncode == 0)


def exchange_keys(servers, values):
    """Each server adds a key to `values`, and then reads all of them."""
    for server in servers:
        uid, value = add_key(server, f"key-{len(values)}")
        values[uid] = value

    for server in servers:
        with server.connect() as kmip:
            for number, (uid, value) in enumerate(values.items()):
                must_equal(kmip.locate(named(f"key-{number}")), [uid], f"the key that {server.program} finds")
                must_equal(kmip.get(uid), value, f"the key that {server.program} reads")


def check_released_library(world, released):
    """The server prefers the library beside it."""
    mixed = f"{world.folder}/mixed"
    os.mkdir(mixed)
    shutil.copy(f"{BUILD}/craton-kmip", mixed)
    shutil.copy(f"{released}/libcraton-pkcs11.so", mixed)
    check_life(world, world.add_server(build=mixed))
    passed(f"the server works with the library of {LATEST_RELEASE}")


def release(world):
    released = build_release(LATEST_RELEASE)
    cluster = world.found(released)
    old = world.add_server(build=released)
    servers, values = [old, world.add_server()], {}
    exchange_keys(servers, values)

    clients = Clients([kind(old) for kind in UPGRADE_CLIENTS])
    with old.connect() as lasting:
        def work_through(*event):
            clients.work_through(functools.partial(*event))
            exchange_keys(servers, values)
            must_equal({uid: lasting.get(uid) for uid in values}, values, "the keys on a connection from before the upgrade")

        for build in (BUILD, released, BUILD):
            for node in cluster.nodes:
                work_through(replace_node, cluster, node, build)
        passed(f"the clients of a server of {LATEST_RELEASE} see no error while the nodes are upgraded, go back and are upgraded again")

        work_through(open_gate, cluster)
        passed("they see none while the gate opens, and a server of this build shares its keys with that one at each step")

    for build in (BUILD, released):
        old.stop()
        old.program = f"{build}/craton-kmip"
        old.start()
        clients.end_all(clients.begin_all(clients.take_turn))
        clients.end_all(clients.begin_all(clients.load_all))
    passed(f"the server is upgraded and goes back, and the clients find the keys of all their {sum(clients.rounds.values())} turns")

    check_released_library(world, released)
    check_export(world, BUILD, released)
    passed("both releases verify each other's exports with the names of KMIP clients")
