"""Assertions and a runner for the test programs that print TAP: cases.py and runtimes.py."""

import os
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from pg_quorum import reason_of

T = TypeVar("T")


@contextmanager
def raises(
    error_class: type[BaseException], words: str = "", **expected: str | None
) -> Iterator[None]:
    """Assert that the block raises such an error, with these words in its message.

    The keyword `reason` is the expected reason of pg_quorum.  If it is None, the error must have none.
    """
    try:
        yield
    except error_class as error:
        assert words in str(error), error
        if "reason" in expected:
            assert getattr(error, "reason", reason_of(error)) == expected["reason"], error
    else:
        raise AssertionError(f"no {error_class}")


def eventually(condition: Callable[[], T]) -> T:
    """Call a function until its result is true, and return that.  Raises AssertionError after the tests' timeout."""
    give_up_at = time.monotonic() + int(os.environ.get("PG_TEST_TIMEOUT_DEFAULT", 180))
    while True:
        result = condition()
        if result:
            return result
        assert time.monotonic() < give_up_at, "timeout"
        time.sleep(0.05)


def run_tests(namespace: dict[str, Any]) -> None:
    """Run a module's functions test_* in order, and print TAP.  An argument selects by a part of the name."""
    wanted = "".join(sys.argv[1:])
    names = [name for name in namespace if name.startswith("test_") and wanted in name]
    for number, name in enumerate(names, 1):
        try:
            namespace[name]()
            status = "ok"
        except Exception:
            traceback.print_exc(file=sys.stdout)
            status = "not ok"
        title = name.removeprefix("test_").replace("_", " ")
        print(f"{status} {number} - {title}", flush=True)
    print(f"1..{len(names)}")
