"""Cases that replace a member and the domain keys, in a cluster of `cratond init`. cluster_cases.py has the conventions."""
import json
import shutil

from cluster_cases import PINS
from host_cases import SO_PIN, make_token, start_node, stop_node
from key_cases import NEW_KEY
from setup_cases import await_code, end_node, find_node, join_node, place_node

ADMIN = "--conf plant/admin.conf"
SECOND_TOKEN_OPTIONS = "--no-copying --resident-check-interval 30s --allow-usb 1050:0030"
SPONSOR = "--so-pin-file nodes/f/token.so-pin"
FOUNDER = "-c nodes/f/cratond.conf"
SPARE = f"craton spare create kept --dir spares --softhsm --pin-file dev/a/token.pin {SO_PIN} --from-so-pin-file nodes/f/token.so-pin --json {ADMIN}"


def give_second_token(w, name):
    make_token(w, name)
    return (f"--softhsm --resident-module {{softhsm}} --resident-token {name} --resident-pin-file dev/a/token.pin "
            f"--resident-environment SOFTHSM2_CONF={{here}}/{name}/softhsm2.conf")


def run_setup(w):
    w.succeed(f"cratond init {place_node(w, 'f')} {give_second_token(w, 'f')} {SECOND_TOKEN_OPTIONS} --authority plant --json")
    w.detached.append(find_node(w, "f"))
    join_node(w, "g", f"{place_node(w, 'g')} {give_second_token(w, 'g')} {SECOND_TOKEN_OPTIONS}", f"{SPONSOR} {ADMIN}")
    for command in ("init", "join"):
        second_token = give_second_token(w, "h").replace("--resident-pin-file dev/a/token.pin", "--resident-no-pin")
        w.decline(f"cratond {command} {place_node(w, 'h')} {second_token}" + " --authority depot" * (command == "init"), "the second token has a PIN")
        shutil.rmtree(w.folder + "/nodes/h", ignore_errors=True)
    w.succeed(f"craton certificate renew --due --strict --json {ADMIN}")

    shutil.copytree(w.folder + "/plant", w.folder + "/sealed")
    w.succeed(f"craton authority encrypt --authority sealed --new-passphrase-file passphrase --json {ADMIN}")
    w.succeed(f"craton authority encrypt --authority sealed --passphrase-file passphrase --new-passphrase-file new.pin {ADMIN}")
    w.fail(f"craton authority encrypt --authority sealed --passphrase-file passphrase --new-passphrase-file dev/slot.pin {ADMIN}", "wrong passphrase")


def replace_member(w, admission, options=""):
    """Node g loses its disk, and a new host takes its name."""
    end_node(w, "g")
    shutil.rmtree(w.folder + "/nodes/g")
    join = w.start(f"cratond join {place_node(w, 'g')} --softhsm {options}")
    await_code(w, "g", join)
    w.succeed(f"craton member replace g --address {{g}} --code-file g.code {admission} --json {SPONSOR} {ADMIN}")
    join.record(when="replacement with " + admission)
    w.detached.append(find_node(w, "g"))


def run_member_replacement(w):
    w.fail(f"craton member replace g --yes {ADMIN}", "it still answers")
    w.fail(f"craton member replace none --yes {ADMIN}")

    w.prepare(f"openssl req -x509 {NEW_KEY} -subj /CN=g -CA plant/authority.pem -CAkey plant/authority.key -days 30 -addext basicConstraints=CA:FALSE "
              "-addext subjectAltName=URI:craton:node:g -keyout g.key -out g.pem")
    replace_member(w, "--certificate g.pem", "--authority-file plant/authority.pem --certificate g.pem --key g.key")
    replace_member(w, "--learner --days 30 --authority sealed --passphrase-file new.pin --yes")
    replace_member(w, "--lifetime 30d")


def run_domain_replacement(w):
    for label in ("known", "forgotten"):
        w.prepare(f"craton slot create --label {label} --allow none {PINS} {ADMIN}")
    w.write("pins.conf", "[slot known]\nuser_pin_file = dev/slot.pin\nnew_so_pin_file = new.pin\n")
    w.prepare(SPARE)
    make_token(w, "offline")
    enroll = f"cratond -c offline.conf domain enroll {SO_PIN} --from nodes/f/cratond.conf --from-so-pin-file nodes/f/token.so-pin --json"
    w.prepare(enroll)

    replace = f"cratond domain replace --pins pins.conf --so-pin-file nodes/f/token.so-pin --json {FOUNDER}"
    w.fail(replace + " --yes", "the node runs")
    for name in "gf":
        end_node(w, name)
    w.succeed(f"cratond domain replace --dry-run --json {FOUNDER}")
    w.fail(replace, "no terminal")
    result = json.loads(w.succeed(replace + " --yes"))
    w.names.update(domain=result["domain"], old_domain=result["old_domain"])
    w.succeed(f"cratond domain show --domain {{old_domain}} --json {FOUNDER}")
    w.succeed(enroll + " --new-domain --domain {domain}")


def run_new_domain(w):
    w.write("f-admin.conf", f"[member f]\naddress = unix:{w.folder}/nodes/f/socket\n")
    node = start_node(w, "f", "cratond " + FOUNDER)
    w.await_output("craton status --json --conf f-admin.conf", '"needs_enrolment":true').record(when="new domain keys")
    w.succeed(f"craton slot list --json {ADMIN}", "PINs are pending")
    w.succeed(SPARE + " --new-domain")
    w.prepare(f"craton spare add lent --label lent --serial 1 {ADMIN}")
    w.succeed(f"craton spare passed lent --serial 1 --domain {{domain}} --json {ADMIN}")
    w.fail(f"craton spare passed lent --serial 1 --domain {{old_domain}} {ADMIN}")
    w.prepare(f"craton spare remove lent {ADMIN}")
    join_node(w, "g", "--dir nodes --name g --again --new-domain", f"--json {SPONSOR} {ADMIN}")

    w.fail(f"cratond domain retire --yes {FOUNDER}", "no backup")
    w.succeed(f"cratond domain retire --domain {{old_domain}} --force --yes --json {FOUNDER}")
    w.prepare(f"craton backup save replaced.backup {ADMIN}")
    w.succeed("cratond domain retire replaced.backup --pin-file dev/a/token.pin --yes --json -c spares/kept/cratond.conf")
    end_node(w, "g")
    stop_node(node, "new domain keys")
