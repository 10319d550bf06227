"""A session of _driver.py with asyncpg.  All of this runs in the application's event loop."""

import asyncio
import configparser
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

import asyncpg

from ._driver import SessionListener
from ._errors import INSUFFICIENT_PRIVILEGE, explain_denial, sqlstate_of
from ._loop import Callback
from ._statement import MISSING_GRANTS_SQL, POLL_SQL, UNPREFIXED_POLL_SQL, Row, Statement
from ._wire import NOTIFICATION_CHANNEL, POLL_NOW

# The row of a statement, or the error with which the server has rejected it
Outcome = Row | Exception

# Durations, in seconds
DELAY_AFTER_CANCELLATION = 0.25

BAD_SERVICE_FILE = (
    "asyncpg cannot read the service file: it needs each % doubled, each service and option only once,"
    " and = in each line of a service; a password file has none of these limits"
)


def abort_task(task: asyncio.Task[Any]) -> None:
    """Cancel a task twice.  If a hook of a pool is cancelled, asyncpg waits for the server to end the connection."""
    if task.cancel():
        task.get_loop().call_later(DELAY_AFTER_CANCELLATION, task.cancel)


class Session:
    """A connection of asyncpg.  `connect` opens it, or borrows it if `release` is given.

    `check_usable` raises if the session must not log in or send.  With `reparses`, the connection sends the text of
    an unnamed statement again with each execution.

    The login, each statement and the release are a task each.  An idle session has none, so it survives if the
    application cancels all tasks.
    """

    def __init__(
        self,
        listener: SessionListener,
        connect: Callable[[], Awaitable[Any]],
        *,
        release: Callable[[Any], Awaitable[None]] | None = None,
        check_usable: Callback = lambda: None,
        reparses: bool = False,
    ) -> None:
        self.listener = listener
        self.release = release
        self.check_usable = check_usable
        self.reparses = reparses
        self.connection: Any = None
        self.prepared: dict[str, Any] = {}  # statements by their text
        self.is_direct = False  # it is known that no pooler is in between
        self.task: asyncio.Task[Any] | None = None
        self.is_closed = False
        self.is_sent = False  # a statement is in flight
        self._start_task(self._log_in(connect), listener.on_open)

    def send(self, statement: Statement) -> None:
        self._start_task(self._execute(statement), self._on_outcome)

    def close(self) -> None:
        if self.is_closed:
            return
        self.is_closed = True
        if self.task is None:
            self._end_idle()
        else:
            abort_task(self.task)

    def fileno(self) -> int | None:
        try:
            # asyncpg has no public way to its socket.  pyproject.toml names the versions that have this one.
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
        elif task.exception() is not None:
            self._end(task.exception())
        elif self.is_closed:
            self._end_idle()
        else:
            self.is_sent = False
            on_result(task.result())

    def _on_outcome(self, outcome: Outcome) -> None:
        # The pool resets a connection that comes back.  That takes a round trip, for which the row does not wait.
        if self.release is not None:
            self.close()
        if isinstance(outcome, Row):
            self.listener.on_row(outcome)
        else:
            self.listener.on_rejection(outcome)

    def _end_idle(self) -> None:
        """End a closed session whose connection runs no statement, so that a pool can have it back."""
        if self.release is None or self.connection is None:
            self._end(None)
        else:
            self._start_task(self._release(self.release), self._end)

    async def _log_in(self, connect: Callable[[], Awaitable[Any]]) -> int:
        self.check_usable()
        with suppress(configparser.Error):  # its text quotes the file, which can have passwords
            self.connection = await connect()
        if self.connection is None:
            raise ValueError(BAD_SERVICE_FILE)
        if self.release is None:
            self.connection.add_termination_listener(self._on_termination)
        return int(self.connection.get_server_pid())

    async def _execute(self, statement: Statement) -> Outcome:
        """Run a statement.  Raises an error that leaves the connection unfit."""
        self.check_usable()
        connection = self.connection
        try:
            columns = await self._poll(connection, statement)
        except asyncpg.PostgresError as error:
            if getattr(error, "severity_en", None) != "ERROR":
                raise
            rejection: Exception = error
            if sqlstate_of(error) == INSUFFICIENT_PRIVILEGE:
                with suppress(asyncpg.PostgresError):
                    [grants] = await self._query(connection, MISSING_GRANTS_SQL)
                    rejection = explain_denial(error, grants)
            return rejection
        row = statement.to_row(columns)

        if self.release is None and not self.is_direct and '"subscribed"' in row.response:
            await self._set_up_direct(connection)
        return row

    async def _poll(self, connection: Any, statement: Statement) -> Sequence[str]:
        """Return the result of POLL_SQL as _query() does.  That takes one statement, unless the prefixes differ."""
        if statement.prefix == "" and not self.is_direct:
            columns = await self._query(connection, UNPREFIXED_POLL_SQL, statement.request)
            if columns:
                return columns
        return await self._query(connection, POLL_SQL, statement.request, statement.prefix)

    async def _query(self, connection: Any, sql: str, *parameters: str | None) -> Sequence[str]:
        """Return the columns of a query's row, which are none without a row."""
        if self.reparses and sql not in self.prepared:
            # fetch() would ask for the statement's types each time, in a round trip of its own.
            self.prepared[sql] = await connection.prepare(sql, name="")
        self.is_sent = not connection.is_closed()
        if sql in self.prepared:
            rows = await self.prepared[sql].fetch(*parameters)
        else:
            rows = await connection.fetch(sql, *parameters)
        return [column for row in rows for column in row]

    async def _set_up_direct(self, connection: Any) -> None:
        """Take notifications, and prepare the poll.  That is state of the session, which a pooler would lose.

        The server subscribes a connection only if no pooler is in between.
        """
        # add_listener() runs LISTEN.  The notifications come without that, and with it, every NOTIFY in the
        # database would wake this backend.
        await connection.add_listener(NOTIFICATION_CHANNEL, self._on_notification)
        await connection.execute(f"UNLISTEN {NOTIFICATION_CHANNEL}")
        self.prepared[POLL_SQL] = await connection.prepare(POLL_SQL)
        self.is_direct = True
        # A poll makes up for the notifications that came before there was a listener.
        self.listener.on_notification(POLL_NOW)

    async def _release(self, release: Callable[[Any], Awaitable[None]]) -> None:
        connection = self.connection
        self.connection = None
        # After a cancellation of the unshielded call, nobody would retrieve an error of the pool's own task.
        await asyncio.shield(release(connection))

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
