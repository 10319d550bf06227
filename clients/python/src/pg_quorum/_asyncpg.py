"""Implements the interface of _driver.py with asyncpg, for a list of members or the application's pool.

All of this runs in the application's event loop.
"""

import asyncio
import copy
import os
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

import asyncpg

from ._conninfo import to_asyncpg_url
from ._driver import POOL_TIMEOUT, Address, SessionListener, Source, pair_addresses, source_per_host
from ._errors import QuorumError, log
from ._loop import Callback, Loop
from ._statement import POLL_SQL, Row, Statement
from ._wire import NOTIFICATION_CHANNEL, POLL_NOW

# Durations, in seconds
DELAY_AFTER_CANCELLATION = 0.25
POOL_RELEASE_TIMEOUT = 5

# asyncpg has no public way to the login and the hooks of a pool.  pyproject.toml names the versions that have these.
POOL_MEMBERS = ("_connect_args", "_connect_kwargs", "_get_new_connection", "_setup", "is_closing")


class Session:
    """A connection of asyncpg.  `connect` opens it, or borrows it if `pool` is given.

    The login, each statement and the release are a task each.  An idle session has none, so it survives if the
    application cancels all tasks.
    """

    def __init__(
        self,
        listener: SessionListener,
        connect: Callable[[], Awaitable[Any]],
        pool: "Pool | None" = None,
        check_usable: Callback = lambda: None,
    ) -> None:
        self.check_usable = check_usable  # raises if the session must not log in or send
        self.listener = listener
        self.pool = pool
        self.connection: Any = None
        self.prepared_poll: Any = None  # once it is known that no pooler is in between
        self.task: asyncio.Task[Any] | None = None
        self.is_closed = False
        self.is_sent = False  # a statement is in flight
        self._start_task(self._log_in(connect), listener.on_open)

    def send(self, statement: Statement) -> None:
        self._start_task(self._execute(statement), self.listener.on_row)

    def close(self) -> None:
        if self.is_closed:
            return
        self.is_closed = True
        if self.task is not None:
            self.task.cancel()
        elif self.pool is not None and self.connection is not None:
            self._start_task(self._release(), self._end)
        else:
            self._end(None)

    def fileno(self) -> int | None:
        try:
            # asyncpg has no public way to its socket.
            return int(self.connection._transport.get_extra_info("socket").fileno())
        except AttributeError:
            return None

    def _start_task(self, work: Coroutine[Any, Any, Any], on_result: Callable[[Any], None]) -> None:
        """Run the work, and pass its result on.  If it fails, or the session is closed meanwhile, end the session."""
        self.task = asyncio.create_task(work, name="pg_quorum")
        self.task.add_done_callback(partial(self._on_task_done, on_result))

    def _on_task_done(self, on_result: Callable[[Any], None], task: asyncio.Task[Any]) -> None:
        self.task = None
        if task.cancelled() and self.is_closed:
            self._end(None)
        elif task.cancelled():
            # The application has cancelled it.  Probably asyncio.run() is ending, and would destroy the task of
            # an immediate new attempt.  So report the end later.
            self._terminate()
            task.get_loop().call_later(DELAY_AFTER_CANCELLATION, self._end, None)
        elif task.exception() is not None or self.is_closed:
            self._end(task.exception())
        else:
            self.is_sent = False
            on_result(task.result())

    async def _log_in(self, connect: Callable[[], Awaitable[Any]]) -> int:
        self.check_usable()
        self.connection = await connect()
        if self.pool is None:
            self.connection.add_termination_listener(self._on_termination)
        return int(self.connection.get_server_pid())

    async def _execute(self, statement: Statement) -> Row:
        self.check_usable()
        connection = self.connection
        self.is_sent = not connection.is_closed()
        if statement.uses_fallback:
            # asyncpg returns rows only for a single statement, so the last one of the script is sent apart.
            other_statements, _, last_statement = statement.fallback_script().rpartition(";")
            await connection.execute(f"BEGIN; {other_statements}")
            [columns] = await connection.fetch(last_statement)
            await connection.execute("COMMIT")
        elif self.prepared_poll is not None:
            [columns] = await self.prepared_poll.fetch(statement.request, statement.prefix)
        else:
            [columns] = await connection.fetch(POLL_SQL, statement.request, statement.prefix)
        row = Row(*columns)
        statement.check_prefix(row)

        if self.pool is not None:
            await self._release()
        elif self.prepared_poll is None and '"subscribed"' in row.response:
            await self._set_up_direct(connection)
        return row

    async def _set_up_direct(self, connection: Any) -> None:
        """Take notifications, and prepare the poll.  That is state of the session, which a pooler would lose.

        The server subscribes a connection only if no pooler is in between.
        """
        # add_listener() runs LISTEN.  The notifications come without that, and with it, every NOTIFY in the
        # database would wake this backend.
        await connection.add_listener(NOTIFICATION_CHANNEL, self._on_notification)
        await connection.execute(f"UNLISTEN {NOTIFICATION_CHANNEL}")
        # An unnamed statement takes two round trips.
        self.prepared_poll = await connection.prepare(POLL_SQL)
        # A poll makes up for the notifications that came before there was a listener.
        self.listener.on_notification(POLL_NOW)

    async def _release(self) -> None:
        assert self.pool is not None
        connection = self.connection
        self.connection = None
        # After a cancellation of the unshielded call, nobody would retrieve an error of the pool's own task.
        await asyncio.shield(self.pool.release(connection))

    def _on_notification(self, connection: object, pid: int, channel: str, payload: str) -> None:
        # Any role can notify any channel, but only pg_quorum does so without a process ID.
        if pid == 0:
            self.listener.on_notification(payload)

    def _on_termination(self, connection: object) -> None:
        """End a session whose connection has broken while it was idle.  Otherwise its task fails."""
        if self.task is None and not self.is_closed:
            self._end(None)

    def _terminate(self) -> None:
        """Close the socket at once.  An orderly end would wait for the server."""
        self.is_closed = True
        connection = self.connection
        self.connection = None
        if connection is not None:
            # A pool has already taken back a broken connection.
            with suppress(asyncpg.InterfaceError):
                connection.terminate()

    def _end(self, cause: BaseException | None) -> None:
        self._terminate()
        self.listener.on_close(cause, self.is_sent)


