"""The witness of a run, and the fault in which only the witness has the newest entries."""
from cluster import WITNESS, Trouble
from faults_device import await_success
from faults_members import NoHarm, join, leave
from faults_network import between, changed
from faults_process import end_at_once
from world import fault

ELECTED = "became leader"    # docs/log.md


def add_witness(world):
    join(world, world.hosts.make_witness(), NoHarm())
    world.cluster.settle()


def restore_layout(world):
    """Changes of members may have removed the witness, or left an even number of voters. Returns the witness."""
    cluster, hosts = world.cluster, world.hosts
    for node in [node for node in hosts.spare if node.is_witness]:
        hosts.spare.remove(node)
        join(world, node, NoHarm())
    if len(cluster.nodes) % 2 == 0:
        node = hosts.one_that_may_leave(cluster.with_tokens()[-1])
        leave(world, node, NoHarm())
        hosts.must_end(node)
        hosts.give(node)
    cluster.settle()
    return next(node for node in cluster.nodes if node.name == WITNESS)


def await_new_key(world):
    """The first application has one thread that creates keys, so the second creation from now also began after now."""
    creator = next(iter(world.clients.running))
    for _ in range(2):
        await_success(world, creator, "C_GenerateKeyPair", "C_GenerateKey", "C_CreateObject")


@fault("witness-ahead", "network", "witness")
def witness_ahead(world, dice):
    """One site is cut off; the other creates keys with the witness and is lost. The witness has to lead, and to hand over.

    The lost nodes stay cut off, because their kernels would still deliver the entries."""
    cut_seconds, lost_seconds = dice.uniform(0, 1.5), dice.uniform(0.1, 1)
    cluster, witness = world.cluster, restore_layout(world)
    leader = cluster.leader_with_token()
    behind = dice.sample([node for node in cluster.with_tokens() if node is not leader], len(cluster.nodes) // 2)
    lost = [node for node in cluster.with_tokens() if node not in behind]
    world.begins(",".join(node.name for node in lost), "behind=%s seconds=%.1f" % (",".join(node.name for node in behind), cut_seconds))
    with changed(world, world.network.block, *between([behind, lost + [witness]])):
        await_new_key(world)
        world.hold(cut_seconds)
        elections = witness.times_said(ELECTED)
        end_at_once(lost)
        world.network.unblock(*between([behind, [witness]]))
        cluster.until("a node that was behind leads", lambda: cluster.leader() in behind)
        if witness.times_said(ELECTED) == elections:
            raise Trouble("a node that lacked acknowledged keys was elected before the witness")
        await_new_key(world)
        world.hold(lost_seconds)
    world.start_again(*lost)
