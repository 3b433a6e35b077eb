"""Cases of `cratond init` and `join`, and of the certificates of the cluster that they make. cluster_cases.py has the conventions."""
import fcntl
import json
import os
import shutil
import signal
import struct

from host_cases import SO_PIN, make_token
from key_cases import NEW_KEY

ADMIN = "--conf home/admin.conf"
AUTHORITY = f"--authority home --passphrase-file passphrase {ADMIN}"


def place_node(w, name):
    """The options for a node's folder and ports. {NAME} is its address."""
    w.names[name + "_port"], w.names[name + "_clients"] = w.reserve_port(), w.reserve_port()
    w.names[name] = f"127.0.0.1:{w.names[name + '_port']}"
    return (f"--dir nodes --name {name} --address 127.0.0.1 --listen 127.0.0.1 --port {{{name}_port}} --client-port {{{name}_clients}} "
            "--http-port off")


def give_token(w, name):
    make_token(w, name)
    return (f"--module {{softhsm}} --token {name} --pin-file dev/a/token.pin {SO_PIN} --level trusted "
            f"--environment SOFTHSM2_CONF={{here}}/{name}/softhsm2.conf --allow {{here}}/{name}/tokens")


def find_node(w, name):
    """The process that holds the lock of a node in the background, or None."""
    with open(f"{w.folder}/nodes/{name}/state/background") as lock:
        kind, *_, pid = struct.unpack("hhqqi", fcntl.fcntl(lock, fcntl.F_GETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0)))
    return pid if kind != fcntl.F_UNLCK else None


def end_node(w, name):
    if pid := find_node(w, name):
        os.kill(pid, signal.SIGTERM)
        w.await_true(f"{name} ends", lambda: not find_node(w, name))
        w.detached.remove(pid)


def sign_by_company(w, name, identity):
    w.prepare(f"openssl req -x509 {NEW_KEY} -subj /CN={name} -CA company.pem -CAkey company.key -days 30 -addext basicConstraints=CA:FALSE "
              f"-addext subjectAltName=URI:craton:{identity} -keyout {name}.key -out {name}.pem")


def await_code(w, name, join):
    w.write(name + ".code", w.await_true(f"{name} shows its code, or ends", lambda: join.read(".out") or join.process.poll() is not None and "none"))


def join_node(w, name, options, admission):
    join = w.start(f"cratond join {options}")
    await_code(w, name, join)
    w.succeed(f"craton member add {name} --address {{{name}}} --learner --code-file {name}.code {admission}")
    join.record()
    w.detached.append(find_node(w, name))


def run_setup(w):
    first = f"{place_node(w, 'p')} --softhsm --authority home --admin alice --keep-destroyed 7d"
    w.fail("cratond init --dir nodes --name 'no name' --softhsm")
    w.succeed(f"cratond init {first} --json")
    w.detached.append(find_node(w, "p"))
    second = f"{place_node(w, 'q')} --softhsm"
    sponsor = "--so-pin-file nodes/p/token.so-pin"
    join_node(w, "q", second, f"{sponsor} {AUTHORITY}")
    end_node(w, "q")
    w.prepare(f"craton member remove q --yes {ADMIN}")
    join_node(w, "q", second + " --again", f"{sponsor} {ADMIN}")


def run_renewal(w):
    w.await_output(f"craton certificate renew --days 30 --json --force {AUTHORITY}").record()
    w.succeed(f"craton certificate renew q --output requests {ADMIN}")
    w.prepare("openssl x509 -req -in requests/node-q.csr -CA home/authority.pem -CAkey home/authority.key -copy_extensions copy -out requests/node-q.pem")
    w.succeed(f"craton certificate renew q --install requests {ADMIN}")
    w.write("q.csr", w.succeed("cratond -c nodes/q/cratond.conf certificate request"))
    w.prepare(f"craton certificate issue node:q --csr q.csr --output renewed.pem {ADMIN}")
    w.fail("cratond -c nodes/q/cratond.conf certificate install escrow.pem")
    w.succeed("cratond -c nodes/q/cratond.conf certificate install renewed.pem --json")
    w.names["pid"] = find_node(w, "q")
    w.succeed("cratond -c nodes/q/cratond.conf reload {pid} --json")
    w.succeed(f"craton authority add --json {AUTHORITY}")
    w.fail(f"craton authority remove {ADMIN}", "the nodes have not been renewed")
    w.prepare(f"craton certificate renew {ADMIN}")
    w.succeed(f"craton authority remove --force --json {AUTHORITY}")
    w.succeed(f"craton member move q --address {{q}} --force {ADMIN}")
    for name in "qp":
        end_node(w, name)
    w.succeed("cratond -c nodes/p/cratond.conf pin --new-pin-file new.pin --json")
    w.succeed("cratond -c nodes/p/cratond.conf recover --end-logins --yes --json")
    w.fail("cratond -c nodes/p/cratond.conf found --yes", "the state folder is not empty")
    shutil.rmtree(w.folder + "/nodes/p/state")
    w.succeed("cratond -c nodes/p/cratond.conf found --yes --json")
    for shell in ("bash", "zsh", "fish"):
        w.succeed("cratond completion " + shell)


