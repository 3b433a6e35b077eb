"""Cases of resident keys, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
import json

from cluster_cases import ADMIN, PINS, STATUS, restart_node
from key_cases import SLOT
from world import describe_metrics

NODE = "-c dev/a/cratond.conf"


def run_dev_resident(w):
    """The chapters that follow use this cluster."""
    w.prepare("craton dev destroy --dir dev")
    w.fail("craton dev start --dir dev --resident nothing")
    w.succeed("craton dev start --dir dev --nodes 1 --transport tls --resident softhsm --json")
    w.succeed(f"craton slot set craton --software-keys allow --json {ADMIN}")
    w.fail(f"craton slot set craton --software-keys maybe {ADMIN}")

    port = w.reserve_port()
    restart_node(w, "a", lambda text: text + f"\n[http]\nlisten = 127.0.0.1:{port}\n")
    w.await_output(STATUS, '"keys_with_one_holder":1').record(when="a resident key")
    w.await_true("a counts its resident key", lambda: "\ncraton_resident_keys_held 1" in w.fetch(port, "/metrics")[2])
    w.record("GET /metrics with a second token", {fact for fact in describe_metrics(w.fetch(port, "/metrics")[2])
                                                  if fact.startswith(("metric craton_resident", "metric craton_second"))})

    w.succeed(f"craton key show demo --json {SLOT}")
    w.succeed(f"craton key list --json {ADMIN}", "a resident key")
    w.succeed(f"craton backup save resident.backup --json {ADMIN}")
    w.succeed(f"craton member set a active --yes {ADMIN}")


def run_offers(w):
    slot = w.succeed(f"craton slot create --label owned --allow everyone --software-keys refuse --json {PINS} {ADMIN}")
    w.names["serial"] = json.loads(slot)["serial"]
    w.succeed(f"cratond offer pkcs11:object=demo --slot owned --serial {{serial}} --yes --json {NODE}")
    w.fail(f"cratond offer nothing --slot owned {NODE}")
    w.fail(f"cratond offer pkcs11:object=demo --slot none {NODE}")

    key = json.loads(w.succeed(f"craton key offered --slot owned --json {ADMIN}"))["keys"][0]
    w.names.update(id=key["id"], identity=key["identity"])
    w.succeed(f"craton key attach demo --slot owned --id {{id}} --identity {{identity}} --member a --json {ADMIN}")
    w.fail(f"craton key attach none --slot owned {ADMIN}")
    w.succeed(f"craton key detach demo --slot owned --yes --json {ADMIN}")
    w.fail(f"craton key detach none --slot owned --yes {ADMIN}")
    w.succeed(f"craton key attach --all --slot owned --json {ADMIN}")
    w.succeed(f"craton key detach --all --yes --slot owned --json {ADMIN}")

    w.names["offer"] = json.loads(w.succeed(f"cratond offers --json {NODE}"))["offers"][-1]["name"]
    w.succeed(f"cratond withdraw {{offer}} --yes --json {NODE}")

    w.write("dev/a/state/so-pin-refused", "")    # as after a wrong SO PIN
    w.await_output(STATUS, '"holds_back_so_pins":true', None).record(when="a holds SO PINs back")
    w.succeed(f"cratond token allow-so-pin --json {NODE}")
