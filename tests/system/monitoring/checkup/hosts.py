"""A cluster over TLS, by default of three nodes, for a test that works in a temporary folder."""
import contextlib
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../support"))
from clusters import BUILD, WITH_PRIME_POOL, DevCluster, Teller, must, read, read_json, run, until, write  # noqa: E402, F401

CRATON = f"{BUILD}/craton"


def run_craton(words, **how):
    return run([CRATON, *words.split()], **how)


@contextlib.contextmanager
def start_cluster(options=""):
    os.umask(0o077)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["HOME"] = folder
        cluster = DevCluster(f"{folder}/c", BUILD)
        try:
            cluster.dev("start", "--transport", "tls", *options.split(), wrapper=[WITH_PRIME_POOL])
            os.environ.update(cluster.read_environment())
            yield cluster
        finally:
            cluster.destroy()
