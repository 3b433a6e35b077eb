"""The events of a run on master keys: its own scenes, and the faults of processes and of the network with operators at work."""
import re
import signal

import faults_network
import faults_process  # noqa: F401 (it fills KINDS)
from cluster import read, run
from commands import EXISTING_KEY, KEYS, NEW_KEY, Route
from joining import Joining
from operators import KILL_AT_MAX, run_together
from replacement import Rejoining, Replacement, find_most_advanced, retire_domains
from world import KINDS, Kind

SCENES = {}  # name: Kind
DOMAIN_OBJECTS = 5  # three secret keys and a pair
BORROWED = ["kill", "kill-leader", "kill-majority", "kill-all", "kill-leaders", "rolling-restart", "stop", "stop-leader", "partition-full",
            "partition-minority", "partition-leader", "partition-kill", "partition-bridge", "partition-one-way", "partition-clients", "loss", "reset",
            "delay", "stall", "cut"]


def scene(act):
    """As `fault` of world.py. world.clients are the operators."""
    name = act.__name__.replace("_", "-")
    SCENES[name] = Kind(name, {"network"}, act)
    return act


def borrow(kind):
    def act(world, dice):
        with world.clients.working(dice):
            kind.act(world, dice)
            world.cluster.settle()
            world.clients.until_called(world.calls_before)
        world.clients.list_settled()
        world.clients.commands.count_labels()
        world.clients.audit()
    act.__doc__ = kind.act.__doc__
    SCENES[kind.name] = Kind(kind.name, kind.needs, act)


# ---- interrupted commands and destroyed versions

@scene
def killed_commands(world, dice):
    """Rotations and rewraps are killed at the same time, and then repeated. The existing key is converted."""
    commands = world.clients.commands
    world.begins("-")
    for key in KEYS:
        rotations = [(commands.rotate, key, Route(kill_at=dice.randint(1, KILL_AT_MAX["rotate"])), dice.random() < 0.5) for _ in range(2)]
        run_together(*rotations, (commands.rewrap, key, Route(kill_at=dice.randint(1, KILL_AT_MAX["rewrap"]))))
        world.cluster.until("all nodes are in step", world.cluster.is_in_step)
        commands.rotate(key)
    commands.convert(EXISTING_KEY)
    commands.count_labels()


@scene
def backup_during_rotation(world, dice):
    """The last backup has a version that was still pending, and opens none of its files."""
    commands, key = world.clients.commands, dice.choice(KEYS)
    world.begins("-", "key=" + key)
    commands.set_follower(False)

    def leave_pending_version():
        commands.rotate(key, Route(is_patient=True, kill_at=1))
        return any(row["key"] == key and row["state"] == "pending" for row in world.clients.list_settled()["versions"])
    world.cluster.until("a killed rotation leaves a pending version", leave_pending_version)
    commands.save()
    commands.rotate(key)
    commands.rewrap(key)
    for as_admin in False, True:
        commands.list_versions(key, Route(is_patient=True, as_admin=as_admin))


@scene
def destroy_earlier(world, dice):
    """Earlier versions are destroyed in the safe order, with the backup from `backup follow`."""
    operators, key, is_killed = world.clients, dice.choice(KEYS), dice.random() < 0.5
    route = Route(is_patient=True, kill_at=is_killed * dice.randint(1, KILL_AT_MAX["destroy"]))
    world.begins("-", "key=" + key)
    operators.commands.set_follower(True)
    operators.commands.rotate(key, wants_escrow=dice.random() < 0.5)
    first, *others = operators.free_earlier_versions(key)
    run_together((operators.commands.destroy, key, first, route), *((operators.commands.destroy, key, version) for version in others))
    operators.audit()


@scene
def destroy_newest(world, dice):
    """A version is destroyed before it has wrapped anything, and the key is rotated again."""
    commands, key = world.clients.commands, dice.choice(KEYS)
    world.begins("-", "key=" + key)
    commands.destroy(key, commands.rotate(key))
    commands.rotate(key)


# ---- a member that is out of date

