"""A place in the queue of a lock.  clients/README.md gives the reasons for the times."""

from bisect import bisect_left, insort
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from math import inf
from operator import attrgetter
from time import monotonic
from typing import Protocol

from . import _fence
from ._engine import Engine
from ._errors import CLOSED, LockLost, LockTimeout, QuorumError, refuses_token, sqlstate
from ._leased import Leased
from ._poller import Rank
from ._wire import Json, capacity_of, encode, number, seconds

LATE = "it could not be renewed in time"
REVOKED = "it has expired or was revoked"
RELEASED = "it was released"
INHERITED = "it belongs to the process before fork()"
ORDER = attrgetter("token", "id")


class Signal(Protocol):
    def set(self) -> None: ...


class Place(Leased):
    """It is ready when it holds the lock.  The signal is set when the work must stop."""

    def __init__(
        self,
        engine: Engine,
        signal: Signal,
        name: str,
        capacity: int,
        ttl: timedelta,
        timeout: timedelta | None,
        address: str | None,
    ) -> None:
        self.capacity = capacity_of(capacity)
        holder = encode("name", engine.unique_name())
        fields = {"lock": encode("name", name), "holder": holder, "capacity": self.capacity}
        super().__init__(
            engine, name, ttl, fields | ({"address": encode("address", address)} if address else {})
        )
        self.signal = signal
        self.until = inf if timeout is None else monotonic() + seconds("timeout", timeout)
        self.deadline = -inf
        self.is_queued = False
        self.ended: str | None = None

    def start(self) -> None:
        self.poller.schedule(self, Rank.NEW)

    def question(self, is_due: bool) -> Json:
        question = super().question(is_due)
        if self.is_ready:
            question["admitted"] = True
        elif not is_due:
            question["peek"] = True
        elif not self.token and not self.is_stopped and monotonic() >= self.until:
            question["try"] = True
        return question

    def accept(self, question: Json, answer: Json, sent: float) -> None:
        if self.is_ready:
            if "lost" in answer:
                self.lose(REVOKED)
            elif self.has_ended():  # a late reply revives nothing
                self.lose()
            else:
                self.extend(answer, sent)
                self.hold()
            return
        if "lost" in answer:
            self.dequeue()
            self.token, self.deadline = 0, -inf
        else:
            self.token = number(answer, "token")
            self.extend(answer, sent)
        if "admitted" in answer:
            self.admit()
        elif sent >= self.until:
            self.stop(LockTimeout(f'lock "{self.name}" is held by others'))
        elif self.token:
            self.enqueue()
            # A last look at the timeout: the lock may have become free since the poll before.
            renewal = self.deadline - self.ttl * 3 / 5
            slack = self.ttl / 10 if renewal < self.until else 0
            self.poller.schedule(self, Rank.WAITING, min(renewal, self.until), slack)
        else:
            self.start()

    def notified(self, news: Json) -> None:
        if "admitted" in news and number(news, "token") == self.token:
            self.admit()

    def extend(self, answer: Json, sent: float) -> None:
        if "ttl_ms" in answer:
            self.ttl = number(answer, "ttl_ms") / 1000
            self.deadline = sent + self.ttl * 4 / 5

    def admit(self) -> None:
        self.dequeue()
        if self.deadline - monotonic() >= self.ttl * 2 / 5:
            self.hold()
            self.succeed()
        else:
            self.poller.schedule(self, Rank.HOLDING)
            self.failed(
                QuorumError(f'lock "{self.name}" could not be renewed in time', transient=True)
            )

    def hold(self) -> None:
        self.timer.set(self.deadline, self.lose)
        self.poller.schedule(self, Rank.HOLDING, self.deadline - self.ttl * 3 / 5, self.ttl / 10)

    def enqueue(self) -> None:
        if self.is_queued:
            return
        self.is_queued = True
        waiters = self.engine.waiters.setdefault((self.name, self.capacity), [])
        if waiters:
            del self.poller.front[waiters[0].id]
        insort(waiters, self, key=ORDER)
        self.poller.front[waiters[0].id] = waiters[0]

    def dequeue(self) -> None:
        if not self.is_queued:
            return
        self.is_queued = False
        waiters = self.engine.waiters[self.name, self.capacity]
        del waiters[bisect_left(waiters, ORDER(self), key=ORDER)]
        was_first = self.poller.front.pop(self.id, None)
        if not waiters:
            del self.engine.waiters[self.name, self.capacity]
        elif was_first:
            self.poller.front[waiters[0].id] = waiters[0]
            if self.capacity > 1:  # otherwise the poll with which this one leaves is soon enough
                self.poller.look()

    def lose(self, reason: str = LATE) -> None:
        """Renew no more.  The place stays until the work has ended, or the next holder would overlap."""
        self.end(reason)
        self.timer.clear()
        self.poller.remove(self)

    def refused(self, error: QuorumError) -> None:
        if self.is_ready:
            self.lose(str(error))
        else:
            self.stop(error)

    def close(self) -> None:
        if self.is_ready and not self.is_stopped:
            self.lose(CLOSED)
            self.engine.activities.discard(self)
        else:
            super().close()

    def disown(self) -> None:
        # Another thread of the parent may have been inside the Event.
        getattr(self.signal, "_at_fork_reinit", lambda: None)()
        self.end(INHERITED)
        super().disown()

    def tidy(self) -> None:
        self.dequeue()
        self.has_ended()
        self.end(RELEASED)
        super().tidy()

    def left(self, answer: Json) -> None:
        if "lost" in answer and self.ended == RELEASED:
            self.ended = REVOKED
        self.finish()

    # The holder calls the rest too, in its own thread.

    def worth_waiting(self) -> float:
        return min(self.deadline - monotonic(), self.engine.patience)

    def end(self, reason: str) -> None:
        self.ended = self.ended or reason
        self.signal.set()

    def has_ended(self) -> bool:
        if not self.ended and self.engine.is_gone():
            self.end(CLOSED if self.engine.loop.is_closed() else INHERITED)
        elif not self.ended and monotonic() >= self.deadline:
            self.end(LATE)
        return self.ended is not None

    def loss(self) -> LockLost:
        error = LockLost(f'lock "{self.name}" is no longer held: {self.ended}')
        error.name = self.name
        return error

    def check(self) -> None:
        if self.has_ended():
            raise self.loss()

    @contextmanager
    def reporting(self) -> Iterator[None]:
        """Raise LockLost after a lock that was lost, unless the work was interrupted or has said so itself."""

        def was_lost() -> bool:
            return self.is_ready and self.has_ended() and self.ended != RELEASED

        try:
            yield
        except Exception as failure:
            if was_lost() and not (isinstance(failure, LockLost) and failure.name == self.name):
                raise self.loss() from failure
            raise
        if was_lost():
            raise self.loss()

    @contextmanager
    def fencing(self) -> Iterator[str]:
        """Around the sending of a fence; gives its statement."""
        try:
            yield _fence.statement(self.name, self.token)
        except QuorumError:
            raise
        except Exception as error:
            if sqlstate(error) == "25P01":
                raise _fence.no_transaction() from error
            if not refuses_token(error, self.token):
                raise
            self.end("its token was refused")
            raise self.loss() from error
