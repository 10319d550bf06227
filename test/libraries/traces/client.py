"""An application and its library in simulated time: the least that drives the state machine."""

import itertools
from collections import Counter

from pg_quorum._machine.constants import INTERVALS_PER_TTL, INTERVALS_TO_DEADLINE, NEVER
from recorder import Recorder

MAX_STEPS_AT_ONE_TIME = 500


class Client:
    def __init__(self, world, origins, seed, learned=(), learns=True):
        self.world = world
        world.client = self
        self.learned = list(learned)
        self.machine = Recorder()
        self.machine("new", origins, False, learns, seed)
        self.numbers = itertools.count(1)
        self.in_flight = {}  # by connection: (kind, items, call, asks_members, sent_at)
        self.wake_at = NEVER
        self.steps = Counter()  # by time

        self.intervals = {}  # of the locks
        self.deadlines = {}  # of those that are held
        self.keys = set()  # the leased keys among them, which outlast their deadlines
        self.lost = []
        self.watches = {}  # the pages that each is behind
        self.verified_at = 0
        self.calls = {}  # what happens when each has ended
        self.bad_calls = set()
        self.calls_done = 0
        self.requests = Counter()  # by kind
        self.final_refusals = 0
        self.replaced_clusters = 0

    # The application

    def lock(self, ttl):
        item = next(self.numbers)
        self.intervals[item] = ttl // INTERVALS_PER_TTL
        self.machine("schedule", item, "new", self.world.now, 0)
        self.step_soon()
        return item

    def register(self, ttl):
        self.keys.add(self.lock(ttl))

    def unlock(self, item):
        self.deadlines.pop(item, None)
        self.intervals.pop(item, None)
        self.machine("schedule", item, "leaving", self.world.now, 0)
        self.step_soon()

    def watch(self, pages=0):
        item = next(self.numbers)
        self.watches[item] = pages
        self.machine("schedule", item, "new", self.world.now, 0)
        self.step_soon()
        return item

    def unwatch(self, item):
        del self.watches[item]
        self.machine("unsubscribe", item)
        self.machine("remove", item)
        self.step_soon()

    def notify(self):
        self.machine("refresh")
        self.step_soon()

    def call(self, is_write=True, size=100, is_bad=False, then=None):
        call = next(self.numbers)
        self.calls[call] = then
        if is_bad:
            self.bad_calls.add(call)
        self.machine("add_call", call, is_write, size, self.world.now)
        self.step_soon()
        return call

    def call_until(self, end):
        if self.world.now < end:
            self.call(then=lambda: self.call_until(end))

    def cancel(self, call):
        self.calls.pop(call, None)
        self.machine("remove_call", call)
        self.step_soon()

    # The library

    def step_soon(self):
        self._wake(self.world.now)

    def _wake(self, time):
        self.wake_at = time
        if time != NEVER:
            self.world.at(time, lambda: self.wake_at == time and self._step())

    def _step(self):
        now = self.world.now
        self.steps[now] += 1
        assert self.steps[now] < MAX_STEPS_AT_ONE_TIME, "the machine spins"
        actions, wake_at = self.machine("step", now)
        self._wake(wake_at)
        for name, connection, *rest in actions:
            if name == "open":
                self.world.open(connection, *rest)
            elif name == "send":
                kind, subscribed, due, call, _, asks_members = rest
                self.requests[kind] += 1
                self._check_order(due)
                self.in_flight[connection] = kind, subscribed + due, call, asks_members, now
                renews = any(item in self.deadlines for item in due)
                self.world.send(connection, kind, renews, call in self.bad_calls)
            elif name == "close":
                self.in_flight.pop(connection, None)
                self.world.close(connection)
            else:
                self.world.close(connection, is_broken=True)
                self.on_failure(connection, "timeout")

    def _check_order(self, due):
        """A renewal that arrives after a key has left would write that key again."""
        leaving = set(due) - set(self.intervals)
        for kind, items, *_ in self.in_flight.values():
            assert kind != "renewal" or leaving.isdisjoint(items), "a leave can overtake a renewal"

    def on_address(self, member, host):
        self.machine("add_address", member, host)
        self.step_soon()

    def on_opened(self, connection):
        self.machine("opened", connection, self.world.now)
        self.step_soon()

    def on_response(self, connection, serves, is_complete, wait, hangs_up):
        kind, items, call, asks_members, sent_at = self.in_flight.pop(connection)
        response = serves, is_complete, wait, hangs_up
        is_wanted = self.machine("responded", connection, *response, self.world.now)
        if asks_members:
            self.machine("learn", self.learned, self.world.now)
        if is_wanted and is_complete:
            for item in dict.fromkeys(items):
                self._answer(kind, item, sent_at)
        if call in self.calls:
            self.calls_done += 1
            then = self.calls.pop(call)
            if then:
                then()
        self.step_soon()

    def on_failure(self, connection, failure):
        _, _, call, _, _ = self.in_flight.pop(connection, (None, None, 0, None, None))
        _, waiting, is_final, is_replaced = self.machine(
            "failed", connection, failure, self.world.now
        )
        self.final_refusals += is_final
        self.replaced_clusters += is_replaced
        if call and (failure == "request" or is_final):
            self.cancel(call)
        if is_final:
            for other in waiting:
                self.cancel(other)
        self.step_soon()

    def _answer(self, kind, item, sent_at):
        if item in self.intervals:
            self._hold(item, sent_at)
        elif self.watches.get(item):
            self.watches[item] -= 1
            self.machine("remove", item)
            self.machine("load", item)
        elif item in self.watches and kind == "load":
            self.machine("remove", item)
            self.machine("schedule", item, "new", self.world.now, 0)
        elif item in self.watches:
            self.verified_at = sent_at
            if item not in self.machine.machine.items.subscribed:
                self.machine("unschedule", item)
                self.machine("subscribe", item)
        elif kind == "poll":
            self.machine("remove", item)

    def _hold(self, item, sent_at):
        interval = self.intervals[item]
        deadline = sent_at + INTERVALS_TO_DEADLINE * interval
        if deadline < self.deadlines.get(item, 0):
            return  # another response has overtaken this one
        self.deadlines[item] = deadline
        self.machine("schedule", item, "holding", sent_at + interval, interval)
        self.world.at(deadline, lambda: self._lose_if_late(item))

    def _lose_if_late(self, item):
        if item not in self.keys and self.deadlines.get(item, NEVER) <= self.world.now:
            self.lost.append(item)
            del self.deadlines[item]
            del self.intervals[item]
            self.machine("remove", item)
            self.step_soon()
