"""Writes to the logger "pg_quorum" in a thread of its own.

The application's handlers can block, as on a full pipe or a dead log server.  That must not hold up a renewal.
"""

import atexit
import logging
import os
from contextlib import suppress
from functools import partial
from time import monotonic, sleep

from ._loop import ThreadLoop

MAX_BACKLOG = 1000  # messages; further ones are dropped

# Durations, in seconds
FLUSH_TIMEOUT = 1.0
FLUSH_INTERVAL = 0.001

_logger = logging.getLogger("pg_quorum")
_writers: dict[int, ThreadLoop] = {}  # by process ID, because a fork copies no thread


def debug(message: str, *arguments: object) -> None:
    """Log a routine event.  Any thread; this does not wait."""
    _post(logging.DEBUG, message, arguments, None)


def warning(message: str, *arguments: object, exc_info: BaseException | None = None) -> None:
    """Log a failure that the library handles itself.  Any thread; this does not wait."""
    _post(logging.WARNING, message, arguments, exc_info)


def _post(
    level: int, message: str, arguments: tuple[object, ...], exc_info: BaseException | None
) -> None:
    writer = _writers.setdefault(os.getpid(), ThreadLoop())
    if len(writer.ready) >= MAX_BACKLOG:
        return
    # If the process is out of threads, the message waits for the next one.
    with suppress(RuntimeError):
        writer.call_soon_threadsafe(
            partial(_logger.log, level, message, *arguments, exc_info=exc_info)
        )


@atexit.register
def flush() -> None:
    """Wait a while until all messages are written."""
    writer = _writers.get(os.getpid())
    if writer is None:
        return
    until = monotonic() + FLUSH_TIMEOUT
    while (writer.ready or writer.running.locked()) and monotonic() < until:
        sleep(FLUSH_INTERVAL)
