"""Cases of the commands for keys, PINs, clients and the audit trail, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
import glob
import json
import os

from cluster_cases import ADMIN, PINS, STATUS
from host_cases import make_token

SLOT = "--slot craton --module {library} --pin-file dev/slot.pin --conf dev/craton.conf"
SOCKET = "--socket dev/a/socket --yes"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
SIGNER = "-CA dev/authority/certificate.pem -CAkey dev/authority/key.pem -days 100 -addext basicConstraints=CA:FALSE"


def pipe_file(w, line, source, is_success=True):
    with open(f"{w.folder}/{source}") as file:
        return w.start(line, stdin=file).record(is_success, source)


def run_master_keys(w):
    w.succeed(f"craton cluster set keep-destroyed 7d {ADMIN}")
    w.prepare("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=escrow -addext basicConstraints=CA:false -keyout escrow.key -out escrow.pem")
    w.await_output(f"craton key create master --require all --escrow escrow.pem --folder output --json {SLOT}").record()
    w.fail(f"craton key create master {SLOT}", "the label is in use")
    w.fail(f"craton key create other --type nothing {SLOT}")
    w.write("secret", "a secret\n")
    w.write("wrapped", pipe_file(w, f"craton key wrap master {SLOT}", "secret"))
    w.succeed(f"craton key rotate master --yes --require all --escrow escrow.pem --folder output --json {SLOT}")
    w.fail(f"craton key rotate none {SLOT}")
    w.succeed(f"craton key rewrap master wrapped --json {SLOT}")
    w.fail(f"craton key rewrap master secret --json {SLOT}")
    w.record("the unwrapped file", {"has the text " + pipe_file(w, f"craton key unwrap master {SLOT}", "wrapped")})
    pipe_file(w, f"craton key unwrap {SLOT}", "secret", is_success=False)
    # This makes the nodes record the uses so far. They also do that each minute, so last_use would otherwise depend on the clock.
    w.prepare(f"craton key list {ADMIN}")
    w.succeed(f"craton key show master --version 1 --json {SLOT}")
    w.succeed(f"craton key retire master --version 1 --json {SLOT}")
    w.prepare(f"craton backup save successor.backup {ADMIN}")
    w.fail(f"craton key destroy master --version 1 {SLOT}", "no terminal")
    w.succeed(f"craton key destroy master --version 1 --yes --json {SLOT}")
    w.succeed(f"craton key list --json {ADMIN}")
    w.succeed(f"craton key undelete master --json --version 1 --slot craton {ADMIN}")
    w.fail(f"craton key undelete none {ADMIN}")
    w.prepare(f"craton key destroy master --version 1 --yes {SLOT}")
    w.succeed(f"craton key purge master --json --version 1 --slot craton {SOCKET} {ADMIN}")


def run_key_pairs(w):
    w.succeed(f"craton key create pair --type ec-p256 --json {SLOT}")
    for option in ("--public", "--ssh", "--json"):
        w.succeed(f"craton key show pair {option} {SLOT}")
    w.fail(f"craton key show none {SLOT}")
    w.write("passphrase", "four words of text\n")
    w.prepare("openssl pkey -in escrow.key -aes256 -passout file:passphrase -out locked.key")
    w.succeed("craton key import locked.key --passphrase-file passphrase --certificate escrow.pem --label web --id 0a0b --extractable --force "
              f"--json {SLOT}")
    w.fail(f"craton key import secret {SLOT}")
    make_token(w, "source")
    env = {"SOFTHSM2_CONF": "source/softhsm2.conf", "PIN": w.read("dev/a/token.pin").strip()}
    w.prepare("pkcs11-tool --module {softhsm} --token-label source --login --pin env:PIN --keygen --key-type AES:32 --extractable --label moved", env=env)
    w.succeed(f"craton key import moved --from-module {{softhsm}} --from-token source --from-pin-file dev/a/token.pin --json {SLOT}", env=env)
    w.succeed(f"craton key list --json {SLOT}")
    w.succeed(f"craton key list {ADMIN}")


def run_slot_changes(w):
    w.prepare(f"craton slot create --label third {PINS} {ADMIN}")
    w.succeed(f"craton slot set third --json --max-objects 10 --max-bytes 1MiB --require-login yes {ADMIN}")
    w.fail(f"craton slot set third --max-objects many {ADMIN}")
    w.write("new.pin", "another-pin\n")
    w.succeed(f"craton slot pin third --pin-file dev/slot.pin --new-pin-file new.pin --json {ADMIN}")
    w.fail(f"craton slot pin third --pin-file dev/slot.pin --new-pin-file new.pin {ADMIN}", "wrong PIN")
    w.succeed(f"craton slot pin third --reset --so-pin-file dev/slot.so-pin --new-pin-file dev/slot.pin --json {ADMIN}")
    w.succeed(f"craton slot pin third --so --so-pin-file dev/slot.so-pin --new-pin-file new.pin {ADMIN}")
    w.prepare(f"craton slot remove third --yes {ADMIN}")
    w.succeed(f"craton slot list --json {ADMIN}", "a slot is kept")
    w.succeed(f"craton backup save kept.backup --json {ADMIN}")
    w.prepare(f"craton cluster set keep-destroyed 1d {ADMIN}")
    w.await_output(STATUS, "next_period_ms").record(when="a shorter period waits")
    w.fail(f"craton slot undelete third --number 999999 {ADMIN}")
    kept = json.loads(w.succeed(f"craton slot list --json {ADMIN}", "for its number"))["destroyed"]
    w.names["number"], = (slot["number"] for slot in kept if slot["label"] == "third")
    w.succeed(f"craton slot undelete third --number {{number}} --json --label fourth {ADMIN}")
    w.succeed(f"craton slot list --json {ADMIN}", "a slot has limits")
    w.succeed(f"craton slot purge fourth --json {SOCKET} {ADMIN}")
    w.prepare(f"craton slot remove fourth --yes {ADMIN}")
    w.fail(f"craton cluster purge --socket dev/a/socket {ADMIN}", "no terminal")
    w.succeed(f"craton cluster purge {SOCKET} --json {ADMIN}")
    w.succeed(f"craton cluster end-old-logins --json {ADMIN}")
    w.decline(f"craton cluster choose CKM_AES_CTR a --json --force {ADMIN}", "all tokens agree")
    w.fail(f"craton cluster choose nothing a {ADMIN}")
    w.prepare(f"craton spare add safe-6 --label safe --serial 456 {ADMIN}")
    w.succeed(f"craton spare passed safe-6 --serial 456 --json --date 2026-01-01 {ADMIN}")
    w.fail(f"craton spare passed safe-6 --serial 789 {ADMIN}")
    w.prepare(f"craton spare remove safe-6 {ADMIN}")


def run_clients(w):
    issue = f"--authority dev/authority --passphrase-file passphrase --days 30 --user root --force {ADMIN}"
    for command, prefix in (("client add", ""), ("certificate issue", "client:")):
        name = command.split()[1]
        w.prepare(f"openssl req -new {NEW_KEY} -subj /CN={name} -keyout {name}-asked.key -out {name}.csr")
        w.prepare(f"openssl req -x509 {NEW_KEY} -subj /CN={name} {SIGNER} -addext subjectAltName=URI:craton:client:{name}-own "
                  f"-keyout {name}-own.key -out {name}-own.pem")
        w.succeed(f"craton {command} {prefix}{name} --output {name}.tar --json {issue}")
        w.succeed(f"craton {command} {prefix}{name}-asked --csr {name}.csr --output {name}-asked.pem {ADMIN}")
        w.succeed(f"craton {command} {prefix}{name}-own --certificate {name}-own.pem --key {name}-own.key --output {name}-own {ADMIN}")
        w.fail(f"craton {command} {prefix}{name} --output {name}.tar {ADMIN}", "the file exists")
    w.succeed(f"craton client add add --slot craton --output add {ADMIN}")
    w.prepare("pkcs11-tool --module {library} --list-slots", env={"CRATON_CONF": "add/craton.conf"})
    w.succeed(f"craton client list --json {ADMIN}")
    w.succeed(f"craton certificate record issue-own.pem --json --yes {ADMIN}")
    w.fail(f"craton certificate record secret {ADMIN}")
    w.succeed(f"craton certificate revoke client:issue --json --yes {ADMIN}")
    w.fail(f"craton certificate revoke nothing {ADMIN}")
    w.succeed(f"craton client remove add --json --yes {ADMIN}")
    w.fail(f"craton client remove unknown --yes {ADMIN}")
    w.succeed(f"craton client remove unknown --force --yes {ADMIN}")
    w.succeed(f"craton certificate list --json {ADMIN}")
    w.succeed(f"craton certificate list {ADMIN}")


def run_audit(w):
    w.succeed(f"craton audit --json {ADMIN}")
    w.succeed(f"craton audit --since 1h --until now --slot craton --key pair --client uid:0 {ADMIN}")
    w.fail(f"craton audit --since never {ADMIN}")
    w.succeed(f"craton audit export --head first.head --output first.json --json {ADMIN}")
    w.write("second.head", w.read("first.head"))
    w.prepare(f"craton slot unlock craton {ADMIN}")
    w.succeed(f"craton audit export --head second.head --output second.csv --format csv {ADMIN}")
    w.succeed(f"craton audit head --json {ADMIN}")
    w.succeed("craton audit verify first.json second.csv --json --head second.head")
    w.succeed("craton audit verify second.csv --after first.head --allow-gaps")
    w.write("forged.json", w.read("first.json").replace("third", "other"))
    w.fail("craton audit verify forged.json --head first.head")
    for command in ("audit", "audit export"):
        follower = w.start(f"craton {command} --follow {ADMIN}")
        w.await_true(f"{command} shows records", lambda: follower.read(".out"))
        follower.process.terminate()
        follower.record(is_success=False)
        w.covered |= follower.list_items()
    w.record("escrow files", {f"are {len(glob.glob(w.folder + '/output/master-*.escrow'))}"})


def run_key_options(w):
    w.await_output(f"craton key create limited --mechanisms aes-gcm --json {SLOT}").record()
    w.prepare(f"craton key create unasked {SLOT}")
    w.succeed(f"craton key rotate unasked {SLOT}", "no terminal")
    w.succeed(f"craton key rotate limited --yes --mechanisms aes-gcm --json {SLOT}")
    w.fail(f"craton key create other --mechanisms nothing {SLOT}")
    w.succeed(f"craton key convert limited --json {SLOT}")
    w.fail(f"craton key convert none {SLOT}")
    w.succeed(f"craton key show limited --version 1 --json {SLOT}")
    pipe_file(w, f"craton key wrap limited --force --json {SLOT}", "secret")

    w.write("aes.hex", "0123456789abcdef" * 4)
    w.succeed(f"craton key import aes.hex --type aes-256 --format hex --mechanisms aes-gcm --json {SLOT}")
    w.fail(f"craton key import aes.hex --type aes-128 --format hex --label short {SLOT}")


def run_rights(w):
    w.succeed(f"craton slot create --label pay --allow client:batch=use --max-objects 10 --max-bytes 1MiB --require-login yes --json {PINS} {ADMIN}")
    w.succeed(f"craton slot access pay --allow client:batch=sign,client:db=all --json {ADMIN}")
    w.fail(f"craton slot access pay --allow client:batch=nothing {ADMIN}")
    w.succeed(f"craton client add signer --slot pay --rights sign --lifetime 12h --output signer --json {ADMIN}")
    w.fail(f"craton client add other --slot pay --rights nothing --output other {ADMIN}")
    w.succeed(f"craton client list --json {ADMIN}", "a client has rights")
    w.succeed("craton client renew --json --conf signer/craton.conf")
    w.fail("craton client renew --conf none")

    w.succeed(f"craton certificate issue auditor:eve --lifetime 12h --output eve --json {ADMIN}")
    w.succeed(f"craton certificate record eve/auditor-eve.pem --passphrase-file passphrase --json {ADMIN}")
    w.succeed(f"craton certificate revoke eve/auditor-eve.pem --passphrase-file passphrase --yes --json {ADMIN}")
    w.succeed(f"craton certificate forget eve/auditor-eve.pem --passphrase-file passphrase --since 1h --until now --json {SOCKET} {ADMIN}")
    w.fail(f"craton certificate forget {SOCKET} {ADMIN}")


def run_follower(w):
    os.mkdir(w.folder + "/followed")
    follower = w.start(f"craton backup follow followed --keep 2 --json {ADMIN}")
    w.await_true("backup follow reports a backup", lambda: follower.read(".out").endswith("\n"))
    w.await_output(STATUS, '"taken_ms"', None)    # The cluster records the backup only after that report.
    follower.process.terminate()
    follower.record(is_success=False)
    w.covered |= follower.list_items()
    w.fail(f"craton backup follow followed --keep 0 {ADMIN}")


def run_periods(w):
    w.succeed(f"craton key create yearly --rotate-after 365d --json {SLOT}")
    w.succeed(f"craton key rotate yearly --rotate-after 52w --json {SLOT}")
    w.succeed(f"craton key rotate --due --strict --json {SLOT}")
    w.fail(f"craton key set yearly --rotate-after soon {SLOT}")

    w.prepare(f"craton key set yearly --rotate-after 1s {SLOT}")
    w.await_output(STATUS, '"due":1', None).record(when="a key is due")
    w.succeed(f"craton key rotate --due --json {SLOT}", "no backup has the key")
    w.fail(f"craton key rotate --due --strict --json {SLOT}", "no backup has the key")
    w.prepare(f"craton backup save due.backup {ADMIN}")
    w.succeed(f"craton key rotate --due yearly --require majority --json {SLOT}")
    w.succeed(f"craton key set yearly --rotate-after never --json {SLOT}")
    w.succeed(f"craton audit --action key.rotate --json {ADMIN}")


def run_routine(w):
    w.prepare(f"craton slot create --label team --allow client:old {PINS} {ADMIN}")
    w.succeed(f"craton slot access team --add client:new=sign --remove client:old --yes --json {ADMIN}")
    w.fail(f"craton slot access team --add new {ADMIN}")
    w.succeed(f"craton slot reset-so-pin team --new-pin-file new.pin --socket dev/a/socket --json {ADMIN}")
    w.fail(f"craton slot reset-so-pin none --new-pin-file new.pin --socket dev/a/socket {ADMIN}")

    w.decline(f"craton checkup --authority dev/authority --json {ADMIN}", "one node")


def run_rotation_marks(w):
    w.succeed(f"craton key create seal --rotation refuse --json {SLOT}")
    w.fail(f"craton key rotate seal --yes {SLOT}", "it is marked")
    w.succeed(f"craton key set seal --rotation allow --json {SLOT}")
    w.names["first_id"] = json.loads(w.prepare(f"craton key show seal --json {SLOT}"))["id"]
    w.succeed(f"craton key rotate seal --yes --json {SLOT}")
    w.succeed(f"craton key revert seal --version 1 --id {{first_id}} --json {SLOT}")
    w.fail(f"craton key revert seal --version 7 {SLOT}")


def run_repetitions(w):
    for when in ("missing", "present"):
        w.succeed(f"craton slot create --label again --allow none --copying-mechanisms refuse --if-missing --json {PINS} {ADMIN}", when)
        w.succeed(f"craton key create again --if-missing --json {SLOT}", when)
        w.succeed(f"craton client add again --slot again --output again --if-missing --json {ADMIN}", when)
        w.succeed(f"craton certificate issue auditor:again --output again-auditor --if-missing --json {ADMIN}", when)

    w.succeed(f"craton slot list --json {ADMIN}", "a slot refuses the copying mechanisms")
    w.succeed(f"craton slot set again --copying-mechanisms allow --json {ADMIN}")
    w.fail(f"craton slot set again --copying-mechanisms maybe {ADMIN}")
