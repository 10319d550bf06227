"""What the programs that print TAP share."""

import os
import sys
import time
import traceback
from contextlib import contextmanager

from pg_quorum import reason_of


@contextmanager
def raises(kind, words="", **expected):
    try:
        yield
    except kind as error:
        assert words in str(error), error
        if "reason" in expected:
            assert getattr(error, "reason", reason_of(error)) == expected["reason"], error
    else:
        raise AssertionError(f"no {kind}")


def eventually(condition):
    until = time.monotonic() + int(os.environ.get("PG_TEST_TIMEOUT_DEFAULT", 180))
    while not (result := condition()):
        assert time.monotonic() < until, "timeout"
        time.sleep(0.05)
    return result


def run_tests(names):
    """Run the functions test_*, or those whose names contain the program's argument."""
    tests = {
        name: test
        for name, test in names.items()
        if name.startswith("test_") and "".join(sys.argv[1:]) in name
    }
    for number, (name, test) in enumerate(tests.items(), 1):
        try:
            test()
            print("ok", end=" ")
        except Exception:
            print(traceback.format_exc() + "not ok", end=" ")
        print(number, "-", name.removeprefix("test_").replace("_", " "), flush=True)
    print(f"1..{len(tests)}")
