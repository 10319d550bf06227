"""The items that only read: they keep a Watch, a Config or an Observer up to date.

A watcher is created in the application's thread, which then reads its attributes.  Its methods run in the client's
event loop, unless they say "any thread".
"""

from collections import deque
from math import inf
from time import monotonic
from typing import NamedTuple, Self

from . import _log as log
from ._engine import Engine
from ._errors import QuorumError
from ._followers import Event, Leader
from ._item import Item
from ._leased import Confirmation
from ._machine import ItemClass
from ._snapshot import Snapshot
from ._wire import Json, encode, get_number, get_text, to_integer, to_utf8

ITEM_RETRY_DELAY = 1  # seconds

# A watch pauses while its reader is this far behind.
PAUSE_ABOVE_BYTES = 4_000_000
RESUME_AT_BYTES = PAUSE_ABOVE_BYTES // 2
MIN_EVENT_BYTES = 4000  # a small event counts for so many, which limits their number


class Watcher(Item):
    """An item that reads, and has nothing in the store.

    A fork, or the end of its event loop, makes it an orphan.  Then a *successor* in another engine takes over.
    """

    def __init__(self, engine: Engine, name: str, fields: Json) -> None:
        super().__init__(engine, fields)
        self.name = name
        self.verified_at = -inf  # it has every change that was committed before this time
        self.successors: list[Self] = []  # threads that race may each append one; the first counts
        # When a successor was started; None again once the application's first read has caught up
        self.resumed_at: float | None = None

    def copy_for(self, engine: Engine) -> Self:
        """Return a new watcher in another engine, with what this one has read.  Any thread."""
        raise NotImplementedError

    def resume_in(self, engine: Engine) -> Self:
        """Start the successor of this orphan, and return it.  Any thread; all get the same one."""
        candidate = self.copy_for(engine)
        candidate.is_ready = True
        candidate.verified_at = self.verified_at
        candidate.resumed_at = monotonic()
        self.successors.append(candidate)
        successor = self.successors[0]
        successor.engine.post(successor.start)
        return successor

    def on_view_dropped(self) -> None:
        """Stop, because nobody can read it any more.  The garbage collector calls this, in any thread."""
        if not self.is_stopped:
            self.engine.post(self.stop)

    def on_start(self) -> None:
        self.poller.schedule(self, ItemClass.NEW)

    def subscribe(self) -> None:
        """Now that it is up to date, let only refreshes and notifications bring changes."""
        self.poller.unschedule(self)
        self.poller.subscribe(self)

    def on_item_error(self, error: QuorumError) -> None:
        """Fail the application's call if that still waits.  Otherwise try again: the state only grows older."""
        if not self.is_ready:
            self.stop(error)
            return
        log.warning("reading %r again after: %s", self.name, error)
        self.stop_sending()
        self.poller.schedule(self, ItemClass.NEW, monotonic() + ITEM_RETRY_DELAY)


class LeaderWatcher(Watcher):
    """Keeps `leader` up to date with the holder of a lock."""

    def __init__(self, engine: Engine, name: str) -> None:
        super().__init__(engine, name, {"leader": encode("name", name)})
        self.leader: Leader | None = None

    def copy_for(self, engine: Engine) -> Self:
        copy = type(self)(engine, self.name)
        copy.leader = self.leader
        return copy

    def apply_answer(self, request: Json, answer: Json, sent_at: float) -> None:
        token = get_number(answer, "token")
        if token:
            self.leader = Leader(get_text(answer, "holder"), get_text(answer, "address"), token)
        else:
            self.leader = None
        self.verified_at = sent_at
        self.subscribe()
        self.set_ready()


