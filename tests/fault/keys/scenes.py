"""The events of a run on master keys: its own scenes, and the faults of processes and of the network with operators at work."""
import json
import re
import signal

import faults_network
import faults_process  # noqa: F401 (it fills KINDS)
from advice import ENROL, SAVE, Adviser
from cluster import Trouble, read, run
from commands import EXISTING_KEY, KEYS, NEW_KEY, Route
from joining import Joining
from operators import KILL_AT_MAX, run_together
from replacement import Rejoining, Replacement, find_most_advanced, put_back_converted, put_back_rejoined, retire_domains
from tokens import count_domains, list_keys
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
    said = run(first.command("restore", backup.path, "--yes"))
    operators.commands.backups.note_restore(backup, int(re.search(r"goes on from entry (\d+)", said)[1]))
    operators.history.add(op="restore", file=backup.path, versions=backup.versions)
    first.start()
    world.cluster.settle()
    operators.audit(follows_restore=True)
    join_others(world, first, others)
    operators.provide_secrets()
    operators.tokens.check_spares()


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


def start_alone(world, first):
    for node in world.others(first):
        world.cluster.exclude(node)
    first.start()
    world.cluster.settle()


def start_converted(world, first, result):
    """`result` is that of `domain replace`."""
    world.clients.commands.backups.note_restore(None, result["era"])
    world.clients.history.add(op="replace", node=first.name, domain=result["domain"])
    start_alone(world, first)


def draw_join_kills(world, nodes, dice):
    kills = {node: dice.randint(0, DOMAIN_OBJECTS) for node in nodes if dice.random() < 0.5}
    world.detail += f" killed_joins={len(kills)}"
    return kills


def replace_and_rejoin(world, dice):
    """The nodes have ended. The audit at the end tries every secret on each member alone."""
    operators = world.clients
    first = find_most_advanced(world.cluster.nodes, dice)
    others = world.others(first)
    world.node = first.name

    kills = draw_join_kills(world, others, dice)
    start_converted(world, first, Replacement(world.cluster, first, operators.history).run_with_kills(dice))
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
    world.clients.tokens.check_spares()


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
    Replacement(world.cluster, node, world.clients.history).abandon(dice)
    start_nodes(world)
    world.clients.audit(members=world.cluster.names)


# ---- spare tokens, and the advice in messages

def make_adviser(world, dice):
    return Adviser(world.cluster, world.clients.commands, world.clients.tokens, dice)


def provide_spare(world, adviser):
    """Returns a spare that checkup calls good. The cluster then has no finding about its backups, spares and domains."""
    world.clients.commands.set_follower(False)
    adviser.follow_findings()
    world.clients.tokens.check_spares()
    return adviser.dice.choice(world.clients.tokens.list_registered())


def finish_advice(world, adviser):
    """The spares are checked before the operator follows the findings too, because their remedies would repair a false record."""
    tokens = world.clients.tokens
    if tokens.backups.last:
        tokens.check_spares()
    adviser.follow_findings()
    if not tokens.backups.last:
        adviser.obey(SAVE)
    tokens.check_spares()


def retire_on_spare(world, adviser, spare, stale_backup):
    """The operator names a stale backup, or at first none. In the end the spare has only the cluster's domain."""
    adviser.stale_backup = stale_backup
    adviser.obey("cratond -c FILE domain retire" + adviser.dice.choice(["", " BACKUP"]), spare)
    world.clients.tokens.check_spares()

    adviser.stale_backup = None
    adviser.obey("cratond -c FILE domain retire BACKUP", spare)
    world.clients.tokens.check_spares()
    if (count := count_domains(spare)) != 1:
        raise Trouble(f"spare {spare.name} has {count} domains after `domain retire`, not 1")


def extract_slot(world, adviser, spare, is_offline):
    """The extraction of the newest backup, with the commands that it advises."""
    backup = adviser.find_backup()
    adviser.is_offline = is_offline
    adviser.obey("cratond -c FILE extract BACKUP --slot craton", spare)
    adviser.is_offline = False

    ids, labels = list_keys(spare)
    world.clients.history.add(op="extract", node=spare.name, versions=backup.versions + backup.pending, placed=ids)
    if left := [label for label in labels if label.startswith("craton domain")]:
        raise Trouble(f"spare {spare.name} still has {left} after the extraction")
    world.clients.tokens.check_spares()


