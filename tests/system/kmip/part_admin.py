"""The parts about a server's own files: `init`, `renew`, `client`, cipher suites and expiry."""
import contextlib
import datetime
import filecmp
import json
import os
import re
import shlex
import shutil
import socket
import ssl
import subprocess

import ttlv
from clusters import PATIENCE_SECONDS, Trouble, must, read, run, until, write
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tls_errors import suppress_tls_errors
from ttlv import aes_attributes, create, must_equal
from world import BUILD, begin, passed

PROGRAM = f"{BUILD}/craton-kmip"
DAY = 86400
LEGACY_SUITES = ("AES128-SHA", "AES128-SHA256", "AES256-SHA256", "AES256-GCM-SHA384", "ECDHE-RSA-AES128-SHA256", "ECDHE-RSA-AES256-SHA")


def command(server, *words, status=0):
    done = subprocess.run([PROGRAM, "-c", server.path("kmip.conf"), *words], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    must_equal(done.returncode, status, f"the status of {words}, with {done.stderr}")
    return json.loads(done.stdout) if "--json" in words else done.stdout + done.stderr


def follow_advice(text, start, file=None):
    """Runs the first advised command that begins with `start`."""
    found = re.search(re.escape(start) + "[^`\n]*", text)
    must(found, f"no `{start}` in: {text}")
    program, *words = shlex.split(found[0])
    return run([f"{BUILD}/{program}", *(file if word == "FILE" else word for word in words)])


def list_clients(server):
    return [(each["name"], each["group"]) for each in command(server, "client", "list", "--json")["clients"]]


def load_client(server, stem, trusted="server.pem"):
    return ttlv.make_tls_context(ttlv.TlsFiles(server.path(trusted), server.path(stem + ".pem"), server.path(stem + ".key")))


def find_keys(server, context, connection=None):
    """None if the client is refused."""
    with suppress_tls_errors(), contextlib.suppress(Trouble), connection or ttlv.Connection(context, server.port) as kmip:
        return kmip.locate()
    return None


def make_certificate(server, stem, left_seconds=400 * DAY):
    """Writes STEM.key, STEM.pem and STEM.der."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.timezone.utc)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, stem)])
    draft = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number()).not_valid_before(now - datetime.timedelta(days=9))
    certificate = draft.not_valid_after(now + datetime.timedelta(seconds=left_seconds)).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    for ending, content in (("key", key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())),
                            ("pem", certificate.public_bytes(pem)), ("der", certificate.public_bytes(serialization.Encoding.DER))):
        with open(server.path(f"{stem}.{ending}"), "wb") as file:
            file.write(content)
    return server.path(stem + ".der")


def restart(server):
    server.stop()
    server.start()


def edit_settings(server, pattern, replacement):
    write(server.path("kmip.conf"), re.sub(pattern, replacement, read(server.path("kmip.conf"))))


def check_additions(server, uid):
    command(server, "init", "--client", "replica", "--group", "db")
    write(server.path("clients.pem"), "\ufeff" + read(server.path("clients.pem")).replace("\n", "\r\n"))
    os.chmod(server.path("clients.pem"), 0o640)
    command(server, "client", "add", "nas", "--certificate", make_certificate(server, "box"))
    must_equal(list_clients(server), [("db", "db"), ("replica", "db"), ("nas", "nas")], "the clients")
    must_equal(os.stat(server.path("clients.pem")).st_mode & 0o777, 0o640, "the file's mode")
    must_equal(find_keys(server, load_client(server, "box")), [], "the keys of a new group")

    must("no longer sees" in command(server, "client", "add", "nas", "--group", "db"), "no warning of a move")
    write(server.path("box.both"), read(server.path("box.key")) + read(server.path("box.pem")))
    must("now listed as" in command(server, "client", "add", "array", "--certificate", server.path("box.both")), "no warning of a new name")
    must("PRIVATE" not in read(server.path("clients.pem")), "the list has a client's key")
    must_equal(find_keys(server, load_client(server, "box")), [uid], "the keys after a move and a new name")

    old = load_client(server, "clients/replica")
    said = command(server, "client", "add", "replica", "--renew")
    new = load_client(server, "clients/replica")
    must_equal([find_keys(server, old), find_keys(server, new)], [[uid], [uid]], "the keys during a renewal")
    follow_advice(said, "craton-kmip client remove")
    must_equal([find_keys(server, old), find_keys(server, new)], [None, [uid]], "the keys after a renewal")

    for words in (["../up"], ["db.combined"], ["a\nb"], ["x", "--group", ""], ["x", "--key-type", "dsa"]):
        command(server, "client", "add", *words, status=2)
    command(server, "client", "add", "x", "--certificate", server.path("clients.pem"), status=1)
    command(server, "client", "remove", "db", "--fingerprint", "", status=1)
    passed("clients are added, moved, renamed and renewed")


def check_kept_groups(server, uid):
    must("For a replica" in command(server, "init", "--client", "web"), "no warning of a separate group")
    command(server, "client", "add", "web", "--certificate", server.path("clients/db.pem"), status=1)
    must_equal(find_keys(server, server.context), [uid], "the keys after a mistaken file")

    for group, keys in (("db", [uid]), ("other", [])):
        command(server, "client", "add", "web", "--group", group)
        command(server, "client", "remove", "web")
        command(server, "client", "add", "web", status=1)
        command(server, "client", "add", "web", "--group", group)
        must_equal(find_keys(server, load_client(server, "clients/web")), keys, "the keys after a removal and an addition")
    passed("only --group changes a client's group")


def check_further_groups(server):
    """The key is made while the server has no groups."""
    command(server, "client", "add", "reader", "--group", "shared")
    command(server, "client", "add", "shared", status=1)
    command(server, "client", "add", "shared", "--group", "shared")
    command(server, "client", "remove", "shared")
    command(server, "client", "add", "shared", status=1)

    edit_settings(server, "groups = yes\n", "")
    command(server, "create", "hidden", "--group", "db", status=1)
    command(server, "create", "early")
    for words in (["check"], ["client", "add", "later"], ["init", "--client", "later"]):
        command(server, *words, status=1)

    edit_settings(server, r"\[server\]\n", "[server]\ngroups = yes\n")
    for words in (["check"], ["client", "add", "later"], ["assign", "--from-group", "bd", "--group", "db", "--yes"]):
        command(server, *words, status=1)
    must(not os.path.exists(server.path("clients/later.key")), "a refused client has got a key")

    command(server, "assign", "--ungrouped", "--group", "shared", "--yes")
    command(server, "client", "add", "later")
    must_equal(command(server, "check", "--json"), {"groups": True, "ungrouped": 0}, "the result of check")
    must_equal(find_keys(server, load_client(server, "clients/later")), [], "the keys of a further group")
    passed("a further group is refused until it would see no existing key")


def check_removals(server, uid):
    connection = server.connect()
    must_equal(connection.locate(), [uid], "the keys before the removal")
    for name, _ in list_clients(server):
        command(server, "client", "remove", name)
    must_equal(find_keys(server, None, connection), None, "the keys on a removed client's open connection")

    said = command(server, "init")
    must_equal(list_clients(server), [], "the clients after a repeated init")
    restart(server)
    follow_advice(said, "craton-kmip client add")
    must_equal([find_keys(server, server.context), find_keys(server, load_client(server, "clients/db"))], [None, [uid]], "the removed and the new key")

    for future in [begin(command, server, "client", "add", f"c{number}", "--group", "db") for number in range(8)]:
        future.result()
    must_equal(len(list_clients(server)), 9, "the clients after simultaneous commands")
    passed("a removal holds at once and through init, and simultaneous commands lose nothing")


def negotiate(server, suites):
    """The suite of a handshake with TLS 1.2, or None."""
    context = load_client(server, "clients/db")
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers(suites)
    try:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", server.port), PATIENCE_SECONDS), server_hostname="kms.example") as connection:
            return connection.cipher()[0]
    except ssl.SSLError:
        return None


def check_suites(server):
    follow_advice(command(server, "init", "--name", "kms.example", status=1), "craton-kmip renew")
    restart(server)
    must_equal(negotiate(server, "AES128-SHA256:ECDHE-ECDSA-AES128-SHA256"), None, "the default's CBC suite")
    until("the remedy is logged", lambda: "cipher_suites = legacy" in server.log())

    follow_advice(command(server, "init", "--cipher-suites", "legacy"), "craton-kmip renew")
    follow_advice(command(server, "client", "add", "db", "--key-type", "rsa", status=1), "craton-kmip client add")
    write(server.path("both.pem"), read(server.path("server.pem.old")) + read(server.path("server.pem")))
    both = load_client(server, "clients/db", "both.pem")
    must(find_keys(server, both), "a client that trusts both certificates fails before the restart")
    restart(server)
    must(find_keys(server, both), "a client that trusts both certificates fails after the restart")

    must_equal(tuple(negotiate(server, suite) for suite in LEGACY_SUITES), LEGACY_SUITES, "the legacy suites")
    must_equal(negotiate(server, "AES128-SHA:ECDHE-RSA-AES128-GCM-SHA256"), "ECDHE-RSA-AES128-GCM-SHA256", "the preferred suite")
    passed("the legacy suites need their setting, and come last")


def check_closed(server):
    for words in (["init", "--keys", "closed"], ["init"], ["client", "add", "bao"]):
        said = command(server, *words)
        must("OpenBao" in said and not re.search("pg_tde|keyring|mongod|rgw", said), f"{words} on a closed server: {said}")
    uid = follow_advice(said, "craton-kmip create").strip()
    must_equal(find_keys(server, load_client(server, "clients/bao")), [uid], "the advised key")
    passed("a closed server prints no settings that need Get")


def admin(world):
    world.found()
    server = world.add_server()
    with server.connect() as kmip:
        uid = kmip.make(create(aes_attributes()))
    check_additions(server, uid)
    check_kept_groups(server, uid)
    check_further_groups(server)
    check_removals(server, uid)
    check_suites(server)
    check_closed(server)


def check_expiry(server):
    must("expire" not in server.log() + command(server, "init"), "a new server warns of an expiry")
    command(server, "client", "add", "it's", "--certificate", make_certificate(server, "box", 10 * DAY))
    command(server, "client", "add", "brief", "--certificate", make_certificate(server, "brief", 3))
    until("the idle server warns", lambda: 'expires soon of=client client="it\'s" days=9' in server.log())
    must("client add NAME " in server.log(), "the log advises a command whose quoting it has changed")
    until("the idle server notices the expiry", lambda: 'has expired of=client client="brief"' in server.log())
    must_equal([each["state"] for each in command(server, "client", "list", "--json")["clients"]], ["valid", "expiring", "expired"], "the states")

    command(server, "client", "remove", "brief")
    follow_advice(command(server, "init"), "craton-kmip client add", make_certificate(server, "box"))
    follow_advice(command(server, "client", "list"), "craton-kmip client remove")
    make_certificate(server, "server", -DAY)
    restart(server)
    follow_advice(server.log(), "craton-kmip renew")
    must_equal(command(server, "init", "--json")["expiring"], [], "the warnings after their remedies")
    passed("certificates are reported before and after their end, and the remedies work")


def check_cluster_client(world, server):
    archive, folder = f"{world.folder}/kms.tar", f"{world.folder}/kms"
    world.run(f"{BUILD}/craton", "client", "add", "kms", "--slot", "1", "--lifetime", "48h", "--output", archive)
    os.mkdir(folder)
    run(["tar", "-xf", archive, "-C", folder])
    edit_settings(server, "conf = .*", f"conf = {folder}/craton.conf")
    restart(server)
    must("expires soon of=cluster" in server.log(), "the log lacks the certificate for the cluster")

    must("open to all" in command(server, "init"), "no warning of an open slot")
    world.admin("slot", "access", "1", "--allow", "client:kms,client:web=sign", "--yes")
    must("warning: the slot has other clients" in command(server, "init"), "no warning of another client")
    world.admin("slot", "access", "1", "--remove", "client:web", "--yes")
    must("Secret Data" not in command(server, "init"), "a warning for the only client")
    passed("init warns of the slot's other clients, and of the certificate for the cluster")


def check_host_policy(world):
    server = world.add_server(settings="[crypto]\npolicy = host\n")
    command(server, "renew", "--key-type", "rsa", "--name", "kms.example")
    command(server, "init", "--cipher-suites", "legacy")
    write(server.path("openssl.cnf"), "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nCipherString = DEFAULT:-kRSA\n")
    os.environ["OPENSSL_CONF"] = server.path("openssl.cnf")
    restart(server)
    del os.environ["OPENSSL_CONF"]
    must_equal([suite for suite in LEGACY_SUITES if negotiate(server, suite)], list(LEGACY_SUITES[-2:]), "the suites under the host's policy")
    passed("the host's policy limits the legacy suites")


def check_failed_renewal(world):
    server = world.add_server()

    # The limit admits an EC key but not its certificate, and an RSA certificate but not its key.
    for key_type, limit in (("ec", 400), ("rsa", 1500)):
        before = read(server.path("server.key")), read(server.path("server.pem"))
        words = ["prlimit", f"--fsize={limit}", PROGRAM, "renew", "--key-type", key_type, "-c", server.path("kmip.conf")]
        must_equal(subprocess.run(words, restore_signals=False, capture_output=True).returncode, 1, "the status without space")
        must((read(server.path("server.key")), read(server.path("server.pem"))) == before, "a failed renewal has changed the files")

    # This is the state after a kill between the two replacements.
    command(server, "renew")
    write(server.path("server.pem"), read(server.path("server.pem.old")))
    restart(server)
    must_equal(find_keys(server, server.context), [], "the keys after a killed renewal")
    must("renewal is unfinished" in server.log(), "no warning of the former key")
    passed("the server starts after a failed or killed renewal")


def check_links(world):
    server = world.add_server()
    os.mkdir(server.path("moved"))
    for name, words in (("clients.pem", ["client", "add", "a"]), ("clients", ["client", "add", "b"]),
                        ("server.key", ["renew"]), ("kmip.conf", ["init", "--keys", "readable"])):
        os.rename(server.path(name), server.path(f"moved/{name}"))
        os.symlink(f"moved/{name}", server.path(name))
        try:
            os.lchown(server.path(name), 1, -1)
        except OSError:
            print(f"not run: another user's link as {name}, which only root can make")
        else:
            must("chown -h root" in command(server, *words, status=1), f"no advice for the link {name}")
            os.lchown(server.path(name), 0, -1)
        command(server, *words)
    passed("the commands follow their own user's links")


def check_renewal_of_odd_files(world):
    """Release 0.5.0 left these links if it was killed after it had replaced the key."""
    server = world.add_server()
    shutil.copy(server.path("server.pem"), server.path("former.pem"))
    shutil.copy(server.path("server.pem"), server.path("linked.pem"))
    command(server, "renew")
    for name in ("server.pem", "server.pem.old"):
        os.remove(server.path(name))
        os.symlink("linked.pem", server.path(name))
    command(server, "renew")
    must(filecmp.cmp(server.path("former.pem"), server.path("server.pem.old"), shallow=False), "the former certificate is lost")
    passed("a renewal keeps a former certificate that was only linked")

    command(server, "client", "add", "a")
    os.chmod(server.path("clients/a.pem"), 0o600)
    if os.geteuid() != 0:
        print("skipped: a key for another user: only root can give a file away")
        return
    command(server, "client", "add", "a", "--renew", "--user", "nobody")
    must_equal(os.stat(server.path("clients/a.pem")).st_mode & 0o777, 0o644, "the certificate's mode")
    passed("the new owner of a key can read its certificate")


def upkeep(world):
    world.found()
    server = world.add_server()
    check_expiry(server)
    check_failed_renewal(world)
    check_links(world)
    check_renewal_of_odd_files(world)
    check_host_policy(world)
    check_cluster_client(world, server)
