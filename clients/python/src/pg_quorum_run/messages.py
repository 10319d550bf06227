"""What the program says on its standard error, and its own exit statuses."""

import logging
import re
import sys
import threading
from contextlib import suppress

from . import PROGRAM

# As in flock(1), these are from sysexits.h.
USAGE = 64
UNAVAILABLE = 69
LOCK_LOST = 75
# As in a shell
CANNOT_EXECUTE = 126
NOT_FOUND = 127

# The rest of a line goes too, because a password that lacks its quotes has no certain end.
PASSWORD = re.compile(r"(://[^:/@\s]*:).*(?=@)|(password\s*=).*", re.IGNORECASE)


class Failure(Exception):
    """Ends the program with a message and an exit status."""

    def __init__(self, message: str, status: int = USAGE) -> None:
        super().__init__(message)
        self.status = status


def without_passwords(text: str) -> str:
    """Return a text with stars for the password of each URL and connection string in it."""
    return PASSWORD.sub(r"\1\2***", text)


def say(message: str) -> None:
    """Write a message.  A standard error that is closed or full must not end the supervision of a command."""
    if sys.stderr is None:
        return
    with suppress(OSError):
        sys.stderr.write(f"{PROGRAM}: {without_passwords(message.rstrip())}\n")


def say_aside(message: str) -> None:
    """Like say(), but return at once, also if the standard error blocks."""
    with suppress(RuntimeError):  # the job has used up all processes
        threading.Thread(target=say, args=(message,)).start()


def warn(message: str) -> None:
    """Like say_aside(), for a warning, which --quiet suppresses."""
    if any(isinstance(one, WarningHandler) for one in logging.getLogger("pg_quorum").handlers):
        say_aside(f"warning: {message}")


class WarningHandler(logging.Handler):
    """Says the library's warnings.  An outage repeats them many times a second, so each is said once a minute."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.minute = 0
        self.said: set[str] = set()

    def emit(self, record: logging.LogRecord) -> None:
        minute = int(record.relativeCreated // 60_000)
        if minute != self.minute:
            self.minute = minute
            self.said.clear()
        message = record.getMessage()
        if message not in self.said:
            self.said.add(message)
            say(f"warning: {message}")
