"""Connections through psycopg 3, each with a thread.

Statements go through its wrapper of libpq.  So no option of a connection changes them, they begin no transaction,
and their waits can be ended, and yield to other greenlets whenever gevent was loaded.
"""

import os
import selectors
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, suppress
from functools import cache, partial
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict
from psycopg.pq import ExecStatus
from psycopg.pq.abc import PGconn

from ._driver import (
    APPLICATION_NAME,
    BAD_MEMBER,
    LONGEST_LOGIN,
    POOL_WAIT,
    Receiver,
    Source,
    addresses,
    conninfo,
    each_host,
)
from ._errors import QuorumError
from ._loop import Loop, start_thread, stay_in
from ._statement import POLL, Row, Statement
from ._wire import CHANNEL

Connection = psycopg.Connection[Any]
Borrow = Callable[[], AbstractContextManager[Connection]]


class Session:
    def __init__(self, loop: Loop, receiver: Receiver, borrow: Borrow, is_pool: bool) -> None:
        self.loop, self.receiver, self.borrow, self.is_pool = loop, receiver, borrow, is_pool
        self.pid = os.getpid()
        self.pgconn: PGconn | None = None
        self.request: Statement | None = None
        self.is_closed = self.is_sent = False
        self.button, self.bell = socket.socketpair()
        start_thread(self.run)

    def send(self, statement: Statement) -> None:
        self.request = statement
        self.button.send(b".")

    def close(self) -> None:
        self.is_closed = True
        self.button.send(b".")

    def fileno(self) -> int | None:
        with suppress(psycopg.Error):
            return self.pgconn.socket if self.pgconn else None
        return None

    def ended(self, cause: Exception | None) -> None:
        with self.button, self.bell:
            self.receiver.ended(cause, self.is_sent)

    # The rest runs in the thread.

    def tell(self, method: Callable[[Any], None], argument: object) -> None:
        self.loop.call_soon_threadsafe(partial(method, argument))

    def run(self) -> None:
        answer = cause = None
        try:
            stay_in(self.pid)
            with self.borrow() as connection:
                stay_in(self.pid)
                self.pgconn = connection.pgconn
                try:
                    answer = self.serve(connection)
                except Exception:
                    connection.pgconn.finish()
                    raise
                finally:
                    self.pgconn = None
        except Exception as error:
            cause = error
        if answer is not None:
            self.tell(self.receiver.answered, answer)
        self.tell(self.ended, cause)

    def serve(self, connection: Connection) -> Row | None:
        self.tell(self.receiver.opened, connection.pgconn.backend_pid)
        while not self.is_closed:
            # Read all first: a write is not repeated after it was sent, even on a connection that had ended.
            if (
                self.wait(connection.pgconn, timeout=0 if self.request else None)
                or self.is_closed
                or not self.request
            ):
                continue
            request, self.request = self.request, None
            answer = self.execute(connection, request)
            if self.is_pool:
                return answer
            self.tell(self.receiver.answered, answer)
            self.pass_notifications(connection.pgconn)
        return None

    def execute(self, connection: Connection, statement: Statement) -> Row:
        pgconn = connection.pgconn
        columns: list[str] = []
        self.is_sent = True
        if statement.falls_back:
            pgconn.send_query(statement.script().encode())
        else:
            prefix = None if statement.prefix is None else statement.prefix.encode()
            pgconn.send_query_params(POLL.encode(), [statement.request.encode(), prefix])
        while not self.is_closed:
            if (is_writing := bool(pgconn.flush())) or pgconn.is_busy():
                self.wait(pgconn, is_writing)
            elif (result := pgconn.get_result()) is None:
                row = statement.check(Row(*columns))
                self.is_sent = False
                return row
            elif result.status == ExecStatus.TUPLES_OK:
                columns = [
                    bytes(result.get_value(0, i) or b"").decode() for i in range(result.nfields)
                ]
            elif result.status != ExecStatus.COMMAND_OK:
                raise psycopg.errors.error_from_result(result, encoding=connection.info.encoding)
        raise ConnectionAbortedError

    def wait(self, pgconn: PGconn, is_writing: bool = False, timeout: float | None = None) -> bool:
        """Return whether the server has sent something."""
        with selectors.DefaultSelector() as selector:
            server = selector.register(
                pgconn.socket, selectors.EVENT_READ | is_writing * selectors.EVENT_WRITE
            )
            bell = selector.register(self.bell, selectors.EVENT_READ)
            ready = {key.fd: events for key, events in selector.select(timeout)}
        stay_in(self.pid)
        if bell.fd in ready:
            self.bell.recv(64)
        if has_input := bool(ready.get(server.fd, 0) & selectors.EVENT_READ):
            pgconn.consume_input()
            self.pass_notifications(pgconn)
        return has_input

    def pass_notifications(self, pgconn: PGconn) -> None:
        while not self.is_pool and (notification := pgconn.notifies()):
            # Any role can notify any channel, but only pg_quorum does so without a pid.
            if notification.relname == CHANNEL.encode() and notification.be_pid == 0:
                self.tell(self.receiver.notified, notification.extra.decode())


