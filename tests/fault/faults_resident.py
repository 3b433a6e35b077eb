"""Faults of the tokens that hold resident keys, and acts that must leave those tokens as they are. They need a run with --resident (owner.py)."""
from faults_device import TOKEN_ERRORS, orders_met_from_now, said
from world import fault


def take_keys_away(world, node, keys, replacements):
    """The application first meets a node that has not noticed the change, and then one that has."""
    owner = world.owner

    def exchange_for(new_keys, holders):
        with owner.changing(node) as token:
            for key in keys:
                token.remove(key.label)
            token.put(*new_keys)
        owner.load.await_uses(10)
        for key in keys:
            owner.await_holders(key, holders)

    world.begins(node, "keys=" + ",".join(key.kind for key in keys))
    exchange_for(replacements, set(world.cluster.with_tokens()) - {node})
    owner.load.await_uses()
    exchange_for(keys, world.cluster.with_tokens())


@fault("resident-key-lost", "resident")
def resident_key_lost(world, dice):
    """A token loses two keys, and regains them."""
    choose, keys = world.pick("token", dice), dice.sample(world.owner.keys, 2)
    take_keys_away(world, choose(), keys, [])


@fault("resident-key-replaced", "resident")
def resident_key_replaced(world, dice):
    """For a while, a token has other keys under the same labels and ids."""
    choose, keys = world.pick("token", dice), world.owner.keys
    take_keys_away(world, choose(), keys, [world.owner.make_twin(key) for key in keys])


def begin_in_new_slot(world, dice):
    """Returns a resident key that every member has used, in a new slot with the key's label."""
    label, kind = "resident-%d" % sum(world.injected.values()), dice.choice(world.owner.keys).kind
    world.begins("-", "slot=%s kind=%s" % (label, kind))
    return world.owner.create_slot_with_key(label, kind)


@fault("resident-destroy", "resident")
def resident_destroy(world, dice):
    """C_SetAttributeValue and C_DestroyObject on a resident key and its public key; then the key is detached, and the slot purged."""
    key = begin_in_new_slot(world, dice)
    world.owner.change_and_destroy(key)
    world.owner.administer("key", "detach", "--all", "--slot", key.label, "--yes")
    world.owner.purge(key.label)


@fault("resident-init-token", "resident")
def resident_init_token(world, dice):
    """A slot with a resident key is initialised and purged."""
    key = begin_in_new_slot(world, dice)
    world.owner.initialise_slot(key.label)
    world.owner.purge(key.label)


@fault("resident-slot-remove", "resident")
def resident_slot_remove(world, dice):
    """A slot with a resident key is removed and purged."""
    key = begin_in_new_slot(world, dice)
    world.owner.administer("slot", "remove", key.label, "--yes")
    world.owner.purge(key.label)


def harm_second_token(world, dice, order, is_out=True):
    """`is_out`: the fault lasts until the node has taken the token out of service."""
    owner, choose, seconds = world.owner, world.pick("token", dice), dice.uniform(0.5, 2)
    node = choose()
    control = node.path("second/shim.conf")
    met = orders_met_from_now(control)
    world.begins(node, "seconds=%.1f %s" % (seconds, order))

    with said(control, order + "\n"):
        world.hold(seconds)
        if is_out:
            owner.await_holders(owner.keys[0], set(world.cluster.with_tokens()) - {node})
        else:
            world.felt(*met)
        owner.load.await_uses()
    owner.await_holders(owner.keys[0], world.cluster.with_tokens())


@fault("second-token-hang", "second")
def second_token_hang(world, dice):
    harm_second_token(world, dice, "hang = yes")


@fault("second-token-crash", "second")
def second_token_crash(world, dice):
    harm_second_token(world, dice, "crash = yes")


@fault("second-token-error", "second")
def second_token_error(world, dice):
    harm_second_token(world, dice, "error = 0x%x" % dice.choice(TOKEN_ERRORS))


@fault("second-token-removed", "second")
def second_token_removed(world, dice):
    harm_second_token(world, dice, "removed = yes")


@fault("second-token-slow", "second")
def second_token_slow(world, dice):
    harm_second_token(world, dice, "latency_us = %d" % dice.choice((30000, 300000)), is_out=False)
