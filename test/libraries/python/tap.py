"""Assertions and a runner for the test programs that print TAP, such as cases.py."""

import asyncio
import os
import sys
import time
import traceback
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from pg_quorum import reason_of

T = TypeVar("T")

TIMEOUT = int(os.environ.get("PG_TEST_TIMEOUT_DEFAULT", 180))


@contextmanager
def raises(error_class: type[BaseException], words: str = "", **expected: object) -> Iterator[None]:
    """Assert that the block raises such an error, with these words in its message.

    The keyword `reason` is the expected reason of pg_quorum.  If it is None, the error must have none.  Other
    keywords are attributes of the error.
    """
    try:
        yield
    except error_class as error:
        assert words in str(error), error
        if "reason" in expected:
            assert getattr(error, "reason", reason_of(error)) == expected.pop("reason"), error
        for name, value in expected.items():
            assert getattr(error, name) == value, (name, error)
    else:
        raise AssertionError(f"no {error_class}")


def eventually(condition: Callable[[], T]) -> T:
    """Call a function until its result is true, and return that.  Raises AssertionError after the tests' timeout."""
    give_up_at = time.monotonic() + TIMEOUT
    while True:
        result = condition()
        if result:
            return result
        assert time.monotonic() < give_up_at, "timeout"
        time.sleep(0.05)


def in_event_loop(test: Callable[[], Awaitable[None]]) -> Callable[[], None]:
    """Let run_tests() call a coroutine function, which fails after the tests' timeout."""
    return lambda: asyncio.run(asyncio.wait_for(test(), TIMEOUT))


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