class Pool:
    """Borrows connections from the application's asyncpg.Pool, and opens its own while that is exhausted."""

    def __init__(self, pool: Any) -> None:
        self.pool = pool

    def open_session(self, loop: Loop, listener: SessionListener) -> Session:
        """Return a session for one statement."""
        return Session(listener, self._borrow, self)

    async def _borrow(self) -> Any:
        """Return a connection of the pool, or an overflow connection if the pool stays exhausted."""
        pool = self.pool
        # Only a wait for an exhausted pool gets the short timeout.  It would also end each login on a slow link.
        is_exhausted = pool.get_size() >= pool.get_max_size() and pool.get_idle_size() == 0
        if is_exhausted:
            with suppress(TimeoutError):
                async with asyncio.timeout(POOL_TIMEOUT):
                    return await pool.acquire()
            # If the server is full too, wait for the pool.
            with suppress(OSError, asyncpg.PostgresError):
                return await self._connect_spare()
        return await pool.acquire()

    def spares(self) -> tuple[Source, ...]:
        """Return the pool's spares, or none with a version of asyncpg that hides its settings elsewhere."""
        if not all(hasattr(self.pool, name) for name in POOL_MEMBERS):
            log.warning(
                "with asyncpg %s, the client cannot connect beside the pool", asyncpg.__version__
            )
            return ()
        return tuple(source_per_host(self._open_spare, self._addresses()))

    def _addresses(self) -> list[Address]:
        """Return the addresses in the pool's present settings, or none if only asyncpg knows them."""
        options = self.pool._connect_kwargs
        url = next(iter(self.pool._connect_args), None) or ""
        hosts = options.get("host")
        ports = options.get("port")
        if hosts:
            ports = ports or os.environ.get("PGPORT", "").split(",")
            return pair_addresses(_as_texts(hosts), _as_texts(ports))
        if ports or options.get("service") or not isinstance(url, str):
            return []
        try:
            return _addresses_of(url, url)
        except ValueError:
            return []

    def _check_open(self) -> None:
        if self.pool.is_closing():
            raise asyncpg.InterfaceError("pool is closed")

    def _open_spare(self, loop: Loop, listener: SessionListener, **address: Any) -> Session:
        return Session(
            listener, partial(self._connect_spare, **address), check_usable=self._check_open
        )

    async def _connect_spare(self, host: str | None = None, port: int | None = None) -> Any:
        """Open and return a connection that is set up like those of the pool, but does not count against its size.

        The application's hooks `init` and `setup` run on it, because they may set the role or the prefix.  Raises
        what the login or a hook raises.
        """
        template = self.pool
        if (host, port) in self._addresses():  # set_connect_args() may have replaced them
            template = copy.copy(self.pool)
            options = self.pool._connect_kwargs | {"host": host, "port": port}
            template.set_connect_args(*self.pool._connect_args, **options)
        connection = await template._get_new_connection()
        try:
            if self.pool._setup:
                await self.pool._setup(connection)
        except BaseException:
            connection.terminate()
            raise
        return connection

    async def release(self, connection: Any) -> None:
        """Give a connection back to the pool, or close an overflow connection.  Errors are ignored."""
        is_overflow = not isinstance(connection, asyncpg.pool.PoolConnectionProxy)
        if is_overflow:
            connection.terminate()
            return
        # The pool resets the connection, and drops it if that fails.  Only the timeout can end the reset: it is
        # shielded from cancellation.
        with suppress(Exception):
            await self.pool.release(connection, timeout=POOL_RELEASE_TIMEOUT)


