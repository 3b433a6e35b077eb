"""The slot beside its bare token, when the token is slow for each call and fast in parallel, as an HSM on the network is."""
import tables

SECONDS = 0.5
EVERY_CALL = "latency_us = 1000\nat_once = 30\nlatency_function = all\n"
OPERATIONS = "latency_us = 1000\nat_once = 30\n"
# the token, the task, threads, the title
ROWS = [
    (EVERY_CALL, "hmac", 1, "HMAC-SHA256"),
    (EVERY_CALL, "gcm", 1, "AES-GCM, 1 KiB"),
    (EVERY_CALL, "session-key", 1, "session AES key: created, used once, destroyed"),
    (EVERY_CALL, "unwrapped-key", 1, "session AES key: unwrapped, used once, destroyed"),
    (EVERY_CALL, "hmac", 64, "HMAC-SHA256, 64 threads"),
    (OPERATIONS, "hmac", 64, "the same, if C_SignInit takes no time"),
]


def measure_row(layers, rounds, token, what, threads, title):
    figure, show = ("p50_us", tables.duration) if threads == 1 else ("per_second", tables.rate)

    def measure_round():
        found = {layer: layers.run(layer, what, threads, SECONDS * (1 if threads == 1 else 2))[figure] for layer in ("hsm", "bare-hsm")}
        return found | {"ratio": found["hsm"] / found["bare-hsm"]}
    layers.set_hsm(token)
    found = tables.medians([measure_round() for _ in range(rounds)])
    return [title, show(found["hsm"]), show(found["bare-hsm"]), tables.ratio(found["ratio"])]


def hsm(layers, rounds):
    return tables.table(["token: 1 ms for each call, 30 calls at once", "slot", "bare token", "slot / token"], [measure_row(layers, rounds, *row) for row in ROWS])
