"""Sends a fence through the application's own connection, whichever driver or framework that belongs to.

A fence is one statement, which lets the open transaction commit only while a lock's token is valid.  It is sent
first, so that nothing can get ahead of it.  Then two things must be certain: that the server has answered, and that
a transaction is open.  Outside of one, the fence would protect nothing.

No driver or framework needs to be installed, so their objects are recognized by their attributes.  A *target* is
a result of unwrap(), and a *driver connection* is the connection of psycopg, psycopg2 or asyncpg behind it.
"""

import inspect
import weakref
from collections.abc import Callable
from contextlib import closing
from functools import partial
from typing import Any

from ._errors import QuorumError

NO_ACTIVE_TRANSACTION = "25P01"

# These fail outside of a transaction.  They follow the fence, unless the driver knows that one is open.
REQUIRE_TRANSACTION_SQL = ("SAVEPOINT pg_quorum", "RELEASE pg_quorum")
HAS_WRITTEN_SQL = "SELECT pg_catalog.txid_current_if_assigned() IS NOT NULL"
HAS_EXTENSION_SQL = "SELECT pg_catalog.to_regnamespace('quorum') IS NOT NULL"
# Pending writes of keys give their transaction no id, and show only in this error.  The block then assigns one.
MARK_PENDING_SQL = """DO $$DECLARE reason text; BEGIN
    PERFORM quorum.last_commit_revision();
EXCEPTION WHEN OTHERS THEN
    GET STACKED DIAGNOSTICS reason = CONSTRAINT_NAME;
    PERFORM pg_catalog.txid_current() WHERE reason = 'pending_write';
END$$"""

# Options of SQLAlchemy.  With a cursor on the server, it would only declare a statement, and not run it.
NO_SERVER_CURSOR = {"stream_results": False, "yield_per": None}

# The results of libpq's PQtransactionStatus()
STATUS_IDLE = 0
STATUS_IN_TRANSACTION = 2


def fence_sql(name: str, token: int) -> str:
    """Return the statement for a lock's name and token.

    It has no parameters, because each kind of cursor spells those differently.  The function in FROM runs first.
    """
    return f"""SELECT quorum.assert_token(pg_catalog.decode('{name.encode().hex()}', 'hex'), {token:d}::bigint)
        FROM pg_catalog.set_config('pg_quorum.commit_mode', 'on_commit', true)"""


def no_transaction_error() -> QuorumError:
    """Return the error for a fence outside of a transaction."""
    return QuorumError(
        "fence() needs a connection that is in a transaction", sqlstate=NO_ACTIVE_TRANSACTION
    )


def unwrap(argument: Any) -> Any:
    """Return the connection or Session that the argument of fence() stands for, in the calling thread and task.

    Raises QuorumError for a closed cursor, and TypeError for what cannot run a statement.
    """
    is_scoped_session = hasattr(argument, "session_factory")
    target = argument() if is_scoped_session else argument

    is_cursor = hasattr(target, "fetchone")
    if is_cursor:
        if getattr(target, "closed", False):
            raise no_transaction_error()
        # The cursor itself may be on the server, or have rows that are still wanted.  `db` is Django's connection.
        return getattr(target, "db", None) or getattr(target, "connection", target)

    if not hasattr(target, "cursor") and not hasattr(target, "execute"):
        raise TypeError(
            f"fence() needs the connection of a transaction, not {type(target).__name__}"
        )
    return target


def is_async(target: Any) -> bool:
    """Return whether a target is made for asyncio."""
    return hasattr(target, "execute") and inspect.iscoroutinefunction(
        inspect.unwrap(target.execute)
    )


def send(target: Any, sql: str) -> None:
    """Send a fence through a target for threads, and wait for the server.

    Raises TypeError for a target of asyncio.  The driver's errors pass, also that for no transaction.
    """
    if is_async(target):
        raise _not_for_threads_error(target)
    if _is_session(target):
        session = target
        target = session.connection()
        _guard_commit(session)

    is_sqlalchemy_connection = hasattr(target, "exec_driver_sql")
    if is_sqlalchemy_connection:
        _note_fenced(target)

        def execute(text: str) -> object:
            return target.exec_driver_sql(text, execution_options=NO_SERVER_CURSOR).close()

        _send_through(target, execute, target.connection.driver_connection, sql)
    elif hasattr(target, "cursor"):
        with closing(target.cursor()) as cursor:
            _send_through(target, cursor.execute, getattr(cursor, "connection", None), sql)
    else:
        _send_through(target, target.execute, None, sql)


def _send_through(
    target: Any, execute: Callable[[str], object], driver_connection: Any, sql: str
) -> None:
    """Send a fence by a target's function.  The driver connection is None if it is unknown."""

    def execute_and_wait(text: str) -> None:
        result = execute(text)
        if inspect.isawaitable(result):
            raise _not_for_threads_error(target)
        if _is_in_pipeline(driver_connection):
            with driver_connection.pipeline():  # the end of a nested pipeline waits for all results
                pass

    execute_and_wait(sql)
    if _transaction_status(driver_connection) != STATUS_IN_TRANSACTION:
        for text in REQUIRE_TRANSACTION_SQL:
            execute_and_wait(text)


