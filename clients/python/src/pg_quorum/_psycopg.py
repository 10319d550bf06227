"""Implements the interface of _driver.py with psycopg 3, for a list of members or the application's pool.

Statements go through psycopg's low-level wrapper of libpq, and not through a cursor.  So no option of the
application's connection changes them, and they begin no transaction.  This module does the waiting itself, so
close() can end a wait, and a wait yields to other greenlets however late gevent was loaded.
"""

import os
import re
import selectors
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict
from psycopg.pq import ExecStatus
from psycopg.pq.abc import PGconn

from ._driver import (
    APPLICATION_NAME,
    BAD_MEMBER,
    MAX_LOGIN_TIMEOUT,
    POOL_TIMEOUT,
    Address,
    SessionListener,
    Source,
    pair_addresses,
    source_per_host,
    to_conninfo,
)
from ._errors import QuorumError
from ._loop import Callback, Loop, halt_if_forked, start_thread
from ._statement import POLL_SQL, Row, Statement
from ._wire import NOTIFICATION_CHANNEL

Connection = psycopg.Connection[Any]
# Opens or borrows a connection for a block, and closes or releases it afterwards
Borrow = Callable[[], AbstractContextManager[Connection]]

POOL_CHECK_INTERVAL = POOL_TIMEOUT / 20

# From this version on, a listener of SQLAlchemy's event do_connect gets a copy of the options, and may change it.
SQLALCHEMY_COPIES_OPTIONS = (2, 0, 48)

# The host and port of the spare that this thread is opening through SQLAlchemy
_spare_address: ContextVar[Mapping[str, Any]] = ContextVar("spare_address")


