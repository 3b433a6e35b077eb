"""Faults of what a node stands on: its token (token/) and its disk (disk/)."""
import contextlib
import os
import signal
import time

from cluster import ask, write
from world import fault

# DEVICE_ERROR, DEVICE_REMOVED, TOKEN_NOT_PRESENT, SESSION_HANDLE_INVALID, SESSION_CLOSED, USER_NOT_LOGGED_IN
TOKEN_ERRORS = (0x30, 0x32, 0xE0, 0xB3, 0xB0, 0x101)
CHANGES_ON_FULL_DISK = 20


@contextlib.contextmanager
def said(path, text):
    """A control file says so meanwhile."""
    write(path, text)
    yield
    write(path, "")


def token_is(node, text):
    return said(node.path("shim.conf"), text)


def disk_is(node, text):
    return said(node.path("disk.control"), text)


def orders_met_from_now(control):
    """For World.felt: the shim tells of each order in its control file that a call, or a write, has met."""
    def count():
        return os.path.getsize(control + ".met") if os.path.exists(control + ".met") else 0
    before = count()
    return "met", lambda: count() - before


def trouble_from_now(node):
    """For World.felt: calls to which the token answered an error, and times that the node's own look found it out."""
    def count():
        return node.status().get("counters", {}).get("token_errors", 0) + node.times_said('was="serving"')
    before = count()
    return "trouble", lambda: max(0, count() - before)


@fault("token-hang", "token")
def token_hang(world, dice):
    """All calls, or only signatures, and those perhaps when the token has done its work."""
    choose, seconds = world.pick("token", dice), dice.uniform(1, 5)
    which = dice.choice(("", "hang_function = C_Sign\n", "hang_function = C_Sign\nhang_when = after\n"))
    node = choose()
    world.lasts(node, seconds, token_is(node, "hang = yes\n" + which), " ".join(which.split()) or "all",
                orders_met_from_now(node.path("shim.conf")))


@fault("token-stuck", "token")
def token_stuck(world, dice):
    """Its calls never return: the node is to say so, and to restart itself."""
    choose, seconds = world.pick("token", dice), dice.uniform(0.1, 1)
    node = choose()
    world.begins(node, "seconds=%.1f" % seconds)
    since = time.monotonic()
    with token_is(node, "hang = yes\n"):
        world.cluster.until("node %s says that its token hangs" % node.name, lambda: node.status().get("state") == "token hangs")
        world.cluster.until("node %s has restarted itself" % node.name, lambda: node.started_after(since))
        world.hold(seconds)
    world.until_serving(node)


@fault("token-error", "token")
def token_error(world, dice):
    choose, seconds, error = world.pick("token", dice), dice.uniform(0.3, 3), dice.choice(TOKEN_ERRORS)
    node = choose()
    world.lasts(node, seconds, token_is(node, "error = 0x%x\n" % error), "error=0x%x" % error, trouble_from_now(node))


@fault("token-removed", "token")
def token_removed(world, dice):
    """Pulled out of its slot, and put back; what sessions there were are gone."""
    choose, seconds = world.pick("token", dice), dice.uniform(0.3, 3)
    node = choose()
    world.lasts(node, seconds, token_is(node, "removed = yes\n"), "", trouble_from_now(node))


@fault("token-restart", "token")
def token_restart(world, dice):
    """All its sessions and session objects are gone, and it works."""
    choose, seconds = world.pick("token", dice), dice.uniform(0.5, 1.5)
    node = choose()
    number = world.injected["token-restart"] + 1
    world.lasts(node, seconds, token_is(node, "lose_sessions = %d\n" % number), "", trouble_from_now(node))


@fault("slow-token", "token")
def slow_token(world, dice):
    choose, seconds, wait_us = world.pick("token", dice), dice.uniform(1, 3), dice.choice((20000, 200000, 1000000))
    node = choose()
    world.lasts(node, seconds, token_is(node, "latency_us = %d\n" % wait_us), "latency_us=%d" % wait_us, orders_met_from_now(node.path("shim.conf")))


@fault("slow-disk", "disk")
def slow_disk(world, dice):
    choose, seconds, wait_us = world.pick("any", dice), dice.uniform(1, 4), dice.choice((20000, 100000, 400000))
    node = choose()
    world.lasts(node, seconds, disk_is(node, "fsync_us = %d\n" % wait_us), "fsync_us=%d" % wait_us,
                orders_met_from_now(node.path("disk.control")))


def end_by(world, dice, harm, status):
    """What harm(node) does ends the process of a node, in this way and no other: it is started again when all is put right."""
    choose, seconds = world.pick("token", dice), dice.uniform(0.1, 1)
    node = choose()
    world.begins(node, "seconds=%.1f" % seconds)
    node.is_wanted = False
    with harm(node):
        world.cluster.until("node %s has ended" % node.name, node.has_ended)
        node.must_have_ended_with(status)
        world.hold(seconds)
    world.start_again(node)


