"""The client for asyncio and asyncpg."""

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Sequence
from contextlib import (
    AbstractAsyncContextManager,
    _AsyncGeneratorContextManager,
    asynccontextmanager,
    suppress,
)
from datetime import timedelta
from functools import partial
from math import inf
from time import monotonic
from typing import Any, Self, TypeVar
from weakref import WeakKeyDictionary

import asyncpg

from . import _asyncpg, _eager, _fence, _kv
from ._client import KEEP, PATIENCE, TTL, BaseConfig, BaseHeld, BaseObserver, BaseWatch, Client
from ._engine import FAREWELL, MOMENT, Activity, Engine, Observable
from ._errors import HistoryLost, LockLost, LockTimeout, QuorumError, log, reason_of
from ._followers import ConfigFollower, Event, EventFollower, Follower, Leader, LeaderFollower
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
from ._leased import Registration, service_prefix
from ._locks import Place
from ._loop import Loop, Timer
from ._snapshot import Snapshot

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
A = TypeVar("A", bound=Activity)

STARTS = 100  # of waiters, in one turn of the event loop
_gates: WeakKeyDictionary[Engine, asyncio.Semaphore] = WeakKeyDictionary()


class _Client(Client):
    warned_in = 0

    def running_loop(self) -> Loop:
        return asyncio.get_running_loop()

    def can_resume(self, follower: Follower) -> bool:
        with suppress(RuntimeError):
            return bool(self.running_loop())
        if self.warned_in != os.getpid():
            self.warned_in = os.getpid()
            log.warning(
                "%r is not followed after fork() or its event loop, until a task reads it",
                follower.name,
            )
        return False

    def catch_up(self, follower: Follower, since: float) -> None:
        log.warning(
            "%r was not followed after fork() or its event loop, and catches up now", follower.name
        )


def _check(
    healthy: Callable[[], Awaitable[bool]], report: Callable[[object], None]
) -> asyncio.Task[bool]:
    async def run() -> bool:
        return bool(await healthy())

    task = asyncio.create_task(run())
    task.add_done_callback(
        lambda _: report(not task.cancelled() and (task.exception() or task.result()))
    )
    return task


async def _wait(subject: Observable, is_over: Callable[[], bool], seconds: float = inf) -> None:
    if seconds <= 0:
        return
    event, timer, until = asyncio.Event(), Timer(asyncio.get_running_loop()), monotonic() + seconds
    subject.listeners.add(event.set)
    try:
        while not is_over() and not subject.is_gone() and monotonic() < until:
            event.clear()
            timer.set(until, event.set)
            await event.wait()
    finally:
        timer.clear()
        subject.listeners.discard(event.set)


async def _take_turn(engine: Engine) -> None:
    """The event loop runs all tasks that are ready before any timer, so a crowd would hold up the renewals."""
    gate = _gates.get(engine) or _gates.setdefault(engine, asyncio.Semaphore(STARTS))
    await gate.acquire()
    asyncio.get_running_loop().call_soon(gate.release)


async def _start(activity: A) -> A:
    try:
        activity.engine.post(activity.begin)
        await _wait(activity, activity.is_decided)
        activity.require_ready()
        return activity
    except BaseException as failure:
        await _stop(activity, failure)
        raise


async def _stop(activity: Activity, failure: BaseException | None = None) -> None:
    activity.engine.post(activity.stop)
    await _wait(activity, lambda: activity.is_finished, activity.linger(failure))


@asynccontextmanager
async def _during(activity: Activity) -> AsyncIterator[None]:
    await _start(activity)
    try:
        yield
        await _stop(activity)
    except BaseException as failure:
        await _stop(activity, failure)
        raise


