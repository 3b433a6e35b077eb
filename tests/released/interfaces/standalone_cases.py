"""Cases of `cratond standalone`. cluster_cases.py has the conventions."""
import os
import shutil

from host_cases import SO_PIN, call_token, make_token
from standalone import PORT_BLOCK, reserve_port_blocks

HSMS = "--module {softhsm} --pin-file dev/a/token.pin"


def name_token(name, option="--token"):
    return f"{option} {name} --environment SOFTHSM2_CONF={{here}}/{name}/softhsm2.conf"


def place_server(w, name):
    """The start of each command line for the server in the folder NAME."""
    holders = reserve_port_blocks()
    w.holders += holders
    w.servers.append(name)

    first = holders[0].getsockname()[1]
    w.names.update({name + "_clients": first, name + "_port": first + PORT_BLOCK})
    return f"cratond standalone --dir {name} --client-port {{{name}_clients}} --port {{{name}_port}} --http-port off --slot-pin-file dev/slot.pin --json"


def run_existing_keys(w):
    server = place_server(w, "existing")
    make_token(w, "vendor")
    call_token(w, "vendor", "--keypairgen --key-type EC:prime256v1 --label root-ca --id 01")

    w.fail(f"{server} {HSMS} {name_token('vendor')}", "no keys are named")
    w.decline(f"{server} {HSMS} {name_token('vendor')} --keys pkcs11: --resident-no-pin", "the token has a PIN")
    w.succeed(f"{server} {HSMS} {name_token('vendor')} --keys pkcs11:object=root-ca --slot web --user root --resident-check-interval 30s "
              "--allow {here}/vendor/tokens --allow-usb 1050:0030")
    w.succeed(server, "nothing is missing")
    w.write("other.pin", "another-pin")
    w.succeed("cratond standalone --dir existing --slot-pin-file other.pin", "not the slot's PIN")
    w.succeed(server + " --stop")


def run_new_keys(w):
    server = place_server(w, "fresh")
    for name in ("first", "second"):
        make_token(w, name)
    new_keys = f"{server} {HSMS} {SO_PIN} --new-keys --backup safe --force"

    w.decline(f"{new_keys} {name_token('first')} --init-arguments text", "SoftHSM takes no arguments")
    w.succeed(f"{new_keys} {name_token('first')} {name_token('second', '--spare')} --level trusted --set sessions=4")
    w.await_output("craton status --json --conf fresh/authority/admin.conf", '"standalone":true', None).record(when="a standalone server")
    w.prepare(server + " --stop")

    shutil.rmtree(w.folder + "/fresh")
    w.succeed(f"{new_keys} {name_token('first')} --restore")

    os.rename(w.folder + "/safe", w.folder + "/unmounted")
    w.prepare(server + " --stop --force")
    os.rename(w.folder + "/unmounted", w.folder + "/safe")
    w.succeed("cratond standalone --dir fresh --stop", "no last backup")

    shutil.rmtree(w.folder + "/fresh")
    w.succeed(f"{new_keys} {name_token('second')} --restore".replace(" --json", ""), "only the spare token")
    w.start(server + " --stop --force").wait()


def run_trial(w):
    server = place_server(w, "trial")
    w.succeed(server + " --softhsm")
    w.succeed(server + " --replace b --force --from-so-pin-file trial/a/token.so-pin")
    w.prepare(server + " --stop")
