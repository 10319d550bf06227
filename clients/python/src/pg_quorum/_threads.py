"""The client for threads.  It runs the shared code in an event loop of its own, in the background."""

import asyncio
import os
import threading
from collections.abc import Callable, Coroutine, Iterator, Sequence
from concurrent.futures import CancelledError
from contextlib import AbstractContextManager, contextmanager
from datetime import timedelta
from typing import Any, Protocol, Self, TypeVar

from . import _core, _fence
from ._calls import LockLost, QuorumError, log
from ._core import KEEP, PATIENCE, TTL, Snapshot

T = TypeVar("T")


class ConnectionPool(Protocol):
    def connection(self) -> AbstractContextManager[Any]: ...


class Engine(Protocol):
    def raw_connection(self) -> Any: ...


class Held:
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, client: _core.Client, name: str) -> None:
        self.lost = threading.Event()
        self._hold = _core.Hold(client, name, self.lost.set)

    @property
    def token(self) -> int:
        """The fencing token: greater than that of every holder before."""
        return self._hold.token

    def check(self) -> None:
        """Raise LockLost if the work must stop.  This reads the clock, and uses no network."""
        self._hold.check()

    def fence(self, connection: Any) -> None:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection or cursor of psycopg or Django, or a Connection or Session of SQLAlchemy.
        """
        with self._hold.fencing() as sql:
            _fence.send(_fence.unwrap(connection), sql)


class Config(_core.View):
    """A mapping that follows the keys below a prefix."""

    def __init__(self, quorum: "Quorum", follower: _core.Follower) -> None:
        super().__init__(follower)
        self._quorum = quorum

    def changed(self, seen: Snapshot) -> Snapshot:
        """Wait until the keys or values differ from those of a snapshot, and return the new one."""
        return self._quorum._run(self._follower.changed(seen))

    def close(self) -> None:
        """Stop following.  The keys stay, and their age grows."""
        if not self._quorum._closing:
            self._quorum._run(self._follower.stop())


class Quorum:
    """A client that all threads of a process can share.

    `database` is a member, a list of members, a psycopg_pool.ConnectionPool or an Engine of SQLAlchemy.
    `name` appears in quorum.locks.  `timeout` is for how long once, config and register try in an outage.
    """

    def __init__(
        self,
        database: str | Sequence[str] | ConnectionPool | Engine = "",
        *,
        name: str | None = None,
        timeout: timedelta = PATIENCE,
    ) -> None:
        from ._psycopg import sources  # users of asyncpg need no psycopg

        self._client = _core.Client(sources(database), name, timeout)
        self._pid = os.getpid()
        self._loop = asyncio.new_event_loop()
        self._guard = threading.Lock()
        self._closing = False
        self._thread = threading.Thread(target=self._serve, name="pg_quorum", daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        self._loop.run_forever()
        self._loop.run_until_complete(self._client.stop())
        # Calls of other threads end with an error.
        if calls := asyncio.all_tasks(self._loop):
            for call in calls:
                call.cancel()
            self._loop.run_until_complete(asyncio.wait(calls))
        self._loop.close()

    def _run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        with self._guard:
            if self._closing or os.getpid() != self._pid:
                coroutine.close()
                raise QuorumError("the client is closed" if self._closing else "create the client after fork()")
            future = asyncio.run_coroutine_threadsafe(coroutine, self._loop)
        try:
            return future.result()
        except CancelledError:
            raise QuorumError("the client is closed", maybe_executed=True) from None
        finally:
            future.cancel()  # after KeyboardInterrupt

    def lock(
        self, name: str, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> AbstractContextManager[Held]:
        """Wait for a lock, renew it during the block, and release it.  Raises LockLost if it was lost."""
        return self.semaphore(name, 1, ttl=ttl, timeout=timeout)

    @contextmanager
    def semaphore(
        self, name: str, capacity: int, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> Iterator[Held]:
        """A lock that up to `capacity` holders have at the same time."""
        held = Held(self._client, name)
        self._run(held._hold.acquire(capacity, ttl, timeout))
        try:
            yield held
        except BaseException as error:
            if not self._closing:
                self._run(held._hold.release(error))
            raise
        if self._closing:
            held._hold.end("the client is closed")
            held.check()
        self._run(held._hold.release(None))

    def leader(self, name: str, work: Callable[[Held], T], *, ttl: timedelta = TTL) -> T:
        """Call `work` whenever this process is elected, until it ends without having lost the leadership."""
        while True:
            try:
                with self.lock(name, ttl=ttl) as held:
                    return work(held)
            except LockLost as error:
                if error.name != name:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    def once(self, key: str, *, keep: timedelta = KEEP) -> bool:
        """Return True to one caller, and False to all others until `keep` is over."""
        return self._run(self._client.once(key, keep))

    def config(self, prefix: str, *, confirm: str | None = None) -> Config:
        """Read the keys below a prefix, and follow them.  `confirm` is a topic for quorum.wait_confirmed."""
        follower = _core.Follower(self._client, prefix, confirm)
        self._run(follower.start())
        return Config(self, follower)

    @contextmanager
    def register(
        self, service: str, address: str, *, healthy: Callable[[], bool] | None = None, ttl: timedelta = TTL
    ) -> Iterator[None]:
        """List an instance during the block, whenever it is healthy.  Another thread calls `healthy`."""
        from ._psycopg import in_thread

        check = None if healthy is None else lambda: in_thread(healthy)
        registration = _core.Registration(self._client, service, address, check, ttl)
        self._run(registration.start())
        try:
            yield
        finally:
            if not self._closing:
                self._run(registration.stop())

    def discover(self, service: str) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return self.config(_core.service_prefix(service))

    def close(self) -> None:
        """End all background work.  Locks that are still held count as lost, and expire."""
        with self._guard:
            if not self._closing:
                self._closing = True
                self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