def cut_off(world, node):
    """From the other members, once it has all changes."""
    world.clients.list_settled()
    return faults_network.changed(world, world.network.block, *faults_network.between([[node], world.others(node)]))


def ask_outdated_member(world, node, key, secret, text, *more):
    """Every command, from a client that reaches only this member. The member has the version of `text`."""
    commands, route = world.clients.commands, Route(node.name, is_cut_off=True)
    world.cluster.until(f"node {node.name} has lost its lease", lambda: node.status().get("in_contact") is False)
    jobs = [(commands.wrap, key), (commands.rewrap, key), (commands.convert, key), (commands.list_versions, None), (commands.list_versions, key), *more]
    run_together((commands.unwrap, secret, text, Route(node.name, is_patient=True, is_cut_off=True), True),
                 (commands.list_versions, None, Route(node.name, as_admin=True, is_cut_off=True)), *((*job, route) for job in jobs))


def reach_majority(world, node):
    return Route(world.others(node)[0].name, is_patient=True)


@scene
def missed_rotation(world, dice):
    """A client reaches only a member that has missed a rotation."""
    commands, key, node = world.clients.commands, dice.choice(KEYS), world.pick("any", dice)()
    world.begins(node, "key=" + key)
    commands.rewrap(key)
    old = commands.list_secrets(key)[0]
    with cut_off(world, node):
        commands.rotate(key, reach_majority(world, node))
        new = commands.wrap(key, reach_majority(world, node))
        ask_outdated_member(world, node, key, old, read(commands.find_file(old)), (commands.unwrap, new, read(commands.find_file(new))),
                            (commands.rotate, key))


@scene
def missed_destruction(world, dice):
    """A client reaches only a member that has missed the destruction of an earlier version."""
    commands, key, node = world.clients.commands, dice.choice(KEYS), world.pick("any", dice)()
    world.begins(node, "key=" + key)
    commands.rotate(key)
    version, secret = world.clients.free_earlier_versions(key)[-1], commands.list_secrets(key)[0]
    with cut_off(world, node):
        commands.destroy(key, version, reach_majority(world, node))
        ask_outdated_member(world, node, key, secret, read(commands.find_file(secret)), (commands.destroy, key, version))


# ---- restores

def kill_nodes(world):
    for node in world.cluster.nodes:
        node.tell_to_end(signal.SIGKILL)
    for node in world.cluster.nodes:
        node.await_end()


def join_others(world, first, others, kind=Joining, kills=None):
    """`kills` has the argument of Rejoining.interrupt for some of the nodes."""
    for node in others:
        node.repair_token()
        joining = kind(world.hosts, node, first)
        joining.start()
        if kills and node in kills:
            joining.interrupt(kills[node])
        joining.must_succeed()
        world.hosts.serve(node)
    world.cluster.nodes.sort(key=lambda node: node.name)
    world.cluster.write_members(world.cluster.names)
    world.cluster.settle()


def restore_last_backup(world, first):
    """docs/recovery.md, "All disks are lost". The nodes have ended."""
    operators, others = world.clients, world.others(first)
    operators.commands.backups.collect()
    backup = operators.commands.backups.last
    for node in world.cluster.nodes:
        world.hosts.lose_disk(node)
    for node in others:
        world.cluster.exclude(node)
    first.repair_token()
    said = run(first.command("restore", backup.path, "--yes"))
    operators.commands.backups.note_restore(backup, int(re.search(r"goes on from entry (\d+)", said)[1]))
    operators.history.add(op="restore", file=backup.path, versions=backup.versions)
    first.start()
    world.cluster.settle()
    operators.audit(follows_restore=True)
    join_others(world, first, others)
    operators.provide_secrets()


@scene
def restore_nightly(world, dice):
    """All disks are lost after several rotations and rewraps, of which no backup knows."""
    commands, node = world.clients.commands, dice.choice(world.cluster.nodes)
    world.begins(node)
    commands.set_follower(False)
    for key in KEYS:
        commands.wrap(key)
    commands.save()

    def rotate_and_rewrap(key, escrows):
        for wants_escrow in escrows:
            commands.rotate(key, wants_escrow=wants_escrow)
            commands.rewrap(key)
            commands.wrap(key)
    run_together(*((rotate_and_rewrap, key, [dice.random() < 0.3 for _ in range(count)]) for key, count in zip(KEYS, dice.sample((1, 2, 3), 2))))
    kill_nodes(world)
    restore_last_backup(world, node)


