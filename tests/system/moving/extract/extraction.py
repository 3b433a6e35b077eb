"""A cluster, its spare tokens, and the checks that the tests of `cratond extract` share."""
import contextlib
import glob
import hashlib
import json
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../support"))
import cryptoki as ck  # noqa: E402
from clusters import BUILD, WITH_PRIME_POOL, DevCluster, must, run, write  # noqa: E402
from resident import SOFTHSM, OwnerToken  # noqa: E402

CRATOND = f"{BUILD}/cratond"
CKO_DATA, CKM_ECDSA = 0, 0x1041
INCOMPLETE, DAMAGED, UNAVAILABLE, UNFINISHED, REFUSED = 1, 65, 69, 75, 78
COMPARED = ("object_class", "key_type", "token", "label", "id", "private", "sensitive", "extractable", "modifiable", "destroyable", "sign", "verify",
            "encrypt", "decrypt", "wrap", "unwrap", "derive", "subject", "issuer", "modulus", "ec_point", "value", "allowed_mechanisms")


class Cluster(DevCluster):
    """One node in `folder`/cluster, which runs inside `with`."""

    def __init__(self, folder):
        super().__init__(f"{folder}/cluster", BUILD)
        self.backup = f"{folder}/backup"

    def __enter__(self):
        self.dev("start", "--nodes", 1, wrapper=[WITH_PRIME_POOL])
        return self

    def __exit__(self, *_):
        self.dev("stop")

    def admin(self, *words):
        return run([f"{BUILD}/craton", "-c", f"{self.folder}/admin.conf", *words], env=os.environ | self.read_environment())

    def save(self):
        self.admin("backup", "save", self.backup)


class Spare:
    """A SoftHSM token that is enrolled from the cluster's node a."""

    def __init__(self, cluster, name="spare", level="trusted", **settings):
        self.folder, self.backup = f"{os.path.dirname(cluster.folder)}/{name}", cluster.backup
        self.conf = f"{self.folder}/cratond.conf"
        self.token = OwnerToken.create(self.folder, name)
        write(f"{self.folder}/so-pin", "87654321")
        self.configure(**settings)
        run([WITH_PRIME_POOL, CRATOND, "-c", self.conf, "domain", "enroll", "--level", level, "--so-pin-file", f"{self.folder}/so-pin",
             "--from", f"{cluster.folder}/a/cratond.conf", "--from-so-pin-file", f"{cluster.folder}/a/token.so-pin", "--accept-level", "user"])
        shutil.copytree(f"{self.folder}/tokens", f"{self.folder}/enrolled")

    def configure(self, module=SOFTHSM, lines="", **variables):
        text = f"[node]\nname = {self.token.label}\n[token]\nmodule = {module}\nuri = pkcs11:token={self.token.label}\npin_file = pin\n{lines}\n"
        for name, value in dict(variables, SOFTHSM2_CONF=self.token.conf).items():
            text += f"[environment {name}]\nvalue = {value}\n"
        write(self.conf, text)

    def reset(self):
        """Puts the token back into its state after the enrolment."""
        shutil.rmtree(f"{self.folder}/tokens")
        shutil.copytree(f"{self.folder}/enrolled", f"{self.folder}/tokens")
        for path in glob.glob(f"{self.folder}/extract*"):
            os.remove(path)

    def extract(self, *options, status=0, shows="", slot="craton", conf=None, backup=None, wrapper=()):
        """Runs the command without a terminal. Returns its JSON, with the further fields `status` and `text`."""
        done = subprocess.run([*wrapper, CRATOND, "-c", conf or self.conf, "extract", backup or self.backup, "--slot", slot, "--json", *options],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, start_new_session=True)
        must(status in (None, done.returncode) and shows in done.stderr,
             f"extract {options}: expected status {status} and {shows!r}, but got {done.returncode}: {done.stderr}")
        return json.loads(done.stdout or "{}") | {"status": done.returncode, "text": done.stderr}

    def list_objects(self):
        with self.token.open() as session:
            return list_objects(session)


def list_objects(session):
    objects = []
    for handle in session.find({}):
        objects.append({})
        for name in COMPARED:
            with contextlib.suppress(ck.Refusal):
                value = session.read(handle, name)
                objects[-1][name] = hashlib.sha256(value).hexdigest() if len(value) > 64 else value
    return sorted(objects, key=repr)


def must_equal(what, found, expected):
    must(found == expected, f"{what}: found {found}, expected {expected}")


def must_have_objects(spare, expected):
    found = spare.list_objects()
    must_equal("the objects that differ", [each for each in found if each not in expected], [each for each in expected if each not in found])
    must_equal("the number of objects", len(found), len(expected))


def make_data(label, value, **attributes):
    return dict(object_class=CKO_DATA, token=True, label=label, value=value, **attributes)


def is_same_key(session, key, handle):
    if key.kind == "ec":
        return key.has_made(b"data", session.sign(ck.make_mechanism(CKM_ECDSA), handle, hashlib.sha256(b"data").digest()))
    if key.kind == "aes" and session.read(handle, "encrypt") == b"\0":
        handle = session.call_for_key("CopyObject", handle, *ck.encode_template(dict(token=False, encrypt=True)))
    return key.answers(session, handle)


def must_have_keys(spare, keys):
    """Each key is in the token as often as in the list."""
    with spare.token.open() as session:
        for key in keys:
            handles = session.find(dict(token=True, object_class=key.object_class, label=key.label.encode(), id=key.id))
            must_equal(f"working copies of {key.label}", sum(is_same_key(session, key, handle) for handle in handles), keys.count(key))
