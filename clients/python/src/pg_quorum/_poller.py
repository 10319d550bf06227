"""The one statement that asks for all that a client waits for and keeps alive."""

import json
from bisect import bisect_left, insort
from collections import OrderedDict
from enum import IntEnum
from itertools import islice, takewhile
from math import inf
from time import monotonic
from typing import Protocol

from ._connections import REPLY, Connections, Limit, Request
from ._errors import QuorumError
from ._loop import Timer
from ._wire import Json, number

SMALL_FRONT, LARGEST_FRONT = 100, 10_000


class Rank(IntEnum):
    """Why an item is due.  Each rank has its own share of a poll, so that none can hold up another."""

    HOLDING, LEAVING, WAITING, NEW = range(4)


SHARES = {Rank.HOLDING: 2000, Rank.LEAVING: 200, Rank.WAITING: 2000, Rank.NEW: 200}


class Item(Protocol):
    id: int

    def question(self, is_due: bool) -> Json: ...

    def answered(self, question: Json, answer: Json, sent: float) -> None: ...

    def notified(self, news: Json) -> None: ...

    def failed(self, error: QuorumError) -> None: ...


class Batch(Request):
    """A request about items.  One at a time is in flight."""

    def __init__(self, connections: Connections) -> None:
        self.connections = connections
        self.items: dict[int, Item] = {}
        self.asked: dict[int, Json] | None = None
        self.sent = self.pause = 0.0
        self.timer = Timer(connections.loop)

    def next_time(self) -> float:
        raise NotImplementedError

    def plan(self) -> None:
        if self.asked is not None:
            return
        if (time := self.next_time()) == inf:
            self.connections.withdraw(self)
        self.timer.set(max(time, self.pause), lambda: self.connections.submit(self))

    def ask(self, questions: dict[int, Json]) -> Json:
        self.timer.clear()
        self.asked, self.sent = questions, monotonic()
        return {"items": list(questions.values())}

    def answered(self, answer: Json) -> None:
        assert self.asked is not None
        if "revision" not in answer:
            self.pause = monotonic() + number(answer, "wait_ms") / 1000
        try:
            for part in answer.get("items", ()):
                if item := self.items.get(part["id"]):
                    item.answered(self.asked[item.id], part, self.sent)
        finally:
            self.done()

    def failed(self, error: QuorumError) -> None:
        if not error.transient:
            self.pause = monotonic() + 0.5
        self.asked = {}  # so that the items do not plan one by one
        try:
            for item in list(self.items.values()):
                item.failed(error)
        finally:
            self.done()

    def done(self) -> None:
        self.asked = None
        self.plan()


class Loader(Batch):
    """Fetches large pages for the watches that are behind, in turns, beside the poll."""

    def __init__(self, connections: Connections) -> None:
        super().__init__(connections)
        self.limit = Limit(REPLY, 320, 2)

    def add(self, item: Item) -> None:
        self.items[item.id] = item
        self.plan()

    def remove(self, item: Item) -> None:
        if self.items.pop(item.id, None):
            self.plan()

    def next_time(self) -> float:
        return 0 if self.items else inf

    def compose(self, pid: int | None) -> Json | None:
        items = list(islice(self.items.values(), SMALL_FRONT))
        if not items:
            return None
        self.items[items[0].id] = self.items.pop(items[0].id)
        return self.ask({item.id: item.question(True) for item in items}) | {"bulk": True}


