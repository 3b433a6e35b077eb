"""The events that a page names in comments: "hsm-a and hsm-b lose power", "hsm-c loses its disk and token", "hsm-a, hsm-b and hsm-c lose their tokens".

A host without power boots when the page next uses it. After the loss of its disk it is a new Debian host."""
import json
import re

from checks import Untrue, until

LOSS = re.compile(r"([\w-]+(?:(?:, | and )[\w-]+)*) loses? (?:power|(?:its|their) (disks?)?(?: and )?(tokens?)?)")


def have_noticed_loss(admin):
    """Whether the remaining nodes know which nodes are away, and whether a majority is left."""
    status = json.loads(admin.try_run("craton status --json 2>/dev/null", is_root=False).stdout)
    alive = {member["name"] for member in status["members"] + status["unnamed"] if member["reachable"]}  # admin.conf names no witness
    return all(member["in_contact"] == (2 * len(alive) > 1 + len(member["peers"])) and
               all(peer["connected"] == (peer["name"] in alive) for peer in member["peers"])
               for member in status["members"] if member["reachable"])


def apply_event(reader, event):
    match = LOSS.fullmatch(event)
    if not match:
        raise Untrue("unknown event: " + event)
    print(f"({event})", flush=True)
    names, disk, token = match.groups()
    for machine in (reader.hosts.machines[name] for name in re.split(", | and ", names)):
        if token:
            reader.tokens.pop(machine.name, None)
        if disk:
            had_disk = machine.disk.exists()
            machine.replace_disk()
            if had_disk and not token:
                reader.tokens[machine.name] = machine.old_disks[0] / "var/lib/craton-tokens"
        elif not token:
            machine.switch_off()
        elif machine.is_on():
            machine.run('mv /var/lib/craton-tokens/*/* "$(mktemp -d)"')
    if disk or not token:
        until("the other nodes notice it", lambda: have_noticed_loss(reader.hosts["admin"]))
