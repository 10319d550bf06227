"""Sends the polls that renew all that a client holds, and ask about all that it waits for.

Each lock, watch and so on is an *item* of a poll; docs/reference/poll.md describes the protocol.  Three senders
put items into requests, and each has at most one request in flight:

- The Poller sends the items that are due, and the subscribed ones.
- The Renewer renews the holders while a large poll of the Poller is in flight.
- The Loader fetches large pages for the watchers that are behind.

All of this runs in the client's event loop.
"""

import json
from bisect import bisect_left, insort
from collections import OrderedDict
from enum import IntEnum
from itertools import islice
from math import inf
from time import monotonic
from typing import NamedTuple, Protocol

from ._connections import Connections
from ._errors import QuorumError
from ._loop import Timer
from ._request import RESPONSE_TIMEOUT, AdaptiveTimeout, Request
from ._wire import Json, get_number

# Numbers of items
MAX_SUBSCRIBED_IN_EVERY_POLL = 100  # if there are more, they are sent only when a refresh is due
MAX_SUBSCRIBED_PER_POLL = 10_000
MAX_NON_HOLDERS_IN_SMALL_POLL = 100
MAX_ITEMS_PER_LOAD = 100

# Durations, in seconds
RETRY_DELAY = 0.5
MAX_REFRESH_DELAY = 0.25  # after a poll that was no refresh


class ItemClass(IntEnum):
    """Why an item is due.  Each class has its own quota in a poll, so that none can starve another."""

    HOLDING = 0  # a lock that is held, or a leased key, is renewed
    LEAVING = 1  # a key is removed from the store
    WAITING = 2  # a waiter renews its place in a queue
    NEW = 3  # an item is sent for the first time, or begins again


QUOTAS = {
    ItemClass.HOLDING: 2000,
    ItemClass.LEAVING: 200,
    ItemClass.WAITING: 2000,
    ItemClass.NEW: 200,
}


class Pollable(Protocol):
    """What a sender needs of an item."""

    id: int

    def build_request(self, is_due: bool) -> Json:
        """Return the PollItem, which is sent at once.  `is_due` is false if it is sent only as a subscribed item."""

    def on_answer(self, request: Json, answer: Json, sent_at: float) -> None:
        """Take the PollAnswer to a result of build_request().  The server can also leave an item unanswered."""

    def on_notification(self, answer: Json) -> None:
        """Take a PollAnswer that has come in a notification."""

    def on_failure(self, error: QuorumError) -> None:
        """Learn that a request of the sender has failed, with or without this item.  The sender tries again."""


class ScheduleEntry(NamedTuple):
    """When an item is to be sent."""

    due_at: float  # then it causes a poll
    item_id: int
    earliest_at: float  # from then on it joins a poll that is sent anyway

    def renewal_interval(self) -> float:
        """Return the time between renewals, which is twice the early margin.  It is 0 for an item without one."""
        return 2 * (self.due_at - self.earliest_at)


class Sender(Request):
    """Submits itself as a request whenever it has items to send, and hands the answers to them."""

    def __init__(self, connections: Connections) -> None:
        self.connections = connections
        self.items: dict[int, Pollable] = {}  # by id
        # The item requests that are in flight, by id; None while the sender is idle
        self.in_flight: dict[int, Json] | None = None
        self.sent_at = 0.0
        self.not_before = 0.0
        self.timer = Timer(connections.loop)

    def next_due_at(self) -> float:
        """Return when the next request is needed, or `inf`."""
        raise NotImplementedError

    def update_timer(self) -> None:
        """Arrange for the next request.  Call it after each change that affects next_due_at()."""
        if self.in_flight is not None:
            return
        due_at = self.next_due_at()
        if due_at == inf:
            self.connections.withdraw(self)
        self.timer.set(max(due_at, self.not_before), self._submit)

    def _submit(self) -> None:
        self.connections.submit(self)

    def begin_attempt(self, item_requests: dict[int, Json]) -> Json:
        """Record that these item requests are being sent, and return the PollRequest with them."""
        self.timer.clear()
        self.in_flight = item_requests
        self.sent_at = monotonic()
        return {"items": list(item_requests.values())}

    def end_attempt(self) -> None:
        """Become idle, after a response or a failure."""
        self.in_flight = None
        self.update_timer()

    def on_response(self, response: Json) -> None:
        assert self.in_flight is not None
        if "revision" not in response:
            # The member does not hear from the Raft leader.  The items stay due, so do not spin on them.
            self.not_before = monotonic() + get_number(response, "wait_ms") / 1000
        try:
            for answer in response.get("items", ()):
                item = self.items.get(answer["id"])
                if item is not None:  # else it was removed meanwhile
                    item.on_answer(self.in_flight[item.id], answer, self.sent_at)
        finally:
            self.end_attempt()

    def on_failure(self, error: QuorumError) -> None:
        if not error.transient:
            self.not_before = monotonic() + RETRY_DELAY
        # Count as busy even if nothing was sent, so that the timer is updated once, and not for each item.
        self.in_flight = {}
        try:
            for item in list(self.items.values()):
                item.on_failure(error)
        finally:
            self.end_attempt()