class Session:
    """A connection of psycopg, with a thread that does all that can block.

    The client's event loop sets an attribute, and wakes the thread through a pair of sockets.  The thread posts
    the listener's events to the loop.
    """

    def __init__(
        self,
        loop: Loop,
        listener: SessionListener,
        borrow: Borrow,
        is_pool: bool,
        check_usable: Callback = lambda: None,
    ) -> None:
        self.loop = loop
        self.listener = listener
        self.borrow = borrow
        self.is_pool = is_pool
        self.check_usable = check_usable  # raises if the session must not log in or send
        self.pid = os.getpid()
        self.pgconn: PGconn | None = None
        self.next_statement: Statement | None = None  # until the thread takes it
        self.is_closed = False
        self.is_sent = False  # a statement is in flight
        self.wakeup_writer, self.wakeup_reader = socket.socketpair()
        start_thread(self._run)

    def send(self, statement: Statement) -> None:
        self.next_statement = statement
        self._wake_thread()

    def close(self) -> None:
        self.is_closed = True
        self._wake_thread()

    def fileno(self) -> int | None:
        pgconn = self.pgconn
        if pgconn is None:
            return None
        try:
            return pgconn.socket
        except psycopg.Error:
            return None

    def _wake_thread(self) -> None:
        self.wakeup_writer.send(b".")

    def _on_thread_end(self, cause: Exception | None) -> None:
        # The sockets are closed afterwards, because the listener may still call close().
        with self.wakeup_writer, self.wakeup_reader:
            self.listener.on_close(cause, self.is_sent)

    # The rest runs in the session's thread.

    def _post(self, method: Callable[[Any], None], argument: object) -> None:
        self.loop.call_soon_threadsafe(partial(method, argument))

    def _run(self) -> None:
        pool_row = None
        cause = None
        try:
            halt_if_forked(self.pid)
            self.check_usable()
            with self.borrow() as connection:
                halt_if_forked(self.pid)
                self.pgconn = connection.pgconn
                try:
                    pool_row = self._serve(connection)
                except Exception:
                    # The connection may be amid a statement, so no pool must use it again.
                    connection.pgconn.finish()
                    raise
                finally:
                    self.pgconn = None
        except Exception as error:
            cause = error
        if pool_row is not None:
            self._post(self.listener.on_row, pool_row)
        self._post(self._on_thread_end, cause)

    def _serve(self, connection: Connection) -> Row | None:
        """Run statements until close(), and return None.  In a pool, run only one, and return its row unreported."""
        self._post(self.listener.on_open, connection.pgconn.backend_pid)
        while not self.is_closed:
            # Read all input before sending.  If the server has ended the connection, that fails here, and not
            # after a write was sent, which could then not be repeated.
            timeout = None if self.next_statement is None else 0
            had_input = self._wait(connection.pgconn, timeout=timeout)
            if had_input or self.is_closed or self.next_statement is None:
                continue

            statement = self.next_statement
            self.next_statement = None
            self.check_usable()
            row = self._execute(connection, statement)
            if self.is_pool:
                return row
            self._post(self.listener.on_row, row)
            self._post_notifications(connection.pgconn)
        return None

    def _execute(self, connection: Connection, statement: Statement) -> Row:
        """Run a statement, and return its last row.  Raises its error, or ConnectionAbortedError after close()."""
        pgconn = connection.pgconn
        self.is_sent = True
        if statement.uses_fallback:
            pgconn.send_query(statement.fallback_script().encode())
        else:
            prefix = None if statement.prefix is None else statement.prefix.encode()
            pgconn.send_query_params(POLL_SQL.encode(), [statement.request.encode(), prefix])

        columns: list[str] = []
        while not self.is_closed:
            has_unsent_data = bool(pgconn.flush())
            if has_unsent_data or pgconn.is_busy():
                self._wait(pgconn, for_writing=has_unsent_data)
                continue
            result = pgconn.get_result()
            if result is None:
                row = Row(*columns)
                statement.check_prefix(row)
                self.is_sent = False
                return row
            if result.status == ExecStatus.TUPLES_OK:
                columns = [
                    bytes(result.get_value(0, column) or b"").decode()
                    for column in range(result.nfields)
                ]
            elif result.status != ExecStatus.COMMAND_OK:
                raise psycopg.errors.error_from_result(result, encoding=connection.info.encoding)
        raise ConnectionAbortedError

    def _wait(
        self, pgconn: PGconn, *, for_writing: bool = False, timeout: float | None = None
    ) -> bool:
        """Wait for the server's socket or a wakeup, and read what the server has sent.  Returns whether it had."""
        server_events = selectors.EVENT_READ
        if for_writing:
            server_events |= selectors.EVENT_WRITE
        with selectors.DefaultSelector() as selector:
            server = selector.register(pgconn.socket, server_events)
            wakeup = selector.register(self.wakeup_reader, selectors.EVENT_READ)
            events_by_fd = {key.fd: events for key, events in selector.select(timeout)}
        halt_if_forked(self.pid)

        if wakeup.fd in events_by_fd:
            self.wakeup_reader.recv(64)
        has_input = bool(events_by_fd.get(server.fd, 0) & selectors.EVENT_READ)
        if has_input:
            pgconn.consume_input()
            self._post_notifications(pgconn)
        return has_input

    def _post_notifications(self, pgconn: PGconn) -> None:
        if self.is_pool:
            return  # those on a connection of the pool are the application's
        while True:
            notification = pgconn.notifies()
            if notification is None:
                return
            # Any role can notify any channel, but only pg_quorum does so without a process ID.
            if notification.relname == NOTIFICATION_CHANNEL.encode() and notification.be_pid == 0:
                self._post(self.listener.on_notification, notification.extra.decode())


def _open_member(
    connect: Callable[..., Connection], loop: Loop, listener: SessionListener, **address: object
) -> Session:
    """Return a session with a connection of its own.  `address` is empty, or has a host and a port."""
    options = dict(address)
    if address:
        # A hostaddr in the connection string would take precedence over the host.
        options["hostaddr"] = ""
    return Session(loop, listener, lambda: closing(connect(**options)), is_pool=False)


def _addresses_of(options: Mapping[str, Any]) -> list[Address]:
    """Return the addresses that libpq's options or environment variables name, or none if only libpq knows them."""

    def setting(name: str) -> str:
        return str(options.get(name) or os.environ.get(f"PG{name.upper()}", ""))

    if setting("hostaddr") or setting("service"):
        return []
    return pair_addresses(setting("host").split(","), setting("port").split(","))


