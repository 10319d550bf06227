"""The event loop in which the library does its background work, and timers for it.

All background work is callbacks, so that no cancellation or signal of a caller can interrupt it.  The client for
asyncio uses the application's loop.  The client for threads has a ThreadLoop: under gevent, a loop of asyncio would
count as running in all greenlets.

In the whole library, times are those of time.monotonic(), and durations are seconds.
"""

import itertools
import logging
import os
import sys
import threading
from bisect import bisect_left, insort
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import inf
from time import monotonic
from typing import NamedTuple, Protocol

Callback = Callable[[], object]

COUNTDOWN_TICK = 0.1
MAX_LATCH_WAIT = 3600  # a lock takes no infinite timeout


class Handle(Protocol):
    """A timer or task that can be cancelled."""

    def cancel(self) -> object: ...


class Loop(Protocol):
    """The part of asyncio's event loop that the library uses."""

    def call_soon_threadsafe(self, callback: Callback, /) -> object: ...

    def call_later(self, delay: float, callback: Callback, /) -> Handle: ...

    def is_closed(self) -> bool: ...


class Timer:
    """Calls back once, at the time that was set last.  Use it only in its loop."""

    def __init__(self, loop: Loop) -> None:
        self.loop = loop
        self.handle: Handle | None = None
        self.due_at = inf
        self.callback: Callback | None = None

    def set(self, due_at: float, callback: Callback) -> None:
        """Replace the time and the callback.  A time in the past means soon, and `inf` never."""
        now = monotonic()
        # A timer that is due keeps its turn in the loop, or a stream of calls would put it off for ever.
        is_same_time = max(due_at, now) == max(self.due_at, now)
        if self.handle is None or not is_same_time:
            self.clear()
            if due_at < inf:
                self.handle = self.loop.call_later(max(due_at - now, 0), self._fire)
        self.due_at = due_at
        self.callback = callback

    def count_down(self, seconds: float, callback: Callback) -> None:
        """Call back after the loop has been responsive for so many seconds.

        This is for timeouts.  It counts short ticks, so that a server is not blamed for the time in which the
        application has blocked the loop.
        """
        remaining = seconds - COUNTDOWN_TICK
        if remaining > 0:
            self.set(monotonic() + COUNTDOWN_TICK, partial(self.count_down, remaining, callback))
        else:
            self.set(monotonic() + seconds, callback)

    def clear(self) -> None:
        """Cancel the callback, if there is one."""
        if self.handle is not None:
            self.handle.cancel()
        self.handle = None
        self.callback = None

    def _fire(self) -> None:
        callback = self.callback
        self.callback = None
        self.handle = None
        if callback is not None:
            callback()


class Latch:
    """Wakes one thread, like a latch of PostgreSQL that each wait resets.

    Unlike a threading.Event, it works in a signal handler, and after a KeyboardInterrupt at any line.
    """

    def __init__(self) -> None:
        self.lock = threading.Lock()  # unlocked while the latch is set
        self.lock.acquire()

    def set(self) -> None:
        """End the present wait, or else the next one.  Any thread may call this."""
        with suppress(RuntimeError):  # it is set already
            self.lock.release()

    def wait(self, until: float) -> None:
        """Wait until the latch is set, or the time has come.  This can return early."""
        remaining = until - monotonic()
        if remaining > 0:
            self.lock.acquire(timeout=min(remaining, MAX_LATCH_WAIT))


def start_thread(target: Callback) -> threading.Thread:
    """Run a function in a daemon thread.  Raises RuntimeError if the process cannot have another thread."""
    thread = threading.Thread(target=target, name="pg_quorum", daemon=True)
    thread.start()
    return thread


def halt_if_forked(owner_pid: int) -> None:
    """Block for ever, unless this is the given process.

    Under gevent, threads are greenlets, which a fork copies.  Such a copy must not go on with the parent's work.
    It must not raise either, because that would clean up what belongs to the parent.
    """
    while os.getpid() != owner_pid:
        Latch().wait(inf)


class _DelayedCall(NamedTuple):
    due_at: float
    serial: int  # unique, so that a comparison never reaches the callback
    callback: Callback


class _DelayedCallHandle:
    """Takes a delayed call out of the sorted list of a ThreadLoop."""

    def __init__(self, delayed: list[_DelayedCall], call: _DelayedCall) -> None:
        self.delayed = delayed
        self.call = call

    def cancel(self) -> None:
        index = bisect_left(self.delayed, self.call)
        if index < len(self.delayed) and self.delayed[index] is self.call:
            del self.delayed[index]


class ThreadLoop:
    """An event loop that starts a thread when it gets a callback.  The thread ends when none is left."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.ready: deque[Callback] = deque()
        self.delayed: list[_DelayedCall] = []  # sorted
        self.serials = itertools.count()
        self.latch = Latch()
        self.running = threading.Lock()  # held by the one thread that may run callbacks

    def call_soon_threadsafe(self, callback: Callback) -> None:
        """Run a callback in the loop.  Any thread may call this.  Raises as start_thread()."""
        self.ready.append(callback)
        self.latch.set()
        # The garbage collector can post while the interpreter is ending, when a new thread would never run.
        if not self.running.locked() and not sys.is_finalizing():
            start_thread(self._run)

    def call_later(self, delay: float, callback: Callback) -> Handle:
        """Run a callback after a delay, unless the result is cancelled.  Call this only in the loop."""
        call = _DelayedCall(monotonic() + delay, next(self.serials), callback)
        insort(self.delayed, call)
        return _DelayedCallHandle(self.delayed, call)

    def is_closed(self) -> bool:
        """Return False: the loop can always start another thread."""
        return False

    def _run(self) -> None:
        # A callback that arrives just before the lock is released starts no thread, so look again afterwards.
        while self.ready:
            is_only_runner = self.running.acquire(blocking=False)
            if not is_only_runner:
                return
            try:
                while self.ready or self.delayed:
                    self._run_once()
            finally:
                self.running.release()

    def _run_once(self) -> None:
        if not self.ready:
            self.latch.wait(self.delayed[0].due_at)
        now = monotonic()
        # Callbacks that arrive meanwhile wait for the next iteration, so that they cannot starve the timers.
        for _ in range(len(self.ready)):
            self._call(self.ready.popleft())
        while self.delayed and self.delayed[0].due_at <= now:
            call = self.delayed.pop(0)
            self._call(call.callback)

    def _call(self, callback: Callback) -> None:
        halt_if_forked(self.pid)
        try:
            callback()
        except Exception:
            logging.getLogger("pg_quorum").exception("error in %r", callback)
