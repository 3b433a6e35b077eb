"""Cases of approvers and their votes, on the cluster of `craton dev`. cluster_cases.py has the conventions."""
import json

from cluster_cases import ADMIN, STATUS

ALICE, BOB, ROOT = "--conf alice/admin.conf", "--conf bob-next/admin.conf", "--conf root.conf"


def run_approvers(w):
    for name in ("alice", "bob", "carol"):
        w.prepare(f"craton certificate issue admin:{name} --output {name} {ADMIN}")
        w.succeed(f"craton approver add {name} --certificate {name}/admin-{name}.pem --json {ADMIN}")
    w.succeed(f"craton approver add alice --certificate alice/admin-alice.pem --if-missing --json {ADMIN}")
    w.fail(f"craton approver add dave --certificate secret {ADMIN}")
    w.succeed(f"craton approver remove carol --json {ADMIN}")
    w.fail(f"craton approver remove none {ADMIN}")

    w.prepare(f"craton certificate issue admin:bob --output bob-next {ADMIN}")
    w.succeed("craton approver renew --certificate bob-next/admin-bob.pem --key bob-next/admin-bob.key --passphrase-file passphrase --json "
              "--conf bob/admin.conf")
    w.fail(f"craton approver renew {ALICE}")
    w.succeed(f"craton approver list --json {ADMIN}")


def run_votes(w):
    w.succeed(f"craton cluster set approvals-wait 12h --json {ADMIN}")
    w.succeed(f"craton cluster set approvals 2 --json {ADMIN}")
    w.succeed(f"craton cluster show --json {ADMIN}", "approvals are on")

    removal = f"craton slot remove pay --yes --json {ALICE}"
    w.fail(removal, "it waits for approval")
    w.names["act"] = json.loads(w.succeed(f"craton approve --json {BOB}"))["acts"][0]["id"]
    w.fail(f"craton approve {{act}} {BOB}", "no terminal")
    w.fail(f"craton approve 999999 --yes {BOB}")
    w.succeed(f"craton approve {{act}} --yes --json {BOB}")
    w.succeed(f"craton approve {{act}} --withdraw --json {BOB}")
    w.prepare(f"craton approve {{act}} --yes {BOB}")
    w.succeed(removal, "it is approved")

    w.write("root.conf", f"[member a]\naddress = unix:{w.folder}/dev/a/socket\n")
    w.fail(f"craton cluster set approvals off {ROOT}", "root begins its wait")
    w.await_output(STATUS, '"due_ms"', None).record(when="root waits to switch approvals off")