class KeyWatcher(Watcher):
    """Reads the changes of a key or prefix, page by page.  A page with `more` is not the last.

    It gets loads while it is behind.  Otherwise it is a subscribed item.
    """

    def __init__(self, engine: Engine, key: str, options: Json) -> None:
        super().__init__(engine, key, {"watch": {"key": encode("key", key), **options}})
        self.position: str | None = None  # the server's cursor, after the last page

    def build_request(self, is_due: bool) -> Json:
        request = super().build_request(is_due)
        if self.position:
            request["position"] = self.position
        return request

    def apply_answer(self, request: Json, answer: Json, sent_at: float) -> None:
        # A long load is no outage, so each page begins the retry timeout anew.
        self.restart_timeout()

        is_behind = "more" in answer
        if is_behind:
            self.poller.load(self)
        elif self.poller.is_loading(self):
            self.poller.remove(self)
            self.poller.schedule(self, ItemClass.NEW)
        else:
            self.subscribe()

        self.position = answer.get("position", self.position)
        self.apply_page(answer)
        if not is_behind:
            self.verified_at = sent_at
        self.report_progress()

    def on_notification(self, answer: Json) -> None:
        # Changes that begin at another position would repeat some, or leave a gap.
        if answer["from"] == self.position:
            self.position = answer["position"]
            self.apply_page(answer)
            self.report_progress()

    def apply_page(self, page: Json) -> None:
        """Take the events of an answer.  `position` is already the one after them."""
        raise NotImplementedError

    def report_progress(self) -> None:
        """Let the application know that a page was applied."""
        self.set_ready()


class ConfigWatcher(KeyWatcher):
    """Keeps `snapshot` up to date with the keys below a prefix.  With a topic, it confirms each snapshot."""

    def __init__(
        self, engine: Engine, prefix: str, topic: str | None, subscriber: str | None = None
    ) -> None:
        # Make a real str of a UserString or a lazy string.
        prefix = to_utf8("key", prefix).decode(errors="surrogateescape")
        super().__init__(engine, prefix, {"prefix": True, "latest": True})
        self.topic = topic
        # Under a shared name, one configuration would confirm for another that is behind.
        self.subscriber = subscriber or engine.unique_name()
        self.confirmation = Confirmation(engine, topic, self.subscriber) if topic else None
        self.snapshot = Snapshot({}, 0)
        self.draft = self.snapshot  # collects the pages, and becomes the snapshot with the last one
        # Where a successor begins.  It is one attribute, because another thread can fork between any two assignments.
        self.checkpoint = self.snapshot, self.position

    def copy_for(self, engine: Engine) -> Self:
        # After the end of an event loop, writers would wait for the old key until it expires.
        subscriber = self.subscriber if engine.pid == self.engine.pid else None
        copy = type(self)(engine, self.name, self.topic, subscriber)
        copy.checkpoint = self.checkpoint
        copy.snapshot, copy.position = copy.checkpoint
        copy.draft = copy.snapshot
        return copy

    def on_view_dropped(self) -> None:
        """Go on if it confirms, because writers count on that."""
        if self.confirmation is None:
            super().on_view_dropped()

    def on_start(self) -> None:
        super().on_start()
        if self.confirmation is None:
            return
        # A successor is ready from its start.  Its confirmation must be so too, or that could give up.
        self.confirmation.is_ready = self.is_ready
        self.confirmation.listeners.add(self.report_progress)
        self.confirmation.start()
        if self.is_ready:
            self.confirmation.confirm(self.snapshot.revision)

    def apply_page(self, page: Json) -> None:
        if "reset" in page:
            self.draft = Snapshot({}, 0)
        # A snapshot keeps its revision while nothing below the prefix changes.
        if "events" in page or self.draft is not self.snapshot:
            self.draft = self.draft._with(self._changes_in(page), get_number(page, "revision"))
        if "more" in page:
            return

        self.checkpoint = self.draft, self.position
        if self.confirmation is not None and self.draft is not self.snapshot:
            self.confirmation.confirm(self.draft.revision)
        self.snapshot = self.draft

    def _changes_in(self, page: Json) -> dict[str, str | None]:
        """Return the new value of each key, or None if it is gone.  What is not UTF-8 counts as absent."""
        changes = {}
        for event in page.get("events", ()):
            key = _strict_text(event["kv"], "key")
            is_deleted = event.get("type") == "DELETE"
            value = None if is_deleted else _strict_text(event["kv"], "value")
            if not is_deleted and (key is None or value is None):
                log.warning(
                    "%r is left out, because its name or value is not UTF-8",
                    get_text(event["kv"], "key"),
                )
            if key is not None:
                changes[key.removeprefix(self.name)] = value
        return changes

    def report_progress(self) -> None:
        """Be ready once the keys are loaded and confirmed, and end with the confirmation, whose changes call this."""
        confirmation = self.confirmation
        if confirmation is not None and confirmation.is_stopped:
            self.stop(confirmation.error)
            if confirmation.is_finished:
                self.finish()
            return
        is_loaded = self.verified_at > -inf
        is_confirmed = confirmation is None or confirmation.is_ready
        if is_loaded and is_confirmed:
            self.set_ready()

    def clean_up(self) -> None:
        self.stop_sending()
        if self.confirmation is not None and self.is_started:
            self.confirmation.stop()  # when that has finished, report_progress() finishes this too
        else:
            self.finish()


