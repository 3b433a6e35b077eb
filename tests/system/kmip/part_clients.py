"""The parts that take real and imitated clients through failures."""
import os

import imitations
import real_clients
from ceph_gateway import CephGateway
from clusters import must
from ttlv import (ENUMERATION, INTEGER, ITEM_NOT_FOUND, RESPONSE_TOO_LARGE, SECRET_DATA, TEXT, Refused, act, aes_attributes, attribute, create, get_attributes,
                  locate, must_equal, must_refuse, named, of_type, register_key)
from world import Clients, passed


def real(world):
    world.found()
    server = world.add_server()
    barbican = real_clients.Barbican(server)
    secrets = barbican.store_other_kinds() + barbican.generate_pair(1024) + barbican.generate_pair(2048)
    barbican.load(secrets)

    ceph = CephGateway(server)
    try:
        ceph.start()
        Clients([real_clients.PyKmip(server), real_clients.Libmongocrypt(server), barbican, ceph]).check_failures(world, server)
    finally:
        ceph.close()

    barbican.load(secrets)
    for _, metadata, _ in secrets:
        barbican.plugin.delete_secret(metadata)
    passed("Barbican's key pairs, certificate and opaque secret survive all that")


def check_filters(server):
    with server.connect(0) as kmip:
        uid = kmip.make(create(aes_attributes(), named("filtered"), attribute("x-kind", TEXT, "one")))
        must_equal(kmip.locate(named("filtered"), aes_attributes(), attribute("x-kind", TEXT, "one")), [uid], "Locate")
        for wrong in (of_type(SECRET_DATA), attribute("State", ENUMERATION, 2), attribute("Cryptographic Length", INTEGER, 128), named("other"),
                      attribute("x-kind", TEXT, "two"), attribute("x-kind", INTEGER, 1), attribute("x-absent", TEXT, "one"), imitations.in_group("none")):
            must_equal(kmip.locate(named("filtered"), wrong), [], f"Locate with {wrong}")
        try:  # as an older ScyllaDB misspells it
            must_equal(kmip.locate(attribute("CryptographicLength", INTEGER, 256)), [], "Locate with an unknown attribute")
        except Refused as refusal:
            must(refusal.reason != ITEM_NOT_FOUND, refusal)
    passed("Locate ignores no filter")


def check_connection(server):
    with server.connect() as kmip:
        uid = kmip.make(register_key(os.urandom(32), aes_attributes(), named("kept")))
        for minor in (0, 4, 1, 3, 2):
            must_refuse([ITEM_NOT_FOUND], kmip.call, act("Get", "unknown"), minor)
            must_equal(kmip.call(locate(named("kept")), minor).all("UniqueIdentifier"), [uid], "Locate")
        kmip.habits = {"size_max": 256}
        must_refuse([RESPONSE_TOO_LARGE], kmip.call, get_attributes(uid))
        kmip.habits = {}
        kmip.get(uid)
        session = kmip.socket.session
    passed("one connection lasts through refusals, and gets each reply in the version of its request")
    must(not session or not session.has_ticket, "the server offers to resume a session")
    passed("the server offers no resumption")


def imitated(world):
    world.found()
    server = world.add_server()
    check_filters(server)
    check_connection(server)
    clients = [kind(server) for kind in imitations.READING + imitations.ENCRYPTING]
    for client in clients:
        stored = client.store()
        client.load(stored)
        if isinstance(client, imitations.OpenBao):
            client.compare_with_openssl(stored)
        passed(f"an imitation of {type(client).__name__}")
    Clients(clients).check_failures(world, server)
