"""The background work of a client in one process and one loop, and the life of each activity in it.

Callers post to the loop, read attributes, and wait until these change.  They share no lock with it.
"""

import itertools
import os
import socket
import weakref
from collections.abc import Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

from ._connections import Connections
from ._driver import Source
from ._errors import CLOSED, QuorumError, copy_of, log
from ._keyspace import Keyspace
from ._loop import Callback, Loop, Timer
from ._poller import Loader, Poller
from ._wire import Json, item_error

FAREWELL = 5.0  # seconds for which close() waits for the next key to be removed from the store
MOMENT = 1.0  # the same for a call that is interrupted, whose process may be about to exit


class Observable:
    def __init__(self) -> None:
        self.listeners: set[Callback] = set()

    def is_gone(self) -> bool:
        """Whether it belongs to the parent process or to a closed loop, and so will never change."""
        raise NotImplementedError

    def announce(self) -> None:
        for listener in self.listeners.copy():
            listener()


class Engine(Observable):
    def __init__(
        self, loop: Loop, sources: Sequence[Source], keyspace: Keyspace, name: str, patience: float
    ) -> None:
        super().__init__()
        self.loop, self.name, self.patience = loop, name, patience
        self.pid = os.getpid()
        self.connections = Connections(
            loop, sources, keyspace, lambda text: self.poller.notified(text), self.announce
        )
        self.poller: Poller = Poller(self.connections)
        self.loader = Loader(self.connections)
        self.ids = itertools.count()
        self.activities: set[Activity] = set()
        self.waiters: dict[tuple[str, int], list[Any]] = {}  # of each lock and capacity, by token
        self.is_closed = False
        self.farewell = Timer(loop)
        _engines.add(self)

    def unique_name(self) -> str:
        return f"{self.name}#{os.urandom(8).hex()}"

    def is_gone(self) -> bool:
        return self.pid != os.getpid() or self.loop.is_closed()

    def post(self, callback: Callback) -> None:
        if not self.is_gone():
            self.loop.call_soon_threadsafe(callback)

    def close(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            for activity in list(self.activities):
                activity.close()
        self.settle()

    def settle(self) -> None:
        if not self.is_closed:
            return
        if self.activities:
            self.farewell.allow(
                FAREWELL, self.abandon
            )  # anew after each, because thousands take their time
            return
        self.farewell.clear()
        self.connections.close()
        self.announce()

    def abandon(self) -> None:
        log.warning("the cluster does not answer, so this client's keys may stay until they expire")
        for activity in list(self.activities):
            activity.finish()

    def is_quiet(self) -> bool:
        return self.is_closed and not (
            self.activities or self.connections.usable or self.connections.closing
        )

    def disown(self) -> None:
        """In a child process: put dead sockets in the place of the parent's, so that nothing can write to those."""
        self.pid = 0
        for connection in [*self.connections.usable, *self.connections.closing]:
            if connection.session and (fileno := connection.session.fileno()) is not None:
                with suppress(OSError), socket.socket() as dead:
                    os.dup2(dead.fileno(), fileno, inheritable=False)
        for activity in list(self.activities):
            with suppress(RuntimeError):  # asyncio refuses to wake the parent's tasks
                activity.disown()


_engines: weakref.WeakSet[Engine] = weakref.WeakSet()
_inherited: list[
    Engine
] = []  # never freed: a daemon closes all files, and uses their numbers again


def _after_fork() -> None:
    for engine in list(_engines):
        _inherited.append(engine)
        engine.disown()
    _engines.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class Activity(Observable):
    """A call, a lock, a watch and so on.  It begins, becomes ready, is stopped, and is finished when all is tidy."""

    def __init__(self, engine: Engine) -> None:
        super().__init__()
        self.engine = engine
        self.has_begun = self.is_ready = self.is_stopped = self.is_finished = False
        self.error: QuorumError | None = None
        self.until = monotonic() + engine.patience
        self.failures = 0

    def is_gone(self) -> bool:
        return self.engine.is_gone()

    def begin(self) -> None:
        if self.engine.is_closed:
            self.close()
        elif not self.has_begun and not self.is_stopped:
            self.has_begun = True
            self.engine.activities.add(self)
            self.start()

    def start(self) -> None:
        raise NotImplementedError

    def succeed(self) -> None:
        self.is_ready = True
        self.announce()

    def is_decided(self) -> bool:
        return self.is_ready or self.is_stopped

    def require_ready(self) -> None:
        if not self.is_ready:
            raise self.error or QuorumError(
                "the call belongs to the process before fork()", maybe_executed=True
            )

    def may_have_written(self) -> bool:
        return False

    def give_up(self, error: QuorumError) -> None:
        self.stop(copy_of(error, maybe_executed=self.may_have_written()))

    def failed(self, error: QuorumError) -> None:
        """The start is repeated until its time is over, and each member has had its turn."""
        if not self.is_decided():
            self.failures += 1
            is_late = monotonic() >= self.until and self.failures > len(
                self.engine.connections.members.all
            )
            if is_late or not error.transient:
                self.give_up(error)

    def close(self) -> None:
        self.give_up(QuorumError(CLOSED))

    def disown(self) -> None:
        self.announce()

    def stop(self, error: QuorumError | None = None) -> None:
        if not self.is_stopped:
            self.error = error
            self.is_stopped = True
            self.tidy()
            self.announce()

    def linger(self, failure: BaseException | None) -> float:
        """For how many seconds the caller waits for the tidying, which goes on without it."""
        if isinstance(failure, GeneratorExit):
            return 0  # the garbage collector cannot wait
        is_orderly = self.is_ready and isinstance(failure, Exception | None)
        return max(self.worth_waiting(), FAREWELL) if is_orderly else MOMENT

    def worth_waiting(self) -> float:
        return 0

    def tidy(self) -> None:
        self.finish()

    def finish(self) -> None:
        self.is_finished = True
        self.engine.activities.discard(self)
        self.engine.settle()
        self.announce()


class Polled(Activity):
    """An activity that is an item of the poll."""

    def __init__(self, engine: Engine, fields: Json) -> None:
        super().__init__(engine)
        self.poller = engine.poller
        self.id = next(engine.ids) % 0xFFFFFFFF + 1
        self.fields = {"id": self.id, **fields}
        self.timer = Timer(engine.loop)

    def question(self, is_due: bool) -> Json:
        return self.fields

    def answered(self, question: Json, answer: Json, sent: float) -> None:
        if "error" in answer:
            self.refused(item_error(answer["error"]))
        else:
            self.accept(question, answer, sent)

    def accept(self, question: Json, answer: Json, sent: float) -> None:
        raise NotImplementedError

    def refused(self, error: QuorumError) -> None:
        self.stop(error)

    def notified(self, news: Json) -> None:
        pass

    def finish(self) -> None:
        self.timer.clear()
        self.poller.remove(self)
        self.engine.loader.remove(self)
        super().finish()
