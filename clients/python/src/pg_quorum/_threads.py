"""The client for threads and greenlets.  aio.py has the same calls for asyncio.

Each call creates an activity, posts its start to the engine's thread, and waits for it.  A KeyboardInterrupt or a
timeout of gevent can be raised at any line here.  So an activity is started only inside of a `try` that stops it.
"""

import os
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, _GeneratorContextManager, contextmanager
from datetime import timedelta
from functools import partial
from math import inf
from time import monotonic
from typing import Any, Protocol, Self, TypeVar

from . import _calls, _fence
from . import _log as log
from ._client import (
    DEFAULT_RETRY_TIMEOUT,
    DEFAULT_TTL,
    BaseConfig,
    BaseHeld,
    BaseObserver,
    BaseWatch,
    Client,
)
from ._engine import CLOSE_TIMEOUT, INTERRUPT_TIMEOUT, Activity, Observable
from ._errors import LockLost, QuorumError
from ._followers import Event, Leader
from ._kv import Compare, KeyValue, Op, TxnResult, if_mod_revision, op_delete, op_get, op_put
from ._leased import Registration, ReportHealth, service_prefix
from ._limit import NO_LIMIT, Limit
from ._locks import LockItem
from ._loop import Latch, start_thread
from ._snapshot import Snapshot
from ._watchers import ConfigWatcher, EventWatcher, LeaderWatcher, Watcher

T = TypeVar("T")

CATCH_UP_TIMEOUT = 5.0  # seconds for which the first read after a fork waits for the present state


class ConnectionPool(Protocol):
    """For type checkers: a ConnectionPool of psycopg_pool, which need not be installed."""

    def connection(self) -> AbstractContextManager[Any]: ...


class Engine(Protocol):
    """For type checkers: an Engine of SQLAlchemy, which need not be installed."""

    def raw_connection(self) -> Any: ...


class _Client(Client):
    """A client whose engines each have a thread for their loop."""

    def catch_up(self, watcher: Watcher, resumed_at: float) -> None:
        """Wait for a while until the watcher has the state of the time at which it was resumed."""
        timeout = resumed_at + CATCH_UP_TIMEOUT - monotonic()
        _wait(watcher, lambda: watcher.verified_at >= resumed_at or watcher.is_stopped, timeout)


def _start_health_check(healthy: Callable[[], bool], report: ReportHealth) -> None:
    """Call the application's function in a new thread, and report its outcome."""

    def run() -> None:
        try:
            report(bool(healthy()))
        except BaseException as error:  # also gevent's Timeout
            report(error)

    start_thread(run)


def _wait(
    subject: Observable,
    condition: Callable[[], bool],
    timeout: float = inf,
    limit: Limit = NO_LIMIT,
) -> None:
    """Wait until a condition on the subject holds, the subject is an orphan, or the timeout or limit is reached."""
    latch = Latch()
    until = min(monotonic() + timeout, limit.until)
    subjects = [subject, *limit.subjects()]
    try:
        for observed in subjects:
            observed.listeners.add(latch.set)
        while (
            not (condition() or subject.is_orphaned() or limit.is_reached()) and monotonic() < until
        ):
            latch.wait(until)
    finally:
        for observed in subjects:
            observed.listeners.discard(latch.set)


def _start_unguarded(activity: Activity, limit: Limit) -> None:
    """Start an activity, and wait until it is ready, or raise its error.  After any exception, it must be stopped."""
    limit.check_lock()
    activity.engine.post(activity.start)
    for stage in limit.stages():
        _wait(activity, activity.is_ready_or_stopped, limit=stage)
        if stage.is_reached():
            stage.interrupt(activity)
    _wait(activity, activity.is_ready_or_stopped)
    activity.require_ready()


def _start(activity: Activity, limit: Limit) -> None:
    """Start an activity, and wait until it is ready, or raise its error.  After any exception, it is stopped."""
    try:
        _start_unguarded(activity, limit)
    except BaseException as failure:
        _stop(activity, failure)
        raise


def _stop(activity: Activity, failure: BaseException | None = None) -> None:
    """Stop an activity, and wait a while for its cleanup.  `failure` is the exception that is the reason, if any."""
    activity.engine.post(activity.stop)
    _wait(activity, lambda: activity.is_finished, activity.cleanup_timeout(failure))


@contextmanager
def _running(activity: Activity, limit: Limit) -> Iterator[None]:
    """Run a block while an activity is ready, and stop the activity however the block ends."""
    # One `try` covers all, because an interrupt can also come just after the start, or just before the stop.
    try:
        _start_unguarded(activity, limit)
        yield
        _stop(activity)
    except BaseException as failure:
        _stop(activity, failure)
        raise