def _strict_text(kv: Json, field: str) -> str | None:
    """Return the text in a field, or None if it is not UTF-8."""
    try:
        return get_text(kv, field, "strict")
    except UnicodeDecodeError:
        return None


class _QueuedEvent(NamedTuple):
    event: Event
    bytes_before: int  # the size of all events that the watcher has received before it


class EventWatcher(KeyWatcher):
    """Queues each change of a key or prefix for the application's reader, and pauses if that is slow.

    The loop appends to the queue and the reader takes from it, without a lock.
    """

    def __init__(self, engine: Engine, key: str, prefix: bool, since: int | None) -> None:
        self.is_prefix = bool(prefix)
        options: Json = {"prefix": self.is_prefix}
        if since is not None:
            options["since"] = to_integer("since", since)
        super().__init__(engine, key, options)
        self.queue: deque[_QueuedEvent] = deque()
        self.received_revision = since or 0  # all events up to it have been queued
        self.received_bytes = 0
        self.is_paused = False

    def copy_for(self, engine: Engine) -> Self:
        return type(self)(engine, self.name, self.is_prefix, self.read_revision())

    def apply_page(self, page: Json) -> None:
        for change in page.get("events", ()):
            event = _to_event(change)
            self.queue.append(_QueuedEvent(event, self.received_bytes))
            self.received_bytes += max(len(event.key) + len(event.value or ""), MIN_EVENT_BYTES)
            self.received_revision = event.revision - 1  # more events of this revision may follow
        if "more" not in page:
            self.received_revision = max(self.received_revision, get_number(page, "revision"))

        if self._unread_bytes() > PAUSE_ABOVE_BYTES:
            self.stop_sending()
            self.is_paused = True
            self._unpause_if_drained()  # the reader may have caught up before it could see the flag

    def _unpause_if_drained(self) -> None:
        if self.is_paused and not self.is_stopped and self._unread_bytes() <= RESUME_AT_BYTES:
            self.is_paused = False
            self.poller.schedule(self, ItemClass.NEW)

    def on_item_error(self, error: QuorumError) -> None:
        """End the watch.  The reader must learn of a gap."""
        self.stop(error)

    def on_failure(self, error: QuorumError) -> None:
        """End the watch at an error that is not transient, also after it is ready."""
        if not error.transient:
            self.give_up(error)
        super().on_failure(error)

    # Any thread may call the rest.

    def _oldest_unread(self) -> _QueuedEvent | None:
        try:
            return self.queue[0]
        except IndexError:  # a test for emptiness would race with the reader
            return None

    def _unread_bytes(self) -> int:
        received_bytes = self.received_bytes
        oldest = self._oldest_unread()
        return 0 if oldest is None else received_bytes - oldest.bytes_before

    def read_revision(self) -> int:
        """Return the revision up to which the reader has had all events."""
        # The revision is read before the queue, because the loop changes it after the queue.
        received_revision = self.received_revision
        oldest = self._oldest_unread()
        return received_revision if oldest is None else oldest.event.revision - 1

    def prepare_read(self) -> bool:
        """Return whether the reader can stop waiting: an event is there, or none will come.

        This also lets a paused watcher go on, if the reader has caught up enough.
        """
        if self.is_paused and self._unread_bytes() <= RESUME_AT_BYTES:
            self.engine.post(self._unpause_if_drained)
        return bool(self.queue) or self.is_stopped

    def read(self) -> Event | None:
        """Take the next event, or return None if there is none.  After the last one, raise the watcher's error."""
        if self.error is not None and not self.queue:
            raise self.error
        try:
            return self.queue.popleft().event
        except IndexError:
            return None


def _to_event(change: Json) -> Event:
    """Convert an Event of etcd."""
    kv = change["kv"]
    key = get_text(kv, "key")
    revision = get_number(kv, "mod_revision")
    if change.get("type") == "DELETE":
        return Event("DELETE", key, None, revision)
    return Event("PUT", key, get_text(kv, "value"), revision)
