"""Runs a coroutine from the moment of its call, and to its end even if nobody awaits it.

Held.fence() of asyncio needs this: if the application forgets `await`, the fence must still reach the server
before the COMMIT.  Python 3.12 has eager tasks for it.  For 3.11, this module takes the first step by hand.
"""

import asyncio
import contextvars
import inspect
import sys
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, TypeVar

Work = Coroutine[Any, Any, None]
F = TypeVar("F", bound=Callable[..., Work])

# This keeps the tasks alive.  The event loop has only weak references to them.
_running_tasks: set[asyncio.Task[None]] = set()


class _StartedCoroutine:
    """Runs a coroutine until it first waits.  Awaiting this object runs the rest."""

    def __init__(self, work: Work) -> None:
        self.work = work
        self.is_done = False
        self.awaited: Any = None  # what the coroutine has yielded, for the task to wait for
        self._step(None)

    def _step(self, error: BaseException | None) -> None:
        """Resume the coroutine, with an exception if one is given, until it waits again or returns."""
        try:
            if error is None:
                self.awaited = self.work.send(None)
            else:
                self.awaited = self.work.throw(error)
        except StopIteration:
            self.is_done = True

    def __await__(self) -> Generator[Any, None, None]:
        while not self.is_done:
            try:
                yield self.awaited
            except BaseException as error:  # such as the cancellation of the task
                self._step(error)
            else:
                self._step(None)


async def _as_coroutine(awaitable: Awaitable[None]) -> None:
    await awaitable


def mark_coroutine_function(function: F) -> F:
    """Decorate a function that returns a coroutine so that it passes for an `async def`, and its mock is awaitable."""
    if sys.version_info >= (3, 12):
        return inspect.markcoroutinefunction(function)
    vars(function)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
    return function


def start(work: Work) -> Work:
    """Run the work until it first waits, and leave the rest to a task.  Returns a coroutine that waits for that.

    Raises what the work raises before it first waits.  Outside of an event loop, the work is returned unstarted,
    as asyncio.run_coroutine_threadsafe() needs it.
    """
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        return work

    if sys.version_info >= (3, 12):
        task = asyncio.Task(work, loop=loop, eager_start=True)
        if task.done():
            task.result()  # raises if the work has failed
    else:
        context = contextvars.copy_context()
        started = context.run(_StartedCoroutine, work)
        task = loop.create_task(_as_coroutine(started), context=context)
    _running_tasks.add(task)
    task.add_done_callback(_running_tasks.discard)

    completion = _as_coroutine(task)
    # Python's warning that a coroutine was never awaited is to name the work.
    completion.__qualname__ = work.__qualname__  # type: ignore[attr-defined]
    return completion
