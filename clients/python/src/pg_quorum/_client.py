"""What the clients for threads and for asyncio share, and how they go on after a fork.

A child process starts nothing before it uses the client.  Many children never do, and others first close all
files or load gevent.
"""

import os
import socket
from collections.abc import ItemsView, Iterator, Mapping, Sequence, ValuesView
from datetime import timedelta
from time import monotonic
from typing import Generic, TypeVar

from ._driver import Source
from ._engine import Engine
from ._errors import CLOSED, QuorumError
from ._followers import ConfigFollower, EventFollower, Follower, Leader, LeaderFollower
from ._keyspace import Keyspace
from ._locks import Place
from ._loop import Loop, ThreadLoop
from ._snapshot import Snapshot
from ._wire import seconds

TTL = timedelta(seconds=15)
KEEP = timedelta(days=7)
PATIENCE = timedelta(seconds=30)

F = TypeVar("F", bound=Follower)


class Client:
    def __init__(self, sources: Sequence[Source], name: str | None, timeout: timedelta) -> None:
        if not sources:
            raise ValueError("the list of members is empty")
        self.sources, self.name, self.patience = sources, name, seconds("timeout", timeout)
        self.keyspace = Keyspace()
        self.pid = os.getpid()
        self.engines: dict[tuple[int, Loop | None], Engine] = {}
        self.is_closed = False

    def running_loop(self) -> Loop | None:
        """The caller's loop, unless the client has its own."""
        return None

    def can_resume(self, follower: Follower) -> bool:
        return True

    def catch_up(self, follower: Follower, since: float) -> None:
        """Called before the first read of what was inherited."""
        raise NotImplementedError

    def engine(self) -> Engine:
        pid, loop = key = os.getpid(), self.running_loop()
        engine = self.engines.get(key)
        if engine is None or engine.is_gone():
            for other_key, other in self.engines.copy().items():
                if other.is_gone():
                    self.engines.pop(other_key, None)
            sources = (
                self.sources
                if pid == self.pid
                else [source.after_fork() for source in self.sources]
            )
            name = (
                self.name
                if self.name and pid == self.pid
                else f"{self.name or socket.gethostname()}:{pid}"
            )
            engine = Engine(loop or ThreadLoop(), sources, self.keyspace, name, self.patience)
            engine = self.engines.setdefault(key, engine)
        if self.is_closed:  # last, so that close() finds each engine that is given out
            raise QuorumError(CLOSED)
        return engine

    def close(self) -> Engine | None:
        """Return the engine that the caller can wait for."""
        self.is_closed = True
        engines = self.engines.copy()
        for engine in engines.values():
            engine.post(engine.close)
        return engines.get((os.getpid(), self.running_loop()))


class BaseHeld:
    def __init__(self, place: Place) -> None:
        self._place = place

    @property
    def token(self) -> int:
        """The fencing token: greater than that of every holder before."""
        return self._place.token

    def check(self) -> None:
        """Raise LockLost if the work must stop.  This reads the clock, and uses no network."""
        self._place.check()


class View(Generic[F]):
    def __init__(self, client: Client, follower: F) -> None:
        self._client, self._last = client, follower
        self._is_closed = False

    def _follower(self) -> F:
        follower = self._last
        if (
            not follower.is_gone()
            or self._is_closed
            or self._client.is_closed
            or follower.is_stopped
        ):
            return follower
        if self._client.can_resume(follower):
            heir = follower.heir(self._client.engine())
            heir.is_ready, heir.verified, heir.inherited_at = True, follower.verified, monotonic()
            follower.heirs.append(heir)
            follower = follower.heirs[0]  # the same for all threads that get here
            follower.engine.post(follower.begin)
            self._last = follower
        return follower

    def _following(self, what: str) -> F:
        follower = self._follower()
        if follower.is_stopped or follower.is_gone():
            raise QuorumError(CLOSED if self._client.is_closed else f"the {what} is closed")
        return follower

    def _closing(self) -> F:
        self._is_closed = True
        return self._last


class StateView(View[F]):
    def _fresh(self) -> F:
        follower = self._follower()
        if (since := follower.inherited_at) is not None:
            self._client.catch_up(follower, since)
            follower.inherited_at = None
        return follower

    @property
    def age(self) -> timedelta:
        """It has every change that was committed longer ago than this."""
        verified = self._fresh().verified
        return timedelta(seconds=monotonic() - verified)


class BaseConfig(StateView[ConfigFollower], Mapping[str, str]):
    def snapshot(self) -> Snapshot:
        """Return all keys at one revision, for a decision that depends on several."""
        return self._fresh().snapshot

    def __getitem__(self, key: str) -> str:
        return self.snapshot()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        return len(self.snapshot())

    # The inherited methods would look each key up again, perhaps after its deletion.
    def items(self) -> ItemsView[str, str]:
        return self.snapshot().items()

    def values(self) -> ValuesView[str]:
        return self.snapshot().values()

    def __repr__(self) -> str:
        return repr(self.snapshot())


class BaseObserver(StateView[LeaderFollower]):
    def current(self) -> Leader | None:
        """Return the leader, or None if nobody leads.  This uses no network."""
        return self._fresh().leader


class BaseWatch(View[EventFollower]):
    @property
    def revision(self) -> int:
        """All events up to this revision have been read.  Another watch goes on with it as `since`."""
        return self._last.consumed()

    def _reading(self) -> EventFollower:
        follower = self._follower()
        if follower.is_gone() and not follower.is_stopped:
            raise QuorumError(CLOSED)
        return follower