@fault("token-crash", "token")
def token_crash(world, dice):
    end_by(world, dice, lambda node: token_is(node, "crash = yes\n"), -signal.SIGABRT)


def await_suspension(cluster, nodes, count=1, may_have_room=False):
    """Until so many of these nodes have failed to write. Applications may be refused before they write, so a setting is set to the value that it has.

    `may_have_room`: a node that has run for a while has free pages in its files, and can cut its write-ahead logs back. On a full disk it may then
    never fail, so the wait also ends when enough changes have succeeded."""
    changes = 0

    def is_suspended():
        nonlocal changes
        if sum(bool(node.status().get("suspended")) for node in nodes) >= count or (may_have_room and changes >= CHANGES_ON_FULL_DISK):
            return True

        # A node that cuts its write-ahead logs back frees space, which would last for thousands of changes.
        for filler in (node.path("state/filler") for node in nodes):
            if not may_have_room and os.path.exists(filler):
                fill_disk(filler)

        change = ask(cluster.craton, cluster.folder + "/status.conf", "cluster", "set", "minority", cluster.settings["minority"])
        change.communicate()
        changes += change.returncode == 0
        return False
    cluster.until("%d of the nodes %s are suspended" % (count, ",".join(node.name for node in nodes)), is_suspended)


def suspend_by(world, dice, harm, may_have_room=False):
    """What harm(node) does makes a write of the node fail. Its process goes on, and resumes by itself."""
    choose, seconds = world.pick("any", dice), dice.uniform(0.5, 2)
    node = choose()
    world.begins(node, "seconds=%.1f" % seconds)
    with harm(node):
        await_suspension(world.cluster, [node], may_have_room=may_have_room)
        world.hold(seconds)


@fault("fsync-error", "disk")
def fsync_error(world, dice):
    """What was written may not be there: the node leaves consensus rather than guess."""
    suspend_by(world, dice, lambda node: disk_is(node, "fsync_error = yes\n"))


@fault("write-error", "disk")
def write_error(world, dice):
    """Of all files, or of one."""
    error, name = dice.choice(("EIO", "EDQUOT", "EROFS")), dice.choice(("", "log.db", "watermark", "directory.db"))
    suspend_by(world, dice, lambda node: disk_is(node, "write_error = %s\nfile = %s\n" % (error, name)))


def fill_disk(path):
    with open(path, "ab", buffering=0) as file:
        size = 1 << 20
        while size:
            try:
                file.write(bytes(size))
            except OSError:
                size //= 2


@contextlib.contextmanager
def full(path):
    """The file system of this file has not a byte to spare."""
    fill_disk(path)
    yield
    os.remove(path)


def has_run_for_a_while(world):
    """Whether the cluster has been through an earlier fault, or through the set-up of resident keys."""
    return any(world.injected.values()) or world.owner is not None


@fault("disk-full", "space")
def disk_full(world, dice):
    suspend_by(world, dice, lambda node: full(node.path("state/filler")), may_have_room=has_run_for_a_while(world))


def await_success(world, name, *calls):
    """Until the history of this application has one more of these calls that has succeeded."""
    def count():
        world.clients.check_alive()
        if not os.path.exists(world.clients.history(name)):
            return 0
        with open(world.clients.history(name)) as history:
            return sum(fields[4] in calls and fields[6] == "CKR_OK" for fields in (line.split("\t") for line in history) if len(fields) == 8)
    before = count()
    world.cluster.until("%s succeeds in %s" % (name, " or ".join(calls)), lambda: count() > before)


@fault("disk-full-all", "space", "wait")
def disk_full_all(world, dice):
    """All disks are full: changes wait, while old and new applications sign. After a majority has failed, the other nodes may get nothing to write."""
    nodes, seconds = world.cluster.nodes, dice.uniform(0.5, 2)
    settings, signer = world.cluster.settings, next(iter(world.clients.running))    # which also creates
    world.begins(",".join(node.name for node in nodes), "seconds=%.1f" % seconds)
    with contextlib.ExitStack() as disks:
        for node in nodes:
            disks.enter_context(full(node.path("state/filler")))
        await_suspension(world.cluster, nodes, (len(nodes) + 1) // 2, may_have_room=has_run_for_a_while(world))
        world.hold(seconds)
        if settings["minority"] == "serve" and settings["reads"] == "session":
            late = world.clients.start("late", "sign=1")
            await_success(world, signer, "C_Sign")
            await_success(world, late, "C_Sign")
            world.clients.kill(late)
    await_success(world, signer, "C_GenerateKeyPair", "C_GenerateKey", "C_CreateObject")
