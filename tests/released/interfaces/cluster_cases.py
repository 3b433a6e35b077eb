"""Cases of craton on a cluster of `craton dev`, in the order of their run."""
import glob
import json
import os
import re
import shutil
import tarfile

from world import describe_json, describe_metrics

ADMIN = "--conf dev/admin.conf"
STATUS = f"craton status --json {ADMIN}"
PINS = "--pin-file dev/slot.pin --so-pin-file dev/slot.so-pin"


def run_usage(w):
    for line in ("craton --help", "craton -h", "craton help", "craton --version", "craton slot --help", "craton status -h",
                 "cratond --help", "cratond -h", "cratond --version", "craton help --all", "craton help key", "cratond help", "cratond help --all"):
        w.succeed(line)
    for line in ("craton", "craton nothing", "craton slot", "craton slot nothing", "craton --nothing", "cratond", "cratond --nothing", "cratond -c"):
        w.fail(line)
    for command, options in w.release.commands["craton"].items():
        place = "--conf none" if "--conf" in options else "--dir none" if "--dir" in options else ""
        w.succeed(f"craton {command} --help")
        w.fail(f"craton {command} --nothing {place}")
        w.fail(f"craton {command} one two three {place}")


def run_start(w):
    w.fail("craton dev start --dir dev --nodes 10")
    w.fail("craton dev start --dir dev --transport smoke")
    w.fail("craton dev status --dir dev", "no cluster")
    w.succeed("craton dev start --dir dev --nodes 3 --module {softhsm} --transport tls")
    w.succeed("craton dev client web --json --dir dev")
    w.fail("craton dev client 'no name' --dir dev")
    w.await_output(STATUS).record()
    w.succeed(f"craton status {ADMIN}")
    w.succeed("craton -c dev/admin.conf status")
    w.succeed("craton status -c dev/admin.conf")
    w.succeed("craton status --conf=dev/admin.conf")
    w.succeed("craton status", "CRATON_ADMIN_CONF", env={"CRATON_ADMIN_CONF": "dev/admin.conf"})
    w.succeed("craton status", "CRATON_CONF", env={"CRATON_CONF": "dev/admin.conf"})
    w.fail("craton status --conf none")
    w.fail("craton status --conf dev/certificates/client-web.conf")
    w.succeed("craton dev status --dir dev")
    w.succeed("craton dev status --dir dev --json")


def run_slots(w):
    w.succeed(f"craton slot create --label second --allow client:web,user:root {PINS} {ADMIN}")
    w.succeed(f"craton slot create --label second {ADMIN}", "the label is in use", env={"CRATON_PIN": "12345678", "CRATON_SO_PIN": "87654321"})
    if not w.is_reference:
        w.prepare(f"craton slot create --label second --force {PINS} {ADMIN}")
    w.fail(f"craton slot create {PINS} {ADMIN}")
    w.fail(f"craton slot create --label third {ADMIN}", "no PINs")
    w.fail(f"craton slot create --label {'x' * 33} {PINS} {ADMIN}")
    w.succeed(f"craton slot list {ADMIN}")
    w.succeed(f"craton slot list --json {ADMIN}")
    w.fail(f"craton slot access second --allow everyone {ADMIN}", "two slots have the label")
    w.fail(f"craton slot remove 3 {ADMIN}", "no terminal")
    w.succeed(f"craton slot remove 3 --yes {ADMIN}")
    w.succeed(f"craton slot access second --allow everyone --json {ADMIN}")
    w.fail(f"craton slot access 2 --allow web {ADMIN}")
    w.fail(f"craton slot access 2 {ADMIN}")
    w.fail(f"craton slot access none --allow everyone {ADMIN}")
    w.fail(f"craton slot remove none --yes {ADMIN}")
    w.succeed(f"craton slot remove second --yes --json {ADMIN}")


