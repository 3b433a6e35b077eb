"""Assertions and waiting for the tests on hosts."""
import os
import time

PATIENCE_SECONDS = 120 * float(os.environ.get("PATIENCE_FACTOR", 1))    # for giving up, not for passing


class Untrue(Exception):
    """The hosts do something else than the page or the test says."""


def until(what, condition):
    """The first true result of condition()."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        if time.monotonic() > end:
            raise Untrue("gave up waiting until " + what)
        time.sleep(0.05)
    return result


def check_equal(what, actual, expected):
    if actual != expected:
        raise Untrue(f"{what}: expected {expected!r}, got {actual!r}")
    print("ok: " + what, flush=True)


def check_contains(what, text, part):
    check_equal(what, part if part in text else text, part)
