"""The client for asyncio and asyncpg.  The package pg_quorum itself has the same calls for threads.

Each call creates an activity, posts its start to the running event loop, and waits for it.  The activity is made of
callbacks, so if the calling task is cancelled, the activity still removes what it has in the store.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Sequence
from contextlib import (
    AbstractAsyncContextManager,
    _AsyncGeneratorContextManager,
    asynccontextmanager,
)
from datetime import timedelta
from functools import partial
from math import inf
from time import monotonic
from typing import Any, Self, TypeVar
from weakref import WeakKeyDictionary

import asyncpg

from . import _asyncpg, _calls, _eager, _fence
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
from ._engine import CLOSE_TIMEOUT, INTERRUPT_TIMEOUT, Activity, Engine, Observable
from ._errors import HistoryLost, LockLost, LockTimeout, QuorumError, WaitTimeout, reason_of
from ._followers import Event, Leader
from ._kv import (
    Compare,
    KeyValue,
    Op,
    Response,
    TxnResult,
    if_absent,
    if_create_revision,
    if_exists,
    if_mod_revision,
    if_value,
    if_version,
    op_delete,
    op_get,
    op_put,
)
from ._leased import Registration, ReportHealth, service_prefix
from ._limit import NO_LIMIT, Limit
from ._locks import LockItem
from ._loop import Loop, Timer
from ._snapshot import Snapshot
from ._watchers import ConfigWatcher, EventWatcher, LeaderWatcher, Watcher

__all__ = [
    "Compare",
    "Config",
    "Event",
    "Held",
    "HistoryLost",
    "KeyValue",
    "Leader",
    "LockLost",
    "LockTimeout",
    "Observer",
    "Op",
    "Quorum",
    "QuorumError",
    "Response",
    "Snapshot",
    "TxnResult",
    "WaitTimeout",
    "Watch",
    "if_absent",
    "if_create_revision",
    "if_exists",
    "if_mod_revision",
    "if_value",
    "if_version",
    "op_delete",
    "op_get",
    "op_put",
    "reason_of",
]

T = TypeVar("T")

MAX_LOCK_STARTS_PER_ITERATION = 100  # of the event loop
_lock_start_permits: WeakKeyDictionary[Engine, asyncio.Semaphore] = WeakKeyDictionary()


class _Client(Client):
    """A client whose engines run in the application's event loops.  Its reads cannot wait, so they log instead."""

    warned_pid = 0  # can_resume() warns once in each process

    def running_loop(self) -> Loop:
        return asyncio.get_running_loop()

    def can_resume(self, watcher: Watcher) -> bool:
        if _is_in_event_loop():
            return True
        if self.warned_pid != os.getpid():
            self.warned_pid = os.getpid()
            log.warning(
                "%r is not followed after fork() or its event loop, until a task reads it",
                watcher.name,
            )
        return False

    def catch_up(self, watcher: Watcher, resumed_at: float) -> None:
        log.warning(
            "%r was not followed after fork() or its event loop, and catches up now", watcher.name
        )


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _start_health_check(
    healthy: Callable[[], Awaitable[bool]], report: ReportHealth
) -> asyncio.Task[bool]:
    """Await the application's function in a new task, and report its outcome.  Returns the task."""

    async def run() -> bool:
        return bool(await healthy())

    def on_done(task: asyncio.Task[bool]) -> None:
        if task.cancelled():
            report(False)
            return
        error = task.exception()
        report(task.result() if error is None else error)

    task = asyncio.create_task(run())
    task.add_done_callback(on_done)
    return task


async def _wait(
    subject: Observable,
    condition: Callable[[], bool],
    timeout: float = inf,
    limit: Limit = NO_LIMIT,
) -> None:
    """Wait until a condition on the subject holds, the subject is an orphan, or the timeout or limit is reached."""
    if timeout <= 0:
        return  # without needing an event loop, which the garbage collector may not have
    wakeup = asyncio.Event()
    timer = Timer(asyncio.get_running_loop())
    until = min(monotonic() + timeout, limit.until)
    subjects = [subject, *limit.subjects()]
    for observed in subjects:
        observed.listeners.add(wakeup.set)
    try:
        while (
            not (condition() or subject.is_orphaned() or limit.is_reached()) and monotonic() < until
        ):
            wakeup.clear()
            timer.set(until, wakeup.set)
            await wakeup.wait()
    finally:
        timer.clear()
        for observed in subjects:
            observed.listeners.discard(wakeup.set)


async def _throttle_lock_start(engine: Engine) -> None:
    """Wait for a later iteration of the event loop if too many tasks have asked for a lock in this one.

    The loop runs all tasks that are ready before any timer, so thousands of them would delay the renewals.
    """
    if engine not in _lock_start_permits:
        _lock_start_permits[engine] = asyncio.Semaphore(MAX_LOCK_STARTS_PER_ITERATION)
    permits = _lock_start_permits[engine]
    await permits.acquire()
    asyncio.get_running_loop().call_soon(permits.release)


