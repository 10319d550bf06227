"""Sending the statement of a fence through the objects of drivers and frameworks.  It needs none of them.

The statement comes first and alone, so nothing can get between its parts.  Then it must be certain that
the server has answered, and that a transaction is open.
"""

import inspect
import weakref
from collections.abc import Callable
from contextlib import closing
from typing import Any

from ._errors import QuorumError

# These fail outside of a transaction.  They are needed unless the driver knows that it is in one.
REQUIRE_TRANSACTION = ("SAVEPOINT pg_quorum", "RELEASE pg_quorum")
# With a cursor on the server, SQLAlchemy would only declare the statement.
UNSTREAMED = {"stream_results": False, "yield_per": None}
HAS_WRITTEN = "SELECT pg_catalog.txid_current_if_assigned() IS NOT NULL"
IDLE, IN_TRANSACTION = 0, 2  # as in libpq

fenced_transactions: weakref.WeakSet[Any] = weakref.WeakSet()  # of SQLAlchemy's connections


def statement(name: str, token: int) -> str:
    """It has no parameters, which each kind of cursor spells differently.  The function in FROM runs first."""
    return f"""SELECT quorum.assert_token(pg_catalog.decode('{name.encode().hex()}', 'hex'), {token:d}::bigint)
        FROM pg_catalog.set_config('pg_quorum.commit_mode', 'on_commit', true)"""


def no_transaction() -> QuorumError:
    return QuorumError("fence() needs a connection that is in a transaction", sqlstate="25P01")


def is_async(target: Any) -> bool:
    return hasattr(target, "execute") and inspect.iscoroutinefunction(
        inspect.unwrap(target.execute)
    )


def unwrap(target: Any) -> Any:
    """The connection or session that an object stands for, in the calling thread and task."""
    if hasattr(target, "session_factory"):
        target = target()
    if hasattr(target, "fetchone"):
        # A cursor may be on the server, or have rows that are still wanted.  `db` is Django's connection.
        if getattr(target, "closed", False):
            raise no_transaction()
        target = getattr(target, "db", None) or getattr(target, "connection", target)
    elif not hasattr(target, "cursor") and not hasattr(target, "execute"):
        raise TypeError(
            f"fence() needs the connection of a transaction, not {type(target).__name__}"
        )
    return target


def may_have_written(connection: Any) -> bool:
    if connection.dialect.name == "postgresql":
        return bool(connection.exec_driver_sql(HAS_WRITTEN, execution_options=UNSTREAMED).scalar())
    # SQLite begins with the first write.
    return getattr(connection.connection.driver_connection, "in_transaction", True)


def note_fenced(connection: Any) -> None:
    if (transaction := connection.get_transaction()) is not None:
        fenced_transactions.add(transaction)


def refuse_other_writers(session: Any) -> None:
    transaction = session.get_transaction()
    if transaction is not session._quorum_fenced():
        return
    session.flush()
    # SQLAlchemy has no public list of the connections.
    for connection in {entry[0] for entry in transaction._connections.values()}:
        if connection.get_transaction() not in fenced_transactions and may_have_written(connection):
            raise TypeError(
                "this Session writes through a connection without a fence; pass fence() each Connection"
            )


def confine(session: Any) -> None:
    """A Session commits its connections one by one, so each that writes needs a fence of its own."""
    from sqlalchemy import event

    if not hasattr(session, "_quorum_fenced"):
        event.listen(session, "before_commit", refuse_other_writers)
    session._quorum_fenced = weakref.ref(session.get_transaction())


def status(driver: Any) -> int | None:
    if hasattr(driver, "is_in_transaction"):
        return IN_TRANSACTION if driver.is_in_transaction() else IDLE
    return getattr(getattr(driver, "info", None), "transaction_status", None)


def in_pipeline(driver: Any) -> bool:
    return hasattr(driver, "pgconn") and bool(driver.pgconn.pipeline_status)


def not_for_threads(target: Any) -> TypeError:
    return TypeError(
        f"this {type(target).__name__} is for asyncio; use pg_quorum.aio, and await its fence()"
    )


def send(target: Any, sql: str) -> None:
    def through(execute: Callable[[str], object], driver: Any) -> None:
        for text in (sql, *REQUIRE_TRANSACTION):
            if inspect.isawaitable(execute(text)):
                raise not_for_threads(target)
            if in_pipeline(driver):
                with driver.pipeline():  # its end waits for the results
                    pass
            if text is sql and status(driver) == IN_TRANSACTION:
                return

    if is_async(target):
        raise not_for_threads(target)
    if hasattr(target, "get_bind"):
        session, target = target, target.connection()
        confine(session)
    if hasattr(target, "exec_driver_sql"):
        note_fenced(target)
        driver = target.connection.driver_connection
        through(
            lambda text: target.exec_driver_sql(text, execution_options=UNSTREAMED).close(), driver
        )
    elif hasattr(target, "cursor"):
        with closing(target.cursor()) as cursor:
            through(cursor.execute, getattr(cursor, "connection", None))
    else:
        through(target.execute, None)


async def send_async(target: Any, sql: str) -> None:
    """This occupies the connection before it first waits, so a COMMIT cannot overtake it."""
    if hasattr(target, "get_bind"):
        session, target = target.sync_session, await target.connection()
        confine(session)
    if hasattr(target, "sync_connection"):
        note_fenced(target.sync_connection)
    adapter = await target.get_raw_connection() if hasattr(target, "get_raw_connection") else target
    driver = getattr(adapter, "driver_connection", adapter)
    if status(driver) == IDLE:
        if getattr(adapter, "autocommit", True):
            raise no_transaction()
        if adapter is not target:
            # Only so that SQLAlchemy begins.  It takes two steps, and just a COMMIT can get between them.
            await target.run_sync(send, sql)
            return
    for text in (sql, *REQUIRE_TRANSACTION):
        await driver.execute(text)
        if in_pipeline(driver):
            async with driver.pipeline():
                pass
        if text is sql and status(driver) == IN_TRANSACTION:
            return
