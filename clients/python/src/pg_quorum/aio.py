"""The client for asyncio and asyncpg."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from datetime import timedelta
from typing import Any, Self, TypeVar

import asyncpg

from . import _core, _eager, _fence
from ._calls import REPLY, LockLost, LockTimeout, QuorumError, Rows, Source, conninfo, log, reason_of
from ._core import KEEP, PATIENCE, TTL, Snapshot

__all__ = ["Config", "Held", "LockLost", "LockTimeout", "Quorum", "QuorumError", "Snapshot", "reason_of"]

T = TypeVar("T")


async def _fetch(connection: Any, sql: str, args: Sequence[object]) -> Rows:
    try:
        return [tuple(row) for row in await connection.fetch(sql, *args)]
    except BaseException:
        # An orderly end would wait for the server.  A pool has already taken back a broken connection.
        with suppress(asyncpg.InterfaceError):
            connection.terminate()
        raise


class _Pool:
    def __init__(self, pool: "asyncpg.Pool[Any]") -> None:
        self.pool = pool

    async def query(self, sql: str, args: Sequence[object], sending: Callable[[], None]) -> Rows:
        # The timeout also limits the reset of the connection, which the pool shields from cancellation.
        async with self.pool.acquire(timeout=REPLY) as connection:
            sending()
            return await _fetch(connection, sql, args)

    def close_idle(self) -> None:
        """The connections belong to the application."""


class _Member:
    def __init__(self, member: str) -> None:
        self.url = conninfo(member)
        self.idle: list[asyncpg.Connection[Any]] = []

    async def query(self, sql: str, args: Sequence[object], sending: Callable[[], None]) -> Rows:
        connection = self.idle.pop() if self.idle else await asyncpg.connect(self.url, statement_cache_size=0)
        sending()
        rows = await _fetch(connection, sql, args)
        self.idle.append(connection)
        return rows

    def close_idle(self) -> None:
        while self.idle:
            self.idle.pop().terminate()


class Held:
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, client: _core.Client, name: str) -> None:
        self.lost = asyncio.Event()
        self._hold = _core.Hold(client, name, self.lost.set)

    @property
    def token(self) -> int:
        """The fencing token: greater than that of every holder before."""
        return self._hold.token

    def check(self) -> None:
        """Raise LockLost if the work must stop.  This reads the clock, and uses no network."""
        self._hold.check()

    def fence(self, connection: Any) -> Coroutine[Any, Any, None]:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection of asyncpg, an AsyncConnection or cursor of psycopg, or an AsyncConnection or
        AsyncSession of SQLAlchemy.  It begins at the call, so a forgotten `await` lets no COMMIT through.
        """
        if isinstance(connection, asyncpg.Pool):
            raise _fence.no_transaction()
        target = _fence.unwrap(connection)
        if not _fence.is_async(target):
            raise TypeError(f"this {type(connection).__name__} is not for asyncio; use pg_quorum.Quorum")
        return _eager.begin(self._fence(target))

    async def _fence(self, target: Any) -> None:
        with self._hold.fencing() as sql:
            await _fence.send_async(target, sql)


class Config(_core.View):
    """A mapping that follows the keys below a prefix."""

    async def changed(self, seen: Snapshot) -> Snapshot:
        """Wait until the keys or values differ from those of a snapshot, and return the new one."""
        return await self._follower.changed(seen)

    async def close(self) -> None:
        """Stop following.  The keys stay, and their age grows."""
        await self._follower.stop()


class Quorum:
    """A client that all tasks of an event loop can share.

    `database` is a member, a list of members, or an asyncpg.Pool.
    `name` appears in quorum.locks.  `timeout` is for how long once, config and register try in an outage.
    """

    def __init__(
        self,
        database: "str | Sequence[str] | asyncpg.Pool[Any]" = "",
        *,
        name: str | None = None,
        timeout: timedelta = PATIENCE,
    ) -> None:
        sources: list[Source]
        if isinstance(database, asyncpg.Pool):
            sources = [_Pool(database)]
        elif isinstance(database, Sequence):
            sources = [_Member(member) for member in ([database] if isinstance(database, str) else database)]
        else:
            raise TypeError(f"expected members or an asyncpg.Pool, not {type(database).__name__}")
        self._client = _core.Client(sources, name, timeout)

    def lock(
        self, name: str, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> AbstractAsyncContextManager[Held]:
        """Wait for a lock, renew it during the block, and release it.  Raises LockLost if it was lost."""
        return self.semaphore(name, 1, ttl=ttl, timeout=timeout)

    @asynccontextmanager
    async def semaphore(
        self, name: str, capacity: int, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> AsyncIterator[Held]:
        """A lock that up to `capacity` holders have at the same time."""
        held = Held(self._client, name)
        await held._hold.acquire(capacity, ttl, timeout)
        try:
            yield held
        except BaseException as error:
            await held._hold.release(error)
            raise
        await held._hold.release(None)

    async def leader(self, name: str, work: Callable[[Held], Awaitable[T]], *, ttl: timedelta = TTL) -> T:
        """Call `work` whenever this process is elected, until it ends without having lost the leadership."""
        while True:
            try:
                async with self.lock(name, ttl=ttl) as held:
                    return await work(held)
            except LockLost as error:
                if error.name != name:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    async def once(self, key: str, *, keep: timedelta = KEEP) -> bool:
        """Return True to one caller, and False to all others until `keep` is over."""
        return await self._client.once(key, keep)

    async def config(self, prefix: str, *, confirm: str | None = None) -> Config:
        """Read the keys below a prefix, and follow them.  `confirm` is a topic for quorum.wait_confirmed."""
        follower = _core.Follower(self._client, prefix, confirm)
        await follower.start()
        return Config(follower)

    @asynccontextmanager
    async def register(
        self, service: str, address: str, *, healthy: Callable[[], Awaitable[bool]] | None = None, ttl: timedelta = TTL
    ) -> AsyncIterator[None]:
        """List an instance during the block, whenever it is healthy."""
        registration = _core.Registration(self._client, service, address, healthy, ttl)
        await registration.start()
        try:
            yield
        finally:
            await registration.stop()

    async def discover(self, service: str) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return await self.config(_core.service_prefix(service))

    async def close(self) -> None:
        """End all background work.  Locks that are still held count as lost, and expire."""
        await self._client.stop()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