async def _start(activity: Activity, limit: Limit) -> None:
    """Start an activity, and wait until it is ready, or raise its error.  After any exception, it is stopped."""
    try:
        limit.check_lock()
        activity.engine.post(activity.start)
        for stage in limit.stages():
            await _wait(activity, activity.is_ready_or_stopped, limit=stage)
            if stage.is_reached():
                stage.interrupt(activity)
        await _wait(activity, activity.is_ready_or_stopped)
        activity.require_ready()
    except BaseException as failure:
        await _stop(activity, failure)
        raise


async def _stop(activity: Activity, failure: BaseException | None = None) -> None:
    """Stop an activity, and wait a while for its cleanup.  `failure` is the exception that is the reason, if any."""
    activity.engine.post(activity.stop)
    await _wait(activity, lambda: activity.is_finished, activity.cleanup_timeout(failure))


@asynccontextmanager
async def _running(activity: Activity, limit: Limit) -> AsyncIterator[None]:
    """Run a block while an activity is ready, and stop the activity however the block ends."""
    await _start(activity, limit)
    try:
        yield
        # This is inside of `try`, so that the cleanup still gets some time if the wait is cancelled.
        await _stop(activity)
    except BaseException as failure:
        await _stop(activity, failure)
        raise


class _Closing:
    """Makes a class an asynchronous context manager that awaits its close()."""

    async def close(self) -> None:
        raise NotImplementedError

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Held(BaseHeld):
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, lock: LockItem, lost: asyncio.Event) -> None:
        super().__init__(lock)
        self.lost = lost

    @_eager.mark_coroutine_function
    def fence(self, connection: Any) -> Coroutine[Any, Any, None]:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection of asyncpg, an AsyncConnection or cursor of psycopg, or an AsyncConnection or
        AsyncSession of SQLAlchemy.  It begins at the call, so a forgotten `await` lets no COMMIT through.

        Raises LockLost if the lock is lost, QuorumError outside of a transaction, and TypeError for another kind
        of argument.
        """
        if isinstance(connection, asyncpg.Pool):
            raise _fence.no_transaction_error()
        target = _fence.unwrap(connection)
        if not _fence.is_async(target):
            raise TypeError(
                f"this {type(connection).__name__} is not for asyncio; use pg_quorum.Quorum"
            )
        return _eager.start(self._fence(target))

    async def _fence(self, target: Any) -> None:
        with self._lock.fencing() as sql:
            await _fence.send_async(target, sql)


class Config(BaseConfig, _Closing):
    """A mapping that follows the keys below a prefix."""

    async def changed(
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
            await _wait(
                watcher, lambda: self._last.is_stopped or self._last.snapshot != seen, limit=limit
            )

    async def close(self) -> None:
        """Stop following and confirming.  The keys stay, and their age grows."""
        await _stop(self._mark_closed())


class Observer(BaseObserver, _Closing):
    """Follows who holds a lock."""

    async def changed(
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
            await _wait(
                watcher, lambda: self._last.is_stopped or self._last.leader != seen, limit=limit
            )

    async def close(self) -> None:
        """Stop following."""
        await _stop(self._mark_closed())


class Watch(BaseWatch, _Closing):
    """Yields each event once and in order.  Raises HistoryLost instead of leaving a gap, or another QuorumError."""

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event:
        event = await self._read(self._limit(None, None))
        if event is None:
            raise StopAsyncIteration
        return event

    async def next(self, *, timeout: timedelta | None = None, lock: Held | None = None) -> Event:
        """Wait for the next event, and return it.

        Raises WaitTimeout or LockLost, after which the watch goes on without a gap, and QuorumError if it is closed.
        """
        event = await self._read(self._limit(timeout, Held._item_of(lock)))
        if event is None:
            raise QuorumError("the watch is closed")
        return event

    async def _read(self, limit: Limit) -> Event | None:
        """Return the next event, or None after close()."""
        while not self._is_closed:
            watcher = self._watcher_for_events()
            await _wait(watcher, watcher.prepare_read, limit=limit)
            limit.check_lock()
            event = watcher.read()
            if event is not None:
                return event
            limit.check()
        return None

    async def close(self) -> None:
        """End the iteration."""
        await _stop(self._mark_closed())


class Quorum(_Closing):
    """A client that all tasks of an event loop can share.  It connects at its first call.

    `database` is a member, a list of members, or an asyncpg.Pool.
    `name` appears in quorum.locks.  `timeout` is for how long calls other than locks try in an outage.
    Without `learn_members`, the client connects to no other members than those of `database`.

    A call with `timeout` raises WaitTimeout when that has passed.  A call with `lock`, which is a Held, raises LockLost
    when that lock is lost.  A transaction with `lock` runs only if the cluster finds the lock still held.

    A call raises QuorumError if the server rejects it, an outage lasts too long, or the client is closed.  It raises
    TypeError or ValueError for an argument of the wrong kind.
    """

    def __init__(
        self,
        database: "str | Sequence[str] | asyncpg.Pool[Any]" = "",
        *,
        name: str | None = None,
        timeout: timedelta = DEFAULT_RETRY_TIMEOUT,
        learn_members: bool = True,
    ) -> None:
        self._client = _Client(_asyncpg.sources_of(database), name, timeout, learn_members)

    async def get(
        self, key: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> KeyValue | None:
        """Read a key, linearizably.  Returns None if it does not exist."""
        result = await self.txn([], [op_get(key)], timeout=timeout, lock=lock)
        found = result.responses[0].kvs
        return found[0] if found else None

    async def put(
        self,
        key: str,
        value: str,
        *,
        ttl: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> int:
        """Write a key, and return the revision.  With `ttl`, the key expires after that time."""
        result = await self.txn([], [op_put(key, value)], ttl=ttl, timeout=timeout, lock=lock)
        return result.revision

    async def delete(
        self,
        key: str,
        *,
        prefix: bool = False,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> int:
        """Delete a key, or all that begin with it, and return their number."""
        result = await self.txn([], [op_delete(key, prefix=prefix)], timeout=timeout, lock=lock)
        return result.responses[0].deleted

    async def cas(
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
        result = await self.txn(compare, [op_put(key, value)], ttl=ttl, timeout=timeout, lock=lock)
        return result.succeeded

    async def txn(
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
        await _start(call, limit)
        return call.result()

    async def watch(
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
        await _start(watcher, limit)
        return Watch(self._client, watcher, limit.lock)

    def lock(
        self,
        name: str,
        *,
        ttl: timedelta = DEFAULT_TTL,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> AbstractAsyncContextManager[Held]:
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
    ) -> "_AsyncGeneratorContextManager[Held]":
        """Like lock(), for a lock that up to `capacity` holders have at the same time."""
        return self._hold(name, capacity, ttl, timeout, lock, address=None)

    @asynccontextmanager
    async def _hold(
        self,
        name: str,
        capacity: int,
        ttl: timedelta,
        timeout: timedelta | None,
        outer: Held | None,
        address: str | None,
    ) -> AsyncIterator[Held]:
        await _throttle_lock_start(self._client.engine())
        lost = asyncio.Event()
        # The item has the timeout, because it asks once more at its end.
        limit = Limit(None, Held._item_of(outer))
        lock = LockItem(self._client.engine(), lost, name, capacity, ttl, timeout, address)
        with lock.raising_if_lost():
            async with _running(lock, limit):
                yield Held(lock, lost)

    async def leader(
        self,
        name: str,
        work: Callable[[Held], Awaitable[T]],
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
                async with self._hold(name, 1, ttl, timeout, lock, address) as held:
                    return await work(held)
            except LockLost as error:
                # The work may have lost another lock.  And a child that it has forked is no candidate.
                if error.name != name or os.getpid() != pid:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    async def observe(
        self, name: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Observer:
        """Follow who leads, and the address that it has passed to leader()."""
        limit = Limit(timeout, Held._item_of(lock))
        watcher = LeaderWatcher(self._client.engine(), name)
        await _start(watcher, limit)
        return Observer(self._client, watcher, limit.lock)

    async def once(
        self,
        key: str,
        *,
        keep: timedelta | None = None,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> bool:
        """Return True to one caller, and False to all others: for ever, or until `keep` is over."""
        call = _calls.once(self._client.engine(), key, keep)
        await _start(call, Limit(timeout, Held._item_of(lock)))
        return call.result()

    async def config(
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
        await _start(watcher, limit)
        return Config(self._client, watcher, limit.lock)

    @asynccontextmanager
    async def register(
        self,
        service: str,
        address: str,
        *,
        healthy: Callable[[], Awaitable[bool]] | None = None,
        ttl: timedelta = DEFAULT_TTL,
        timeout: timedelta | None = None,
        lock: Held | None = None,
    ) -> AsyncIterator[None]:
        """List an instance during the block, whenever it is healthy.  Another task awaits `healthy`."""
        limit = Limit(timeout, Held._item_of(lock))
        start_check = None if healthy is None else partial(_start_health_check, healthy)
        async with _running(
            Registration(self._client.engine(), service, address, start_check, ttl), limit
        ):
            yield

    async def discover(
        self, service: str, *, timeout: timedelta | None = None, lock: Held | None = None
    ) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return await self.config(service_prefix(service), timeout=timeout, lock=lock)

    async def close(self) -> None:
        """End all background work.  A lock that is still held counts as lost, and is released when its block ends."""
        engine = self._client.close()
        if engine is None:
            return
        await _wait(engine, engine.has_shut_down, CLOSE_TIMEOUT + INTERRUPT_TIMEOUT)
        # Many keys take longer.  The engine gives them up by itself when it makes no progress.
        while engine.is_closed and engine.activities and not engine.is_orphaned():
            await _wait(engine, engine.has_shut_down, INTERRUPT_TIMEOUT)
