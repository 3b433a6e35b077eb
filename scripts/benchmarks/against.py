"""This build beside another one, in alternating rounds: the gain or loss of a change."""
import os

import tables
import tls

SECONDS = 0.7
# the layer, the task, threads, the title
ROWS = [
    ("one", "hmac", 1, "HMAC-SHA256"),
    ("one", "gcm", 1, "AES-GCM, 1 KiB"),
    ("one", "ecdsa", 1, "ECDSA P-256"),
    ("one-tls", "hmac", 1, "HMAC-SHA256, TLS"),
    ("one", "hmac", 4, "HMAC-SHA256, 4 threads"),
    ("one", "hmac", 64, "HMAC-SHA256, 64 threads"),
    ("three", "ecdsa", 16, "ECDSA P-256, 16 threads, three nodes"),
    ("one", "session-key", 1, "session AES key: created, used once, destroyed"),
    ("one", "unwrapped-key", 1, "session AES key: unwrapped, used once, destroyed"),
    ("three", "create", 1, "persistent EC pair, three nodes"),
    ("three", "create-aes", 8, "persistent AES keys, 8 threads, three nodes"),
]


def compare(ours, theirs, rounds):
    def measure_row(title, show, measure):
        pairs = [(measure(ours), measure(theirs)) for _ in range(rounds)]
        found = tables.medians([{"ours": this, "theirs": other, "ratio": this / other} for this, other in pairs])
        return [title, show(found["ours"]), show(found["theirs"]), tables.ratio(found["ratio"])]

    def measure_task(layer, what, threads, title):
        figure, show = ("p50_us", tables.duration) if threads == 1 else ("per_second", tables.rate)
        return measure_row(title, show, lambda layers: layers.run(layer, what, threads, SECONDS)[figure])
    for layers in (ours, theirs):
        layers.environment("three")
        tls.make_key(layers, "one")
        tls.make_key(layers, "three-tls")
    os.sync()
    rows = [measure_row("a new process signs, TLS", tables.duration, lambda layers: tls.measure_start(layers, "one-tls")),
            measure_row("a new process signs, TLS, three nodes: processor time of all", tables.duration,
                        lambda layers: tls.measure_start_processor(layers, "three-tls"))]
    return tables.table(["p50, or the rate of many threads", "this build", "the other", "ratio"], rows + [measure_task(*row) for row in ROWS])
