"""The errors of the library, and what those of the drivers mean."""

import logging
import re

TRANSIENT = ("08", "57", "25006", "40001", "40P01", "53300")
REFUSALS = ("28", "3D000", "42501")  # of a login
NO_POLL = ("42883", "3F000")  # the function is missing, or its schema
CLOSED = "the client is closed"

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

    constraint_name: str | None = None  # the reason, unless a driver's error has it

    def __init__(
        self,
        message: str,
        *,
        sqlstate: str | None = None,
        maybe_executed: bool = False,
        transient: bool = False,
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


class HistoryLost(QuorumError):
    """A watch cannot go on without a gap: the history was compacted, or the cluster replaced."""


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
        if (reason := getattr(fields, "constraint_name", None)) and not getattr(
            fields, "schema_name", None
        ):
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
    """libpq can try with TLS and without, in either order.  That pg_hba.conf refuses one of them means nothing."""
    first, *rest = str(error).split("\n")
    attempts = [
        first,
        *(line for line in rest if line.startswith(("connection to server", "FATAL"))),
    ]
    line = next((attempt for attempt in attempts if "pg_hba.conf" not in attempt), first)
    return next((state for state, words in LOGIN_MESSAGES.items() if re.search(words, line)), None)


def from_driver(cause: BaseException, *, sent: bool) -> QuorumError:
    state = sqlstate(cause) or (None if sent else login_sqlstate(cause))
    # A bad certificate is a ValueError too, but may be that of one member.
    mistake = isinstance(cause, TypeError | ValueError) and not isinstance(cause, OSError)
    transient = not mistake and (state is None or state.startswith(TRANSIENT))
    unknown = state is None or (
        state.startswith(("08", "57", "XX")) and state not in ("57P03", "57P05")
    )
    message = str(cause) or type(cause).__name__
    if state in NO_POLL:
        message = "the database needs version 1.2 of pg_quorum: run CREATE EXTENSION, or ALTER EXTENSION ... UPDATE"
    error = QuorumError(
        message, sqlstate=state, maybe_executed=sent and unknown, transient=transient
    )
    error.__cause__ = cause
    return error


def copy_of(error: QuorumError, *, maybe_executed: bool) -> QuorumError:
    """One failure can end many calls, and each needs a traceback of its own."""
    copy = QuorumError(
        str(error),
        sqlstate=error.sqlstate,
        maybe_executed=maybe_executed,
        transient=error.transient,
    )
    copy.__cause__, copy.constraint_name = error.__cause__, error.constraint_name
    return copy
