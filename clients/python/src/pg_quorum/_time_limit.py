"""Ends a call soon after its timeout, whatever the servers do.  "Timeouts" in clients/README.md has the rule."""

from functools import partial
from time import monotonic

from ._loop import Callback, Loop, Timer

# Durations, in seconds
LAST_ATTEMPT_TIME = 1.0  # after the timeout
MIN_CALL_TIME = 5.0  # for a login and an election, however short the timeout is


class TimeLimit:
    """Calls back in its loop when the time is over."""

    def __init__(self, loop: Loop) -> None:
        self.timer = Timer(loop)

    def set(self, timeout: float, on_end: Callback) -> None:
        """Count from now, in place of an earlier limit.  The timeout can be infinite."""
        duration = max(timeout, MIN_CALL_TIME - LAST_ATTEMPT_TIME)
        self.timer.set(monotonic() + duration, partial(self._begin_last_attempt, on_end))

    def clear(self) -> None:
        """Remove the limit."""
        self.timer.clear()

    def _begin_last_attempt(self, on_end: Callback) -> None:
        # After the process has stood still, a response may be waiting to be read.
        self.timer.count_down(LAST_ATTEMPT_TIME, on_end)
