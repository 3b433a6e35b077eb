"""The owner of the resident keys in a run with --resident: its keys, its tokens, and an application that uses the keys.

Each token's objects are recorded whenever the owner has changed them. Any other change is a broken promise."""
import contextlib
import os

from cluster import read, write
from clusters import must, read_json, run
from equipment import insert
from network import CLIENTS

import cryptoki as ck
from resident import KINDS, OwnerKey, OwnerToken, offer, open_slot
from resident_load import ResidentLoad

CKR_ACTION_PROHIBITED = 0x1b


class Owner:
    def __init__(self, cluster, place, module):
        """`place` is own or second, the token that has the keys. `module` is for a second token. The nodes must not run yet."""
        self.cluster, self.place, self.load = cluster, place, None
        self.keys = [OwnerKey(kind, "resident-" + kind) for kind in KINDS]
        self.tokens, self.recorded, self.comparisons = {}, {}, 0

        for node in cluster.nodes:
            # The key cache is smaller than the number of keys in use, so that it evicts all the time.
            insert(node.path("cratond.conf"), "[token]\n", "keys = 3\n")
            if place == "second":
                self.furnish(node, OwnerToken.add_second(cluster, node.name, module, "answer_limit = 2s"))
            else:
                self.furnish(node, OwnerToken.of_node(cluster, node.name))

    # ---- tokens

    def furnish(self, node, token):
        """Gives a new token the keys, a certificate, and a key that is never offered."""
        with token.open() as session:
            for key in self.keys + [OwnerKey("ec", "not-offered")]:
                key.create_in(session)
            session.create(self.keys[0].make_certificate())
        self.tokens[node], self.recorded[node] = token, token.dump()

    def compare(self, node):
        found, recorded = self.tokens[node].dump(), self.recorded[node]
        differing = [each for each in found + recorded if found.count(each) != recorded.count(each)]
        must(not differing, f"the owner's objects in the token of {node.name} have changed: {differing}")
        self.comparisons += len(recorded)

    @contextlib.contextmanager
    def changing(self, node):
        self.compare(node)
        yield self.tokens[node]
        self.recorded[node] = self.tokens[node].dump()

    @contextlib.contextmanager
    def around_new_token(self, node):
        """A host's own token is made or replaced. A new host has the settings of node a, and so its offers."""
        if node in self.tokens:
            self.compare(node)
        yield
        if self.place == "own":
            self.furnish(node, OwnerToken.of_node(self.cluster, node.name))
        elif node not in self.tokens:
            self.furnish(node, OwnerToken.create(node.path("second")))

    # ---- the cluster

    def administer(self, *words):
        return run([self.cluster.craton, "-c", self.cluster.conf_of_all(), *words], env={**os.environ, **self.cluster.environment})

    def await_holders(self, key, nodes):
        def read_holders():
            rows = read_json([self.cluster.craton, "-c", self.cluster.conf_of_all(), "key", "offered", "--json"])["keys"]
            return {name for row in rows if row["label"] == key.label for name in row["holders"]}

        names = {node.name for node in nodes}
        self.cluster.until(f"the holders of {key.label} are {sorted(names)}", lambda: read_holders() == names)

    def attach(self, keys, slot):
        for node in self.cluster.with_tokens():
            for key in keys:
                offer(self.cluster, node.name, "pkcs11:object=" + key.label, slot)
        self.administer("key", "attach", "--all", "--slot", slot)

    def open(self, slot="craton", node=None):
        """A session of this process, through the Unix socket of one node or of all."""
        path = self.cluster.folder + "/owner.conf"
        members = self.cluster.members(node.name) if node else read(self.cluster.conf_of_all())
        write(path, f"{members}[slot]\nlabel = {slot}\n[timeouts]\ncommand = 120s\n")
        return open_slot(self.cluster, CRATON_CONF=path, CRATON_SLOT_LABEL=slot)

    def use_through_each(self, keys, slot="craton"):
        for node in self.cluster.with_tokens():
            with self.open(slot, node) as session:
                for key in keys:
                    must(key.answers(session), f"node {node.name} gives a wrong result for {key.label}")

    # ---- calls and commands that would harm a key if they reached its token

    def make_twin(self, key):
        """Another key with the same label and id."""
        return OwnerKey(key.kind, key.label)

    def create_slot_with_key(self, label, kind):
        key = OwnerKey(kind, label)
        for node in self.cluster.with_tokens():
            with self.changing(node) as token:
                token.put(key)

        self.cluster.await_room()
        self.administer("slot", "create", "--label", label, "--allow", "everyone")
        self.attach([key], label)
        self.use_through_each([key], label)
        return key

    def change_and_destroy(self, key):
        """Renames all objects in the key's slot, retires the key, and destroys as many of them as the slot allows."""
        with self.open(key.label) as session:
            resident = key.find_in(session)
            for handle in session.find({}):
                session.call("SetAttributeValue", handle, *ck.encode_template(dict(label=b"resident-renamed", id=b"other")))
                try:
                    session.destroy(handle)
                except ck.Refusal as refusal:
                    must(refusal.code == CKR_ACTION_PROHIBITED, str(refusal))

            must(key.answers(session, resident), f"{key.label} gives a wrong result after C_DestroyObject")
            session.call("SetAttributeValue", resident, *ck.encode_template({"encrypt" if key.kind == "aes" else "sign": False}))

    def initialise_slot(self, label):
        pin = self.cluster.environment["CRATON_SO_PIN"].encode()
        with self.open(label) as session:
            session.module.call("CloseAllSessions", session.module.slot)
            session.module.call("InitToken", session.module.slot, pin, len(pin), label.encode().ljust(32))

    def purge(self, slot):
        run([self.cluster.craton, "slot", "purge", slot, "--yes", "--force", "--socket", self.cluster.with_tokens()[0].path("socket")])

    # ---- the run

    def start(self, folder, pace_us):
        self.cluster.await_open_gate()
        self.administer("slot", "set", "craton", "--software-keys", "allow")
        self.attach(self.keys, "craton")

        wrapper = self.cluster.network.inside(CLIENTS) if self.cluster.network else ()
        self.load = ResidentLoad(self.cluster, folder + "/resident.uses", self.keys, pace_us / 1e6, wrapper)
        self.load.await_uses()

    def finish(self):
        """Each member holds each key again."""
        print(f"resident keys: {self.load.stop()} right results and no error")
        for key in self.keys:
            self.await_holders(key, self.cluster.with_tokens())
        self.use_through_each(self.keys)

    def compare_all(self):
        """This includes the tokens of nodes that were removed."""
        for node in self.tokens:
            self.compare(node)
        print(f"resident keys: {self.comparisons} comparisons of the owner's objects in {len(self.tokens)} tokens, and no change")
