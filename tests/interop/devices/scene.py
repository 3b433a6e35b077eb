"""A cluster whose nodes have simulated devices as their second tokens."""
import contextlib
import os

from clusters import DevCluster, read_json, write
from device import BUILD
from resident import offer

CRATON = f"{BUILD}/craton"


@contextlib.contextmanager
def start_cluster(folder, devices):
    """`devices` has a running Device for each node's name. Each node offers all its keys."""
    cluster = DevCluster(f"{folder}/c", BUILD)
    try:
        cluster.create("--nodes", len(devices))
        os.environ.update(cluster.read_environment())
        for name, device in devices.items():
            pin_file = f"{cluster.folder}/{name}/resident.pin"
            write(pin_file, device.pin)
            with open(f"{cluster.folder}/{name}/cratond.conf", "a") as conf:
                conf.write(device.format_settings(pin_file))

        cluster.dev("start")
        for name in devices:
            offer(cluster, name)
        yield cluster
    except BaseException:
        for name in devices:
            with contextlib.suppress(FileNotFoundError):
                print(f"---- the log of node {name} ends:", *cluster.log(name).splitlines()[-40:], sep="\n")
        raise
    finally:
        cluster.destroy()


def attach_all(succeeds=True):
    return read_json([CRATON, "key", "attach", "--all", "--slot", "craton", "--json"], succeeds)
