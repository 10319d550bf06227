"""What follows the store: watches, configurations and observers of a leader."""

from collections import deque
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from time import monotonic
from typing import Literal, Self

from ._engine import Engine, Polled
from ._errors import QuorumError, log
from ._leased import Confirmation
from ._poller import Rank
from ._snapshot import Snapshot
from ._wire import Json, decode, encode, integer, number, utf8

UNREAD = 4_000_000  # bytes of events at which a watch waits for its reader
EVENT_SIZE = 4000  # the least that an event counts for


@dataclass(frozen=True, slots=True)
class Event:
    """A change of a key.  A deletion has no value."""

    type: Literal["PUT", "DELETE"]
    key: str
    value: str | None
    revision: int


@dataclass(frozen=True, slots=True)
class Leader:
    """The holder of a lock, and the address that it has given, if any."""

    name: str
    address: str
    token: int


class Follower(Polled):
    def __init__(self, engine: Engine, name: str, fields: Json) -> None:
        super().__init__(engine, fields)
        self.name = name
        self.verified = -inf
        self.inherited_at: float | None = None
        self.heirs: list[Self] = []

    def heir(self, engine: Engine) -> Self:
        """What goes on from here in another process or loop."""
        raise NotImplementedError

    def start(self) -> None:
        self.poller.schedule(self, Rank.NEW)

    def follow(self) -> None:
        self.poller.unschedule(self)
        self.poller.front[self.id] = self

    def pause(self) -> None:
        self.poller.remove(self)
        self.engine.loader.remove(self)

    def refused(self, error: QuorumError) -> None:
        if not self.is_ready:
            self.stop(error)
            return
        log.warning("reading %r again after: %s", self.name, error)
        self.pause()
        self.poller.schedule(self, Rank.NEW, monotonic() + 1)


class LeaderFollower(Follower):
    def __init__(self, engine: Engine, name: str) -> None:
        super().__init__(engine, name, {"leader": encode("name", name)})
        self.leader: Leader | None = None

    def heir(self, engine: Engine) -> Self:
        heir = type(self)(engine, self.name)
        heir.leader = self.leader
        return heir

    def accept(self, question: Json, answer: Json, sent: float) -> None:
        token = number(answer, "token")
        self.leader = (
            Leader(decode(answer, "holder"), decode(answer, "address"), token) if token else None
        )
        self.verified = sent
        self.follow()
        self.succeed()


class KeyFollower(Follower):
    """It is with the loader while it is behind, and otherwise in the front of the poll."""

    def __init__(self, engine: Engine, key: str, options: Json) -> None:
        super().__init__(engine, key, {"watch": {"key": encode("key", key), **options}})
        self.position: str | None = None

    def question(self, is_due: bool) -> Json:
        return self.fields | {"position": self.position} if self.position else self.fields

    def accept(self, question: Json, answer: Json, sent: float) -> None:
        self.until, self.failures = (
            monotonic() + self.engine.patience,
            0,
        )  # a long load is no outage
        if "more" in answer:
            self.poller.remove(self)
            self.engine.loader.add(self)
        elif self.id in self.engine.loader.items:
            self.engine.loader.remove(self)
            self.poller.schedule(self, Rank.NEW)
        else:
            self.follow()
        self.position = answer.get("position", self.position)
        self.take(answer)
        if "more" not in answer:
            self.verified = sent
        self.progress()

    def notified(self, news: Json) -> None:
        if news["from"] == self.position:
            self.position = news["position"]
            self.take(news)
            self.progress()

    def take(self, page: Json) -> None:
        raise NotImplementedError

    def progress(self) -> None:
        self.succeed()


