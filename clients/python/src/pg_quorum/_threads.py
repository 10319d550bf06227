"""The client for threads and greenlets."""

import os
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, _GeneratorContextManager, contextmanager, suppress
from datetime import timedelta
from functools import partial
from math import inf
from time import monotonic
from typing import Any, Protocol, Self, TypeVar

from . import _fence, _kv
from ._client import KEEP, PATIENCE, TTL, BaseConfig, BaseHeld, BaseObserver, BaseWatch, Client
from ._engine import FAREWELL, MOMENT, Activity, Observable
from ._errors import LockLost, log
from ._followers import ConfigFollower, Event, EventFollower, Follower, Leader, LeaderFollower
from ._kv import Compare, KeyValue, Op, TxnResult, if_mod_revision, op_delete, op_get, op_put
from ._leased import Registration, service_prefix
from ._locks import Place
from ._loop import Bell, start_thread
from ._snapshot import Snapshot

T = TypeVar("T")
A = TypeVar("A", bound=Activity)

CATCHING_UP = 5.0  # seconds for which the first read after a fork waits for the present state


class ConnectionPool(Protocol):
    def connection(self) -> AbstractContextManager[Any]: ...


class Engine(Protocol):
    def raw_connection(self) -> Any: ...


class _Client(Client):
    def catch_up(self, follower: Follower, since: float) -> None:
        _wait(
            follower,
            lambda: follower.verified >= since or follower.is_stopped,
            since + CATCHING_UP - monotonic(),
        )


def _check(healthy: Callable[[], bool], report: Callable[[object], None]) -> None:
    def run() -> None:
        try:
            report(bool(healthy()))
        except BaseException as error:  # also gevent's Timeout
            report(error)

    start_thread(run)


def _wait(subject: Observable, is_over: Callable[[], bool], seconds: float = inf) -> None:
    bell, until = Bell(), monotonic() + seconds
    try:
        subject.listeners.add(bell.ring)
        while not is_over() and not subject.is_gone() and monotonic() < until:
            bell.wait(until)
    finally:
        subject.listeners.discard(bell.ring)


def _start(activity: A) -> A:
    try:
        activity.engine.post(activity.begin)
        _wait(activity, activity.is_decided)
        activity.require_ready()
        return activity
    except BaseException as failure:
        _stop(activity, failure)
        raise


def _stop(activity: Activity, failure: BaseException | None = None) -> None:
    activity.engine.post(activity.stop)
    _wait(activity, lambda: activity.is_finished, activity.linger(failure))


@contextmanager
def _during(activity: Activity) -> Iterator[None]:
    try:
        activity.engine.post(activity.begin)
        _wait(activity, activity.is_decided)
        activity.require_ready()
        yield
        _stop(activity)  # in here, because it can be interrupted too
    except BaseException as failure:
        _stop(activity, failure)
        raise


class _Closing:
    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Held(BaseHeld):
    """A lock that is held.  The event `lost` is set when the work must stop."""

    def __init__(self, place: Place, lost: threading.Event) -> None:
        super().__init__(place)
        self.lost = lost

    def fence(self, connection: Any) -> None:
        """Let the open transaction commit only if the lock is still held.

        Takes a connection or cursor of psycopg or Django, or a Connection or Session of SQLAlchemy.
        """
        with self._place.fencing() as sql:
            _fence.send(_fence.unwrap(connection), sql)


class Config(BaseConfig, _Closing):
    """A mapping that follows the keys below a prefix."""

    def changed(self, seen: Snapshot) -> Snapshot:
        """Wait until the keys or values differ from those of a snapshot, and return the new one."""
        while (snapshot := self.snapshot()) == seen:
            _wait(
                self._following("configuration"),
                lambda: self._last.is_stopped or self._last.snapshot != seen,
            )
        return snapshot

    def close(self) -> None:
        """Stop following and confirming.  The keys stay, and their age grows."""
        _stop(self._closing())


class Observer(BaseObserver, _Closing):
    """Follows who holds a lock."""

    def changed(self, seen: Leader | None) -> Leader | None:
        """Wait until the leader differs from this one, and return the new one."""
        while (leader := self.current()) == seen:
            _wait(
                self._following("observer"),
                lambda: self._last.is_stopped or self._last.leader != seen,
            )
        return leader

    def close(self) -> None:
        """Stop following."""
        _stop(self._closing())


class Watch(BaseWatch, _Closing):
    """Yields each event once and in order, or raises HistoryLost."""

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Event:
        while not self._is_closed:
            follower = self._reading()
            _wait(follower, follower.is_readable)
            with suppress(IndexError):
                return follower.read()
        raise StopIteration

    def close(self) -> None:
        """End the iteration."""
        _stop(self._closing())


