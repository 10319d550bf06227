"""Connections through asyncpg.  One that is idle has no task, so it outlasts the cancellation of all tasks."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

import asyncpg

from ._conninfo import url_of
from ._driver import POOL_WAIT, Receiver, Source, addresses, each_host
from ._errors import QuorumError
from ._loop import Loop
from ._statement import POLL, Row, Statement
from ._wire import CHANNEL, POLL_NOW


class Session:
    def __init__(
        self, receiver: Receiver, connect: Callable[[], Awaitable[Any]], pool: Any = None
    ) -> None:
        self.receiver, self.pool = receiver, pool
        self.connection: Any = None
        self.prepared: Any = None
        self.task: asyncio.Task[Any] | None = None
        self.is_closed = self.is_sent = False
        self.step(self.open(connect), receiver.opened)

    def step(self, work: Coroutine[Any, Any, Any], report: Callable[[Any], None]) -> None:
        def done(task: asyncio.Task[Any]) -> None:
            self.task = None
            cause = None if task.cancelled() else task.exception()
            if task.cancelled() and not self.is_closed:
                # Probably asyncio.run() is ending, and would destroy the task of an immediate new attempt.
                self.drop()
                task.get_loop().call_later(0.25, self.end, None)
            elif cause or self.is_closed:
                self.end(cause)
            else:
                self.is_sent = False
                report(task.result())

        self.task = asyncio.create_task(work, name="pg_quorum")
        self.task.add_done_callback(done)

    async def open(self, connect: Callable[[], Awaitable[Any]]) -> int:
        self.connection = await connect()
        if not self.pool:
            self.connection.add_termination_listener(self.terminated)
        return int(self.connection.get_server_pid())

    def send(self, statement: Statement) -> None:
        self.step(self.execute(statement), self.receiver.answered)

    async def execute(self, statement: Statement) -> Row:
        connection = self.connection
        self.is_sent = not connection.is_closed()
        if statement.falls_back:
            steps, _, last = statement.script().rpartition(
                ";"
            )  # asyncpg gives only the rows of a single statement
            await connection.execute(f"BEGIN; {steps}")
            [columns] = await connection.fetch(last)
            await connection.execute("COMMIT")
        elif self.prepared:
            [columns] = await self.prepared.fetch(statement.request, statement.prefix)
        else:
            [columns] = await connection.fetch(POLL, statement.request, statement.prefix)
        row = statement.check(Row(*columns))
        if self.pool:
            await self.give_back()
        elif not self.prepared and '"subscribed"' in row.answer:
            # No pooler is in between, so the session can have state.  Without a name, a statement takes two trips.
            await connection.add_listener(CHANNEL, self.notified)
            await connection.execute(
                f"UNLISTEN {CHANNEL}"
            )  # they come anyway, and any NOTIFY wakes all listeners
            self.prepared = await connection.prepare(POLL)
            self.receiver.notified(POLL_NOW)
        return row

    async def give_back(self) -> None:
        connection, self.connection = self.connection, None
        await asyncio.shield(self.pool.release(connection))  # or nobody would take its error

    def notified(self, connection: object, pid: int, channel: str, payload: str) -> None:
        # Any role can notify any channel, but only pg_quorum does so without a pid.
        if pid == 0:
            self.receiver.notified(payload)

    def terminated(self, connection: object) -> None:
        if not self.task and not self.is_closed:
            self.end(None)

    def close(self) -> None:
        if self.is_closed:
            return
        self.is_closed = True
        if self.task:
            self.task.cancel()
        elif self.pool and self.connection:
            self.step(self.give_back(), self.end)
        else:
            self.end(None)

    def drop(self) -> None:
        self.is_closed = True
        connection, self.connection = self.connection, None
        # An orderly end would wait for the server.  A pool has already taken back a broken connection.
        if connection:
            with suppress(asyncpg.InterfaceError):
                connection.terminate()

    def end(self, cause: BaseException | None) -> None:
        self.drop()
        self.receiver.ended(cause, self.is_sent)

    def fileno(self) -> int | None:
        with suppress(AttributeError):  # asyncpg has no public way to its socket
            return int(self.connection._transport.get_extra_info("socket").fileno())
        return None


def open_member(url: str, loop: Loop, receiver: Receiver, **address: Any) -> Session:
    return Session(receiver, partial(asyncpg.connect, url, statement_cache_size=0, **address))


class Pool:
    def __init__(self, pool: Any) -> None:
        self.pool = pool

    def open(self, loop: Loop, receiver: Receiver) -> Session:
        return Session(receiver, self.acquire, self)

    async def acquire(self) -> Any:
        pool = self.pool
        # A short timeout would also end each login that the pool makes on a slow link.
        if pool.get_size() >= pool.get_max_size() and not pool.get_idle_size():
            with suppress(TimeoutError):
                async with asyncio.timeout(POOL_WAIT):
                    return await pool.acquire()
            with suppress(OSError, asyncpg.PostgresError):
                return await self.open_spare()
        return await pool.acquire()

    async def open_spare(self) -> Any:
        """The settings of a pool have no public names."""
        connection = await self.pool._get_new_connection()
        try:
            if self.pool._setup:
                await self.pool._setup(connection)
        except BaseException:
            connection.terminate()
            raise
        return connection

    async def release(self, connection: Any) -> None:
        if not isinstance(connection, asyncpg.pool.PoolConnectionProxy):
            connection.terminate()
            return
        # The pool shields the reset of the connection from cancellation, and drops it if that fails.
        with suppress(Exception):
            await self.pool.release(connection, timeout=5)


def refuse_fork() -> Source:
    raise QuorumError(
        "an asyncpg.Pool does not work after fork(); give the client a list of members"
    )


def members(text: str) -> list[Source]:
    url, found = url_of(text), []
    with suppress(ValueError):
        parts = urlsplit(url)
        names = parts.netloc.rpartition("@")[2] or (
            "" if "?" in text else os.environ.get("PGHOST", "")
        )
        hosts = [urlsplit(f"//{name}") for name in names.split(",")]
        defaults = addresses(
            [unquote(host.hostname or "") for host in hosts],
            os.environ.get("PGPORT", "").split(","),
        )
        found = [
            (name, host.port or port)
            for host, (name, port) in zip(hosts, defaults, strict=True)
            if name
        ]
    return each_host(partial(open_member, url), found)


def sources(database: object) -> Sequence[Source]:
    if isinstance(database, asyncpg.Pool):
        return [Source(Pool(database).open, substitute=refuse_fork)]
    if isinstance(database, Sequence):
        return [
            member
            for text in ([database] if isinstance(database, str) else database)
            for member in members(text)
        ]
    raise TypeError(f"expected members or an asyncpg.Pool, not {type(database).__name__}")
