"""A node that ends otherwise than it was told to is noticed, and a warning does not spoil what a node says of itself."""

import os
import signal
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from cluster import Node, Trouble, until  # noqa: E402

READY = "touch ready; while :; do sleep 0.1; done"


class Endings(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp()
        self.addCleanup(os.system, "rm -rf " + self.folder)

    def node(self, script):
        """Whose program is this script; once it has come to READY, or ended."""
        program, ready = self.folder + "/cratond", self.folder + "/ready"
        with open(program, "w") as file:
            file.write("#!/bin/sh\ncd %s\n%s\n" % (self.folder, script))
        os.chmod(program, 0o700)
        node = Node("a", self.folder, self.folder, [])
        node.start()
        self.addCleanup(lambda: node.has_ended() or node.process.kill() or node.process.wait())
        until("the script is ready or has ended", lambda: os.path.exists(ready) or node.has_ended(), pause_seconds=0.01)
        return node

    def test_ended_as_told(self):
        self.node("trap 'exit 0' TERM; " + READY).end(signal.SIGTERM)

    def test_killed(self):
        self.node(READY).end(signal.SIGKILL)

    def test_told_to_end_it_fails(self):
        self.assertRaises(Trouble, self.node("trap 'exit 3' TERM; " + READY).end, signal.SIGTERM)

    def test_it_had_ended_before_it_was_killed(self):
        self.assertRaises(Trouble, self.node("exit 3").end, signal.SIGKILL)

    def test_one_that_is_not_wanted_may_end_as_it_likes(self):
        node = self.node("exit 3")
        node.is_wanted = False
        node.end(signal.SIGTERM)
        node.must_have_ended_with(3)


class Answers(unittest.TestCase):
    def status(self, script):
        """Of a node whose `craton` is this script."""
        with tempfile.TemporaryDirectory() as folder:
            with open(folder + "/craton", "w") as file:
                file.write("#!/bin/sh\n%s\n" % script)
            os.chmod(folder + "/craton", 0o700)
            return Node("a", folder, folder, []).status()

    def test_a_warning_is_no_part_of_the_answer(self):
        script = """echo '{"members": [{"reachable": true}]}'; echo 'craton: warning: may be out of date' >&2; exit 1"""
        self.assertEqual(self.status(script), {"reachable": True})

    def test_without_an_answer_the_error_is_told(self):
        self.assertRaisesRegex(Trouble, "status 2: .*no such file", self.status, "echo 'craton: no such file' >&2; exit 2")


if __name__ == "__main__":
    unittest.main()
