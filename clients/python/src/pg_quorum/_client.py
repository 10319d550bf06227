"""What the clients for threads and for asyncio share: their engines, and the objects that they return.

All of this runs in the application's threads.  It also lets a client go on after a fork, or in another event loop:
each process and loop gets an engine of its own.  A child process starts nothing before it uses the client, because
many children never do, and others first close all files or load gevent.
"""

import os
import socket
import weakref
from collections.abc import ItemsView, Iterator, Mapping, Sequence, ValuesView
from datetime import timedelta
from time import monotonic
from typing import Generic, TypeVar

from ._driver import Source
from ._engine import Engine
from ._errors import CLIENT_CLOSED, QuorumError
from ._followers import Leader
from ._keyspace import Keyspace
from ._limit import Limit
from ._locks import LockItem
from ._loop import Loop, ThreadLoop
from ._snapshot import Snapshot
from ._watchers import ConfigWatcher, EventWatcher, LeaderWatcher, Watcher
from ._wire import to_seconds

DEFAULT_TTL = timedelta(seconds=15)
DEFAULT_RETRY_TIMEOUT = timedelta(seconds=30)

W = TypeVar("W", bound=Watcher)


class Client:
    """The state behind a Quorum.  It has no lock, which a fork could leave locked."""

    def __init__(
        self, sources: Sequence[Source], name: str | None, timeout: timedelta, learn_members: bool
    ) -> None:
        if not sources:
            raise ValueError("the list of members is empty")
        self.sources = sources
        self.name = name
        self.retry_timeout = to_seconds("timeout", timeout)
        self.learn_members = learn_members
        self.keyspace = Keyspace()
        self.creator_pid = os.getpid()
        self.engines: dict[tuple[int, Loop | None], Engine] = {}  # by process ID and running_loop()
        self.is_closed = False

    def running_loop(self) -> Loop | None:
        """Return the caller's event loop, or None if the client makes its own."""
        return None

    def can_resume(self, watcher: Watcher) -> bool:
        """Return whether the caller can start the successor of an orphaned watcher."""
        return True

    def catch_up(self, watcher: Watcher, resumed_at: float) -> None:
        """Prepare the first read of a successor, whose state is still that of the orphan."""
        raise NotImplementedError

    def engine(self) -> Engine:
        """Return the engine for the caller's process and loop, which is created at need.

        Raises QuorumError if the client is closed, or if its pool does not work in this child process.
        """
        pid = os.getpid()
        loop = self.running_loop()
        engine = self.engines.get((pid, loop))
        if engine is None or engine.is_orphaned():
            self._forget_orphaned_engines()
            candidate = self._create_engine(pid, loop)
            # Threads that race get the same one.
            engine = self.engines.setdefault((pid, loop), candidate)
        # This is checked last, so that a concurrent close() finds each engine that is given out.
        if self.is_closed:
            raise QuorumError(CLIENT_CLOSED)
        return engine

    def _forget_orphaned_engines(self) -> None:
        for key, engine in self.engines.copy().items():
            if engine.is_orphaned():
                self.engines.pop(key, None)

    def _create_engine(self, pid: int, loop: Loop | None) -> Engine:
        is_child = pid != self.creator_pid
        sources = self.sources
        if is_child:
            sources = [source.for_child_process() for source in sources]
        if self.name and not is_child:
            name = self.name
        else:
            name = f"{self.name or socket.gethostname()}:{pid}"
        return Engine(
            loop or ThreadLoop(),
            sources,
            self.keyspace,
            name,
            self.retry_timeout,
            self.learn_members,
        )

    def close(self) -> Engine | None:
        """Begin to close all engines.  Returns that of the caller's process and loop, if any, to wait for."""
        self.is_closed = True
        engines = self.engines.copy()
        for engine in engines.values():
            engine.post(engine.close)
        return engines.get((os.getpid(), self.running_loop()))


class BaseHeld:
    """The part of Held that does not wait."""

    def __init__(self, lock: LockItem) -> None:
        self._lock = lock

    @property
    def token(self) -> int:
        """The fencing token: greater than that of every holder before."""
        return self._lock.token

    @property
    def expires_in(self) -> timedelta:
        """For how long no other holder can begin, unless the lock is revoked.  Negative when that is over."""
        expires_at = self._lock.deadline + self._lock.renewal_interval
        return timedelta(seconds=expires_at - monotonic())

    def check(self) -> None:
        """Raise LockLost if the work must stop.  This reads the clock, and uses no network."""
        self._lock.check()

    @classmethod
    def _item_of(cls, held: object) -> LockItem | None:
        """Return the item behind the argument `lock`.  Raises TypeError unless that is None or of this class."""
        if held is None:
            return None
        if not isinstance(held, cls):
            raise TypeError(
                f"lock must be a Held of this kind of client, not {type(held).__name__}"
            )
        return held._lock