class Poller(Sender):
    """The main sender.  A poll has the items that are due, and usually the subscribed ones.

    An item stays due until it is scheduled anew, so whatever gets no answer is sent again.

    The *subscribed* items are those that can change at any time: watchers, and the client's first waiter for each
    lock.  A poll with them is a *refresh*.  On a direct connection, it makes the server send notifications for them.
    """

    is_poll = True
    jumps_queue = True

    def __init__(self, connections: Connections) -> None:
        super().__init__(connections)
        self.timeout = AdaptiveTimeout(
            minimum=RESPONSE_TIMEOUT, maximum=15, growth=1.25, bytes_per_second=250_000
        )
        self.seen_revision = 0

        # Each item that is scheduled or subscribed is in self.items too.
        # The entries of each class, sorted
        self.schedules: dict[ItemClass, list[ScheduleEntry]] = {
            item_class: [] for item_class in ItemClass
        }
        self.scheduled: dict[int, tuple[ItemClass, ScheduleEntry]] = {}  # the same entries, by id
        # The subscribed items by id.  The one that was sent longest ago is first.
        self.subscribed: OrderedDict[int, Pollable] = OrderedDict()
        self.refresh_at = 0.0

        # About the poll in flight
        self.is_refresh = False
        self.is_large = False
        self.deferred_notifications: list[str] = []

        self.renewer = Renewer(self)

    def schedule(
        self, item: Pollable, item_class: ItemClass, due_at: float = 0, early_margin: float = 0
    ) -> None:
        """Make an item due, by default at once.  This adds it to the poller, or replaces its earlier time.

        It joins other polls from `early_margin` seconds before.  For a renewal, that must be half of its interval.
        """
        self.unschedule(item)
        entry = ScheduleEntry(due_at, item.id, due_at - early_margin)
        self.items[item.id] = item
        self.scheduled[item.id] = item_class, entry
        insort(self.schedules[item_class], entry)
        self.update_timer()

    def unschedule(self, item: Pollable) -> None:
        """Let an item no longer become due.  It stays in the poller."""
        if item.id not in self.scheduled:
            return
        item_class, entry = self.scheduled.pop(item.id)
        schedule = self.schedules[item_class]
        index = bisect_left(schedule, entry)
        assert schedule[index] is entry
        del schedule[index]

    def subscribe(self, item: Pollable) -> None:
        """Send an item of the poller with each refresh, and pass it its notifications."""
        self.subscribed[item.id] = item

    def unsubscribe(self, item: Pollable) -> None:
        """Undo subscribe(), if it was called."""
        self.subscribed.pop(item.id, None)

    def remove(self, item: Pollable) -> None:
        """Forget an item, if the poller has it.  It gets no answer to a poll in flight."""
        self.unschedule(item)
        self.unsubscribe(item)
        self.items.pop(item.id, None)
        self.update_timer()

    def refresh_now(self) -> None:
        """Send the subscribed items as soon as possible."""
        self.refresh_at = 0
        self.update_timer()

    def due_ids(self, item_class: ItemClass) -> list[int]:
        """Return the ids of the items of a class that a poll would have now, the most overdue first."""
        now = monotonic()
        ids = []
        for entry in islice(self.schedules[item_class], QUOTAS[item_class]):
            if entry.earliest_at > now:
                break
            ids.append(entry.item_id)
        return ids

    def on_notification(self, payload: str) -> None:
        """Take a notification from any connection."""
        if self.in_flight is not None:
            # It can be about a later state than the response, and still arrive first.
            self.deferred_notifications.append(payload)
            return
        notification = json.loads(payload)
        for answer in notification.get("items", ()):
            item = self.subscribed.get(answer["id"])
            if item is not None:
                item.on_notification(answer)
        if "poll" in notification:
            self.refresh_now()

    def next_due_at(self) -> float:
        times = [schedule[0].due_at for schedule in self.schedules.values() if schedule]
        if self.subscribed:
            times.append(self.refresh_at)
        return min(times, default=inf)

    def update_timer(self) -> None:
        super().update_timer()
        self.renewer.update_timer()

    def build(self, pid: int | None) -> Json | None:
        now = monotonic()
        self.is_refresh = (
            len(self.subscribed) <= MAX_SUBSCRIBED_IN_EVERY_POLL or now >= self.refresh_at
        )
        item_requests = self._build_item_requests()
        if not item_requests:
            self.update_timer()
            return None

        self.timeout.minimum = self._minimum_timeout()
        message = self.begin_attempt(item_requests)
        message["seen"] = self.seen_revision

        non_holders = len(item_requests) - len(self.due_ids(ItemClass.HOLDING))
        self.is_large = non_holders > MAX_NON_HOLDERS_IN_SMALL_POLL
        self.renewer.update_timer()

        if self.is_refresh:
            self.refresh_at = inf  # the response says when
            if pid is not None:
                message["pid"] = pid  # replaces the connection's subscription by these items
        else:
            # Items of this poll may become subscribed, and the server notifies of them only after a refresh.
            self.refresh_at = min(self.refresh_at, now + MAX_REFRESH_DELAY)
        return message

    def _build_item_requests(self) -> dict[int, Json]:
        """Choose the items of a poll, and return their requests by id."""
        is_due: dict[int, bool] = {}
        # The subscribed items come first and keep their order: the same subscription again costs the server
        # nothing.  If they are too many for one poll, they take turns.
        if self.is_refresh:
            for item_id in list(islice(self.subscribed, MAX_SUBSCRIBED_PER_POLL)):
                is_due[item_id] = False
                self.subscribed.move_to_end(item_id)
        for item_class in ItemClass:
            for item_id in self.due_ids(item_class):
                is_due[item_id] = True
        return {item_id: self.items[item_id].build_request(is_due[item_id]) for item_id in is_due}

    def _minimum_timeout(self) -> float:
        """Return the response timeout, or down to half of it: a short TTL must leave time to try another member."""
        holders = self.schedules[ItemClass.HOLDING]
        interval = holders[0].renewal_interval() if holders else 0
        if 0 < interval < RESPONSE_TIMEOUT:
            return max(interval, RESPONSE_TIMEOUT / 2)
        return RESPONSE_TIMEOUT

    def is_urgent(self) -> bool:
        """Return whether a renewal is overdue by a whole interval, so that its holder has used half of its time."""
        now = monotonic()
        return any(
            0 < entry.renewal_interval() < now - entry.due_at
            for entry in self.schedules[ItemClass.HOLDING]
        )

    def on_response(self, response: Json) -> None:
        if self.is_refresh:
            self.refresh_at = min(
                self.refresh_at, monotonic() + get_number(response, "wait_ms") / 1000
            )
        self.seen_revision = get_number(response, "revision") or self.seen_revision
        super().on_response(response)

    def on_failure(self, error: QuorumError) -> None:
        self.refresh_at = 0  # the subscription has ended with the connection
        super().on_failure(error)

    def end_attempt(self) -> None:
        self.is_large = False
        super().end_attempt()
        payloads = self.deferred_notifications
        self.deferred_notifications = []
        for payload in payloads:
            self.on_notification(payload)