class Quorum(_Closing):
    """A client that all threads of a process can share.

    `database` is a member, a list of members, a psycopg_pool.ConnectionPool or an Engine of SQLAlchemy.
    `name` appears in quorum.locks.  `timeout` is for how long calls other than locks try in an outage.
    """

    def __init__(
        self,
        database: str | Sequence[str] | ConnectionPool | Engine = "",
        *,
        name: str | None = None,
        timeout: timedelta = PATIENCE,
    ) -> None:
        from ._psycopg import sources  # users of asyncpg need no psycopg

        self._client = _Client(sources(database), name, timeout)

    def get(self, key: str) -> KeyValue | None:
        """Read a key, linearizably."""
        result = self.txn([], [op_get(key)])
        return next(iter(result.responses[0].kvs), None)

    def put(self, key: str, value: str) -> int:
        """Write a key, and return the revision."""
        return self.txn([], [op_put(key, value)]).revision

    def delete(self, key: str, *, prefix: bool = False) -> int:
        """Delete a key, or all that begin with it, and return their number."""
        return self.txn([], [op_delete(key, prefix=prefix)]).responses[0].deleted

    def cas(self, key: str, mod_revision: int, value: str) -> bool:
        """Write a key if it has this mod_revision, and return whether it had.  0 stands for a missing key."""
        return self.txn([if_mod_revision(key, "=", mod_revision)], [op_put(key, value)]).succeeded

    def txn(
        self, compare: Iterable[Compare], success: Iterable[Op], failure: Iterable[Op] = ()
    ) -> TxnResult:
        """Run `success` if all conditions hold, and otherwise `failure`: atomically, and at most once."""
        return _start(_kv.txn(self._client.engine(), compare, success, failure)).result()

    def watch(self, key: str, *, prefix: bool = False, since: int | None = None) -> Watch:
        """Follow the changes of a key, or of all that begin with it, from now or after the revision `since`."""
        return Watch(self._client, _start(EventFollower(self._client.engine(), key, prefix, since)))

    def lock(
        self, name: str, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> AbstractContextManager[Held]:
        """Wait for a lock, renew it during the block, and release it.  Raises LockLost if it was lost."""
        return self.semaphore(name, 1, ttl=ttl, timeout=timeout)

    def semaphore(
        self, name: str, capacity: int, *, ttl: timedelta = TTL, timeout: timedelta | None = None
    ) -> "_GeneratorContextManager[Held]":
        """A lock that up to `capacity` holders have at the same time."""
        return self._hold(name, capacity, ttl, timeout, None)

    @contextmanager
    def _hold(
        self,
        name: str,
        capacity: int,
        ttl: timedelta,
        timeout: timedelta | None,
        address: str | None,
    ) -> Iterator[Held]:
        lost = threading.Event()
        place = Place(self._client.engine(), lost, name, capacity, ttl, timeout, address)
        with place.reporting(), _during(place):
            yield Held(place, lost)

    def leader(
        self,
        name: str,
        work: Callable[[Held], T],
        *,
        ttl: timedelta = TTL,
        address: str | None = None,
    ) -> T:
        """Call `work` whenever this process is elected, until it ends without having lost the leadership."""
        pid = os.getpid()
        while True:
            try:
                with self._hold(name, 1, ttl, None, address) as held:
                    return work(held)
            except LockLost as error:
                if error.name != name or os.getpid() != pid:
                    raise
                log.warning("%s", error, exc_info=error.__cause__)

    def observe(self, name: str) -> Observer:
        """Follow who leads, and the address that it has passed to leader()."""
        return Observer(self._client, _start(LeaderFollower(self._client.engine(), name)))

    def once(self, key: str, *, keep: timedelta = KEEP) -> bool:
        """Return True to one caller, and False to all others until `keep` is over."""
        return _start(_kv.once(self._client.engine(), key, keep)).result()

    def config(self, prefix: str, *, confirm: str | None = None) -> Config:
        """Read the keys below a prefix, and follow them.  `confirm` is a topic for quorum.wait_confirmed."""
        return Config(self._client, _start(ConfigFollower(self._client.engine(), prefix, confirm)))

    @contextmanager
    def register(
        self,
        service: str,
        address: str,
        *,
        healthy: Callable[[], bool] | None = None,
        ttl: timedelta = TTL,
    ) -> Iterator[None]:
        """List an instance during the block, whenever it is healthy.  Another thread calls `healthy`."""
        check = None if healthy is None else partial(_check, healthy)
        with _during(Registration(self._client.engine(), service, address, check, ttl)):
            yield

    def discover(self, service: str) -> Config:
        """Follow the instances of a service.  The values are their addresses."""
        return self.config(service_prefix(service))

    def close(self) -> None:
        """End all background work.  A lock that is still held counts as lost, and is released when its block ends."""
        if engine := self._client.close():
            _wait(engine, engine.is_quiet, FAREWELL + MOMENT)
            while engine.is_closed and engine.activities and not engine.is_gone():
                _wait(engine, engine.is_quiet, MOMENT)