def _as_texts(option: object) -> list[str]:
    """Return the entries of asyncpg's option `host` or `port`, which is one value or several."""
    entries = option if isinstance(option, list | tuple) else [option]
    return [str(entry) for entry in entries]


def _refuse_fork() -> Source:
    raise QuorumError(
        "an asyncpg.Pool does not work after fork(); give the client a list of members"
    )


def _open_member(url: str, loop: Loop, listener: SessionListener, **address: Any) -> Session:
    # A pooler may be in between, so asyncpg must prepare no named statements by itself.
    return Session(listener, partial(asyncpg.connect, url, statement_cache_size=0, **address))


def _addresses_of(member: str, url: str) -> list[Address]:
    """Return the addresses that a member's URL or the environment names.  Raises ValueError if they are malformed."""
    host_list = urlsplit(url).netloc.rpartition("@")[2]
    may_have_host_in_query = "?" in member
    if not host_list and not may_have_host_in_query:
        host_list = os.environ.get("PGHOST", "")

    entries = [urlsplit(f"//{entry}") for entry in host_list.split(",")]
    hosts = [unquote(entry.hostname or "") for entry in entries]
    defaults = pair_addresses(hosts, os.environ.get("PGPORT", "").split(","))
    addresses = []
    for entry, (host, default_port) in zip(entries, defaults, strict=True):
        if host:
            addresses.append((host, entry.port or default_port))
    return addresses


def _member_sources(member: str) -> list[Source]:
    url = to_asyncpg_url(member)
    try:
        addresses = _addresses_of(member, url)
    except ValueError:
        addresses = []  # asyncpg will tell what is wrong
    return source_per_host(partial(_open_member, url), addresses)


def sources_of(database: object) -> Sequence[Source]:
    """Return the sources for the argument `database` of a Quorum.  This does not connect.

    Raises TypeError for an argument of another kind, and ValueError for a malformed connection string.
    """
    if isinstance(database, asyncpg.Pool):
        pool = Pool(database)
        return [Source(pool.open_session, replace_after_fork=_refuse_fork, spares=pool.spares())]
    if isinstance(database, str):
        return _member_sources(database)
    if isinstance(database, Sequence):
        return [source for member in database for source in _member_sources(member)]
    raise TypeError(f"expected members or an asyncpg.Pool, not {type(database).__name__}")
