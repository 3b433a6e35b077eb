"""Cases of craton-kmip's commands and settings, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
import hashlib
import itertools
import ssl

from cluster_cases import ADMIN, PINS
from host_cases import edit_settings, stop_node
from key_cases import NEW_KEY, SLOT
from setting_cases import compare_table

VAULT = "--json --conf vault/kmip.conf"


def run_commands(w):
    env = {"CRATON_CONF": w.folder + "/dev/craton.conf", "CRATON_PIN": w.read("dev/slot.pin").strip()}
    w.names["kmip_port"] = w.reserve_port()
    for words in ("--help", "help", "help --all", "serve --help", "init --help", "create --help"):
        w.succeed("craton-kmip " + words)
    for words in ("nothing", "--nothing", "create", "serve", "init --keys nothing"):
        w.fail(f"craton-kmip {words} --conf none/kmip.conf")

    w.succeed("craton-kmip init --conf kmip.conf --listen 127.0.0.1:{kmip_port} --name localhost --keys readable --client db --user root --json", env=env)
    w.succeed("craton-kmip create first --conf kmip.conf --json")
    w.succeed(f"craton key list --json {SLOT}", "a key of KMIP")

    # The record of a refused PIN holds back each PIN whose hash has the same first byte, and the right one is random.
    right_byte = hashlib.sha256(env["CRATON_PIN"].encode()).digest()[0]
    wrong_pin = next(pin for pin in ("wrong-pin", "other-pin") if hashlib.sha256(pin.encode()).digest()[0] != right_byte)
    edit_settings(w, "kmip", "kmip-bare", r"pin_file = .*", "")
    w.fail("craton-kmip create second -c kmip-bare.conf", "wrong PIN", env={"CRATON_PIN": wrong_pin})
    w.fail("craton-kmip serve -c kmip-bare.conf", "wrong PIN", env={"CRATON_PIN": wrong_pin})

    for line in ("craton-kmip serve --conf kmip.conf", "craton-kmip -c kmip.conf"):
        server = w.start(line)
        server.await_text("listening")
        stop_node(server, "SIGTERM")


def run_settings(w):
    numbers = itertools.count()

    def create_keys(names):
        return [w.start(f"craton-kmip create key-{next(numbers)} -c {name}").wait() for name in names]
    compare_table(w, "kmip.conf", w.read("kmip.conf"), create_keys, "tools/kmip/settings.c")


def read_fingerprint(w, file):
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(w.read(file))).hexdigest()


def init_server(w, name, options):
    """The server has a slot of its own, and NAME/kmip.conf has its settings."""
    w.names[name + "_port"] = w.reserve_port()
    w.prepare(f"craton slot create --label {name} --allow none --software-keys allow {PINS} {ADMIN}")
    w.prepare(f"craton client add {name} --slot {name} --output {name} {ADMIN}")
    env = {"CRATON_CONF": f"{w.folder}/{name}/craton.conf", "CRATON_PIN": w.read("dev/slot.pin").strip()}
    w.succeed(f"craton-kmip init --listen 127.0.0.1:{{{name}_port}} --client db --user root {options} --json -c {name}/kmip.conf", env=env)


def run_clients(w):
    init_server(w, "vault", "--group shop --key-type rsa --cipher-suites legacy")
    w.succeed(f"craton-kmip renew --name localhost --key-type rsa {VAULT}")
    w.succeed(f"craton-kmip client add mail --group post --user root --key-type rsa {VAULT}")
    w.succeed(f"craton-kmip client add mail --renew {VAULT}")

    w.prepare(f"openssl req -x509 {NEW_KEY} -subj /CN=array -days 5 -addext basicConstraints=CA:FALSE -keyout array.key -out array.pem")
    w.succeed(f"craton-kmip client add array --certificate array.pem {VAULT}")
    w.fail(f"craton-kmip client add other --certificate secret {VAULT}")
    w.succeed(f"craton-kmip client list {VAULT}")

    w.names["fingerprint"] = read_fingerprint(w, "array.pem")
    w.succeed(f"craton-kmip client remove array --fingerprint {{fingerprint}} {VAULT}")
    w.fail(f"craton-kmip client remove none {VAULT}")


def run_objects(w):
    w.names["unique_id"] = w.prepare("craton-kmip create shared --group post -c vault/kmip.conf").strip()
    w.succeed(f"craton-kmip create kept --group later --force {VAULT}")
    w.succeed(f"craton-kmip list --ungrouped {VAULT}")
    w.succeed(f"craton-kmip assign --ungrouped --group post --yes {VAULT}")
    w.succeed(f"craton-kmip assign --from-group later --group shop --yes {VAULT}")
    w.succeed(f"craton-kmip assign {{unique_id}} --by-id --group other --force --yes {VAULT}")
    w.succeed(f"craton-kmip list --group shop {VAULT}")
    w.succeed(f"craton key list --slot vault --json {ADMIN}")

    w.fail(f"craton-kmip destroy shared --yes {VAULT}", "it is active")
    w.fail(f"craton-kmip revoke shared {VAULT}", "no terminal")
    w.succeed(f"craton-kmip revoke {{unique_id}} --by-id --compromised --yes {VAULT}")
    w.succeed(f"craton-kmip destroy {{unique_id}} --by-id --yes {VAULT}")


def run_import(w):
    init_server(w, "heir", "--keys closed")
    server = w.start("craton-kmip serve -c vault/kmip.conf")
    server.await_text("listening")

    w.names["fingerprint"] = read_fingerprint(w, "vault/server.pem")
    copy = "craton-kmip import --from 127.0.0.1:{vault_port} --certificate vault/clients/db.pem --key vault/clients/db.key --json --conf heir/kmip.conf"
    w.succeed(copy + " --keys closed --authority vault/server.pem --server-name localhost --old-tls --timeout 60s --skip-destroyed --dry-run")
    w.fail(copy + " --keys closed --authority escrow.pem")
    w.succeed(copy + " --keys closed --fingerprint {fingerprint} --count 1 --group later --force --passphrase-file passphrase "
              "--username db --password-file passphrase --yes")
    w.fail(copy + " --keys closed --fingerprint {fingerprint} none")
    stop_node(server, "after an import")
    w.succeed(f"craton audit --kmip-client db {ADMIN}")