class _Closing:
    """Makes a class a context manager that calls its close()."""

    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Held(BaseHeld):
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, lock: LockItem, lost: threading.Event) -> None:
        super().__init__(lock)
        self.lost = lost

    def fence(self, connection: Any) -> None:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection or cursor of psycopg or Django, or a Connection or Session of SQLAlchemy.  Raises LockLost
        if the lock is lost, QuorumError outside of a transaction, and TypeError for another kind of argument.
        """
        with self._lock.fencing() as sql:
            _fence.send(_fence.unwrap(connection), sql)


class Config(BaseConfig, _Closing):
    """A mapping that follows the keys below a prefix."""

    def changed(
        self, seen: Snapshot, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Snapshot:
        """Wait until the keys or values differ from those of a snapshot, and return the new one.

        Raises WaitTimeout or LockLost, and QuorumError if the configuration or the client is closed.
        """
        limit = self._limit(timeout, Held._item_of(lock))
        while True:
            snapshot = self.snapshot()
            limit.check_lock()
            if snapshot != seen:
                return snapshot
            watcher = self._watcher_for_waiting("configuration")
            limit.check()
            _wait(
                watcher, lambda: self._last.is_stopped or self._last.snapshot != seen, limit=limit
            )

    def close(self) -> None:
        """Stop following and confirming.  The keys stay, and their age grows."""
        _stop(self._mark_closed())


class Observer(BaseObserver, _Closing):
    """Follows who holds a lock."""

    def changed(
        self, seen: Leader | None, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Leader | None:
        """Wait until the leader differs from this one, and return the new one.

        Raises WaitTimeout or LockLost, and QuorumError if the observer or the client is closed.
        """
        limit = self._limit(timeout, Held._item_of(lock))
        while True:
            leader = self.current()
            limit.check_lock()
            if leader != seen:
                return leader
            watcher = self._watcher_for_waiting("observer")
            limit.check()
            _wait(watcher, lambda: self._last.is_stopped or self._last.leader != seen, limit=limit)

    def close(self) -> None:
        """Stop following."""
        _stop(self._mark_closed())


class Watch(BaseWatch, _Closing):
    """Yields each event once and in order.  Raises HistoryLost instead of leaving a gap, or another QuorumError."""

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Event:
        event = self._read(self._limit(None, None))
        if event is None:
            raise StopIteration
        return event

    def next(self, *, timeout: timedelta | None = None, lock: Held | None = None) -> Event:
        """Wait for the next event, and return it.

        Raises WaitTimeout or LockLost, after which the watch goes on without a gap, and QuorumError if it is closed.
        """
        event = self._read(self._limit(timeout, Held._item_of(lock)))
        if event is None:
            raise QuorumError("the watch is closed")
        return event

    def _read(self, limit: Limit) -> Event | None:
        """Return the next event, or None after close()."""
        while not self._is_closed:
            watcher = self._watcher_for_events()
            _wait(watcher, watcher.prepare_read, limit=limit)
            limit.check_lock()
            event = watcher.read()
            if event is not None:
                return event
            limit.check()
        return None

    def close(self) -> None:
        """End the iteration."""
        _stop(self._mark_closed())


class Quorum(_Closing):
    """A client that all threads of a process can share.  It connects at its first call.

    `database` is a member, a list of members, a psycopg_pool.ConnectionPool or an Engine of SQLAlchemy.
    `name` appears in quorum.locks.  `timeout` is for how long calls other than locks try in an outage.
    Without `learn_members`, the client connects to no other members than those of `database`.

    A call with `timeout` raises WaitTimeout when that has passed.  A call with `lock`, which is a Held, raises LockLost
    when that lock is lost.  A transaction with `lock` runs only if the cluster finds the lock still held.

    A call raises QuorumError if the server rejects it, an outage lasts too long, or the client is closed.  It raises
    TypeError or ValueError for an argument of the wrong kind.
    """

    def __init__(
        self,
        database: str | Sequence[str] | ConnectionPool | Engine = "",
        *,
        name: str | None = None,
        timeout: timedelta = DEFAULT_RETRY_TIMEOUT,
        learn_members: bool = True,
    ) -> None:
        from ._psycopg import sources_of  # not at the top, because users of asyncpg need no psycopg

        self._client = _Client(sources_of(database), name, timeout, learn_members)

    def get(
        self, key: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> KeyValue | None:
        """Read a key, linearizably.  Returns None if it does not exist."""
        result = self.txn([], [op_get(key)], timeout=timeout, lock=lock)
        found = result.responses[0].kvs
        return found[0] if found else None

    def put(
        self,
        key: str,
        value: str,
        *,
        ttl: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> int:
        """Write a key, and return the revision.  With `ttl`, the key expires after that time."""
        result = self.txn([], [op_put(key, value)], ttl=ttl, timeout=timeout, lock=lock)
        return result.revision

    def delete(
        self,
        key: str,
        *,
        prefix: bool = False,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> int:
        """Delete a key, or all that begin with it, and return their number."""
        result = self.txn([], [op_delete(key, prefix=prefix)], timeout=timeout, lock=lock)
        return result.responses[0].deleted

    def cas(
        self,
        key: str,
        mod_revision: int,
        value: str,
        *,
        ttl: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> bool:
        """Write a key if it has this mod_revision, and return whether it had.  0 stands for a missing key."""
        compare = [if_mod_revision(key, "=", mod_revision)]
        result = self.txn(compare, [op_put(key, value)], ttl=ttl, timeout=timeout, lock=lock)
        return result.succeeded

    def txn(
        self,
        compare: Iterable[Compare],
        success: Iterable[Op],
        failure: Iterable[Op] = (),
        *,
        ttl: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> TxnResult:
        """Run `success` if all conditions hold, and otherwise `failure`: atomically, and at most once.

        With `ttl`, the keys that it puts expire together after that time.
        """
        limit = Limit(timeout, Held._item_of(lock))
        call = _calls.txn(self._client.engine(), compare, success, failure, limit.lock, ttl)
        _start(call, limit)
        return call.result()

    def watch(
        self,
        key: str,
        *,
        prefix: bool = False,
        since: int | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> Watch:
        """Follow the changes of a key, or of all that begin with it, from now or after the revision `since`."""
        limit = Limit(timeout, Held._item_of(lock))
        watcher = EventWatcher(self._client.engine(), key, prefix, since)
        _start(watcher, limit)
        return Watch(self._client, watcher, limit.lock)

    def lock(
        self,
        name: str,
        *,
        ttl: timedelta = DEFAULT_TTL,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> AbstractContextManager[Held]:
        """Wait for a lock, renew it during the block, and release it.

        Raises LockTimeout if others hold it until the timeout, and at the end of the block LockLost if it was lost.
        """
        return self.semaphore(name, 1, ttl=ttl, timeout=timeout, lock=lock)

    def semaphore(
        self,
        name: str,
        capacity: int,
        *,
        ttl: timedelta = DEFAULT_TTL,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> "_GeneratorContextManager[Held]":
        """Like lock(), for a lock that up to `capacity` holders have at the same time."""
        return self._hold(name, capacity, ttl, timeout, lock, address=None)

    @contextmanager
    def _hold(
        self,
        name: str,
        capacity: int,
        ttl: timedelta,
        timeout: timedelta | None,
        outer: Held | None,
        address: str | None,
    ) -> Iterator[Held]:
        lost = threading.Event()
        # The item has the timeout, because it asks once more at its end.
        limit = Limit(None, Held._item_of(outer))
        lock = LockItem(self._client.engine(), lost, name, capacity, ttl, timeout, address)
        with lock.raising_if_lost(), _running(lock, limit):
            yield Held(lock, lost)

    def leader(
        self,
        name: str,
        work: Callable[[Held], T],
        *,
        ttl: timedelta = DEFAULT_TTL,
        address: str | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> T:
        """Call `work` whenever this process is elected, until it ends without having lost the leadership.

        Returns the result of that last call, or raises its error.  Observers see the `address`.  Raises LockTimeout
        if an election takes longer than `timeout`.
        """
        limit = Limit(None, Held._item_of(lock))
        pid = os.getpid()
        while True:
            limit.check_lock()
            try:
                with self._hold(name, 1, ttl, timeout, lock, address) as held:
                    return work(held)
            except LockLost as error:
                # The work may have lost another lock.  And a child that it has forked is no candidate.
                if error.name != name or os.getpid() != pid:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    def observe(
        self, name: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Observer:
        """Follow who leads, and the address that it has passed to leader()."""
        limit = Limit(timeout, Held._item_of(lock))
        watcher = LeaderWatcher(self._client.engine(), name)
        _start(watcher, limit)
        return Observer(self._client, watcher, limit.lock)

    def once(
        self,
        key: str,
        *,
        keep: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> bool:
        """Return True to one caller, and False to all others: for ever, or until `keep` is over."""
        call = _calls.once(self._client.engine(), key, keep)
        _start(call, Limit(timeout, Held._item_of(lock)))
        return call.result()

    def config(
        self,
        prefix: str,
        *,
        confirm: str | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> Config:
        """Read the keys below a prefix, and follow them.  `confirm` is a topic for quorum.wait_confirmed."""
        limit = Limit(timeout, Held._item_of(lock))
        watcher = ConfigWatcher(self._client.engine(), prefix, confirm)
        _start(watcher, limit)
        return Config(self._client, watcher, limit.lock)

    @contextmanager
    def register(
        self,
        service: str,
        address: str,
        *,
        healthy: Callable[[], bool] | None = None,
        ttl: timedelta = DEFAULT_TTL,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> Iterator[None]:
        """List an instance during the block, whenever it is healthy.  Another thread calls `healthy`."""
        limit = Limit(timeout, Held._item_of(lock))
        start_check = None if healthy is None else partial(_start_health_check, healthy)
        with _running(
            Registration(self._client.engine(), service, address, start_check, ttl), limit
        ):
            yield

    def discover(
        self, service: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return self.config(service_prefix(service), timeout=timeout, lock=lock)

    def close(self) -> None:
        """End all background work.  A lock that is still held counts as lost, and is released when its block ends."""
        engine = self._client.close()
        if engine is None:
            return
        _wait(engine, engine.has_shut_down, CLOSE_TIMEOUT + INTERRUPT_TIMEOUT)
        # Many keys take longer.  The engine gives them up by itself when it makes no progress.
        while engine.is_closed and engine.activities and not engine.is_orphaned():
            _wait(engine, engine.has_shut_down, INTERRUPT_TIMEOUT)
        log.flush()  # the process may end next, and not by atexit
