"""The background work of a client in one process and one event loop, and the life cycle of each activity in it.

The engine and its activities change their state in the loop.  The application's threads and tasks share no lock
with it: they post callbacks to the loop, read attributes, and listen for changes of these.  Methods must be called
in the loop, unless they say "any thread".
"""

import itertools
import os
import socket
import weakref
from collections.abc import Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

from . import _log as log
from ._connections import Connections
from ._driver import Source
from ._errors import CLIENT_CLOSED, NO_ANSWER, QuorumError, copy_of
from ._keyspace import Keyspace
from ._loop import Callback, Loop, Timer
from ._time_limit import TimeLimit

CLOSE_TIMEOUT = 5.0  # seconds for which close() waits for the next key to be removed from the store
# A call that is interrupted waits only so many seconds: its process may be about to exit.
INTERRUPT_TIMEOUT = 1.0


class Observable:
    """Something whose changes the application can wait for.  Any thread may add and remove listeners."""

    def __init__(self) -> None:
        self.listeners: set[Callback] = set()

    def is_orphaned(self) -> bool:
        """Return whether it belongs to the parent process or to a closed loop, and so never changes.  Any thread."""
        raise NotImplementedError

    def wake_listeners(self) -> None:
        """Tell all listeners that the state may have changed."""
        for listener in self.listeners.copy():
            listener()


class Engine(Observable):
    """The connections, poller and activities of a client in one loop.  Any thread may create it."""

    def __init__(
        self,
        loop: Loop,
        sources: Sequence[Source],
        keyspace: Keyspace,
        client_name: str,
        retry_timeout: float,
        learn_members: bool,
    ) -> None:
        super().__init__()
        self.loop = loop
        self.pid = os.getpid()
        self.client_name = client_name
        self.retry_timeout = retry_timeout  # seconds for which a call is repeated in an outage

        self.connections = Connections(loop, sources, keyspace, learn_members, self.wake_listeners)
        self.poller = self.connections.poller
        self.item_numbers = itertools.count()

        self.activities: set[Activity] = set()  # those that close() must stop and wait for
        # For _locks.py: the LockItems that wait, by the name and capacity of their lock, in the order of its queue
        self.lock_waiters: dict[tuple[str, int], list[Any]] = {}

        self.is_closed = False
        self.close_timer = Timer(loop)
        _engines.add(self)

    def unique_name(self) -> str:
        """Return a new name for a holder, a subscriber or an instance of a service.  Any thread."""
        return f"{self.client_name}#{os.urandom(8).hex()}"

    def new_item_id(self) -> int:
        """Return the id for an item of a poll: 32 bits, and not zero.  Any thread."""
        return next(self.item_numbers) % 0xFFFFFFFF + 1

    def is_orphaned(self) -> bool:
        return self.pid != os.getpid() or self.loop.is_closed()

    def post(self, callback: Callback) -> None:
        """Run a callback in the loop, unless the engine is orphaned.  Any thread."""
        if not self.is_orphaned():
            self.loop.call_soon_threadsafe(callback)

    def close(self) -> None:
        """Stop all activities, and close the connections when they have removed their keys.  This does not wait."""
        if not self.is_closed:
            self.is_closed = True
            for activity in list(self.activities):
                activity.on_client_close()
        self.continue_closing()

    def continue_closing(self) -> None:
        """If the engine is closed, take the next step.  Call it after a change of `activities`."""
        if not self.is_closed:
            return
        if self.activities:
            # The timeout begins anew after each activity, because thousands of them take their time.
            self.close_timer.count_down(CLOSE_TIMEOUT, self._abandon_activities)
            return
        self.close_timer.clear()
        self.connections.close()
        self.wake_listeners()

    def _abandon_activities(self) -> None:
        log.warning("the cluster does not answer, so this client's keys may stay until they expire")
        for activity in list(self.activities):
            activity.finish()

    def has_shut_down(self) -> bool:
        """Return whether it is closed, and has no activity and no connection left.  Any thread."""
        return self.is_closed and not (
            self.activities or self.connections.active or self.connections.closing
        )

    def orphan_after_fork(self) -> None:
        """In a child process, cut this copy of the parent's engine off from the parent's connections."""
        self.pid = 0
        # Drivers write to their sockets when they are cleaned up.  Put unconnected sockets in their place.
        for connection in [*self.connections.active.values(), *self.connections.closing]:
            fileno = None if connection.session is None else connection.session.fileno()
            if fileno is not None:
                with suppress(OSError), socket.socket() as unconnected:
                    os.dup2(unconnected.fileno(), fileno, inheritable=False)
        for activity in list(self.activities):
            with suppress(RuntimeError):  # asyncio refuses to wake the parent's tasks
                activity.on_fork()


_engines: weakref.WeakSet[Engine] = weakref.WeakSet()

# The engines of the parent process are never freed, because that would close their descriptors.  A child that
# becomes a daemon closes all files itself, and by then the numbers belong to other files.
_inherited_engines: list[Engine] = []


def _orphan_inherited_engines() -> None:
    for engine in list(_engines):
        _inherited_engines.append(engine)
        engine.orphan_after_fork()
    _engines.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_orphan_inherited_engines)


