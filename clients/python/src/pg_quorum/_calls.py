"""Statements with a time limit, their errors, and their repetition on other members."""

import asyncio
import logging
import random
import re
from collections.abc import Awaitable, Callable, Sequence
from time import monotonic
from typing import Any, Protocol, TypeVar

T = TypeVar("T")
Rows = Sequence[Sequence[Any]]

REPLY = 5.0  # seconds for the reply to a statement that does not wait
TRANSIENT = ("08", "57", "25006", "40001", "40P01", "53300")
REFUSALS = ("28", "3D000", "42501")  # of a login

# libpq drops the SQLSTATE of a login that has failed.
LOGIN_MESSAGES = {
    "28P01": r"password authentication failed for user|no password supplied",
    "28000": r'authentication failed for user|pg_hba\.conf|role ".*" (does not exist|is not permitted to log in)',
    "3D000": r'database ".*" does not exist',
    "42501": r"permission denied for database",
}

log = logging.getLogger("pg_quorum")


class QuorumError(Exception):
    """A call has failed.  Unless maybe_executed is true, it had no effect and will have none."""

    _refused_by: int | None = None  # the member that has refused the login

    def __init__(
        self, message: str, *, sqlstate: str | None = None, maybe_executed: bool = False, transient: bool = False
    ) -> None:
        super().__init__(message)
        self.sqlstate = sqlstate
        self.maybe_executed = maybe_executed
        self.transient = transient

    @property
    def reason(self) -> str | None:
        return reason_of(self)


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


def reason_of(error: BaseException | None) -> str | None:
    """The stable word for an error of pg_quorum, in an exception of this library, a driver or a framework."""
    while error is not None:
        fields = getattr(error, "diag", error)  # asyncpg has them in the error itself
        # A real constraint has a schema.
        if (reason := getattr(fields, "constraint_name", None)) and not getattr(fields, "schema_name", None):
            return str(reason)
        error = error.__cause__
    return None


def refuses_token(error: BaseException, token: int) -> bool:
    """In a pipeline, the error can be that of an earlier statement, even one about another token."""
    if reason := reason_of(error):
        return reason == "stale_token" and str(token) in re.findall(r"\d+", str(error))
    # Before 1.2.0, servers gave no reasons.
    return sqlstate(error) == "40001" and f"token {token} " in str(error)


def login_sqlstate(error: BaseException) -> str | None:
    """Further lines can be about a second attempt without TLS, whose refusal means nothing."""
    line = str(error).partition("\n")[0]
    return next((state for state, words in LOGIN_MESSAGES.items() if re.search(words, line)), None)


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
            state = sqlstate(error) or (None if sent else login_sqlstate(error))
            refused = not sent and state is not None and state.startswith(REFUSALS)
            # A bad certificate is a ValueError too, but may be that of one member.
            mistake = isinstance(error, TypeError | ValueError) and not isinstance(error, OSError)
            transient = not mistake and (state is None or refused or state.startswith(TRANSIENT))
            if transient and index == self.current:
                self.sources[index].close_idle()
                self.current = (index + 1) % len(self.sources)
            unknown = state is None or (state.startswith(("08", "57", "XX")) and state != "57P03")
            message = str(error) or f"timeout: no reply in {limit:g} s"
            failure = QuorumError(message, sqlstate=state, maybe_executed=sent and unknown, transient=transient)
            failure._refused_by = index if refused else None
            raise failure from error
        finally:
            if self.closed:
                self.sources[index].close_idle()

    async def retry(self, attempt: Callable[[], Awaitable[T]], until: float) -> T:
        """Repeat after transient errors until that time, and until each member has had its turn.

        One member may lack a role for a while, so a refused login is final only when all have refused it.
        """
        failures, maybe_executed = 0, False
        refusers: set[int] = set()
        while True:
            try:
                return await attempt()
            except QuorumError as error:
                failures += 1
                maybe_executed = error.maybe_executed = maybe_executed or error.maybe_executed
                if error._refused_by is not None:
                    refusers.add(error._refused_by)
                    error.transient = len(refusers) < len(self.sources)
                if not error.transient or (monotonic() >= until and failures > len(self.sources)):
                    raise
                log.warning("trying again after: %s", error)
            await asyncio.sleep(min(0.05 * failures, 0.5) * random.uniform(1, 2))

    def close(self) -> None:
        self.closed = True
        for source in self.sources:
            source.close_idle()
