"""The parts for `craton-kmip import` from an imitation of odd servers."""
import hashlib
import json
import os
import signal
import ssl
import subprocess
import threading

import ttlv
from clusters import PATIENCE_SECONDS, must, read, run, write
from odd_server import OddServer, encode_key
from ttlv import DATE, ENUMERATION, INTEGER, TEXT, attribute, must_equal, named
from world import passed

OBJECT_ALREADY_EXISTS, NOT_EXTRACTABLE, DESTROYED = 0x18, 0x17, 5
VALUE = bytes(range(32))


class Importer:
    """Runs the command for `server`, with the client's `files` of the source at `port`."""

    def __init__(self, server, port, files):
        self.server, self.trust = server, ["--authority", files.ca]
        self.words = [server.program, "import", "-c", server.path("kmip.conf"), "--from", f"127.0.0.1:{port}",
                      "--certificate", files.certificate, "--key", files.key]

    def run(self, *words, status=0, says=""):
        done = subprocess.run([*self.words, *self.trust, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        self.text = done.stdout + done.stderr
        must(done.returncode == status and says in self.text, f"import {words}: status {done.returncode}, not {status} with {says!r}:\n{self.text}")
        must("\x1b" not in self.text, "the output has a control character")
        return done.stdout

    def outcomes(self, *words, **expected):
        self.report = json.loads(self.run("--json", *words, **expected))
        return {each["unique_id"]: each["outcome"] for each in self.report["objects"]}

    def command(self, *words):
        return run([self.server.program, *words, "-c", self.server.path("kmip.conf")])


def start_odd_source(world, **how):
    server = world.add_server(**how)
    source = OddServer(server.files.ca, server.path("server.key"), server.files.certificate)
    return source, Importer(server, source.port, server.files)


def add_odd_objects(source):
    source.add("1", encode_key(VALUE), named("master"), attribute("x-shy", TEXT, "a"), attribute("y-owner", TEXT, "b"))
    source.add("2", encode_key(VALUE[:16]), named("retired"), attribute("Colour\x1b", TEXT, "red"), attribute("Initial Date", DATE, 1000),
               state=ttlv.COMPROMISED)
    source.add("a b\x1b", encode_key(VALUE[:5]), attribute("Deactivation Date", DATE, 0), attribute("Cryptographic Length", INTEGER, 256),
               attribute("Sensitive", ttlv.BOOLEAN, 1))
    source.add("4", None, state=DESTROYED)
    source.add("5", encode_key(VALUE), state=ttlv.PRE_ACTIVE)


def check_odd_objects(source, importer, kmip):
    add_odd_objects(source)
    expected = dict.fromkeys(source.objects, "created") | {"4": "destroyed"}
    must_equal(importer.outcomes("--dry-run"), expected, "the dry run")
    must_equal(kmip.locate(), [], "the slot after a dry run")

    planned = importer.report["objects"]
    importer.outcomes(says='is kept as "x-Deactivation Date"')
    must_equal(importer.report["objects"], planned, "the import after its dry run")

    must_equal([kmip.get(uid) for uid in ("1", "2", "a b\x1b")], [VALUE, VALUE[:16], VALUE[:5]], "the values")
    must_equal(kmip.locate(named("master")), ["1"], "the search by name")
    for uid, attributes in {"1": {"State": ttlv.ACTIVE, "x-shy": "a", "y-owner": "b"}, "a b\x1b": {"State": ttlv.ACTIVE},
                            "2": {"State": ttlv.COMPROMISED, "Name": "retired", "x-Colour\x1b": "red", "Initial Date": 1000}}.items():
        must_equal(kmip.attributes(uid, *attributes), attributes, f"the attributes of {uid!r}")

    print(importer.run(says="0 created, 4 present, 1 destroyed"))
    must_equal(set(source.operations), {"DiscoverVersions", "Locate", "GetAttributes", "GetAttributeList", "Get"}, "the requests to the source")
    passed("odd objects are copied once, as the dry run has announced")


def check_losses(source, importer, kmip):
    kmip.make(ttlv.register_key(VALUE[:16], named("ours")))
    source.objects.clear()
    source.add("1", encode_key(VALUE[::-1]))
    source.add("2", None, state=DESTROYED)
    source.add("locked", None)
    source.add("x" * 256, encode_key(VALUE))
    source.add("split", ttlv.field("ObjectType", ENUMERATION, 5))
    source.add("large", encode_key(VALUE), attribute("x-large", TEXT, "x" * 40000))
    source.add("namesake", encode_key(VALUE), named("ours"))

    must_equal(list(importer.outcomes(status=1).values()), ["conflict"] * 2 + ["failed"] * 3 + ["incomplete"] * 2, "the outcomes")
    must_equal([kmip.get(uid) for uid in ("1", "large", "namesake")], [VALUE] * 3, "the values")
    print(importer.run(status=1))
    importer.run("large", status=1, says='"x-large" is missing')
    importer.run("unknown", status=1, says="no such object")

    source.objects["stateless"] = encode_key(VALUE), ()
    importer.run("stateless", status=1, says="gives no State")
    passed("each loss is named, and fails the command")


def check_names(source, importer, kmip):
    source.objects.clear()
    source.add("revoked", encode_key(VALUE), named("rotated"), state=ttlv.DEACTIVATED)
    source.add("current", encode_key(VALUE[::-1]), named("rotated"))
    source.add("twice", encode_key(VALUE), named("first"), named("second", 1))
    for words in (["--dry-run"], []):
        outcomes = importer.outcomes(*words, status=1, says='finds the object "revoked" instead')
        must_equal(outcomes, {"revoked": "created", "current": "incomplete", "twice": "incomplete"}, "the outcomes")
    must_equal([kmip.attributes(uid, "x-Name")["x-Name"] for uid in ("current", "twice")], ["rotated", "second"], "the lost names")

    # The manual's steps for giving the name to the other key.
    importer.command("revoke", "current", "--yes")
    for uid in ("revoked", "current"):
        importer.command("destroy", uid, "--yes")
    importer.run("--yes", "current", "revoked", status=1, says='finds the object "current" instead')
    must_equal([kmip.get(uid) for uid in kmip.locate(named("rotated"))], [VALUE[::-1]], "the key with the repeated name")
    passed("a name that no longer finds its object fails the command")


def check_destroyed(source, importer, kmip):
    source.objects.clear()
    for uid in ("gone", "kept"):
        source.add(uid, encode_key(VALUE), state=ttlv.PRE_ACTIVE)
    importer.run()
    kmip.call(ttlv.act("Destroy", "gone"))

    for words in ([], ["--skip-destroyed"]):
        must_equal(importer.outcomes(*words), {"gone": "skipped", "kept": "present"}, "the outcomes")
    ttlv.must_refuse([ttlv.ITEM_NOT_FOUND], kmip.get, "gone")
    must_equal(importer.outcomes("--yes", says="still at the source: gone"), {"gone": "created", "kept": "present"}, "the outcomes")
    must_equal([each["was_destroyed"] for each in importer.report["objects"]], [True, False], "the marks")
    passed("an object that was destroyed here is named, and comes back only with --yes")


def check_short_list(source, importer):
    source.objects.clear()
    importer.run(status=1)
    importer.run("--count", "0")
    for number in range(4):
        source.add(f"key-{number}", encode_key(VALUE))

    source.obeys_offset = False
    importer.run(status=1, says="lists 3 objects, but may have more")
    importer.run("--count", "4", status=1, says="--count is 4")
    source.cap = 10
    importer.run("--count", "4", says="1 created, 3 present")
    source.obeys_offset = True

    source.edit_reply = lambda _operation, _payload, reply: reply.replace(b"key-0", b"key-1")
    importer.run("key-0", status=1, says='the reply is about the object "key-1"')
    source.edit_reply = lambda _operation, _payload, reply: reply
    passed("a list that may be cut short does not pass for the whole")


def check_trust(source, importer):
    files, trust = importer.server.files, importer.trust
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(read(files.ca))).hexdigest()
    importer.trust, source.operations = [], []
    importer.run(status=2, says="must be verified")
    importer.run("--authority", files.certificate, status=1, says=fingerprint)
    importer.run(*trust, "--server-name", "other.invalid", status=1, says="hostname mismatch")
    importer.run("--fingerprint", fingerprint[::-1], status=1, says="another fingerprint")
    must_equal(source.operations, [], "requests to a server that is not verified")

    importer.run("--fingerprint", fingerprint)
    importer.trust = trust
    passed("the source is verified before any request")


def check_closed(world):
    source, importer = start_odd_source(world, keys="closed")
    source.add("closed", encode_key(VALUE))
    importer.run(status=1, says="no client could ever fetch")
    importer.run("--keys", "closed", says="1 created")
    importer.run("--keys", "closed", says="1 present")
    with importer.server.connect() as kmip:
        ttlv.must_refuse([NOT_EXTRACTABLE], kmip.get, "closed")
    passed("a closed server imports only with --keys closed")


def check_groups(importer):
    server = importer.server
    importer.command("init", "--client", "other")
    importer.run(status=2, says="--group")
    for words in (["--dry-run"], []):
        importer.run("--group", "other", "key-0", *words, status=1, says="outside the group")

    context = ttlv.make_tls_context(server.files._replace(certificate=server.path("clients/other.pem"), key=server.path("clients/other.key")))
    with ttlv.Connection(context, server.port) as other:
        ttlv.must_refuse([ttlv.ITEM_NOT_FOUND], other.get, "key-0")
        same, different = (ttlv.must_refuse([OBJECT_ALREADY_EXISTS], other.call, ttlv.act("Import", "key-0", encode_key(value)))
                           for value in (VALUE, VALUE[::-1]))
        must_equal(same, different, "the refusals of another group's identifier")
    passed("the copies belong to one group, and another group cannot compare values with them")


def imports(world):
    world.found()
    source, importer = start_odd_source(world)
    with importer.server.connect() as kmip:
        check_odd_objects(source, importer, kmip)
        check_losses(source, importer, kmip)
        check_names(source, importer, kmip)
        check_destroyed(source, importer, kmip)
    check_short_list(source, importer)
    check_trust(source, importer)
    check_closed(world)


# ---- failures, and changes between two runs

def check_states(source, importer):
    def follow(state, advice, *command):
        source.add("1", encode_key(VALUE), state=state)
        importer.run(status=1, says=advice)
        importer.command(*command)
        importer.run("--yes")

    source.add("1", encode_key(VALUE), state=ttlv.PRE_ACTIVE)
    importer.run()
    follow(ttlv.ACTIVE, "`craton-kmip destroy -c ", "destroy", "1", "--yes")
    follow(ttlv.DEACTIVATED, "`craton-kmip revoke -c ", "revoke", "1", "--yes")
    follow(ttlv.COMPROMISED, "`craton-kmip revoke --compromised -c ", "revoke", "1", "--compromised", "--yes")
    source.add("1", encode_key(VALUE))
    importer.run(status=1, says="active at the source, but compromised in the slot")
    source.objects.clear()
    passed("a changed state is a conflict, which the advised command resolves")


def check_interruptions(world, source, importer):
    is_waiting, answer_all = threading.Event(), source.edit_reply

    def stall(operation, payload, reply):
        if operation != "Get" or payload["UniqueIdentifier"] != "key-5":
            return reply
        is_waiting.set()
        return reply[:20]

    for number in range(10):
        source.add(f"key-{number}", encode_key(VALUE), named(f"name-{number}"))
    source.edit_reply = stall
    with subprocess.Popen(importer.words + importer.trust) as process:
        has_waited = is_waiting.wait(PATIENCE_SECONDS)
        process.kill()
    must(has_waited, "the import has not reached the sixth key")
    importer.run("--timeout", "1s", status=1, says="did not reply in time")

    source.edit_reply = lambda _operation, _payload, reply: reply[:4] + b"\xff\xff\xff\xf8"
    importer.run(status=1, says="larger than 32 MiB")
    source.edit_reply = answer_all
    world.cluster.leader().end(signal.SIGKILL)
    importer.run(says="5 created, 5 present")
    passed("an import that was killed or has timed out is completed by the next one, also without the leader")


def check_old_appliance(world, server):
    certificate, key, password = (f"{world.folder}/{name}" for name in ("old.pem", "old.key", "password"))
    run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=appliance", "-out", certificate, "-keyout", key])
    source = OddServer(certificate, key, server.files.certificate)
    source.context.maximum_version = ssl.TLSVersion.TLSv1_2
    source.context.set_ciphers("AES128-SHA:@SECLEVEL=0")
    source.minor, source.keeps_connection, source.password = 0, False, "pass word"
    source.add("old", encode_key(VALUE))

    importer = Importer(server, source.port, server.files._replace(ca=certificate))
    importer.run(status=1, says="--server-name")
    importer.trust += ["--server-name", "appliance"]
    importer.run(status=1, says="wrong password")
    must_equal(len(source.operations), 1, "requests with a refused credential")

    write(password, "\ufeffpass word\r\n")
    os.chmod(password, 0o600)
    importer.trust += ["--username", "user", "--password-file", password]
    must_equal((importer.outcomes(), importer.report["kmip_version"]), ({"old": "created"}, "1.0"), "the import")

    source.context.minimum_version = source.context.maximum_version = ssl.TLSVersion.TLSv1
    importer.run(status=1, says="--old-tls")
    importer.run("--old-tls", says="1 present")
    passed("a source with KMIP 1.0, RSA and CBC, a password, another name, and one request on each connection")


def import_faults(world):
    world.found()
    source, importer = start_odd_source(world)
    check_states(source, importer)
    check_old_appliance(world, importer.server)
    check_interruptions(world, source, importer)
    check_groups(importer)
