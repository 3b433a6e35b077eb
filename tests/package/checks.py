"""Assertions and waiting for the tests on hosts."""
import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
from clusters import Trouble as Untrue, until  # noqa: E402,F401: the tests take both from here


def check_equal(what, actual, expected):
    if actual != expected:
        raise Untrue(f"{what}: expected {expected!r}, got {actual!r}")
    print("ok: " + what, flush=True)


def check_contains(what, text, part):
    check_equal(what, part if part in text else text, part)
