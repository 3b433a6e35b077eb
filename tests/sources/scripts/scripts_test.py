"""The scripts count honestly, and work on a system without apt."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SCRIPTS = pathlib.Path(__file__).resolve().parents[3] / "scripts"


def run_tally(tests, *options):
    """Returns the exit status and the lines of output. Each test is its result and its output."""
    with tempfile.NamedTemporaryFile("w") as log:
        log.writelines(json.dumps({"name": "t", "result": result, "stdout": output}) + "\n" for result, output in tests)
        log.flush()
        done = subprocess.run([SCRIPTS / "tally", *options, log.name], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.splitlines()


def install_without_apt(*hidden):
    """With a PATH that has every command but those of apt and dpkg, and the hidden ones."""
    with tempfile.TemporaryDirectory() as folder:
        for command in {name for place in os.get_exec_path() if os.path.isdir(place) for name in os.listdir(place)}:
            if not command.startswith(("apt", "dpkg", *hidden)) and shutil.which(command):
                os.symlink(shutil.which(command), os.path.join(folder, command))
        return subprocess.run([SCRIPTS / "install-dependencies"], env={"PATH": folder}, capture_output=True, text=True, check=False)


class Tally(unittest.TestCase):
    def test_skipped_test_is_listed_and_does_not_pass(self):
        self.assertEqual(run_tally([("OK", ""), ("SKIP", "skipped: upgrade: no history\n")]),
                         (0, ["SKIPPED: t: upgrade: no history", "1 skipped", "1 passed, 0 failed"]))

    def test_skipped_case_does_not_pass(self):
        _, lines = run_tally([("OK", "skipped: a: no ptrace\ncases: 0 passed, 0 failed, 1 skipped\n")])
        self.assertEqual(lines[-2:], ["1 skipped", "0 passed, 0 failed"])

    def test_skip_without_a_reason_fails_where_skips_fail(self):
        status, lines = run_tally([("SKIP", "")], "--skips-fail")
        self.assertEqual((status, lines[-1]), (1, "0 passed, 1 failed"))

    def test_crash_after_the_last_case_fails(self):
        status, lines = run_tally([("FAIL", "cases: 3 passed, 0 failed, 0 skipped\n")])
        self.assertEqual((status, lines[-1]), (1, "3 passed, 1 failed"))

    def test_repeated_lines_do_not_hide_the_failure(self):
        _, lines = run_tally([("FAIL", "rv is 177, expected 224\n" + "noise\n" * 100)])
        self.assertEqual(lines[2:4], ["    rv is 177, expected 224", "    noise (100 times)"])

    def test_empty_log_fails(self):
        self.assertEqual(run_tally([])[0], 1)


class WithoutApt(unittest.TestCase):
    def test_complete_system_goes_on(self):
        done = install_without_apt()
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_missing_packages_are_named(self):
        done = install_without_apt("ninja", "pkcs11-tool")
        self.assertEqual(done.returncode, 1)
        self.assertIn("names: ninja-build opensc\n", done.stderr)

    def test_clang_and_meson_are_named_where_no_recent_ones_exist(self):
        done = install_without_apt("cc", "clang", "meson")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "names: clang-22 meson")


if __name__ == "__main__":
    unittest.main()
