"""The parts for `craton-kmip import` from real servers: PyKMIP's, and another craton-kmip."""
import os
import sys

import ttlv
from part_import import VALUE, Importer
from ttlv import TEXT, attribute, must_equal, named
from world import World, passed

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/benchmarks"))

KEY_COMPROMISE = 2
DERIVED = {"Fresh", "Always Sensitive", "Never Extractable"}


def fill_with_states(kmip):
    """Returns the states by identifier."""
    uids = [kmip.make(ttlv.create(ttlv.aes_attributes(), named(f"key-{number}"), attribute("Object Group", TEXT, "g"))) for number in range(4)]
    for uid in uids[1:]:
        kmip.call(ttlv.act("Activate", uid))
    kmip.call(ttlv.revoke(uids[2], message="retired"))
    kmip.call(ttlv.revoke(uids[3], KEY_COMPROMISE))
    return dict(zip(uids, (ttlv.PRE_ACTIVE, ttlv.ACTIVE, ttlv.DEACTIVATED, ttlv.COMPROMISED)))


def compare_objects(theirs, ours, uids):
    for uid in uids:
        names = sorted(set(theirs.call(ttlv.act("GetAttributeList", uid)).all("AttributeName")) - DERIVED)
        for item in (ttlv.act("Get", uid), ttlv.get_attributes(uid, *names)):
            copy, original = (repr(kmip.call(item)).replace("AttributeIndex=0, ", "") for kmip in (ours, theirs))  # 0 is the default
            must_equal(copy, original, f"the reply to {item[0]} of {uid}")


def move_from_pykmip(source, server):
    # Only this part needs the clients' packages.
    import pykmip_client
    from real_clients import Barbican, Libmongocrypt

    barbican = Barbican(source)
    secrets, field = barbican.store() + barbican.store_other_kinds(), Libmongocrypt(source).store()
    # Barbican passes on any length that its user states.
    secrets += [(kind, barbican.put(kind, value, "rsa", 4096), value) for kind, _, value in secrets if kind in ("private", "public")]
    importer = Importer(server, source.port, source.files)
    with ttlv.Connection(server.context, source.port) as theirs, server.connect() as ours:
        states = fill_with_states(theirs)
        mask = attribute("Cryptographic Usage Mask", ttlv.INTEGER, 3)
        rsa = attribute("Cryptographic Algorithm", ttlv.ENUMERATION, 4) + attribute("Cryptographic Length", ttlv.INTEGER, 1024)
        theirs.call(("CreateKeyPair", ttlv.structure("CommonTemplateAttribute", rsa, mask, named("pair"))))
        plain = theirs.locate()
        twice = theirs.make(ttlv.create(ttlv.aes_attributes(), named("one", 0), named("two", 1)))

        print(importer.run(*plain, says=f"{len(plain)} created"))
        importer.run(status=1, says=f"0 created, {len(plain)} present, 1 incomplete")
        compare_objects(theirs, ours, plain)
        must_equal({uid: ours.attributes(uid, "State")["State"] for uid in states}, states, "the states")
    passed("the objects of PyKMIP's server are copied once, and both servers give the same replies")

    def open_copies():
        Barbican(server).load(secrets)
        Libmongocrypt(server).load(field)
        pykmip_client.write_settings(server)
        with pykmip_client.connect(server) as client:
            for uid in (*plain, twice):
                must_equal(client.get_attributes(uid)[0], uid, "the identifier that PyKMIP's client reads")
    return open_copies


def import_pykmip(world):
    from kmip_servers import PyKmipServer
    world.found()
    server = world.add_server()
    source = PyKmipServer(f"{world.folder}/pykmip", server)
    source.path, source.context = server.path, server.context
    source.start()
    try:
        open_copies = move_from_pykmip(source, server)
    finally:
        source.kill()

    open_copies()
    world.save_backup()
    world.restore_backup()
    open_copies()
    passed("Barbican and libmongocrypt open what they have stored there, also after a restore")


def move_from_craton(old, server):
    old.found()
    source = old.add_server()
    importer = Importer(server, source.port, source.files)
    with source.connect() as theirs, server.connect() as ours:
        fill_with_states(theirs)
        theirs.make(ttlv.register_secret(VALUE, ttlv.SEED, attribute("x-a", TEXT, "b"), attribute("x-a", TEXT, "c")))
        importer.run()
        compare_objects(theirs, ours, theirs.locate())
        passed("the objects of another craton-kmip arrive with all their attributes")

        closed = theirs.make(ttlv.create(ttlv.aes_attributes(), attribute("Sensitive", ttlv.BOOLEAN, 1)))
        must_equal(importer.outcomes(status=1)[closed], "failed", "a closed key")
    passed("a closed key stays")


def import_craton(world):
    world.found()
    old = World(f"{world.folder}/old")
    os.mkdir(old.folder)
    try:
        move_from_craton(old, world.add_server())
    finally:
        old.close()