class Activity(Observable):
    """One thing that the application has asked for: a call, a lock, a watch and so on.

    It is created in the application's thread, which then posts start() and, at the end, stop().  Its flags turn
    true in this order, and the first two can be skipped:

    is_started    The engine works on it.
    is_ready      The application can go on: the result is there, the lock is held, the keys are loaded.
    is_stopped    It is no longer wanted, or has failed with `error`.  It removes what it has in the store.
    is_finished   Nothing is left to do.
    """

    def __init__(self, engine: Engine) -> None:
        super().__init__()
        self.engine = engine
        self.is_started = False
        self.is_ready = False
        self.is_stopped = False
        self.is_finished = False
        self.error: QuorumError | None = None

        # Until it is ready
        self.give_up_at = monotonic() + engine.retry_timeout
        self.failed_attempts = 0
        self.last_failure: QuorumError | None = None  # since the last answer
        self.time_limit = TimeLimit(engine.loop)

    # The steps of the life cycle

    def start(self) -> None:
        """Begin the work, unless it has begun or was stopped.  If the engine is closed, fail."""
        if self.engine.is_closed:
            self.on_client_close()
        elif not self.is_started and not self.is_stopped:
            self.is_started = True
            self.engine.activities.add(self)
            self.limit_time()
            self.on_start()

    def restart_timeout(self) -> None:
        """Begin the retry timeout anew, unless the application has stopped waiting."""
        self.give_up_at = monotonic() + self.engine.retry_timeout
        self.failed_attempts = 0
        self.last_failure = None
        self.limit_time()

    def set_ready(self) -> None:
        """Let the application go on.  A further call wakes the listeners again."""
        self.is_ready = True
        self.time_limit.clear()
        self.wake_listeners()

    def stop(self, error: QuorumError | None = None) -> None:
        """End the work, and begin to clean up.  Only the first call counts."""
        if not self.is_stopped:
            self.error = error
            self.is_stopped = True
            self.time_limit.clear()
            self.clean_up()
            self.wake_listeners()

    def give_up(self, error: QuorumError) -> None:
        """Stop with a copy of an error that others may get too."""
        self.stop(copy_of(error, maybe_executed=self.may_have_written()))

    def interrupt(self, error: QuorumError) -> None:
        """Stop with the error of the application's timeout or lock, unless its wait is over anyway."""
        if not self.is_ready_or_stopped():
            error.maybe_executed = self.may_have_written()
            self.stop(error)

    def finish(self) -> None:
        """Leave the engine, when the cleanup is over or was given up."""
        self.is_finished = True
        self.time_limit.clear()
        self.engine.activities.discard(self)
        self.engine.continue_closing()
        self.wake_listeners()

    # For subclasses to override

    def on_start(self) -> None:
        """Submit or schedule the first request."""
        raise NotImplementedError

    def limit_time(self) -> None:
        """See to it that the application's wait ends, also if no attempt fails."""
        if not self.is_ready_or_stopped():
            self.time_limit.set(self.give_up_at - monotonic(), self.on_time_over)

    def on_time_over(self) -> None:
        """End the application's wait, with the last failure if there was one."""
        self.give_up(self.last_failure or QuorumError(NO_ANSWER, transient=True))

    def on_failure(self, error: QuorumError) -> None:
        """Take the failure of an attempt.

        An activity that is not ready gives up if the error is not transient, or if its time is over and each
        member has had its turn.
        """
        if self.is_ready_or_stopped():
            return
        self.failed_attempts += 1
        self.last_failure = error
        has_tried_all = self.failed_attempts > self.engine.connections.member_count()
        is_too_late = has_tried_all and monotonic() >= self.give_up_at
        if is_too_late or not error.transient:
            self.give_up(error)

    def on_client_close(self) -> None:
        """React to the closing of the client."""
        self.give_up(QuorumError(CLIENT_CLOSED))

    def on_fork(self) -> None:
        """React to having become an orphan.  This is called in the child process, by the thread that has forked."""
        self.wake_listeners()

    def clean_up(self) -> None:
        """Undo the work after stop(), and see to it that finish() is called, now or later."""
        self.finish()

    def may_have_written(self) -> bool:
        """Return whether it may have changed the store, or a request in flight still may."""
        return False

    def useful_cleanup_time(self) -> float:
        """Return for how many seconds the cleanup is better than leaving the keys to expire.  Any thread."""
        return 0

    # For the application, in any thread

    def is_orphaned(self) -> bool:
        return self.engine.is_orphaned()

    def is_ready_or_stopped(self) -> bool:
        """Return whether the wait after start() is over."""
        return self.is_ready or self.is_stopped

    def require_ready(self) -> None:
        """After the wait for is_ready_or_stopped(), raise QuorumError if the activity has not become ready."""
        if self.is_ready:
            return
        if self.error is not None:
            raise self.error
        raise QuorumError("the call belongs to the process before fork()", maybe_executed=True)

    def cleanup_timeout(self, failure: BaseException | None) -> float:
        """Return for how many seconds the application waits for the cleanup, which then goes on without it.

        `failure` is the exception with which the application leaves the call or the block, if any.
        """
        if isinstance(failure, GeneratorExit):
            return 0  # the garbage collector cannot wait
        is_interrupted = failure is not None and not isinstance(failure, Exception)
        if is_interrupted or not self.is_ready:
            return INTERRUPT_TIMEOUT
        return max(self.useful_cleanup_time(), CLOSE_TIMEOUT)