class ConfigFollower(KeyFollower):
    def __init__(self, engine: Engine, prefix: str, topic: str | None) -> None:
        prefix = utf8("key", prefix).decode(errors="surrogateescape")  # a real str
        super().__init__(engine, prefix, {"prefix": True, "latest": True})
        self.topic = topic
        self.confirmation = Confirmation(engine, topic) if topic else None
        self.snapshot = self.draft = Snapshot({}, 0)
        self.complete = (
            self.snapshot,
            self.position,
        )  # in one piece, because a fork can come at any time

    def heir(self, engine: Engine) -> Self:
        heir = type(self)(engine, self.name, self.topic)
        heir.snapshot, heir.position = heir.complete = self.complete
        heir.draft = heir.snapshot
        return heir

    def start(self) -> None:
        super().start()
        if self.confirmation:
            self.confirmation.is_ready = self.is_ready
            self.confirmation.listeners.add(self.progress)
            self.confirmation.begin()
            if self.is_ready:
                self.confirmation.confirm(self.snapshot.revision)

    def take(self, page: Json) -> None:
        if "reset" in page:
            self.draft = Snapshot({}, 0)
        changes: dict[str, str | None] = {}
        for event in page.get("events", ()):
            with suppress(UnicodeDecodeError):
                key = decode(event["kv"], "key", "strict").removeprefix(self.name)
                changes[key] = None
                if event.get("type") != "DELETE":
                    changes[key] = decode(event["kv"], "value", "strict")
        if "events" in page or self.draft is not self.snapshot:
            self.draft = self.draft._with(changes, number(page, "revision"))
        if "more" not in page:
            self.complete = self.draft, self.position
            if self.confirmation and self.draft is not self.snapshot:
                self.confirmation.confirm(self.draft.revision)
            self.snapshot = self.draft

    def progress(self) -> None:
        confirmation = self.confirmation
        if confirmation and confirmation.is_stopped:
            self.stop(confirmation.error)
            if confirmation.is_finished:
                self.finish()
        elif self.verified > -inf and (confirmation is None or confirmation.is_ready):
            self.succeed()

    def tidy(self) -> None:
        self.pause()
        if self.confirmation and self.has_begun:
            self.confirmation.stop()
        else:
            self.finish()


class EventFollower(KeyFollower):
    def __init__(self, engine: Engine, key: str, prefix: bool, since: int | None) -> None:
        self.prefix = bool(prefix)
        options = {} if since is None else {"since": integer("since", since)}
        super().__init__(engine, key, {"prefix": self.prefix, **options})
        # Each event comes with the size of all before it.
        self.events: deque[tuple[Event, int]] = deque()
        self.complete = since or 0
        self.size = 0
        self.is_paused = False

    def heir(self, engine: Engine) -> Self:
        return type(self)(engine, self.name, self.prefix, self.consumed())

    def take(self, page: Json) -> None:
        for change in page.get("events", ()):
            key, revision = decode(change["kv"], "key"), number(change["kv"], "mod_revision")
            value = None if change.get("type") == "DELETE" else decode(change["kv"], "value")
            self.events.append(
                (Event("DELETE" if value is None else "PUT", key, value, revision), self.size)
            )
            self.size += max(len(key) + len(value or ""), EVENT_SIZE)
            self.complete = revision - 1
        if "more" not in page:
            self.complete = max(self.complete, number(page, "revision"))
        if self.unread() > UNREAD:
            self.pause()
            self.is_paused = True
            self.resume()  # the reader may have caught up meanwhile

    def resume(self) -> None:
        if self.is_paused and not self.is_stopped and self.unread() <= UNREAD / 2:
            self.is_paused = False
            self.start()

    def refused(self, error: QuorumError) -> None:
        self.stop(error)

    def failed(self, error: QuorumError) -> None:
        if not error.transient:
            self.give_up(error)
        super().failed(error)

    # The reader calls the rest too, in its own thread.

    def unread(self) -> int:
        with suppress(IndexError):
            return self.size - self.events[0][1]
        return 0

    def consumed(self) -> int:
        complete = self.complete
        with suppress(IndexError):
            return self.events[0][0].revision - 1
        return complete

    def is_readable(self) -> bool:
        if self.is_paused and self.unread() <= UNREAD / 2:
            self.engine.post(self.resume)
        return bool(self.events) or self.is_stopped

    def read(self) -> Event:
        """Raises IndexError if there is none."""
        if self.error and not self.events:
            raise self.error
        return self.events.popleft()[0]
