"""The controlling terminal, which only its foreground process group may read."""

import os
import signal
from contextlib import suppress

from . import signals


def _open() -> int:
    # Without O_NONBLOCK, a serial line would wait for its carrier.
    return os.open("/dev/tty", os.O_RDONLY | os.O_NONBLOCK)


def foreground_group() -> int | None:
    """Return the process group that has the terminal, or None if there is no terminal."""
    with suppress(OSError), open(_open(), "rb", buffering=0) as terminal:
        return os.tcgetpgrp(terminal.fileno())
    return None


def hand_over(giver: int, taker: int) -> bool:
    """Give the terminal to a process group, if the giver has it.  Returns whether it had."""
    # A process in the background would be stopped for the attempt.
    with (
        suppress(OSError),
        open(_open(), "rb", buffering=0) as terminal,
        signals.blocked(signal.SIGTTOU),
    ):
        if os.tcgetpgrp(terminal.fileno()) == giver:
            os.tcsetpgrp(terminal.fileno(), taker)
            return True
    return False