def run_company_setup(w):
    w.prepare(f"openssl req -x509 {NEW_KEY} -subj /CN=company -days 90 -keyout company.key -out company.pem")
    for name, identity in (("r", "node:r"), ("t", "node:t"), ("bob", "admin:bob")):
        sign_by_company(w, name, identity)
    company = "--authority-file company.pem --passphrase-file passphrase --certificate {0}.pem --key {0}.key"
    w.succeed(f"cratond init {place_node(w, 'r')} {give_token(w, 'r')} {company.format('r')} --authority office --admin bob "
              "--admin-certificate bob.pem --admin-key bob.key")
    w.detached.append(find_node(w, "r"))
    join_node(w, "t", f"{place_node(w, 't')} {give_token(w, 't')} {company.format('t')}", f"--certificate t.pem {SO_PIN} --conf office/admin.conf")
    for name in "tr":
        end_node(w, name)
    w.succeed(f"cratond init {place_node(w, 'u')} {give_token(w, 'u')} --authority shelf --settings-only")
    for command in ("init", "join"):
        w.decline(f"cratond {command} {place_node(w, 'v')} {give_token(w, 'v')} --init-arguments text", "SoftHSM takes no arguments")


def run_witness_setup(w):
    """The first host begins with the wrong command."""
    admin = "--conf site/admin.conf"
    sponsor = "--so-pin-file nodes/k/token.so-pin"
    first = f"{place_node(w, 'k')} --softhsm --set sessions=4"
    mistaken = w.start(f"cratond join {first}")
    w.await_true("k shows its code, or ends", lambda: mistaken.read(".out") or mistaken.process.poll() is not None)
    mistaken.process.terminate()
    mistaken.wait()
    w.await_output("flock --nonblock nodes/k/state/node.lock true")

    w.succeed(f"cratond init {first} --authority site --again --json")
    w.detached.append(find_node(w, "k"))
    join_node(w, "l", f"{place_node(w, 'l')} --softhsm --set sessions=4", f"{sponsor} {admin}")

    join = w.start(f"cratond join {place_node(w, 'm')} --witness --json")
    w.await_true("the witness shows its code, or ends", lambda: join.read(".out").endswith("\n") or join.process.poll() is not None)
    w.write("m.code", json.loads(join.read(".out"))["code"])
    w.prepare(f"craton member promote l {admin}")
    w.succeed(f"craton member add m --address {{m}} --code-file m.code --json {sponsor} {admin}")
    join.record()
    w.detached.append(find_node(w, "m"))

    signer = "openssl x509 -req -CA site/authority.pem -CAkey site/authority.key -copy_extensions copy -days 30"
    w.succeed(f"craton certificate renew --due --json {admin}")
    w.succeed(f"craton certificate renew l --lifetime 30d --sign-command '{signer}' --json {admin}")
    w.write("l.csr", json.loads(w.succeed("cratond -c nodes/l/cratond.conf certificate request --json"))["request"])
    w.prepare(f"craton certificate issue node:l --csr l.csr --output l.pem {admin}")
    w.succeed("cratond -c nodes/l/cratond.conf certificate install l.pem --passphrase-file passphrase")
    w.succeed(f"craton authority add --planned --json {admin}")
    for name in "mlk":
        end_node(w, name)
