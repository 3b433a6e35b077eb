"""Cases of craton-kmip's commands and settings, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
import itertools

from host_cases import edit_settings, stop_node
from key_cases import SLOT
from setting_cases import compare_table


def run_commands_0_4_0(w):
    env = {"CRATON_CONF": w.folder + "/dev/craton.conf", "CRATON_PIN": w.read("dev/slot.pin").strip()}
    w.names["kmip_port"] = w.reserve_port()
    for words in ("--help", "serve --help", "init --help", "create --help"):
        w.succeed("craton-kmip " + words)
    for words in ("nothing", "--nothing", "create", "serve", "init --keys nothing"):
        w.fail(f"craton-kmip {words} --conf none/kmip.conf")

    w.succeed("craton-kmip init --conf kmip.conf --listen 127.0.0.1:{kmip_port} --name localhost --keys readable --client db --user root --json", env=env)
    w.succeed("craton-kmip create first --conf kmip.conf --json")
    w.succeed(f"craton key list --json {SLOT}", "a key of KMIP")

    edit_settings(w, "kmip", "kmip-bare", r"pin_file = .*", "")
    w.fail("craton-kmip create second -c kmip-bare.conf", "wrong PIN", env={"CRATON_PIN": "wrong-pin"})
    w.fail("craton-kmip serve -c kmip-bare.conf", "wrong PIN", env={"CRATON_PIN": "wrong-pin"})

    for line in ("craton-kmip serve --conf kmip.conf", "craton-kmip -c kmip.conf"):
        server = w.start(line)
        server.await_text("listening")
        stop_node(server, "SIGTERM")


def run_settings_0_4_0(w):
    numbers = itertools.count()

    def create_keys(names):
        return [w.start(f"craton-kmip create key-{next(numbers)} -c {name}").wait() for name in names]
    compare_table(w, "kmip.conf", w.read("kmip.conf"), create_keys, "tools/kmip/settings.c", "kmip/settings.c")
