"""Statements with a time limit, their errors, and their repetition on other members."""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable, Sequence
from time import monotonic
from typing import Any, Protocol, TypeVar

T = TypeVar("T")
Rows = Sequence[Sequence[Any]]

REPLY = 5.0  # seconds for the reply to a statement that does not wait
TRANSIENT = ("08", "57", "25006", "40001", "40P01", "53300")

log = logging.getLogger("pg_quorum")


class QuorumError(Exception):
    """A call has failed.  Unless maybe_executed is true, it had no effect and will have none."""

    def __init__(
        self, message: str, *, sqlstate: str | None = None, maybe_executed: bool = False, transient: bool = False
    ) -> None:
        super().__init__(message)
        self.sqlstate = sqlstate
        self.maybe_executed = maybe_executed
        self.transient = transient


class LockLost(QuorumError):
    """Another holder may have the lock with this name."""

    name = ""


class LockTimeout(QuorumError, TimeoutError):
    """Others have held the lock until the timeout."""


def sqlstate(error: BaseException | None) -> str | None:
    """Django and SQLAlchemy wrap the error of the driver."""
    while error is not None:
        if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
            return str(state)
        error = error.__cause__
    return None


def conninfo(member: str) -> str:
    return member if "://" in member or "=" in member else f"postgresql://{member}"


class Source(Protocol):
    """A pool, or the connections to one member."""

    async def query(self, sql: str, args: Sequence[object], sending: Callable[[], None]) -> Rows:
        """Call sending() before the statement leaves.  After a failure or cancellation, drop the connection."""

    def close_idle(self) -> None: ...


class Caller:
    def __init__(self, sources: Sequence[Source]) -> None:
        if not sources:
            raise ValueError("the list of members is empty")
        self.sources = sources
        self.current = 0
        self.closed = False

    async def call(self, sql: str, *args: object, limit: float = REPLY) -> Rows:
        """Try once.  After a failure, the next call goes to the next member."""
        if self.closed:
            raise QuorumError("the client is closed")
        index, sent = self.current, False

        def sending() -> None:
            nonlocal sent
            sent = True

        try:
            async with asyncio.timeout(limit):
                return await self.sources[index].query(sql, args, sending)
        except Exception as error:
            state = sqlstate(error)
            # A bad certificate is a ValueError too, but may be that of one member.
            mistake = isinstance(error, TypeError | ValueError) and not isinstance(error, OSError)
            transient = not mistake and (state is None or state.startswith(TRANSIENT))
            if transient and index == self.current:
                self.sources[index].close_idle()
                self.current = (index + 1) % len(self.sources)
            unknown = state is None or (state.startswith(("08", "57", "XX")) and state != "57P03")
            message = str(error) or f"timeout: no reply in {limit:g} s"
            raise QuorumError(message, sqlstate=state, maybe_executed=sent and unknown, transient=transient) from error
        finally:
            if self.closed:
                self.sources[index].close_idle()

    async def retry(self, attempt: Callable[[], Awaitable[T]], until: float) -> T:
        """Repeat after transient errors until that time, and until each member has had its turn."""
        failures, maybe_executed = 0, False
        while True:
            try:
                return await attempt()
            except QuorumError as error:
                failures += 1
                maybe_executed = error.maybe_executed = maybe_executed or error.maybe_executed
                if not error.transient or (monotonic() >= until and failures > len(self.sources)):
                    raise
                log.warning("trying again after: %s", error)
            await asyncio.sleep(min(0.05 * failures, 0.5) * random.uniform(1, 2))

    def close(self) -> None:
        self.closed = True
        for source in self.sources:
            source.close_idle()
