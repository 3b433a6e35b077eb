#!/usr/bin/env python3
"""Each check of check.py finds its mistake in a small project that is otherwise in order."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
import check

TOP = pathlib.Path(__file__).resolve().parents[3]
FILES = {
    "README.md": "[a](docs/a.md#a-nodes-states-1) [b](https://example.org/b.md) `[c](code.md)`\n```\n[d](code.md)\n```\n",
    "docs/README.md": "[a](a.md) [b](results/b.md) [c](upgrade.md) [cratond(8)](man/cratond.8.md#exit-status)\n",
    "docs/a.md": "# A node's `states`\n## A node's states\n```sh\n# comment\n```\n",
    "docs/results/b.md": "# Results\nRelease 0.3.0 ran at 10.2.0.1 with libp11 0.1.01.\n",
    "docs/upgrade.md": "# From 0.1.0\n",
    "CHANGELOG.md": "## 0.3.0\n## 0.2.0\n## 0.1.0\n",
    "meson.build": "project('a', version: '0.3.0')\n",
    "packaging/man/cratond.8": ".Dd May 1, 2026\n.Dt CRATOND 8\n.Os\n.Sh NAME\n.Nm cratond\n.Nd node\n.Sh EXIT STATUS\nSee\n.Pa a.md#a-nodes-states .\n",
    "a.c": '/* docs/a.md, "A node\'s states"; /usr/share/doc/craton/docs/a.md; EXIT STATUS in cratond(8) */\n',
}
# The file, the text that is appended to it, and the problem that must be found, without its line number.
MISTAKES = [
    ("README.md", "[x](docs/gone.md)", "README.md: docs/gone.md is not in the project"),
    ("docs/a.md", "![x](gone.svg)", "docs/a.md: docs/gone.svg is not in the project"),
    ("docs/a.md", '<img src="gone.svg">', "docs/a.md: docs/gone.svg is not in the project"),
    ("docs/a.md", "[x]: gone.md", "docs/a.md: docs/gone.md is not in the project"),
    ("docs/a.md", "[`x`](#comment)", "docs/a.md: docs/a.md has no heading for #comment"),
    ("docs/a.md", "[x](../packaging/man/cratond.8)", "docs/a.md: packaging/man/cratond.8 is raw mdoc; link to a page in docs/man/"),
    ("docs/a.md", "STATES in [cratond(8)](man/cratond.8.md)", "docs/a.md: cratond(8) has no section STATES"),
    ("a.c", "/* docs/gone.md */", "a.c: there is no page docs/gone.md"),
    ("a.c", r'"see \"Gone\" in a.md"', 'a.c: docs/a.md has no heading for "Gone"'),
    ("a.c", '/* docs/a.md,\n * "Gone" */', 'a.c: docs/a.md has no heading for "Gone"'),
    ("a.c", '"see \\"Gone\\" in "\n\t"a.md"', 'a.c: docs/a.md has no heading for "Gone"'),
    ("a.c", '/* docs/a.md, "Gone" */', 'a.c: docs/a.md has no heading for "Gone"'),
    ("alerts.yml", "see docs/a.md#gone", 'alerts.yml: docs/a.md has no heading for "gone"'),
    ("a.service", "# cratond(8), GONE", "a.service: cratond(8) has no section GONE"),
    ("a.service", "Documentation=man:cratond(1)", "a.service: there is no man page cratond(1)"),
    ("docs/new.md", "# New", "docs/README.md: docs/new.md is not listed"),
    ("docs/README.md", "[x](a.md)", "docs/README.md: docs/a.md is listed more than once"),
    ("README.md", "craton:0.2.0", "README.md: only docs/upgrade.md may name release 0.2.0"),
    ("docs/results/b.md", "Faster than 0.1.0.", "docs/results/b.md: only docs/upgrade.md may name release 0.1.0"),
    ("packaging/man/cratond.8", "Since 0.2.0,", "packaging/man/cratond.8: only docs/upgrade.md may name release 0.2.0"),
    ("packaging/man/cratond.8", "More.", "docs/man/cratond.8.md: it differs from its source; run scripts/render-man-pages"),
]


class CheckTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.top = pathlib.Path(folder.name)
        for name, text in {**FILES, "scripts/render-man-pages": (TOP / "scripts/render-man-pages").read_text()}.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(text)
        subprocess.run([sys.executable, self.top / "scripts/render-man-pages"], check=True)

    def append_text(self, name, text):
        with open(self.top / name, "a") as file:
            file.write(text)

    def test_each_mistake_is_found(self):
        for name, text, _ in MISTAKES:
            self.append_text(name, text + "\n")
        problems = [re.sub(r":\d+:", ":", problem) for problem in check.find_problems(check.Tree(self.top))]
        self.assertCountEqual(problems, [problem for _, _, problem in MISTAKES])


if __name__ == "__main__":
    if not shutil.which("mandoc"):
        print("skipped: docs: the test of the checks: mandoc is not installed")
        sys.exit(77)
    unittest.main()