def open_member(
    connect: Callable[..., Connection], loop: Loop, receiver: Receiver, **address: object
) -> Session:
    options = address and {"hostaddr": "", **address}
    return Session(loop, receiver, lambda: closing(connect(**options)), False)


def pool_source(borrow: Borrow, substitute: Callable[[], Source]) -> Source:
    """In a child process, its connections are still those of the parent, and its threads are gone."""
    return Source(partial(Session, borrow=borrow, is_pool=True), substitute=substitute)


def members(text: str) -> list[Source]:
    text = conninfo(text) if text else ""
    try:
        options = conninfo_to_dict(text)
    except psycopg.ProgrammingError:
        # The message of libpq can quote the password.
        raise ValueError(BAD_MEMBER) from None
    fallback = options.get("fallback_application_name", APPLICATION_NAME)
    connect = partial(
        psycopg.connect, text, connect_timeout=LONGEST_LOGIN, fallback_application_name=fallback
    )
    hosts, ports, hostaddr, service = (
        str(options.get(name) or os.environ.get(f"PG{name.upper()}", ""))
        for name in ("host", "port", "hostaddr", "service")
    )
    found = [] if hostaddr or service else addresses(hosts.split(","), ports.split(","))
    return each_host(partial(open_member, connect), found)


def connection_pool(pool: Any) -> Source:
    """A ConnectionPool of psycopg_pool."""
    from psycopg_pool import PoolTimeout, TooManyRequests

    def connect(**address: Any) -> Connection:
        text, options = (
            value() if callable(value) else value for value in (pool.conninfo, pool.kwargs)
        )
        options = {"connect_timeout": LONGEST_LOGIN, **(options or {}), **address}
        connection: Connection = pool.connection_class.connect(text or "", **options)
        if pool._configure:  # it may set the role or the prefix, and has no public name
            pool._configure(connection)
        return connection

    @contextmanager
    def borrow() -> Iterator[Connection]:
        with ExitStack() as stack:
            try:
                connection = stack.enter_context(pool.connection(POOL_WAIT))
            except (PoolTimeout, TooManyRequests):
                try:
                    connection = stack.enter_context(closing(connect()))
                except psycopg.OperationalError:
                    connection = stack.enter_context(pool.connection())
            yield connection

    return pool_source(borrow, lambda: Source(partial(open_member, connect)))


def plain_pool(pool: Any) -> Source:
    """A wrapper of a pool, which only lends connections."""

    def refuse_fork() -> Source:
        raise QuorumError("this pool does not work after fork(); give the client a list of members")

    return pool_source(pool.connection, refuse_fork)


def engine_pool(engine: Any, get_pool: Callable[[], Any]) -> Source:
    """The pool of an engine of SQLAlchemy."""
    if engine.driver != "psycopg":
        raise TypeError(
            "the engine must use psycopg 3, with a URL that begins with postgresql+psycopg://"
        )

    def is_exhausted(pool: Any) -> bool:
        """SQLAlchemy has no timeout for one checkout."""
        overflow = getattr(pool, "_max_overflow", -1)
        return overflow >= 0 and bool(pool.checkedout() >= pool.size() + overflow)

    @contextmanager
    def borrow() -> Iterator[Connection]:
        pool, spare, until = get_pool(), None, time.monotonic() + POOL_WAIT
        while is_exhausted(pool) and time.monotonic() < until:
            time.sleep(POOL_WAIT / 20)
        if is_exhausted(pool):
            with suppress(psycopg.OperationalError):
                spare = pool.recreate().connect()
        with closing(spare or pool.connect()) as lent:
            try:
                yield lent.driver_connection
            finally:
                if spare or lent.driver_connection.closed:
                    lent.invalidate()

    return pool_source(borrow, lambda: engine_pool(engine, cache(engine.pool.recreate)))


def sources(database: Any) -> Sequence[Source]:
    if isinstance(database, str):
        return members(database)
    if isinstance(database, Sequence):
        return [member for text in database for member in members(text)]
    if hasattr(database, "raw_connection"):
        return [engine_pool(database, lambda: database.pool)]
    if (
        hasattr(database, "getconn")
        and hasattr(database, "connection")
        and not hasattr(database, "__aenter__")
    ):
        return [
            connection_pool(database)
            if hasattr(database, "connection_class")
            else plain_pool(database)
        ]
    raise TypeError(
        f"expected members, a ConnectionPool or an Engine, not {type(database).__name__}"
    )