@scene
def restore_at_work(world, dice):
    """All disks are lost in the middle of commands. If `backup follow` runs, it has to go on with the restored cluster."""
    node, seconds = dice.choice(world.cluster.nodes), dice.uniform(0.5, 4)
    world.begins(node, "seconds=%.1f" % seconds)
    with world.clients.working(dice):
        world.hold(seconds)
        kill_nodes(world)
    restore_last_backup(world, node)


# ---- new domain keys

def save_and_rotate_due(world, key):
    """The key is due, but its rotation has to wait for a backup under the new domain."""
    operators, commands = world.clients, world.clients.commands

    def rotate_due():
        return commands.rotate_due(key, operators.find_active(key, operators.list_settled())["version"])
    rotate_due()
    commands.save()
    world.cluster.until(f"key rotate --due has rotated {key}", rotate_due)


def replace_and_rejoin(world, dice):
    """The nodes have ended. The audit at the end tries every secret on each member alone."""
    operators, backups = world.clients, world.clients.commands.backups
    first = find_most_advanced(world.cluster.nodes, dice)
    others = world.others(first)
    world.node = first.name

    kills = {node: dice.randint(0, DOMAIN_OBJECTS) for node in others if dice.random() < 0.5}
    world.detail += f" killed_joins={len(kills)}"
    result = Replacement(world.cluster, first, operators.history).run_with_kills(dice)
    backups.note_restore(None, result["era"])
    operators.history.add(op="replace", node=first.name, domain=result["domain"])

    for node in others:
        world.cluster.exclude(node)
    first.start()
    world.cluster.settle()
    join_others(world, first, others, Rejoining, kills)

    operators.list_settled()
    operators.audit(members=world.cluster.names)


def retire_everywhere(world):
    """The restart makes each node load its keys again, without the old domain."""
    for node in world.cluster.nodes:
        retire_domains(node, world.clients.history)
    kill_nodes(world)
    start_nodes(world)
    world.clients.audit(members=world.cluster.names)


def start_nodes(world):
    for node in world.cluster.nodes:
        node.start()
    world.cluster.settle()


@scene
def replace_at_work(world, dice):
    """All nodes are killed in the middle of commands, and the domain keys are replaced, with kills. Sometimes the old ones are retired."""
    seconds, retires = dice.uniform(0.3, 2), dice.random() < 0.5
    world.begins("-", f"seconds={seconds:.1f} retires={retires}")
    with world.clients.working(dice):
        world.hold(seconds)
        kill_nodes(world)

    replace_and_rejoin(world, dice)
    world.clients.commands.save()
    if retires:
        retire_everywhere(world)


@scene
def replace_after_partition(world, dice):
    """A member misses the rotation of a key with a period. Then the domain keys are replaced, with kills, and the old ones are retired."""
    commands, node = world.clients.commands, world.pick("follower", dice)()
    world.begins("-", "behind=" + node.name)
    commands.set_follower(False)
    world.cluster.await_open_gate()
    commands.set_period(NEW_KEY, "1s")
    with cut_off(world, node):
        route = reach_majority(world, node)
        commands.rotate(NEW_KEY, route)
        commands.wrap(NEW_KEY, route)
        commands.save(route)
        kill_nodes(world)

    replace_and_rejoin(world, dice)
    save_and_rotate_due(world, NEW_KEY)
    retire_everywhere(world)


@scene
def replace_abandoned(world, dice):
    """A replacement of the domain keys is killed, and the cluster starts as it was."""
    node = dice.choice(world.cluster.nodes)
    world.begins(node)
    world.clients.list_settled()
    kill_nodes(world)
    node.repair_token()
    Replacement(world.cluster, node, world.clients.history).abandon(dice)
    start_nodes(world)
    world.clients.audit(members=world.cluster.names)


for borrowed in BORROWED:
    borrow(KINDS[borrowed])
