"""The parts about groups of clients, and about the operator's commands for objects."""
import os
import re

import ttlv
from clusters import must, read, read_json, run, write
from ttlv import ITEM_NOT_FOUND, PASSWORD, act, must_equal, must_refuse, named, register_key, register_secret
from world import BUILD, passed


class Operator:
    """Runs this build's commands on the settings of one server, without a terminal."""

    def __init__(self, server):
        self.server, self.program = server, [f"{BUILD}/craton-kmip", "-c", server.path("kmip.conf")]

    def run(self, *words, expected="", succeeds=True):
        output = run([*self.program, *words], succeeds, start_new_session=True)
        must(expected in output, f"{words} does not print {expected!r}: {output}")
        return output

    def fail(self, *words, expected):
        return self.run(*words, expected=expected, succeeds=False)

    def json(self, *words):
        return read_json([*self.program, "--json", *words])

    def column(self, name, *words):
        return [each[name] for each in self.json("list", *words)["objects"]]

    def connect(self, client):
        files = ttlv.TlsFiles(*map(self.server.path, ("server.pem", f"clients/{client}.pem", f"clients/{client}.key")))
        return ttlv.Connection(ttlv.make_tls_context(files), self.server.port)


def check_separation(operator, db, web):
    """Returns the identifiers of two keys with the same name."""
    item = register_key(os.urandom(32), named("main"))
    of_db, of_web = db.make(item), web.make(item)
    must_equal((db.locate(named("main")), web.locate()), ([of_db], [of_web]), "the keys that each group finds")

    unknown = must_refuse([ITEM_NOT_FOUND], web.get, "0" * 32)
    for operation in ("Get", "Destroy"):
        must_equal(must_refuse([ITEM_NOT_FOUND], web.call, act(operation, of_db)), unknown, f"the refusal of {operation}")
    must_equal(operator.column("unique_id", "--group", "web"), [of_web], "the objects of one group")
    passed("two groups use the same name, and another group's key looks like an unknown one")
    return of_db, of_web


def check_states(operator, db, of_db, of_web):
    output = operator.fail("destroy", "main", "--yes", expected="give the identifier")
    must(of_db in output and of_web in output, f"the candidates are missing: {output}")
    operator.fail("revoke", of_db, expected="pre-active")
    operator.fail("revoke", "", expected="no KMIP object")

    db.call(act("Activate", of_db))
    db.make(register_secret(b"secret", PASSWORD, named(of_db)))
    operator.fail("revoke", of_db, expected="--by-id")
    advice = re.search("`(.*)`", operator.fail("destroy", "--by-id", of_db, "--yes", expected="is active"))[1]
    run(["sh", "-c", f"{BUILD}/{advice} --yes"])
    must_equal(operator.json("revoke", "--by-id", of_db), {"unique_id": of_db, "state": "deactivated", "changed": False}, "a second revoke")

    operator.fail("revoke", of_web, "--compromised", expected="cannot be undone")
    operator.run("revoke", of_web, "--compromised", "--yes", expected="is now compromised")
    operator.fail("destroy", of_web, expected="--yes")
    operator.fail("destroy", of_web, "--json", expected="--yes")
    must_equal(operator.column("state", "--group", "web"), ["compromised"], "the state before the confirmation")
    operator.run("destroy", of_web, "--yes")
    must_equal(operator.column("state", "--group", "web"), [], "the objects after destroy")
    passed("revoke and destroy refuse an ambiguous name and need a confirmation, and destroy needs a revocation")


def check_assignment(world, operator, db, web):
    operator.fail("create", "open", expected="--group")
    settings = read(operator.server.path("kmip.conf"))
    write(operator.server.path("kmip.conf"), settings.replace("groups = yes", "groups = no"))
    operator.run("create", "line\n\x1b[2J")
    write(operator.server.path("kmip.conf"), settings)
    shared, = operator.column("unique_id", "--ungrouped")
    must_equal(db.get(shared), web.get(shared), "a key without a group")
    print(operator.run("list", expected="line\\x0a\\x1b[2J\nwarning: every client"))

    for words in (["create", "typo"], ["assign", shared], ["list"]):
        operator.fail(*words, "--group", "wbe", expected="no client of this server")
    operator.fail("assign", "--ungrouped", "--group", "web", expected="group db will lose access")

    operator.run("create", "first", "--group", "web")
    world.admin("slot", "set", "1", "--max-bytes", "1")
    operator.fail("create", "more", "--group", "web", expected="full")
    for expected in ([shared], []):
        must_equal(operator.json("assign", "--ungrouped", "--group", "web", "--yes")["assigned"], expected, "the assigned objects")
    must_refuse([ITEM_NOT_FOUND], db.get, shared)
    operator.run("revoke", shared, "--yes")
    passed("assign guards against a mistyped group, works in a full slot, and applies to open connections")

    operator.fail("assign", "--from-group", "db", "--group", "web", "--yes", expected="another object with this name")
    must_equal(operator.column("name", "--group", "db"), ["first"], "the objects that could not move")
    passed("a conflict of names leaves only that object behind")

    operator.run("assign", shared, "--group", "remote", "--force", "--yes")
    operator.fail("assign", shared, "--group", "db", expected="group remote will lose access")
    passed("assign asks before it takes an object from the clients of another server")


def paste_certificate(server, file_name, common_name):
    certificate = server.path(f"clients/{file_name}.pem")
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={common_name}",
         "-keyout", server.path(f"clients/{file_name}.key"), "-out", certificate])
    write(server.path("clients.pem"), read(server.path("clients.pem")) + read(certificate))


def check_unchosen_groups(operator):
    """A script appends a replica's certificate to the file."""
    server = operator.server
    paste_certificate(server, "pasted", "pasted")

    server.stop()
    server.start()
    with operator.connect("pasted") as pasted:
        must_equal(pasted.locate(named("first")), [], "the keys of other groups")
    for line in ('client has no chosen group client="pasted"', 'search matches only other groups client="pasted"'):
        must(line in server.log(), f"the log lacks {line!r}: {server.log()}")

    operator.run("client", "add", "pasted", "--group", "db", expected='joins the existing group "db"')
    with operator.connect("pasted") as pasted:
        must_equal(len(pasted.locate(named("first"))), 1, "the keys of its chosen group")
    passed("a client whose group was not chosen is reported, and so is its empty search")


def check_pasted_namesake(operator):
    """A second appliance has the Common Name of the first."""
    server = operator.server
    paste_certificate(server, "twin", "pasted")
    with operator.connect("twin") as twin:
        must_equal(len(twin.locate(named("first"))), 1, "the keys of its namesake")
    must('pasted certificate shares keys client="pasted"' in server.log(), f"the log lacks the warning: {server.log()}")

    operator.run("client", "add", "twin", "--certificate", server.path("clients/twin.pem"), "--group", "twin")
    with operator.connect("twin") as twin:
        must_equal(twin.locate(named("first")), [], "the keys after the advised separation")
    passed("a pasted certificate that shares keys by its name is reported, and can be separated")


def groups(world):
    world.found()
    operator = Operator(world.add_server())
    must_equal(operator.json("create", "first")["group"], "db", "the group of a key on a server with one group")
    operator.run("client", "add", "web")

    with operator.connect("db") as db, operator.connect("web") as web:
        check_states(operator, db, *check_separation(operator, db, web))
        check_assignment(world, operator, db, web)
    check_unchosen_groups(operator)
    check_pasted_namesake(operator)
