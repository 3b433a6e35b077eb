"""The stopped clusters that releases have left in tests/released, for the Python tests. tests/released/archive.sh does this for shell scripts."""
import glob
import os
import re
from pathlib import Path

from clusters import BUILD, TOP, read, reserve_port, run, write

FIXTURES = Path(TOP, "tests/released/fixtures")
port_holders = []


def find_module(name):
    places = f"{BUILD}/tests/support/standin", "/usr/lib/softhsm", "/usr/lib/*/softhsm", "/usr/lib/*", "/usr/lib/*/nss"
    return [path for place in places for path in glob.glob(f"{place}/{name}")][0]


def map_ports(cluster):
    """The members' addresses are stored in the log, and may be taken. The programs that this process starts get reserved ports instead."""
    holders = {port: reserve_port() for port in re.findall(r"_port = (\d+)", read(f"{cluster.folder}/dev.conf"))}
    port_holders.extend(holders.values())
    os.environ["CRATON_PORT_MAP"] = " ".join(f"{port}={holder.getsockname()[1]}" for port, holder in holders.items())
    os.environ["LD_PRELOAD"] = f"{os.environ.get('LD_PRELOAD', '')} {BUILD}/tests/released/libport-map.so"


def unpack(cluster, archive):
    """Creates the folder of this DevCluster, with the paths of this machine. It starts no node."""
    os.mkdir(cluster.folder, 0o700)
    run(["tar", "-C", cluster.folder, "-xf", archive])

    for pattern in "*.conf", "env", "pkcs11.txt":
        for path in Path(cluster.folder).rglob(pattern):
            text = read(path).replace("@DIR@", cluster.folder).replace("@MODULE@", f"{BUILD}/libcraton-pkcs11.so")
            write(path, re.sub(r"(?<=module = )(?:\S*/)?(\S+)", lambda module: find_module(module[1]), text))
    map_ports(cluster)
