"""The part in which one client makes the server hold as much memory as it can."""
import os

from clusters import must, read, until
from part_outages import add_key
from ttlv import TEXT, act, aes_attributes, attribute, create, get_attributes, must_equal, named, register_key, request
from world import begin, passed

CONNECTIONS = 250
PEAK_MIB_MAX = 256
VALUE = "v" * 29000


def check_peak(server):
    status = read(f"/proc/{server.process.pid}/status")
    peak = int(status.split("VmHWM:")[1].split()[0]) // 1024
    with open(server.program, "rb") as program:
        if any(map(program.read().__contains__, (b"__asan_init", b"__tsan_init"))):
            print("not checked: the peak, because a sanitizer has memory of its own")
            return peak
    must(peak <= PEAK_MIB_MAX, f"the server has held {peak} MiB")
    return peak


def send_to_many(server, message):
    before = len(server.log())
    connections = [server.connect() for _ in range(CONNECTIONS)]
    for kmip in connections:
        kmip.socket.sendall(message)
    until("the memory is used up", lambda: "large request waits for memory" in server.log()[before:])
    return connections


def check_flood(server, large, message, what):
    """The other requests have the same certificate as the flood, which is the hardest case."""
    uid, value = add_key(server, what)
    flood = send_to_many(server, message)

    with server.connect() as kmip:
        must_equal((kmip.get(uid), kmip.locate(named(what))), (value, [uid]), "Get and Locate")
        before = kmip.locate()
        made, fetched = kmip.batch(create(aes_attributes()), large)
        must_equal(len(fetched.all("Attribute")), 64, "the attributes in a large reply")
        must_equal(kmip.locate(), [*before, made["UniqueIdentifier"]], "the keys after a batch that has waited")

    for kmip in flood:
        kmip.socket.close()
    passed(f"beside {CONNECTIONS} {what}, small and large requests are answered; the peak is {check_peak(server)} MiB")


def check_long_lists(server):
    with server.connect() as kmip:
        uids = kmip.locate()
        for _ in range(5):
            uids += [each["UniqueIdentifier"] for each in kmip.batch(*[register_key(os.urandom(32), aes_attributes())] * 210)]

    def read_pages():
        with server.connect() as kmip:
            return kmip.locate(maximum=16) + kmip.locate(offset=16)
    for each in [begin(read_pages) for _ in range(8)]:
        must(each.result() == uids, "a list is incomplete")
    passed(f"more long lists than the memory takes at once are complete; the peak is {check_peak(server)} MiB")


def memory(world):
    world.found()
    server = world.add_server()
    with server.connect() as kmip:
        large = get_attributes(kmip.make(create(aes_attributes(), attribute("x-a", TEXT, VALUE))), *["x-a"] * 64)

    check_flood(server, large, request(4, [large] * 4), "unread replies")
    check_flood(server, large, request(4, [act("Get", "x" * 1000000)])[:65536], "half-sent requests")
    check_long_lists(server)