def _member_sources(member: str) -> list[Source]:
    """Return a source for each host of a member.  An empty text stands for libpq's environment variables."""
    conninfo = to_conninfo(member) if member else ""
    try:
        options = conninfo_to_dict(conninfo)
    except psycopg.ProgrammingError:
        raise ValueError(BAD_MEMBER) from None  # the message of libpq can quote the password

    default_name = options.get("fallback_application_name", APPLICATION_NAME)
    connect = partial(
        psycopg.connect,
        conninfo,
        connect_timeout=MAX_LOGIN_TIMEOUT,
        fallback_application_name=default_name,
    )
    return source_per_host(partial(_open_member, connect), _addresses_of(options))


def _pool_source(
    borrow: Borrow, replace_after_fork: Callable[[], Source], spares: Sequence[Source] = ()
) -> Source:
    """Return the source for a pool.

    A child process needs a replacement: the pool's connections are still those of the parent, and its threads are gone.
    """
    return Source(
        partial(Session, borrow=borrow, is_pool=True),
        replace_after_fork=replace_after_fork,
        spares=tuple(spares),
    )


def _psycopg_pool_source(pool: Any) -> Source:
    """Return the source for a ConnectionPool of psycopg_pool.  A child process connects with the pool's settings."""
    from psycopg_pool import PoolClosed, PoolTimeout, TooManyRequests

    def connect(**address: Any) -> Connection:
        """Open a connection as the pool would, but outside of it."""
        conninfo = pool.conninfo() if callable(pool.conninfo) else pool.conninfo
        pool_options = pool.kwargs() if callable(pool.kwargs) else pool.kwargs
        options = {"connect_timeout": MAX_LOGIN_TIMEOUT, **(pool_options or {}), **address}
        connection: Connection = pool.connection_class.connect(conninfo or "", **options)
        # The application's hook `configure` may set the role or the prefix.  The pool has no public name for it.
        try:
            if pool._configure:
                pool._configure(connection)
        except BaseException:
            connection.close()
            raise
        return connection

    def check_open() -> None:
        if pool.closed:
            raise PoolClosed(f"the pool {pool.name!r} is closed")

    def open_spare(loop: Loop, listener: SessionListener, **address: Any) -> Session:
        return Session(
            loop,
            listener,
            lambda: closing(connect(**address)),
            is_pool=False,
            check_usable=check_open,
        )

    @contextmanager
    def borrow() -> Iterator[Connection]:
        with ExitStack() as stack:
            try:
                connection = stack.enter_context(pool.connection(POOL_TIMEOUT))
            except (PoolTimeout, TooManyRequests):
                try:
                    connection = stack.enter_context(closing(connect()))  # an overflow connection
                except psycopg.OperationalError:
                    # The server may be full, so wait.
                    connection = stack.enter_context(pool.connection())
            yield connection

    def replace_after_fork() -> Source:
        return Source(partial(_open_member, connect))

    addresses = []
    # A callable can block, and can name other hosts each time.
    if not callable(pool.conninfo) and not callable(pool.kwargs):
        with suppress(psycopg.ProgrammingError):  # the login will tell what is wrong
            addresses = _addresses_of(conninfo_to_dict(pool.conninfo or "") | (pool.kwargs or {}))
    return _pool_source(borrow, replace_after_fork, source_per_host(open_spare, addresses))


def _wrapped_pool_source(pool: Any) -> Source:
    """Return the source for an application's wrapper of a pool.  It hides the settings, and only lends connections."""

    def refuse_fork() -> Source:
        raise QuorumError("this pool does not work after fork(); give the client a list of members")

    return _pool_source(pool.connection, refuse_fork)


