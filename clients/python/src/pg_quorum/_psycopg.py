"""Implements the interface of _driver.py with psycopg 3, for a list of members or the application's pool."""

import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from typing import Any

import psycopg
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from ._driver import (
    APPLICATION_NAME,
    BAD_MEMBER,
    MAX_LOGIN_TIMEOUT,
    SessionListener,
    Source,
    source_of_service,
    source_per_host,
    to_conninfo,
)
from ._errors import QuorumError
from ._loop import Loop
from ._psycopg_session import Borrow, Connection, Session
from ._servers import Server, pair_servers

# From this version on, a listener of SQLAlchemy's event do_connect gets a copy of the options, and may change it.
SQLALCHEMY_COPIES_OPTIONS = (2, 0, 48)

# The server of the spare that this thread is opening through SQLAlchemy
_spare_address: ContextVar[Mapping[str, Any]] = ContextVar("spare_address")


def _open_member(
    connect: Callable[..., Connection], loop: Loop, listener: SessionListener, **address: object
) -> Session:
    """Return a session with a connection of its own.  `address` is empty, or has the fields of a Server."""
    return Session(loop, listener, lambda: closing(connect(**address)), is_pool=False)


def _setting(options: Mapping[str, Any], name: str) -> str:
    return str(options.get(name) or os.environ.get(f"PG{name.upper()}", ""))


def _servers_of(options: Mapping[str, Any]) -> list[Server]:
    """Return the servers that libpq's options, a service or the environment name, or none if they are malformed."""
    if _setting(options, "service"):
        options = _with_service(options)
    hosts, ports, hostaddrs = (_setting(options, name).split(",") for name in Server._fields)
    return pair_servers(hosts, ports, hostaddrs)


def _with_service(options: Mapping[str, Any]) -> dict[str, str]:
    """Return the options with those of their service, as libpq finds them.  This does not connect."""
    given = {name: options[name] for name in ("service", *Server._fields) if options.get(name)}
    # libpq rejects this mode after it has read the service.  With a password, it reads no file of them.
    conninfo = make_conninfo("", sslmode="none", password="none", **given)
    attempt = psycopg.pq.PGconn.connect_start(conninfo.encode())
    try:
        return {each.keyword.decode(): os.fsdecode(each.val or b"") for each in attempt.info}
    finally:
        attempt.finish()


def _sources_for(open_session: Callable[..., Session], options: Mapping[str, Any]) -> list[Source]:
    """Return the sources for the servers of libpq's options."""
    if _setting(options, "service"):
        return [source_of_service(open_session, partial(_servers_of, options))]
    return source_per_host(open_session, _servers_of(options))


def _member_sources(member: str) -> list[Source]:
    """Return a source for each host of a member.  An empty text stands for libpq's environment variables."""
    conninfo = to_conninfo(member) if member else ""
    try:
        options = conninfo_to_dict(conninfo)
    except psycopg.ProgrammingError:
        # The message of libpq can quote the password.
        raise ValueError(f"{BAD_MEMBER}, with options that libpq knows") from None

    default_name = options.get("fallback_application_name", APPLICATION_NAME)
    connect = partial(
        psycopg.connect,
        conninfo,
        connect_timeout=MAX_LOGIN_TIMEOUT,
        fallback_application_name=default_name,
    )
    return _sources_for(partial(_open_member, connect), options)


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
        if options is None:
            return Source(partial(_open_member, connect))
        return source_of_service(partial(_open_member, connect), partial(_servers_of, options))

    options = None
    # A callable can block, and can name other hosts each time.
    if not callable(pool.conninfo) and not callable(pool.kwargs):
        with suppress(psycopg.ProgrammingError):  # the login will tell what is wrong
            options = conninfo_to_dict(pool.conninfo or "") | (pool.kwargs or {})
    spares = [Source(open_spare)] if options is None else _sources_for(open_spare, options)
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
    """Return the spares of an Engine.  If there can be several, this adds a listener that chooses among them."""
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
    spares = _sources_for(open_spare, options)
    release = re.fullmatch(r"(\d+)\.(\d+)\.(\d+)", sqlalchemy.__version__)
    version = () if release is None else tuple(map(int, release.groups()))
    has_choice = len(spares) > 1 or spares[0].look_up is not None
    if not has_choice or version < SQLALCHEMY_COPIES_OPTIONS:
        return [Source(open_spare)]
    if not sqlalchemy.event.contains(engine, "do_connect", _choose_spare_host):
        sqlalchemy.event.listen(engine, "do_connect", _choose_spare_host)
    return spares


def _choose_spare_host(
    dialect: object, record: object, arguments: object, options: dict[str, Any]
) -> None:
    """Narrow the options of a spare's login to its server, unless the application has replaced the hosts of the URL."""
    address = _spare_address.get(None)
    if not address:
        return
    server = Server(**address)
    named = _servers_of(options)
    if server in named or server._replace(hostaddr="") in named:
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