def run_cluster(w):
    for setting in ("minority refuse", "minority serve", "reads linearizable", "reads session"):
        w.succeed(f"craton cluster set {setting} --json {ADMIN}")
    w.succeed(f"craton cluster show {ADMIN}")
    w.succeed(f"craton cluster show --json {ADMIN}")
    w.succeed(f"craton member set a draining --json {ADMIN}")
    w.succeed(f"craton member set b standby {ADMIN}")
    w.await_output(STATUS, "standby").record(when="duties")
    w.succeed(f"craton member set a active {ADMIN}")
    w.succeed(f"craton member set b active {ADMIN}")
    w.succeed(f"craton snapshot {ADMIN}")
    w.succeed(f"craton snapshot a --json {ADMIN}")
    w.await_output(f"craton transfer a --json {ADMIN}").record()
    for words in ("cluster set minority maybe", "cluster set nothing 1", "cluster set reads", "member set a asleep", "member set z active",
                  "snapshot z", "transfer z", "transfer"):
        w.fail(f"craton {words} {ADMIN}")


def run_logins(w):
    for verb in ("unlock", "logout"):
        w.succeed(f"craton slot {verb} craton {ADMIN}")
        w.succeed(f"craton slot {verb} 1 --json {ADMIN}")
        w.fail(f"craton slot {verb} none {ADMIN}")
    w.await_output(f"craton cluster upgrade --json {ADMIN}").record()


def run_diagnosis(w):
    w.await_output("craton doctor --json --conf dev/craton.conf").record()
    w.succeed("craton doctor --login --pin-file dev/slot.pin --conf dev/craton.conf")
    w.fail("craton doctor --json --login --conf dev/craton.conf", "wrong PIN", env={"CRATON_PIN": "wrong-pin"})
    w.fail("craton doctor --json --conf none")
    w.succeed(f"craton debug debug.tar {ADMIN}")
    w.fail(f"craton debug debug.tar {ADMIN}", "the file exists")
    w.succeed(f"craton debug debug.tar --force --json {ADMIN}")
    with tarfile.open(w.folder + "/debug.tar") as archive:
        for entry in archive:
            if found := re.search(r"cluster/\w+\.json$", entry.name):
                w.record("debug.tar: " + found[0], describe_json(json.load(archive.extractfile(entry))))
    for shell in ("bash", "zsh", "fish"):
        w.succeed("craton completion " + shell)
    w.fail("craton completion csh")


def restart_node(w, name, edit):
    w.prepare(f"craton dev stop {name} --dir dev")
    w.write(f"dev/{name}/cratond.conf", edit(w.read(f"dev/{name}/cratond.conf")))
    w.prepare(f"craton dev start {name} --dir dev")


def run_backups(w):
    w.prepare("pkcs11-tool --module {library} --login --pin env:PIN --keypairgen --key-type EC:prime256v1",
              env={"CRATON_CONF": "dev/craton.conf", "PIN": w.read("dev/slot.pin").strip()})
    w.await_output(f"craton member list --json {ADMIN}", r'("client_address":"[^"].*){3}').record()
    w.succeed(f"craton backup save backup {ADMIN}")
    w.fail(f"craton backup save backup {ADMIN}", "the file exists")
    w.succeed(f"craton backup save backup --force --json {ADMIN}")
    w.succeed(f"craton backup save --folder output --keep 2 --json {ADMIN}")
    for words in ("", "--folder output --keep 0", "other --folder output", "none/backup"):
        w.fail(f"craton backup save {words} {ADMIN}")
    w.succeed(f"craton cluster verify --json {ADMIN}")
    w.await_output(STATUS, "verify_passed_ms", None).record(when="verified")
    w.succeed("craton backup verify backup")
    w.succeed("craton backup verify backup --json")
    with open(shutil.copy(w.folder + "/backup", w.folder + "/cut"), "r+") as file:
        file.truncate(1000)
    w.fail("craton backup verify cut")
    w.fail("craton backup verify none --json")


