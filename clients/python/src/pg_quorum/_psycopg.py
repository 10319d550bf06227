"""Implements the interface of _driver.py with psycopg 3, for a list of members or the application's pool."""

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict

from ._driver import (
    APPLICATION_NAME,
    BAD_MEMBER,
    MAX_LOGIN_TIMEOUT,
    Address,
    SessionListener,
    Source,
    pair_addresses,
    source_per_host,
    to_conninfo,
)
from ._errors import QuorumError
from ._loop import Loop
from ._psycopg_session import Borrow, Connection, Session

# From this version on, a listener of SQLAlchemy's event do_connect gets a copy of the options, and may change it.
SQLALCHEMY_COPIES_OPTIONS = (2, 0, 48)

# The host and port of the spare that this thread is opening through SQLAlchemy
_spare_address: ContextVar[Mapping[str, Any]] = ContextVar("spare_address")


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
    borrow: Borrow,
    replace_after_fork: Callable[[], Source],
    spares: Sequence[Source] = (),
    exhaustion: tuple[type[Exception], ...] = (),
) -> Source:
    """Return the source for a pool.  `exhaustion` has the errors with which the pool gives up waiting.

    A child process needs a replacement: the pool's connections are still those of the parent, and its threads are gone.
    """
    open_session = partial(Session, borrow=borrow, is_pool=True, exhaustion=exhaustion)
    return Source(open_session, replace_after_fork=replace_after_fork, spares=tuple(spares))


def _psycopg_pool_source(pool: Any) -> Source:
    """Return the source for a ConnectionPool of psycopg_pool.  A child process connects with the pool's settings."""
    from psycopg_pool import PoolClosed, PoolTimeout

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

    def replace_after_fork() -> Source:
        return Source(partial(_open_member, connect))

    addresses = []
    # A callable can block, and can name other hosts each time.
    if not callable(pool.conninfo) and not callable(pool.kwargs):
        with suppress(psycopg.ProgrammingError):  # the login will tell what is wrong
            addresses = _addresses_of(conninfo_to_dict(pool.conninfo or "") | (pool.kwargs or {}))
    spares = source_per_host(open_spare, addresses)
    return _pool_source(pool.connection, replace_after_fork, spares, (PoolTimeout,))


def _wrapped_pool_source(pool: Any) -> Source:
    """Return the source for an application's wrapper of a pool.  It hides the settings, and only lends connections."""

    def refuse_fork() -> Source:
        raise QuorumError("this pool does not work after fork(); give the client a list of members")

    return _pool_source(pool.connection, refuse_fork)


def _sqlalchemy_source(engine: Any, get_pool: Callable[[], Any]) -> Source:
    """Return the source for an Engine of SQLAlchemy.  Raises TypeError if it has another driver than psycopg 3.

    `get_pool` returns the pool to borrow from: the Engine's present one, or a new one in a child process.
    """
    from sqlalchemy import exc

    if engine.driver != "psycopg":
        raise TypeError(
            "the engine must use psycopg 3, with a URL that begins with postgresql+psycopg://"
        )

    @contextmanager
    def borrow() -> Iterator[Connection]:
        with closing(get_pool().connect()) as borrowed:
            try:
                yield borrowed.driver_connection
            finally:
                if borrowed.driver_connection.closed:
                    borrowed.invalidate()

    def replace_after_fork() -> Source:
        return _sqlalchemy_source(engine, cache(engine.pool.recreate))

    return _pool_source(borrow, replace_after_fork, _sqlalchemy_spares(engine), (exc.TimeoutError,))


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
    # pyproject.toml names the versions of psycopg_pool that have `_configure`.
    if hasattr(database, "connection_class") and hasattr(database, "_configure"):
        return [_psycopg_pool_source(database)]
    return [_wrapped_pool_source(database)]
