"""The arguments `timeout` and `lock`, which end the wait of one call early."""

from datetime import timedelta
from math import inf
from time import monotonic

from ._engine import Activity, Observable
from ._errors import QuorumError, WaitTimeout
from ._locks import LockItem
from ._wire import to_seconds


class Limit:
    """Is reached when a timeout has passed, or when a lock is no longer held.  Any thread may use it.

    Raises TypeError or ValueError for a wrong timeout.
    """

    def __init__(self, timeout: timedelta | None = None, lock: LockItem | None = None) -> None:
        self.until = inf if timeout is None else monotonic() + to_seconds("timeout", timeout)
        self.lock = lock

    def subjects(self) -> list[Observable]:
        """Return what a waiter must listen to, besides the clock."""
        return [] if self.lock is None else [self.lock]

    def is_reached(self) -> bool:
        return self._is_lock_lost() or monotonic() >= self.until

    def _is_lock_lost(self) -> bool:
        return self.lock is not None and self.lock.has_ended()

    def error(self) -> QuorumError:
        """Return the error for a limit that is reached."""
        if self.lock is not None and self._is_lock_lost():
            return self.lock.lost_error()
        return WaitTimeout("the timeout has passed")

    def check_lock(self) -> None:
        """Raise LockLost if the lock is no longer held.  Unlike a timeout, that counts even if a result is there."""
        if self._is_lock_lost():
            raise self.error()

    def check(self) -> None:
        """Raise the error if the limit is reached."""
        if self.is_reached():
            raise self.error()

    def stages(self) -> list["Limit"]:
        """Return the limits at each of which an activity is interrupted, in their order.

        A write in flight outlasts the loss of the lock, but not the timeout.
        """
        stages = [] if self.lock is None else [self]
        if self.until < inf:
            timeout_only = Limit()
            timeout_only.until = self.until
            stages.append(timeout_only)
        return stages

    def interrupt(self, activity: Activity) -> None:
        """Have the loop end an activity with the error, unless it is ready by then."""
        error = self.error()
        activity.engine.post(lambda: activity.interrupt(error))


NO_LIMIT = Limit()
