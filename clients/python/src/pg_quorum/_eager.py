"""Coroutines that begin at their call, and run to their end even if nobody awaits them."""

import asyncio
import contextvars
import inspect
import sys
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import suppress
from typing import Any, TypeVar

Work = Coroutine[Any, Any, None]
F = TypeVar("F", bound=Callable[..., Work])

# The event loop has only weak references.
_running: set[asyncio.Task[None]] = set()


class _Rest:
    """What is left of a coroutine after its first step.  Python 3.11 has no eager tasks."""

    def __init__(self, work: Work) -> None:
        self.work = work
        self.awaited = []
        with suppress(StopIteration):
            self.awaited.append(work.send(None))

    def __await__(self) -> Generator[Any, None, None]:
        with suppress(StopIteration):
            while self.awaited:
                try:
                    yield self.awaited.pop()
                except BaseException as error:
                    self.awaited.append(self.work.throw(error))
                else:
                    self.awaited.append(self.work.send(None))


async def _outcome(awaitable: Awaitable[None]) -> None:
    await awaitable


def coroutine_function(function: F) -> F:
    """Let it pass for an `async def`, so that its mock can be awaited."""
    if sys.version_info >= (3, 12):
        return inspect.markcoroutinefunction(function)
    vars(function)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
    return function


def begin(work: Work) -> Work:
    """Run the work until it first waits, and raise if it fails until then.  The result waits for the rest."""
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        return work  # for run_coroutine_threadsafe()
    if sys.version_info >= (3, 12):
        task = asyncio.Task(work, loop=loop, eager_start=True)
        if task.done():
            task.result()
    else:
        context = contextvars.copy_context()
        task = loop.create_task(_outcome(context.run(_Rest, work)), context=context)
    _running.add(task)
    task.add_done_callback(_running.discard)
    outcome = _outcome(task)
    # for Python's warning that it was never awaited
    outcome.__qualname__ = work.__qualname__  # type: ignore[attr-defined]
    return outcome