def run_monitoring(w):
    port = w.reserve_port()
    restart_node(w, "c", lambda text: re.sub(r"node_generated = .*", "", text) + f"\n[http]\nlisten = 127.0.0.1:{port}\n")
    w.await_output(STATUS, '"needs_attention"').record(when="c makes no Edwards keys")
    w.write("only-c.conf", f"[member c]\naddress = unix:{w.folder}/dev/c/socket\n[members]\nlearn = no\n")
    w.start("pkcs11-tool --module {library} --login --pin wrong-pin --list-objects", env={"CRATON_CONF": "only-c.conf"}).wait()
    w.await_true("c is ready", lambda: w.fetch(port, "/ready?majority")[0] == 200)
    for path in ("/", "/health", "/ready", "/status.json", "/nothing"):
        w.record("GET " + path, {"answers %s with %s" % w.fetch(port, path)[:2]})
    for accept in ("text/plain", "application/openmetrics-text"):
        status, kind, text = w.fetch(port, "/metrics", accept)
        w.record("GET /metrics as " + accept, {f"answers {status} with {kind}"} | describe_metrics(text))
    w.prepare(f"craton member set c draining {ADMIN}")
    w.await_true("c is not ready while it drains", lambda: w.fetch(port, "/ready")[0] == 503)
    w.prepare(f"craton member set c active {ADMIN}")


def run_growth(w):
    shutil.copy(w.folder + "/dev/admin.conf", w.folder + "/dev/three.conf")
    w.succeed("craton dev add --dir dev --json")
    w.await_output("craton status --json --conf dev/three.conf", r'"unnamed":\[\{').record(when="d is not named")
    w.prepare("craton dev kill d --dir dev")
    w.await_output("craton status --json --conf dev/three.conf", r'"name":"d"[^{}]*"connected":false', None).record(False, "d is not named, and down")
    w.prepare("craton dev start d --dir dev")
    w.succeed(f"craton member remove d --yes {ADMIN}")
    w.await_output(STATUS, '"removed":true', None).record(False, "d is removed")
    shutil.copy(w.folder + "/dev/three.conf", w.folder + "/dev/admin.conf")
    w.await_output("craton dev status --dir dev --json").record(when="d is removed, also from admin.conf")


def run_outage(w):
    w.fail("craton dev kill z --dir dev")
    w.succeed("craton dev kill b --dir dev --json")
    w.await_output(STATUS, '"reachable":false', None).record(False, "b is down")
    w.fail("craton dev status --dir dev --json", "b is down")
    w.await_output("craton doctor --json --conf dev/craton.conf", '"usable":true', None).record(False, "b is down")
    w.succeed("craton dev stop c --dir dev --json")
    w.write("dev/hasty.conf", w.read("dev/admin.conf") + "\n[timeouts]\ncommand = 1s\n")
    w.fail("craton cluster set reads session --conf dev/hasty.conf", "no majority")
    w.succeed("craton dev start c --dir dev --json")
    w.succeed("craton dev stop --dir dev")
    w.fail("craton dev destroy --dir output")
    for file in glob.glob(w.folder + "/dev/three.conf*") + glob.glob(w.folder + "/dev/hasty.conf*"):
        os.remove(file)
    w.succeed("craton dev destroy --dir dev --json")


def run_dev_tokens(w):
    w.succeed("craton dev start --dir dev --nodes 1 --token softhsm")
    w.succeed("craton dev add --dir dev --token softhsm")
    w.decline("craton dev add --dir dev --module {softhsm}", "only NSS has a choice of modules")
    w.fail("craton dev add --dir dev --token nothing")
    w.prepare("craton dev destroy --dir dev")


def run_dev_witness(w):
    """The chapters up to the next `dev start` use the second cluster."""
    w.succeed("craton dev start --dir dev --nodes 2 --witness --no-copying --json")
    w.prepare("craton dev destroy --dir dev")

    w.succeed("craton dev start --dir dev --nodes 2 --transport tls --kmip --json")
    w.succeed("craton dev add --dir dev --witness --json")
    w.await_output(STATUS, '"voters_working":3').record(when="a witness")
    w.await_output("craton dev status --dir dev --json", '"kmip_serving":true').record(when="a witness and craton-kmip")
    w.await_output("craton doctor --json --conf dev/craton.conf").record(when="a witness")
    w.succeed(f"craton member list --json {ADMIN}", "a witness")
