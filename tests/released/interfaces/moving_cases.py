"""Cases of keys that move in and out, and of installed clients, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
from cluster_cases import ADMIN, PINS
from host_cases import SO_PIN, call_token, make_token
from key_cases import NEW_KEY, SLOT


def run_token_import(w):
    env = {"SOFTHSM2_CONF": "whole/softhsm2.conf"}
    move = f"craton key import --all --from-module {{softhsm}} --from-token whole --from-pin-file dev/a/token.pin --json {SLOT}"
    make_token(w, "whole")
    call_token(w, "whole", "--keygen --key-type AES:32 --sensitive --extractable --label movable")
    w.succeed(move + " --dry-run", env=env)
    w.succeed(move + " --not-extractable --yes", env=env)
    w.succeed(move + " --not-extractable --skip-destroyed", env=env)
    w.decline(move + " --from-init-arguments text", "SoftHSM takes no arguments", env=env)

    call_token(w, "whole", "--keygen --key-type AES:32 --sensitive --label fixed")
    w.succeed(move + " --dry-run", "a key stays", env=env)
    w.fail(move, "a key stays", env=env)


def run_export(w):
    w.succeed(f"craton key create leaving --extractable --json {SLOT}")
    w.succeed(f"craton key export leaving --for escrow.pem --json {SLOT}")
    w.succeed(f"craton key export leaving --version 1 --for escrow.pem --output leaving.bin --oaep-hash sha256 --oaep-on-host --json {SLOT}")
    w.succeed(f"craton key export leaving --for escrow.pem --format rsa-oaep --output leaving.oaep --json {SLOT}")
    w.fail(f"craton key export movable --for escrow.pem {SLOT}", "it is not extractable")
    w.fail(f"craton key export leaving {SLOT}")
    w.succeed(f"craton key export leaving --to-module {{softhsm}} --to-token whole --to-pin-file dev/a/token.pin --force --json {SLOT}",
              env={"SOFTHSM2_CONF": "whole/softhsm2.conf"})
    w.decline(f"craton key export leaving --to-module {{softhsm}} --to-init-arguments text --to-pin-file dev/a/token.pin {SLOT}",
              "SoftHSM takes no arguments", env={"SOFTHSM2_CONF": "whole/softhsm2.conf"})

    w.prepare(f"craton slot create --label far --allow none --software-keys allow {PINS} {ADMIN}")
    w.prepare(f"craton client add far --slot far --output far {ADMIN}")
    w.succeed(f"craton key export leaving --to-module {{library}} --to-config far/craton.conf --to-pin-file dev/slot.pin --json {SLOT}")
    w.prepare("craton key create coming --type ec-p256 --extractable --module {library} --pin-file dev/slot.pin --conf far/craton.conf")
    w.succeed(f"craton key import coming --from-module {{library}} --from-config far/craton.conf --from-pin-file dev/slot.pin --json {SLOT}")


def run_extraction(w):
    pin = "--pin-file dev/a/token.pin"
    for name in ("exit-1", "exit-2"):
        w.prepare(f"craton spare create {name} --dir spares --softhsm {pin} {SO_PIN} --from-so-pin-file dev/a/token.so-pin {ADMIN}")
    w.prepare(f"craton backup save leaving.backup {ADMIN}")

    extract = f"cratond extract leaving.backup {pin} --json"
    w.fail(f"{extract} --slot far -c spares/exit-1/cratond.conf", "no terminal")
    w.succeed(f"{extract} --slot far --dry-run -c spares/exit-1/cratond.conf")
    w.succeed(f"{extract} --slot far --accept-missing --yes -c spares/exit-1/cratond.conf")
    w.fail(f"{extract} --slot craton --yes -c spares/exit-2/cratond.conf", "a key is resident")


def run_client_install(w):
    w.prepare(f"craton client add shop --slot craton --output shop.tar {ADMIN}")
    w.succeed("craton client install shop.tar --folder shop --user root --server --json")
    w.succeed("craton client install shop.tar --folder shop --replace --force --json")
    w.fail("craton client install secret --folder other")
    w.succeed("craton client renew --strict --json --conf shop/craton.conf")

    w.prepare(f"openssl req -new {NEW_KEY} -subj /CN=till -keyout till.key -out till.csr")
    w.prepare("openssl pkey -in till.key -aes256 -passout file:passphrase -out till-locked.key")
    w.prepare(f"craton client add till --slot far --csr till.csr --output till.tar {ADMIN}")
    w.succeed("craton client install till.tar --folder till --key till-locked.key --passphrase-file passphrase --add-to shop/craton.conf --no-server --json")
