"""The cluster of the tests in this folder, and their frame."""
import collections
import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../support"))
import cryptoki as ck  # noqa: E402
from clusters import BUILD, DevCluster, must, read_json, run  # noqa: E402
from resident import OwnerToken  # noqa: E402

CKR_DEVICE_REMOVED = 0x32


def refusal_of(function, *arguments):
    """The code with which the function fails, or 0."""
    try:
        function(*arguments)
    except ck.Refusal as refusal:
        return refusal.code
    return 0


def expect(what, found, wanted):
    must(found == wanted, f"{what}: {found!r}, not {wanted!r}")


class Scene(DevCluster):
    """The nodes a, b and c. `tokens` has the token with each node's resident keys, which runs behind a module of this folder."""

    def start(self, is_second, module_name):
        module = f"{self.build}/tests/system/resident/keys/{module_name}"
        self.is_second = is_second
        self.dev("start", "--module", module)
        if is_second:
            self.dev("stop")
            self.tokens = {name: OwnerToken.add_second(self, name, module) for name in "abc"}
            self.dev("start")
        else:
            self.tokens = {name: OwnerToken.of_node(self, name) for name in "abc"}

    def admin(self, *words, **how):
        return run([f"{self.build}/craton", "-c", f"{self.folder}/admin.conf", *words], **how)

    def list_offered(self):
        """Every node searches its token first."""
        return read_json([f"{self.build}/craton", "-c", f"{self.folder}/admin.conf", "key", "offered", "--json"], succeeds=None)

    def count_proofs(self):
        """The number of proofs in the audit trail, for each node and label."""
        counts = collections.Counter()
        for record in map(json.loads, self.admin("audit", "--json").splitlines()):
            if record["action"] == "key.prove":
                counts[record["client"], record["label"]] += record["count"]
        return counts


def run_cases(*cases, module_name="swap-token.so"):
    """Runs the functions in turn on one Scene. The program's argument is own or second, for the token that has the keys."""
    with tempfile.TemporaryDirectory() as folder:
        scene = Scene(f"{folder}/cluster", BUILD)
        try:
            scene.start(sys.argv[1] == "second", module_name)
            for case in cases:
                case(scene)
                print("ok:", case.__name__, flush=True)
        except Exception:
            for name in "abc":
                print(f"---- {name}", *scene.log(name).splitlines()[-12:], sep="\n")
            raise
        finally:
            scene.destroy()