@scene
def extract_spare(world, dice):
    """The slot is extracted into a good spare, with or without a connection to the cluster."""
    adviser, is_offline = make_adviser(world, dice), dice.random() < 0.5
    world.begins("-", f"offline={is_offline}")
    spare = provide_spare(world, adviser)
    adviser.obey(SAVE)
    extract_slot(world, adviser, spare, is_offline)
    world.clients.audit()


@scene
def extract_and_restore(world, dice):
    """All disks are lost after an extraction, so the restored cluster lists the emptied token as a spare again."""
    adviser, node = make_adviser(world, dice), dice.choice(world.cluster.nodes)
    world.begins(node)
    spare = provide_spare(world, adviser)
    adviser.obey(SAVE)
    extract_slot(world, adviser, spare, is_offline=False)

    kill_nodes(world)
    restore_last_backup(world, node)
    finish_advice(world, adviser)


@scene
def replace_by_advice(world, dice):
    """After a replacement the operator follows the findings, and retires the old keys on a spare, at first with a backup of the old domain."""
    adviser = make_adviser(world, dice)
    world.begins("-")
    spare = provide_spare(world, adviser)
    old_backup = adviser.find_backup()
    kill_nodes(world)
    replace_and_rejoin(world, dice)

    finish_advice(world, adviser)
    retire_on_spare(world, adviser, spare, old_backup)
    kill_nodes(world)
    start_nodes(world)
    world.clients.audit(members=world.cluster.names)


# ---- going back from a replacement

def convert_alone(world, first):
    """The nodes have ended. The replacement is not killed, because the scenes above do that. Returns the folder with the old state."""
    world.clients.copy_files()
    result = Replacement(world.cluster, first, world.clients.history).run_to_end()
    start_converted(world, first, result)
    return result["old_state"]


def kill_after_missed_rotation(world, node, key):
    """The other nodes have acknowledged a version and a secret that this node lacks. Returns one of them that has both."""
    commands, route = world.clients.commands, reach_majority(world, node)
    with cut_off(world, node):
        commands.rotate(key, route)
        commands.wrap(key, route)
        kill_nodes(world)
    return world.others(node)[0]


def retire_despite_old_state(adviser, spare):
    """While an old state has later changes, only a spare that cannot ask the cluster gives up the old keys, once they are named."""
    text = "cratond -c FILE domain retire BACKUP"
    if adviser.list_members_with("unconverted_state"):
        done = adviser.run_text(text, spare)
        if done.returncode == 0 or "erase" not in done.stdout:
            raise Trouble(f"domain retire on spare {spare.name} does not protect the old state: {done.stdout}")
        adviser.is_offline = True

    adviser.obey(text, spare)
    adviser.is_offline = False


def change_spare(world, adviser, spare):
    """Under the new domain the spare stays as it is, gets the new keys, also loses the old ones, or is extracted into."""
    fate = adviser.dice.choice(["unchanged", "enrolled", "retired", "extracted"])
    world.detail += " spare=" + fate
    if fate == "unchanged":
        return

    adviser.obey(ENROL.format(spare.name), spare)
    adviser.obey(SAVE)
    adviser.obey("cratond -c FILE domain show BACKUP", spare)
    if fate == "retired":
        retire_despite_old_state(adviser, spare)
    if fate == "extracted":
        extract_slot(world, adviser, spare, is_offline=False)


def recover_and_rejoin(world, dice, first, nodes):
    """Steps 3 and 4 of "Going back" in docs/domain.md, without the backup. The old state of `first` is back in its place."""
    operators, others = world.clients, [node for node in nodes if node is not first]
    done = operators.tokens.run_with_kills("recover", first.command("recover", "--yes", "--json"), first, dice)
    if done.returncode:
        raise Trouble(f"recover on node {first.name}: status {done.returncode}: {done.stdout}")

    result = json.loads(re.search(r"(?m)^\{.*", done.stdout)[0])
    operators.commands.backups.note_restore(None, result["era"])
    operators.history.add(op="go-back", node=first.name)

    world.cluster.nodes[:] = [first]
    world.cluster.write_members([first.name])
    start_alone(world, first)
    operators.audit(follows_going_back=True)
    join_others(world, first, others, Rejoining, draw_join_kills(world, others, dice))
    operators.provide_secrets()