class _Closing:
    async def close(self) -> None:
        raise NotImplementedError

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Held(BaseHeld):
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, place: Place, lost: asyncio.Event) -> None:
        super().__init__(place)
        self.lost = lost

    @_eager.coroutine_function
    def fence(self, connection: Any) -> Coroutine[Any, Any, None]:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection of asyncpg, an AsyncConnection or cursor of psycopg, or an AsyncConnection or
        AsyncSession of SQLAlchemy.  It begins at the call, so a forgotten `await` lets no COMMIT through.
        """
        if isinstance(connection, asyncpg.Pool):
            raise _fence.no_transaction()
        target = _fence.unwrap(connection)
        if not _fence.is_async(target):
            raise TypeError(
                f"this {type(connection).__name__} is not for asyncio; use pg_quorum.Quorum"
            )
        return _eager.begin(self._fence(target))

    async def _fence(self, target: Any) -> None:
        with self._place.fencing() as sql:
            await _fence.send_async(target, sql)


class Config(BaseConfig, _Closing):
    """A mapping that follows the keys below a prefix."""

    async def changed(self, seen: Snapshot) -> Snapshot:
        """Wait until the keys or values differ from those of a snapshot, and return the new one."""
        while (snapshot := self.snapshot()) == seen:
            await _wait(
                self._following("configuration"),
                lambda: self._last.is_stopped or self._last.snapshot != seen,
            )
        return snapshot

    async def close(self) -> None:
        """Stop following and confirming.  The keys stay, and their age grows."""
        await _stop(self._closing())


class Observer(BaseObserver, _Closing):
    """Follows who holds a lock."""

    async def changed(self, seen: Leader | None) -> Leader | None:
        """Wait until the leader differs from this one, and return the new one."""
        while (leader := self.current()) == seen:
            await _wait(
                self._following("observer"),
                lambda: self._last.is_stopped or self._last.leader != seen,
            )
        return leader

    async def close(self) -> None:
        """Stop following."""
        await _stop(self._closing())


class Watch(BaseWatch, _Closing):
    """Yields each event once and in order, or raises HistoryLost."""

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event:
        while not self._is_closed:
            follower = self._reading()
            await _wait(follower, follower.is_readable)
            with suppress(IndexError):
                return follower.read()
        raise StopAsyncIteration

    async def close(self) -> None:
        """End the iteration."""
        await _stop(self._closing())


class Quorum(_Closing):
    """A client that all tasks of an event loop can share.

    `database` is a member, a list of members, or an asyncpg.Pool.
    `name` appears in quorum.locks.  `timeout` is for how long calls other than locks try in an outage.
    """

    def __init__(
        self,
        database: "str | Sequence[str] | asyncpg.Pool[Any]" = "",
        *,
        name: str | None = None,
        timeout: timedelta = PATIENCE,
    ) -> None:
        self._client = _Client(_asyncpg.sources(database), name, timeout)

    async def get(self, key: str) -> KeyValue | None:
        """Read a key, linearizably."""
        result = await self.txn([], [op_get(key)])
        return next(iter(result.responses[0].kvs), None)

    async def put(self, key: str, value: str) -> int:
        """Write a key, and return the revision."""
        return (await self.txn([], [op_put(key, value)])).revision

    async def delete(self, key: str, *, prefix: bool = False) -> int:
        """Delete a key, or all that begin with it, and return their number."""
        return (await self.txn([], [op_delete(key, prefix=prefix)])).responses[0].deleted

    async def cas(self, key: str, mod_revision: int, value: str) -> bool:
        """Write a key if it has this mod_revision, and return whether it had.  0 stands for a missing key."""
        return (
            await self.txn([if_mod_revision(key, "=", mod_revision)], [op_put(key, value)])
        ).succeeded

    async def txn(
        self, compare: Iterable[Compare], success: Iterable[Op], failure: Iterable[Op] = ()
    ) -> TxnResult:
        """Run `success` if all conditions hold, and otherwise `failure`: atomically, and at most once."""
        return (await _start(_kv.txn(self._client.engine(), compare, success, failure))).result()

    async def watch(self, key: str, *, prefix: bool = False, since: int | None = None) -> Watch:
        """Follow the changes of a key, or of all that begin with it, from now or after the revision `since`."""
        return Watch(
            self._client, await _start(EventFollower(self._client.engine(), key, prefix, since))
        )

    def lock(
        self, name: str, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> AbstractAsyncContextManager[Held]:
        """Wait for a lock, renew it during the block, and release it.  Raises LockLost if it was lost."""
        return self.semaphore(name, 1, ttl=ttl, timeout=timeout)

    def semaphore(
        self, name: str, capacity: int, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> "_AsyncGeneratorContextManager[Held]":
        """A lock that up to `capacity` holders have at the same time."""
        return self._hold(name, capacity, ttl, timeout, None)

    @asynccontextmanager
    async def _hold(
        self,
        name: str,
        capacity: int,
        ttl: timedelta,
        timeout: timedelta | None,
        address: str | None,
    ) -> AsyncIterator[Held]:
        await _take_turn(self._client.engine())
        lost = asyncio.Event()
        place = Place(self._client.engine(), lost, name, capacity, ttl, timeout, address)
        with place.reporting():
            async with _during(place):
                yield Held(place, lost)

    async def leader(
        self,
        name: str,
        work: Callable[[Held], Awaitable[T]],
        *,
        ttl: timedelta = TTL,
        address: str | None = None,
    ) -> T:
        """Call `work` whenever this process is elected, until it ends without having lost the leadership."""
        pid = os.getpid()
        while True:
            try:
                async with self._hold(name, 1, ttl, None, address) as held:
                    return await work(held)
            except LockLost as error:
                if error.name != name or os.getpid() != pid:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    async def observe(self, name: str) -> Observer:
        """Follow who leads, and the address that it has passed to leader()."""
        return Observer(self._client, await _start(LeaderFollower(self._client.engine(), name)))

    async def once(self, key: str, *, keep: timedelta = KEEP) -> bool:
        """Return True to one caller, and False to all others until `keep` is over."""
        return (await _start(_kv.once(self._client.engine(), key, keep))).result()

    async def config(self, prefix: str, *, confirm: str | None = None) -> Config:
        """Read the keys below a prefix, and follow them.  `confirm` is a topic for quorum.wait_confirmed."""
        return Config(
            self._client, await _start(ConfigFollower(self._client.engine(), prefix, confirm))
        )

    @asynccontextmanager
    async def register(
        self,
        service: str,
        address: str,
        *,
        healthy: Callable[[], Awaitable[bool]] | None = None,
        ttl: timedelta = TTL,
    ) -> AsyncIterator[None]:
        """List an instance during the block, whenever it is healthy."""
        check = None if healthy is None else partial(_check, healthy)
        async with _during(Registration(self._client.engine(), service, address, check, ttl)):
            yield

    async def discover(self, service: str) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return await self.config(service_prefix(service))

    async def close(self) -> None:
        """End all background work.  A lock that is still held counts as lost, and is released when its block ends."""
        if engine := self._client.close():
            await _wait(engine, engine.is_quiet, FAREWELL + MOMENT)
            while engine.is_closed and engine.activities and not engine.is_gone():
                await _wait(engine, engine.is_quiet, MOMENT)