async def send_async(target: Any, sql: str) -> None:
    """Send a fence through a target for asyncio, and wait for the server.

    This occupies the connection before it first waits, so a COMMIT cannot overtake it.  Raises QuorumError if it
    finds no transaction.  The driver's errors pass.
    """
    if _is_session(target):
        session = target.sync_session
        target = await target.connection()
        _guard_commit(session)
    if hasattr(target, "sync_connection"):
        _note_fenced(target.sync_connection)

    # SQLAlchemy has an adapter between its AsyncConnection and the driver connection.
    is_sqlalchemy_connection = hasattr(target, "get_raw_connection")
    adapter = target
    if is_sqlalchemy_connection:
        adapter = await target.get_raw_connection()
    driver_connection = getattr(adapter, "driver_connection", adapter)

    if _transaction_status(driver_connection) == STATUS_IDLE:
        # Without autocommit, the fence itself begins the transaction.
        if getattr(adapter, "autocommit", True):
            raise no_transaction_error()
        if is_sqlalchemy_connection:
            # Only SQLAlchemy can begin its transaction, so the fence goes through it.  That takes two steps, between
            # which only a COMMIT can get.
            await target.run_sync(send, sql)
            return

    async def execute_and_wait(text: str) -> None:
        await driver_connection.execute(text)
        if _is_in_pipeline(driver_connection):
            # The end of a nested pipeline waits for all results.
            async with driver_connection.pipeline():
                pass

    await execute_and_wait(sql)
    if _transaction_status(driver_connection) != STATUS_IN_TRANSACTION:
        for text in REQUIRE_TRANSACTION_SQL:
            await execute_and_wait(text)


def _transaction_status(driver_connection: Any) -> int | None:
    """Return the status as libpq numbers it, or None if the connection does not tell."""
    is_asyncpg = hasattr(driver_connection, "is_in_transaction")
    if is_asyncpg:
        return STATUS_IN_TRANSACTION if driver_connection.is_in_transaction() else STATUS_IDLE
    info = getattr(driver_connection, "info", None)
    return getattr(info, "transaction_status", None)


def _is_in_pipeline(driver_connection: Any) -> bool:
    """Return whether it is a connection of psycopg whose execute() does not wait for the result."""
    return hasattr(driver_connection, "pgconn") and bool(driver_connection.pgconn.pipeline_status)


def _not_for_threads_error(target: Any) -> TypeError:
    return TypeError(
        f"this {type(target).__name__} is for asyncio; use pg_quorum.aio, and await its fence()"
    )


# A Session of SQLAlchemy can have several connections, and commits them one by one.  A fence protects only its own.
# So the rest of this module fails the commit of a fenced Session if it writes through a connection without a fence.

_fenced_transactions: weakref.WeakSet[Any] = weakref.WeakSet()  # of SQLAlchemy's Connections


def _is_session(target: Any) -> bool:
    return hasattr(target, "get_bind")


def _note_fenced(connection: Any) -> None:
    """Record that the present transaction of a Connection of SQLAlchemy has a fence."""
    transaction = connection.get_transaction()
    if transaction is not None:
        _fenced_transactions.add(transaction)


def _guard_commit(session: Any) -> None:
    """Have _refuse_unfenced_writes() check the commit of a Session's present transaction."""
    from sqlalchemy import event

    if not hasattr(session, "_quorum_fenced"):
        event.listen(session, "before_commit", _refuse_unfenced_writes)
    session._quorum_fenced = weakref.ref(session.get_transaction())


def _refuse_unfenced_writes(session: Any) -> None:
    """Raise TypeError if the transaction has a fence, and may have written through a connection without one."""
    transaction = session.get_transaction()
    fenced_transaction = session._quorum_fenced()
    if transaction is not fenced_transaction:
        return
    session.flush()  # pending changes may go to yet another connection

    # SQLAlchemy has no public list of a transaction's connections.  Each entry of this one begins with a Connection.
    # pyproject.toml names the versions that have it.
    if not hasattr(transaction, "_connections"):
        raise TypeError(
            "with this version of SQLAlchemy, pass fence() each Connection, and not the Session"
        )
    connections = {entry[0] for entry in transaction._connections.values()}
    for connection in connections:
        if connection.get_transaction() not in _fenced_transactions and _may_have_written(
            connection
        ):
            raise TypeError(
                "this Session writes through a connection without a fence; pass fence() each Connection"
            )


def _may_have_written(connection: Any) -> bool:
    """Return False only if the transaction of a Connection of SQLAlchemy has certainly changed nothing."""
    if connection.dialect.name == "postgresql":
        execute = partial(connection.exec_driver_sql, execution_options=NO_SERVER_CURSOR)
        if execute(HAS_EXTENSION_SQL).scalar():
            execute(MARK_PENDING_SQL)
        return bool(execute(HAS_WRITTEN_SQL).scalar())
    # SQLite begins its transaction with the first write.  Other drivers lack the attribute.
    return getattr(connection.connection.driver_connection, "in_transaction", True)
