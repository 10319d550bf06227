"""When each item of a client is to be sent, and which items go into the next request of each kind."""

from bisect import bisect_left, bisect_right, insort
from collections import OrderedDict
from enum import StrEnum
from itertools import islice
from typing import NamedTuple

from . import constants as c


class ItemClass(StrEnum):
    """Why an item is due.  Each class has its own quota in a request, so that none can starve another."""

    HOLDING = "holding"  # a lock that is held, or a leased key, is renewed
    LEAVING = "leaving"  # a key is removed from the store
    WAITING = "waiting"  # a waiter renews its place in a queue
    NEW = "new"  # an item is sent for the first time, begins again, or has a new value


QUOTAS = {
    ItemClass.HOLDING: c.QUOTA_HOLDING,
    ItemClass.LEAVING: c.QUOTA_LEAVING,
    ItemClass.WAITING: c.QUOTA_WAITING,
    ItemClass.NEW: c.QUOTA_NEW,
}
POLLED_CLASSES = (ItemClass.LEAVING, ItemClass.WAITING, ItemClass.NEW)


class Entry(NamedTuple):
    """An item in a timeline."""

    at: int
    item: int
    interval: int  # between its renewals, or 0


class Timeline:
    """Items in the order of a time, and then of their numbers."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.by_item: dict[int, Entry] = {}

    def add(self, entry: Entry) -> None:
        """Add an item that is not in the timeline."""
        assert entry.item not in self.by_item
        self.by_item[entry.item] = entry
        insort(self.entries, entry)

    def remove(self, item: int) -> None:
        """Remove an item, if it is there."""
        entry = self.by_item.pop(item, None)
        if entry is not None:
            del self.entries[bisect_left(self.entries, entry)]

    def first_at(self) -> int:
        """Return the earliest time, or NEVER."""
        return self.entries[0].at if self.entries else c.NEVER


class Schedule:
    """The items of a client.  One stays due until it is scheduled anew, so whatever gets no answer is sent again."""

    def __init__(self) -> None:
        self.due = {item_class: Timeline() for item_class in ItemClass}
        self.deadlines = Timeline()  # of the items that are held
        # In these two, the item that was sent longest ago is first.
        self.subscribed: OrderedDict[int, None] = OrderedDict()
        self.loading: OrderedDict[int, None] = OrderedDict()
        self.refresh_at = 0

    # For the items

    def schedule(self, item: int, item_class: ItemClass, due_at: int, interval: int) -> None:
        """Make an item due, in place of its earlier time.  Half an interval before, it joins other requests."""
        self.unschedule(item)
        self.due[item_class].add(Entry(due_at, item, interval))
        if item_class is ItemClass.HOLDING:
            assert interval > 0
            deadline = due_at + (c.INTERVALS_TO_DEADLINE - 1) * interval
            self.deadlines.add(Entry(deadline, item, interval))

    def unschedule(self, item: int) -> None:
        """Let an item no longer become due."""
        for timeline in self.due.values():
            timeline.remove(item)
        self.deadlines.remove(item)

    def subscribe(self, item: int) -> None:
        """Send an item with each refresh."""
        self.subscribed[item] = None

    def unsubscribe(self, item: int) -> None:
        """Undo subscribe(), if it was called."""
        self.subscribed.pop(item, None)

    def load(self, item: int) -> None:
        """Fetch one large page after another for an item."""
        self.loading[item] = None

    def remove(self, item: int) -> None:
        """Send an item no more."""
        self.unschedule(item)
        self.unsubscribe(item)
        self.loading.pop(item, None)

    def refresh(self) -> None:
        """Send the subscribed items as soon as possible."""
        self.refresh_at = 0

    # For the machine

    def is_empty(self) -> bool:
        """Return whether no item is to be sent, now or later."""
        is_any_due = any(timeline.entries for timeline in self.due.values())
        return not (is_any_due or self.subscribed or self.loading)

    def is_holding(self) -> bool:
        """Return whether the client holds something."""
        return bool(self.deadlines.entries)

    def holds(self, item: int) -> bool:
        """Return whether an item is held, and has no new value."""
        return item in self.deadlines.by_item

    def most_urgent(self, now: int) -> Entry | None:
        """Return the next deadline, or None if all have passed, as those of leased keys can."""
        entries = self.deadlines.entries
        index = bisect_right(entries, now, key=lambda entry: entry.at)
        return entries[index] if index < len(entries) else None

    def renewal_due_at(self) -> int:
        """Return when the next renewal is needed."""
        return self.due[ItemClass.HOLDING].first_at()

    def poll_due_at(self) -> int:
        """Return when the next poll is needed."""
        due_at = min(self.due[item_class].first_at() for item_class in POLLED_CLASSES)
        return min(due_at, self.refresh_at) if self.subscribed else due_at

    def load_due_at(self) -> int:
        """Return when the next load is needed."""
        return 0 if self.loading else c.NEVER

    def due_items(self, item_class: ItemClass, now: int) -> list[int]:
        """Return the items of a class for a request that is sent now, the most overdue first."""
        items = []
        for entry in islice(self.due[item_class].entries, QUOTAS[item_class]):
            if entry.at - entry.interval // 2 > now:
                break
            items.append(entry.item)
        return items

    def is_refresh(self, now: int) -> bool:
        """Return whether a poll that is sent now has the subscribed items."""
        return len(self.subscribed) <= c.MAX_SUBSCRIBED_IN_EVERY_POLL or now >= self.refresh_at

    def take_subscribed(self) -> list[int]:
        """Return the items of a refresh.

        They keep their order, because the same subscription again costs the server nothing.  If they are too many
        for one poll, they take turns.
        """
        items = list(islice(self.subscribed, c.MAX_SUBSCRIBED_PER_POLL))
        for item in items:
            self.subscribed.move_to_end(item)
        return items

    def take_loading(self) -> list[int]:
        """Return the items of a load.  The first can fill the whole response, so it goes last next time."""
        items = list(islice(self.loading, c.MAX_ITEMS_PER_LOAD))
        self.loading.move_to_end(items[0])
        return items
