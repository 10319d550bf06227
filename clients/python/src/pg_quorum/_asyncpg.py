"""Implements the interface of _driver.py with asyncpg, for a list of members or the application's pool.

All of this runs in the application's event loop.
"""

import asyncio
import copy
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any

import asyncpg

from . import _log as log
from ._asyncpg_session import Session, abort_task
from ._conninfo import servers_of, service_of, to_asyncpg_url
from ._driver import (
    MAX_LOGIN_TIMEOUT,
    SessionListener,
    Source,
    source_of_service,
    source_per_host,
)
from ._errors import QuorumError
from ._loop import Loop
from ._servers import Server, pair_servers

POOL_RELEASE_TIMEOUT = 5  # seconds

# From version 0.29 on, a connection without a cache of statements parses an unnamed one with each execution.
# Before, a pooler could let it execute the unnamed statement of another client.
REPARSES = [int(number) for number in re.findall(r"\d+", asyncpg.__version__)[:2]] >= [0, 29]

# asyncpg has no public way to the login and the hooks of a pool.  pyproject.toml names the versions that have these.
POOL_MEMBERS = (
    "_connect_args",
    "_connect_kwargs",
    "_get_new_connection",
    "_loop",
    "_setup",
    "_closing",
    "_closed",
)


class PinnedLoop:
    """An event loop that dials one address for a host name.

    asyncpg has no option hostaddr.  With the address in place of the name, it would look for that in the server's
    certificate and in the password file.
    """

    def __init__(self, server: Server) -> None:
        self.loop = asyncio.get_running_loop()
        self.server = server

    def __getattr__(self, name: str) -> Any:
        return getattr(self.loop, name)

    async def create_connection(
        self, protocol_factory: Any, host: str, port: int, **options: Any
    ) -> Any:
        if options.get("ssl"):
            options.setdefault("server_hostname", host)
        address = self.server.hostaddr if host == self.server.host else host
        return await self.loop.create_connection(protocol_factory, address, port, **options)


class Pool:
    """Borrows connections from the application's asyncpg.Pool, and opens its spares."""

    def __init__(self, pool: Any) -> None:
        self.pool = pool
        self.tasks: set[asyncio.Task[None]] = set()  # the loop has only weak references to them

    def open_session(self, loop: Loop, listener: SessionListener) -> Session:
        """Return a session for one statement."""
        return Session(listener, self._borrow, release=self.release)

    async def _borrow(self) -> Any:
        """Return a connection of the pool.

        If this is cancelled, the pool's login or hook goes on for a while.  Otherwise, on a slow link, the pool would
        lose a connection with each attempt, and never gain one.
        """
        pool = self.pool

        async def acquire() -> Any:
            return await pool.acquire()

        acquisition = asyncio.create_task(acquire(), name="pg_quorum")
        try:
            return await asyncio.shield(acquisition)
        except asyncio.CancelledError:
            acquisition.add_done_callback(self._give_back)
            is_exhausted = pool.get_size() >= pool.get_max_size() and pool.get_idle_size() == 0
            delay = 0 if is_exhausted else MAX_LOGIN_TIMEOUT
            acquisition.get_loop().call_later(delay, abort_task, acquisition)
            raise

    def _give_back(self, acquisition: asyncio.Task[Any]) -> None:
        """Release a connection that has arrived late, if one has."""
        if not acquisition.cancelled() and acquisition.exception() is None:
            task = asyncio.create_task(self.release(acquisition.result()), name="pg_quorum")
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

    def spares(self) -> tuple[Source, ...]:
        """Return the pool's spares, or none with a version of asyncpg that hides its settings elsewhere."""
        if not all(hasattr(self.pool, name) for name in POOL_MEMBERS):
            log.warning(
                "with asyncpg %s, the client cannot connect beside the pool", asyncpg.__version__
            )
            return ()
        if self._service():
            return (source_of_service(self._open_spare, self._servers),)
        return tuple(source_per_host(self._open_spare, self._servers()))

    def _url(self) -> str:
        url = next(iter(self.pool._connect_args), None)
        return url if isinstance(url, str) else ""

    def _service(self) -> str | None:
        return self.pool._connect_kwargs.get("service") or service_of(self._url())

    def _servers(self) -> list[Server]:
        """Return the servers in the pool's present settings, or none if only asyncpg knows them."""
        options = self.pool._connect_kwargs
        hosts = options.get("host")
        ports = options.get("port")
        if hosts:
            ports = ports or os.environ.get("PGPORT", "").split(",")
            return pair_servers(_as_texts(hosts), _as_texts(ports), [""])
        if ports:
            return []
        return servers_of(self._url(), self._service(), options.get("servicefile"))

    def _check_open(self) -> None:
        if self.pool._closing or self.pool._closed:  # version 0.27 lacks is_closing()
            raise asyncpg.InterfaceError("pool is closed")

    def _open_spare(self, loop: Loop, listener: SessionListener, **address: Any) -> Session:
        return Session(
            listener, partial(self._connect_spare, **address), check_usable=self._check_open
        )

    async def _connect_spare(self, host: str = "", port: int = 0, hostaddr: str = "") -> Any:
        """Open and return a connection that is set up like those of the pool, but does not count against its size.

        The application's hooks `init` and `setup` run on it, because they may set the role or the prefix.  Raises
        what the login or a hook raises.
        """
        template = self.pool
        if Server(host, port) in self._servers():  # set_connect_args() may have replaced them
            template = copy.copy(self.pool)
            options = self.pool._connect_kwargs | {"host": host, "port": port}
            template.set_connect_args(*self.pool._connect_args, **options)
            # A function `connect` of the application may need the real loop.
            if hostaddr and getattr(self.pool, "_connect", asyncpg.connect) is asyncpg.connect:
                template._loop = PinnedLoop(Server(host, port, hostaddr))
        connection = await template._get_new_connection()
        try:
            if self.pool._setup:
                await self.pool._setup(connection)
        except BaseException:
            connection.terminate()
            raise
        return connection

    async def release(self, connection: Any) -> None:
        """Give a connection back to the pool.  Errors are ignored."""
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
    options: dict[str, Any] = {}
    if address:
        server = Server(**address)
        options = {"host": server.host, "port": server.port}
        if server.hostaddr:
            options["loop"] = PinnedLoop(server)
    # A pooler may be in between, so asyncpg must prepare no named statements by itself.
    connect = partial(asyncpg.connect, url, statement_cache_size=0, **options)
    return Session(listener, connect, reparses=REPARSES)


def _member_sources(member: str) -> list[Source]:
    url = to_asyncpg_url(member)
    open_session = partial(_open_member, url)
    service = service_of(url)
    if service:
        return [source_of_service(open_session, partial(servers_of, url, service))]
    return source_per_host(open_session, servers_of(url, None))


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