class Renewer(Sender):
    """Renews the poller's holders while a large poll is in flight, which can take long or fail by its size."""

    jumps_queue = True

    def __init__(self, poller: Poller) -> None:
        super().__init__(poller.connections)
        self.poller = poller
        self.items = poller.items  # shared, not copied
        self.timeout = AdaptiveTimeout(minimum=RESPONSE_TIMEOUT, maximum=15, growth=1.25)

    def next_due_at(self) -> float:
        holders = self.poller.schedules[ItemClass.HOLDING]
        if holders and self.poller.is_large:
            return holders[0].due_at
        return inf

    def build(self, pid: int | None) -> Json | None:
        due_ids = self.poller.due_ids(ItemClass.HOLDING)
        if not due_ids:
            return None
        message = self.begin_attempt(
            {item_id: self.items[item_id].build_request(is_due=True) for item_id in due_ids}
        )
        message["seen"] = self.poller.seen_revision
        return message

    def on_failure(self, error: QuorumError) -> None:
        """Only try again later.  The items learn of an outage from the poller."""
        self.not_before = monotonic() + RETRY_DELAY
        self.end_attempt()


class Loader(Sender):
    """Fetches large pages for the watchers that are behind, so that these do not delay the poller."""

    def __init__(self, connections: Connections) -> None:
        super().__init__(connections)
        self.timeout = AdaptiveTimeout(minimum=RESPONSE_TIMEOUT, maximum=320, growth=2)

    def add(self, item: Pollable) -> None:
        """Fetch one page after another for an item, until it is removed."""
        self.items[item.id] = item
        self.update_timer()

    def remove(self, item: Pollable) -> None:
        """Forget an item, if the loader has it.  It gets no answer to a request in flight."""
        if item.id in self.items:
            del self.items[item.id]
            self.update_timer()

    def next_due_at(self) -> float:
        return 0 if self.items else inf

    def build(self, pid: int | None) -> Json | None:
        items = list(islice(self.items.values(), MAX_ITEMS_PER_LOAD))
        if not items:
            return None
        # The first item can fill the whole response, so it goes last next time.
        first = self.items.pop(items[0].id)
        self.items[first.id] = first

        message = self.begin_attempt({item.id: item.build_request(is_due=True) for item in items})
        message["bulk"] = True
        return message