def clean_up_abandoned(world, adviser, spare):
    """The rest of step 4, and step 5. A careless operator takes the backup, and erases the new states, only when a message says so."""
    abandoned_backup, is_careful = adviser.find_backup(), adviser.dice.random() < 0.5
    world.detail += f" careful={is_careful}"
    if is_careful:
        adviser.obey(SAVE)
        adviser.erase_states("state.new", "state.old-*")

    finish_advice(world, adviser)
    if spare in world.clients.tokens.list_registered():
        retire_on_spare(world, adviser, spare, abandoned_backup)
    adviser.erase_states("state.new")

    kill_nodes(world)
    start_nodes(world)
    world.clients.audit(members=world.cluster.names)


@scene
def go_back_converted(world, dice):
    """The cluster works under new domain keys, with none, one or both of the other hosts. Then it goes back from the converted host."""
    adviser, commands, nodes = make_adviser(world, dice), world.clients.commands, list(world.cluster.nodes)
    joined_count, key = dice.randint(0, 2), dice.choice(KEYS)
    world.begins("-", f"joined={joined_count}")
    spare = provide_spare(world, adviser)
    kill_nodes(world)

    first = find_most_advanced(nodes, dice)
    world.node = first.name
    joining = world.others(first)[:joined_count]
    kept = convert_alone(world, first)
    for node in joining:
        join_again(world, first, node)

    for _ in range(dice.randint(1, 2)):
        commands.rotate(key)
        commands.rewrap(key)
        commands.wrap(key)
        commands.save()
    change_spare(world, adviser, spare)

    kill_nodes(world)
    put_back_converted(first, kept)
    recover_and_rejoin(world, dice, first, nodes)
    clean_up_abandoned(world, adviser, spare)


def join_again(world, first, node):
    """Returns the finished join."""
    joining = Rejoining(world.hosts, node, first)
    joining.start()
    joining.must_succeed()
    world.hosts.serve(node)
    world.cluster.settle()
    return joining


def refuse_retirement(world, adviser, ahead):
    """Only the old domain keys open the later changes in the old state of `ahead`, so no node may give them up."""
    world.cluster.until(f"status reports the old state of {ahead.name}", lambda: ahead.name in adviser.list_members_with("unconverted_state"))
    for node in world.cluster.nodes:
        done = adviser.run_text("cratond -c FILE domain retire", node)
        if done.returncode == 0 or "erase" not in done.stdout:
            raise Trouble(f"domain retire on node {node.name} does not protect the old state of {ahead.name}: {done.stdout}")


@scene
def go_back_rejoined(world, dice):
    """The domain keys are replaced on a node that has missed a rotation. Another host's `join` warns, and the cluster goes back from that host."""
    adviser, nodes, first = make_adviser(world, dice), list(world.cluster.nodes), dice.choice(world.cluster.nodes)
    world.begins(first)
    spare = provide_spare(world, adviser)
    ahead = kill_after_missed_rotation(world, first, dice.choice(KEYS))
    convert_alone(world, first)

    joining = join_again(world, first, ahead)
    if "the cluster may lack keys" not in joining.join.said():
        raise Trouble(f"join on node {ahead.name} does not warn of the missed rotation: {joining.join.said()}")
    adviser.obey(SAVE)
    refuse_retirement(world, adviser, ahead)
    change_spare(world, adviser, spare)

    kill_nodes(world)
    put_back_rejoined(ahead, joining.find_old_state())
    recover_and_rejoin(world, dice, ahead, nodes)
    clean_up_abandoned(world, adviser, spare)


@scene
def go_back_unfinished(world, dice):
    """The domain keys are replaced on a node that has missed a rotation. Another host's `join` is killed, and the cluster goes back from that host."""
    adviser, nodes, first = make_adviser(world, dice), list(world.cluster.nodes), dice.choice(world.cluster.nodes)
    key_count = dice.choice([None, dice.randint(0, DOMAIN_OBJECTS)])
    world.begins(first, f"stored_keys={key_count}")
    spare = provide_spare(world, adviser)
    ahead = kill_after_missed_rotation(world, first, dice.choice(KEYS))
    convert_alone(world, first)
    adviser.obey(SAVE)
    change_spare(world, adviser, spare)

    joining = Rejoining(world.hosts, ahead, first)
    joining.abandon(key_count)

    kill_nodes(world)
    put_back_rejoined(ahead, joining.find_old_state())
    recover_and_rejoin(world, dice, ahead, nodes)
    clean_up_abandoned(world, adviser, spare)


for borrowed in BORROWED:
    borrow(KINDS[borrowed])