class View(Generic[W]):
    """The application's object for a watcher.  If that becomes an orphan, the next read starts its successor.

    The loss of `lock` ends all its waits.  Its watcher does not outlive it.
    """

    def __init__(self, client: Client, watcher: W, lock: LockItem | None = None) -> None:
        self._client = client
        self._lock = lock
        self._is_closed = False
        self._follow(watcher)

    def _follow(self, watcher: W) -> None:
        self._last = watcher  # the last in the line of successors
        weakref.finalize(self, watcher.on_view_dropped).atexit = False

    def _limit(self, timeout: timedelta | None, lock: LockItem | None) -> Limit:
        """Return the limit of one wait.  Its own lock takes the place of the view's."""
        return Limit(timeout, lock or self._lock)

    def _resume_if_orphaned(self) -> W:
        """Return the watcher, or start its successor and return that.  If there can be none, return the orphan."""
        watcher = self._last
        if not watcher.is_orphaned():
            return watcher
        if self._is_closed or self._client.is_closed or watcher.is_stopped:
            return watcher
        if not self._client.can_resume(watcher):
            return watcher
        successor = watcher.resume_in(self._client.engine())
        self._follow(successor)
        return successor

    def _mark_closed(self) -> W:
        """Start no more successors, and return the watcher that the caller must stop."""
        self._is_closed = True
        return self._last


class StateView(View[W]):
    """A view that has a state, which the application reads without waiting: a Config or an Observer."""

    def _watcher_for_reading(self) -> W:
        """Return the watcher with the state.  The first read of a successor lets it catch up."""
        watcher = self._resume_if_orphaned()
        resumed_at = watcher.resumed_at
        if resumed_at is not None:
            self._client.catch_up(watcher, resumed_at)
            watcher.resumed_at = None
        return watcher

    def _watcher_for_waiting(self, noun: str) -> W:
        """Return the watcher, or raise QuorumError if its state will not change.  `noun` names the view."""
        watcher = self._resume_if_orphaned()
        if watcher.is_stopped or watcher.is_orphaned():
            raise QuorumError(CLIENT_CLOSED if self._client.is_closed else f"the {noun} is closed")
        return watcher

    @property
    def age(self) -> timedelta:
        """How old the state may be: it has every change that was committed longer ago than this."""
        verified_at = self._watcher_for_reading().verified_at
        return timedelta(seconds=monotonic() - verified_at)


class BaseConfig(StateView[ConfigWatcher], Mapping[str, str]):
    """The part of Config that does not wait.  Each read uses the newest snapshot."""

    def snapshot(self) -> Snapshot:
        """Return all keys at one revision, for a decision that depends on several."""
        return self._watcher_for_reading().snapshot

    def __getitem__(self, key: str) -> str:
        return self.snapshot()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        return len(self.snapshot())

    # Mapping's own items() and values() would look each key up in a later snapshot, perhaps after its deletion.

    def items(self) -> ItemsView[str, str]:
        """Return the keys and values of the present snapshot."""
        return self.snapshot().items()

    def values(self) -> ValuesView[str]:
        """Return the values of the present snapshot."""
        return self.snapshot().values()

    def __repr__(self) -> str:
        return repr(self.snapshot())


class BaseObserver(StateView[LeaderWatcher]):
    """The part of Observer that does not wait."""

    def current(self) -> Leader | None:
        """Return the leader, or None if nobody leads.  This uses no network."""
        return self._watcher_for_reading().leader


class BaseWatch(View[EventWatcher]):
    """The part of Watch that does not wait."""

    @property
    def revision(self) -> int:
        """All events up to this revision have been read.  Another watch goes on with it as `since`."""
        return self._last.read_revision()

    def _watcher_for_events(self) -> EventWatcher:
        """Return the watcher, or raise QuorumError if it is an orphan that would let the reader wait for ever."""
        watcher = self._resume_if_orphaned()
        if watcher.is_orphaned() and not watcher.is_stopped:
            raise QuorumError(CLIENT_CLOSED)
        return watcher
