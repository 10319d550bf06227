"""All background work is callbacks in one loop, which no cancellation or signal of a caller can interrupt.

The client for threads cannot use a loop of asyncio.  Under gevent, that would count as running in all greenlets.
"""

import itertools
import os
import threading
from bisect import bisect_left, insort
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from math import inf
from time import monotonic
from typing import Protocol

from ._errors import log

Callback = Callable[[], object]

TICK = 0.1  # seconds


class Handle(Protocol):
    def cancel(self) -> object: ...


class Loop(Protocol):
    def call_soon_threadsafe(self, callback: Callback, /) -> object: ...

    def call_later(self, delay: float, callback: Callback, /) -> Handle: ...

    def is_closed(self) -> bool: ...


class Timer:
    """Calls back at the monotonic time that was set last."""

    def __init__(self, loop: Loop) -> None:
        self.loop = loop
        self.handle: Handle | None = None
        self.time = inf
        self.callback: Callback | None = None

    def set(self, time: float, callback: Callback) -> None:
        now = monotonic()
        # One that is due keeps its turn, or a stream of changes would put it off for ever.
        if not self.handle or max(time, now) != max(self.time, now):
            self.clear()
            if time < inf:
                self.handle = self.loop.call_later(max(time - now, 0), self.fire)
        self.time, self.callback = time, callback

    def allow(self, seconds: float, callback: Callback) -> None:
        """Count a member's time in ticks, which a busy or blocked loop stretches: that is not its fault."""
        rest = seconds - TICK
        self.set(
            monotonic() + min(seconds, TICK),
            (lambda: self.allow(rest, callback)) if rest > 0 else callback,
        )

    def fire(self) -> None:
        callback, self.callback, self.handle = self.callback, None, None
        if callback:
            callback()

    def clear(self) -> None:
        if self.handle:
            self.handle.cancel()
        self.handle = self.callback = None


class Bell:
    """Wakes one thread.  Unlike an Event, it works in a signal handler, and after a KeyboardInterrupt anywhere."""

    def __init__(self) -> None:
        self.silence = threading.Lock()
        self.silence.acquire()

    def ring(self) -> None:
        with suppress(RuntimeError):
            self.silence.release()

    def wait(self, until: float) -> None:
        if (left := until - monotonic()) > 0:
            self.silence.acquire(timeout=min(left, 3600))


def start_thread(target: Callback) -> None:
    threading.Thread(target=target, name="pg_quorum", daemon=True).start()


def stay_in(pid: int) -> None:
    """Unlike threads, greenlets survive a fork.  The copy must not even clean up what belongs to the parent."""
    while os.getpid() != pid:
        Bell().wait(inf)


class ThreadLoop:
    """It has a thread only while it has callbacks."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.ready: deque[Callback] = deque()
        self.timers: list[tuple[float, int, Callback]] = []
        self.serials = itertools.count()
        self.bell = Bell()
        self.running = threading.Lock()

    def call_soon_threadsafe(self, callback: Callback) -> None:
        self.ready.append(callback)
        self.bell.ring()
        if not self.running.locked():
            start_thread(self.run)

    def call_later(self, delay: float, callback: Callback) -> Handle:
        return _Later(self.timers, (monotonic() + delay, next(self.serials), callback))

    def is_closed(self) -> bool:
        return False

    def run(self) -> None:
        while self.ready and self.running.acquire(blocking=False):
            try:
                while self.ready or self.timers:
                    self.turn()
            finally:
                self.running.release()

    def turn(self) -> None:
        if not self.ready:
            self.bell.wait(self.timers[0][0])
        now = monotonic()
        for _ in range(len(self.ready)):
            self.call(self.ready.popleft())
        while self.timers and self.timers[0][0] <= now:
            self.call(self.timers.pop(0)[2])

    def call(self, callback: Callback) -> None:
        stay_in(self.pid)
        try:
            callback()
        except Exception:
            log.exception("error in %r", callback)


class _Later:
    def __init__(
        self, timers: list[tuple[float, int, Callback]], entry: tuple[float, int, Callback]
    ) -> None:
        self.timers, self.entry = timers, entry
        insort(timers, entry)

    def cancel(self) -> None:
        index = bisect_left(self.timers, self.entry)
        if self.timers[index : index + 1] == [self.entry]:
            del self.timers[index]