def _sqlalchemy_source(engine: Any, get_pool: Callable[[], Any]) -> Source:
    """Return the source for an Engine of SQLAlchemy.  Raises TypeError if it has another driver than psycopg 3.

    `get_pool` returns the pool to borrow from: the Engine's present one, or a new one in a child process.
    """
    if engine.driver != "psycopg":
        raise TypeError(
            "the engine must use psycopg 3, with a URL that begins with postgresql+psycopg://"
        )

    @contextmanager
    def borrow() -> Iterator[Connection]:
        pool = get_pool()
        # SQLAlchemy has no timeout for a single checkout, so wait before it.
        give_up_at = time.monotonic() + POOL_TIMEOUT
        while _is_exhausted(pool) and time.monotonic() < give_up_at:
            time.sleep(POOL_CHECK_INTERVAL)

        overflow = None
        if _is_exhausted(pool):
            with suppress(psycopg.OperationalError):  # the server may be full, so wait for the pool
                # recreate() makes an empty pool with the same settings and hooks.
                overflow = pool.recreate().connect()
        borrowed = pool.connect() if overflow is None else overflow
        with closing(borrowed):
            try:
                yield borrowed.driver_connection
            finally:
                if overflow is not None or borrowed.driver_connection.closed:
                    borrowed.invalidate()  # close it, instead of keeping it in a pool

    def replace_after_fork() -> Source:
        return _sqlalchemy_source(engine, cache(engine.pool.recreate))

    return _pool_source(borrow, replace_after_fork, _sqlalchemy_spares(engine))


def _sqlalchemy_spares(engine: Any) -> list[Source]:
    """Return the spares of an Engine.  If its URL has several hosts, this adds a listener that chooses among them."""
    import sqlalchemy

    @contextmanager
    def connect(address: Mapping[str, Any]) -> Iterator[Connection]:
        _spare_address.set(address)  # the thread ends with the session
        # recreate() makes an empty pool with the same settings and hooks.
        borrowed = engine.pool.recreate().connect()
        try:
            yield borrowed.driver_connection
        finally:
            borrowed.invalidate()  # close it, instead of keeping it in that pool

    def open_spare(loop: Loop, listener: SessionListener, **address: Any) -> Session:
        return Session(loop, listener, partial(connect, address), is_pool=False)

    _, options = engine.dialect.create_connect_args(engine.url)
    addresses = _addresses_of(options)
    release = re.fullmatch(r"(\d+)\.(\d+)\.(\d+)", sqlalchemy.__version__)
    version = () if release is None else tuple(map(int, release.groups()))
    if len(addresses) < 2 or version < SQLALCHEMY_COPIES_OPTIONS:
        return [Source(open_spare)]
    if not sqlalchemy.event.contains(engine, "do_connect", _choose_spare_host):
        sqlalchemy.event.listen(engine, "do_connect", _choose_spare_host)
    return source_per_host(open_spare, addresses)


def _choose_spare_host(
    dialect: object, record: object, arguments: object, options: dict[str, Any]
) -> None:
    """Narrow the options of a spare's login to its host, unless the application has replaced the hosts of the URL."""
    address = _spare_address.get(None)
    if address and (address["host"], address["port"]) in _addresses_of(options):
        options.update(address)


def _is_exhausted(pool: Any) -> bool:
    """Return whether a checkout from a pool of SQLAlchemy would wait."""
    max_overflow = getattr(pool, "_max_overflow", -1)  # negative for no limit
    return max_overflow >= 0 and bool(pool.checkedout() >= pool.size() + max_overflow)


def sources_of(database: Any) -> Sequence[Source]:
    """Return the sources for the argument `database` of a Quorum.  This does not connect.

    Raises TypeError for an argument of another kind, and ValueError for a malformed connection string.
    """
    if isinstance(database, str):
        return _member_sources(database)
    if isinstance(database, Sequence):
        return [source for member in database for source in _member_sources(member)]

    # Pools are recognized by their attributes, because their packages need not be installed.
    is_sqlalchemy_engine = hasattr(database, "raw_connection")
    if is_sqlalchemy_engine:
        return [_sqlalchemy_source(database, lambda: database.pool)]
    is_pool = hasattr(database, "getconn") and hasattr(database, "connection")
    is_for_asyncio = hasattr(database, "__aenter__")
    if not is_pool or is_for_asyncio:
        raise TypeError(
            f"expected members, a ConnectionPool or an Engine, not {type(database).__name__}"
        )
    if hasattr(database, "connection_class"):
        return [_psycopg_pool_source(database)]
    return [_wrapped_pool_source(database)]
