"""Statements through psycopg 3.  Each runs in a thread, and is interrupted by a shutdown of its socket."""

import asyncio
import re
import socket
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any, TypeVar

import psycopg
from psycopg.rows import tuple_row

from ._calls import REPLY, Rows, conninfo

T = TypeVar("T")
Connection = psycopg.Connection[Any]


async def in_thread(function: Callable[[], T]) -> T:
    """Unlike asyncio.to_thread, this never waits for a free thread, and does not delay the exit."""
    future: Future[T] = Future()

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(function())
            except Exception as error:
                future.set_exception(error)

    threading.Thread(target=run, name="pg_quorum call", daemon=True).start()
    return await asyncio.wrap_future(future)


def placeholders(sql: str) -> str:
    """Every statement has each parameter once, in their order."""
    return re.sub(r"\$\d", "%s", sql)


class Pool:
    def __init__(self, borrow: Callable[[], AbstractContextManager[Connection]]) -> None:
        self.borrow = borrow

    async def query(self, sql: str, args: Sequence[object], sending: Callable[[], None]) -> Rows:
        guard = threading.Lock()
        abandoned = False
        line: socket.socket | None = None

        def run() -> Rows:
            nonlocal line
            with self.borrow() as connection:
                with guard:
                    if abandoned:
                        return []
                    line = socket.socket(fileno=socket.dup(connection.fileno()))
                    sending()
                try:
                    autocommit, connection.autocommit = connection.autocommit, True
                    with psycopg.Cursor(connection, row_factory=tuple_row) as cursor:
                        rows = cursor.execute(placeholders(sql), args, prepare=False).fetchall()
                    connection.autocommit = autocommit
                    return rows
                except Exception:
                    connection.close()
                    raise
                finally:
                    with guard:
                        line.close()
                        line = None
                        if abandoned:
                            connection.close()

        try:
            return await in_thread(run)
        finally:
            with guard, suppress(OSError):
                abandoned = True
                if line:
                    line.shutdown(socket.SHUT_RDWR)

    def close_idle(self) -> None:
        """The connections belong to the application."""


class Member(Pool):
    def __init__(self, member: str) -> None:
        super().__init__(self.connection)
        self.conninfo = conninfo(member) if member else ""
        self.idle: list[Connection] = []
        try:
            psycopg.conninfo.conninfo_to_dict(self.conninfo)
        except psycopg.ProgrammingError:
            # The message of libpq can quote the password.
            raise ValueError("a member must be a host, host:port, a URL or a connection string") from None

    @contextmanager
    def connection(self) -> Iterator[Connection]:
        try:
            connection = self.idle.pop()
        except IndexError:
            connection = psycopg.connect(self.conninfo, autocommit=True, connect_timeout=int(REPLY))
        yield connection
        if not connection.closed:
            self.idle.append(connection)

    def close_idle(self) -> None:
        with suppress(IndexError):
            while True:
                self.idle.pop().close()


def engine_pool(engine: Any) -> Pool:
    """The pool of an engine of SQLAlchemy."""
    if engine.driver != "psycopg":
        raise TypeError("the engine must use psycopg 3, with a URL that begins with postgresql+psycopg://")

    @contextmanager
    def borrow() -> Iterator[Connection]:
        lent = engine.raw_connection()
        try:
            yield lent.driver_connection
        finally:
            if lent.driver_connection.closed:
                lent.invalidate()
            lent.close()

    return Pool(borrow)


def sources(database: Any) -> list[Pool]:
    if isinstance(database, str):
        return [Member(database)]
    if isinstance(database, Sequence):
        return [Member(member) for member in database]
    if hasattr(database, "raw_connection"):
        return [engine_pool(database)]
    if hasattr(database, "getconn") and hasattr(database, "connection") and not hasattr(database, "__aenter__"):
        return [Pool(database.connection)]
    raise TypeError(f"expected members, a ConnectionPool or an Engine, not {type(database).__name__}")