class Poller(Batch):
    """An item stays due until it is scheduled anew, so whatever gets no answer is sent again.

    The front is what can have news at any time: watches, observers, and the first waiter of each lock.
    """

    is_poll = is_first = True

    def __init__(self, connections: Connections) -> None:
        super().__init__(connections)
        self.limit = Limit(REPLY, 15, 1.25, rate=250_000)
        self.front: OrderedDict[int, Item] = OrderedDict()
        # sorted: when it is due, its id, from when it is taken along
        self.schedules: dict[Rank, list[tuple[float, int, float]]] = {rank: [] for rank in Rank}
        self.entries: dict[int, tuple[Rank, tuple[float, int, float]]] = {}
        self.look_at = 0.0
        self.has_front = self.is_crowded = False
        self.seen = 0
        self.news: list[str] = []
        self.renewer = Renewer(self)

    def schedule(self, item: Item, rank: Rank, time: float = 0, slack: float = 0) -> None:
        self.unschedule(item)
        self.items[item.id] = item
        self.entries[item.id] = rank, (entry := (time, item.id, time - slack))
        insort(self.schedules[rank], entry)
        self.plan()

    def unschedule(self, item: Item) -> None:
        if item.id in self.entries:
            rank, entry = self.entries.pop(item.id)
            del self.schedules[rank][bisect_left(self.schedules[rank], entry)]

    def remove(self, item: Item) -> None:
        self.unschedule(item)
        self.items.pop(item.id, None)
        self.front.pop(item.id, None)
        self.plan()

    def look(self) -> None:
        self.look_at = 0
        self.plan()

    def plan(self) -> None:
        super().plan()
        self.renewer.plan()

    def due(self, rank: Rank) -> list[int]:
        now, first = monotonic(), islice(self.schedules[rank], SHARES[rank])
        return [id for _, id, _ in takewhile(lambda entry: entry[2] <= now, first)]

    def next_time(self) -> float:
        look = self.look_at if self.front else inf
        return min([look, *(schedule[0][0] for schedule in self.schedules.values() if schedule)])

    def compose(self, pid: int | None) -> Json | None:
        now = monotonic()
        due = {id: True for rank in Rank for id in self.due(rank)}
        self.has_front = len(self.front) <= SMALL_FRONT or now >= self.look_at
        front = dict.fromkeys(islice(self.front, LARGEST_FRONT if self.has_front else 0), False)
        for id in front:
            self.front.move_to_end(id)
        # The front is first and keeps its order, because the same subscription again costs the server nothing.
        questions = {id: self.items[id].question(is_due) for id, is_due in (front | due).items()}
        if not questions:
            self.plan()
            return None
        steps = [
            2 * (time - earliest)
            for time, _, earliest in self.schedules[Rank.HOLDING][:1]
            if time > earliest
        ]
        self.limit.least = max(min([REPLY, *steps]), REPLY / 2)
        message = self.ask(questions) | {"seen": self.seen}
        self.is_crowded = len(questions) > len(self.due(Rank.HOLDING)) + SMALL_FRONT
        self.renewer.plan()
        if self.has_front and pid is not None:
            message["pid"] = pid
        # The subscription lacks what a poll without the front brings into it.
        self.look_at = inf if self.has_front else min(self.look_at, now + 0.25)
        return message

    def is_urgent(self) -> bool:
        """Whether a holder has used half of its time.  The slack of a renewal is a tenth of the TTL."""
        now = monotonic()
        return any(
            0 < 2 * (time - earliest) < now - time
            for time, _, earliest in self.schedules[Rank.HOLDING]
        )

    def answered(self, answer: Json) -> None:
        if self.has_front:
            self.look_at = min(self.look_at, monotonic() + number(answer, "wait_ms") / 1000)
        self.seen = number(answer, "revision") or self.seen
        super().answered(answer)

    def failed(self, error: QuorumError) -> None:
        self.look_at = 0
        super().failed(error)

    def done(self) -> None:
        self.is_crowded = False
        super().done()
        news, self.news = self.news, []
        for text in news:
            self.notified(text)

    def notified(self, text: str) -> None:
        if self.asked is not None:
            self.news.append(text)  # it can follow from the answer, and overtake it
            return
        news = json.loads(text)
        for part in news.get("items", ()):
            if item := self.front.get(part["id"]):
                item.notified(part)
        if "poll" in news:
            self.look()


class Renewer(Batch):
    """Renews the holders beside a poll for a crowd, which can take long or fail by its size."""

    is_first = True

    def __init__(self, poller: Poller) -> None:
        super().__init__(poller.connections)
        self.poller, self.items, self.limit = poller, poller.items, Limit(REPLY, 15, 1.25)

    def next_time(self) -> float:
        holders = self.poller.schedules[Rank.HOLDING]
        return holders[0][0] if holders and self.poller.is_crowded else inf

    def compose(self, pid: int | None) -> Json | None:
        questions = {id: self.items[id].question(True) for id in self.poller.due(Rank.HOLDING)}
        return self.ask(questions) | {"seen": self.poller.seen} if questions else None

    def failed(self, error: QuorumError) -> None:
        """It is the poll that reports an outage."""
        self.pause = monotonic() + 0.5
        self.done()
