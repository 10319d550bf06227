"""Inserts rows in fenced transactions, through every kind of connection that fence() takes or must refuse.

t/clients/library_fences.pl runs it with the argument `threads` or `asyncio`.  This program judges nothing: it prints
a line for each case, and the test looks whether the row was committed.  The section "Fences" of ../README.md
describes the output, and the values of `use` and `fate`.
"""

import asyncio
import itertools
import json
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import AsyncExitStack, ExitStack, closing, suppress
from datetime import timedelta
from functools import cache, partial
from types import SimpleNamespace
from typing import Any

import asyncpg
import psycopg
import psycopg2
import psycopg_pool
import sqlalchemy
from django.conf import settings
from django.db import connections, transaction
from pg_quorum import LockLost, Quorum, aio, reason_of
from psycopg import rows
from psycopg2.extras import RealDictCursor
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import (
    AsyncEngine,
    async_scoped_session,
    async_sessionmaker,
    create_async_engine,
)

HOUR = timedelta(hours=1)
DJANGO_OPTIONS = {
    "default": {},
    "binding": {"server_side_binding": True, "prepare_threshold": 0},
    "pool": {"pool": True},
}
settings.configure(
    DATABASES={
        alias: {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "OPTIONS": options}
        for alias, options in DJANGO_OPTIONS.items()
    }
)
admin = psycopg.connect(autocommit=True)
row_numbers = itertools.count(1)
ROW_FACTORIES = [
    rows.tuple_row,
    rows.dict_row,
    rows.namedtuple_row,
    rows.scalar_row,
    rows.class_row(object),
]
EXECUTION_OPTIONS = [
    (),
    (("stream_results", True),),
    (("yield_per", 1),),
    (("no_parameters", True),),
    (("isolation_level", "SERIALIZABLE"),),
]
AUTOCOMMIT = (("isolation_level", "AUTOCOMMIT"),)
NO_SERVER_CURSOR = {"stream_results": False, "yield_per": None}
BOTH = [False, True]


@cache
def engine_of(driver: str) -> sqlalchemy.Engine:
    return sqlalchemy.create_engine(f"postgresql+{driver}://")


@cache
def async_engine_of(driver: str) -> AsyncEngine:
    return create_async_engine(f"postgresql+{driver}://", poolclass=sqlalchemy.NullPool)


def pairwise(begin: Callable, **choices: Iterable) -> Iterator[partial]:
    """Yield the function with so many combinations of its arguments that any two of their values occur together."""
    # For each combination, the pairs of values in it that no yielded one has had
    uncovered = {}
    for combination in itertools.product(*choices.values()):
        pairs = set(itertools.combinations(enumerate(combination), 2))
        uncovered[combination] = pairs or {combination}  # a single argument has no pairs
    while any(uncovered.values()):
        best = max(uncovered, key=lambda combination: len(uncovered[combination]))
        covered = uncovered[best]
        uncovered = {combination: pairs - covered for combination, pairs in uncovered.items()}
        yield partial(begin, **dict(zip(choices, best, strict=True)))


def cursor_of(connection: Any, kind: str) -> Any:
    arguments = {"cursor": {}, "binary": {"binary": True}, "server": {"name": "named"}}
    return connection.cursor(**arguments[kind])


# Each function with_* begins a transaction that the end of the stack commits.  It returns the argument for fence(),
# and a function that executes SQL in the transaction.  `target` says which object that argument is, and `depth` how
# many blocks of transactions are nested.
Transaction = tuple[Any, Callable[[str], Any]]


def with_psycopg(
    stack: ExitStack,
    target: str = "connection",
    pool: bool = False,
    pipeline: bool = False,
    depth: int = 0,
    **options: Any,
) -> Transaction:
    enter = stack.enter_context
    if pool:
        connection_pool = enter(psycopg_pool.NullConnectionPool(kwargs=options, timeout=600))
        connection = enter(connection_pool.connection())
    else:
        connection = enter(psycopg.connect(**options))

    if target == "pool":
        given = connection_pool
    elif target == "connection":
        given = connection
    else:
        given = enter(cursor_of(connection, target))

    if pipeline:
        enter(connection.pipeline())
    for _ in range(depth):
        enter(connection.transaction())
    return given, connection.execute


def with_psycopg2(
    stack: ExitStack, target: str = "connection", autocommit: bool = False, **options: Any
) -> Transaction:
    connection = stack.enter_context(closing(psycopg2.connect("", **options)))
    connection.autocommit = autocommit
    if not autocommit:
        stack.enter_context(connection)
    given = connection if target == "connection" else cursor_of(connection, target)
    return given, connection.cursor().execute


def with_django(
    stack: ExitStack, alias: str = "default", target: str = "cursor", depth: int = 1
) -> Transaction:
    connection = connections[alias]
    for _ in range(depth):
        stack.enter_context(transaction.atomic(alias))
    if target == "connection":
        given = connection
    else:
        open_cursor = getattr(connection, target)
        given = stack.enter_context(open_cursor())
    return given, connection.cursor().execute


def with_sqlalchemy(
    stack: ExitStack,
    driver: str = "psycopg",
    target: str = "connection",
    options: tuple = (),
    nested: bool = False,
) -> Transaction:
    engine = engine_of(driver).execution_options(**dict(options))
    binds = {sqlalchemy.table("other"): engine_of("psycopg2")} if target == "two binds" else None
    scoped = orm.scoped_session(orm.sessionmaker(engine, binds=binds))
    is_session = target not in ("connection", "raw")
    if is_session:
        connection_or_session = stack.enter_context(scoped())
    else:
        connection_or_session = stack.enter_context(engine.connect())
    stack.enter_context(connection_or_session.begin())
    if nested:
        stack.enter_context(connection_or_session.begin_nested())
    given = {"scoped": scoped, "engine": engine, "raw": connection_or_session.connection}.get(
        target, connection_or_session
    )

    def execute(sql):
        connection = connection_or_session.connection() if is_session else connection_or_session
        connection.exec_driver_sql(sql, execution_options=NO_SERVER_CURSOR)

    return given, execute


class RoutingSession(orm.Session):
    """A Session with a connection for each driver."""

    def get_bind(self, driver="psycopg", **_):
        return engine_of(driver)


def with_routing(stack: ExitStack, second: str) -> Transaction:
    """`second` says how the session uses another connection than that of the fence."""
    session = stack.enter_context(RoutingSession())
    other = partial(session.connection, {"driver": "psycopg2"})

    def use_both_connections():
        session.connection()
        other()

    if second == "next transaction":
        stack.callback(use_both_connections)  # after the commit
    stack.enter_context(session.begin())
    if second == "reads":
        other().exec_driver_sql("SELECT quorum.get('unfenced')")
    if second == "writes before":
        other().exec_driver_sql("CREATE TEMPORARY TABLE written () ON COMMIT DROP")
    if second == "writes keys":
        other().exec_driver_sql("SELECT quorum.put('unfenced', '')")
    given = [session, other()] if second == "is fenced" else session
    writer = other if second in ("writes", "is fenced") else session.connection
    return given, lambda sql: writer().exec_driver_sql(sql)


def with_later(stack: ExitStack, sql: str) -> Transaction:
    """Execute this SQL between the fence and COMMIT."""
    connection, execute = with_psycopg(stack)

    def before_commit(error_class, *_):
        if error_class is None:
            execute(sql)

    stack.push(before_commit)
    return connection, execute


def with_wrapper(stack: ExitStack, **options: Any) -> Transaction:
    """Give fence() an application's own object, which has only execute()."""
    _, execute = with_psycopg(stack, **options)
    return SimpleNamespace(execute=execute), execute


async def with_async_psycopg(
    stack: AsyncExitStack,
    target: str = "connection",
    pool: bool = False,
    pipeline: bool = False,
    depth: int = 0,
    **options: Any,
) -> Transaction:
    enter = stack.enter_async_context
    if pool:
        connection_pool = await enter(
            psycopg_pool.AsyncNullConnectionPool(kwargs=options, timeout=600, open=False)
        )
        connection = await enter(connection_pool.connection())
    else:
        connection = await enter(await psycopg.AsyncConnection.connect(**options))

    if target == "pool":
        given = connection_pool
    elif target == "connection":
        given = connection
    else:
        given = await enter(cursor_of(connection, target))

    if pipeline:
        await enter(connection.pipeline())
    for _ in range(depth):
        await enter(connection.transaction())
    return given, connection.execute


async def with_asyncpg(
    stack: AsyncExitStack,
    target: str = "connection",
    depth: int = 1,
    isolation: str | None = None,
    codec: bool = False,
    **options: Any,
) -> Transaction:
    if target == "connection":
        connection = await asyncpg.connect(**options)
        stack.callback(connection.terminate)
    else:
        pool = await asyncpg.create_pool(min_size=0, **options)
        stack.callback(pool.terminate)
        connection = await pool.acquire()
    if codec:
        await connection.set_type_codec("bytea", schema="pg_catalog", encoder=str, decoder=str)
    for _ in range(depth):
        await stack.enter_async_context(connection.transaction(isolation=isolation))
    given = pool if target == "pool" else connection
    return given, connection.execute


async def with_async_sqlalchemy(
    stack: AsyncExitStack,
    driver: str,
    target: str = "connection",
    options: tuple = (),
    nested: bool = False,
) -> Transaction:
    engine = async_engine_of(driver).execution_options(**dict(options))
    scoped = async_scoped_session(async_sessionmaker(engine), asyncio.current_task)
    if target == "connection":
        connection_or_session = await stack.enter_async_context(engine.connect())
    else:
        connection_or_session = await stack.enter_async_context(scoped())
    await stack.enter_async_context(connection_or_session.begin())
    if nested:
        await stack.enter_async_context(connection_or_session.begin_nested())
    given = {"scoped": scoped, "engine": engine}.get(target, connection_or_session)
    return given, lambda sql: connection_or_session.execute(sqlalchemy.text(sql))


PSYCOPG_TARGETS = ["connection", "cursor", "binary", "server"]
PSYCOPG_CHOICES = {
    "target": PSYCOPG_TARGETS,
    "pool": BOTH,
    "pipeline": BOTH,
    "prepare_threshold": [5, 0, None],
    "depth": [0, 1, 2],
}
SQLALCHEMY_TARGETS = ["connection", "session", "scoped"]

# The transactions that each client must fence, and those that it must refuse
THREADS = [
    *pairwise(
        with_psycopg,
        **PSYCOPG_CHOICES,
        cursor_factory=[psycopg.Cursor, psycopg.ClientCursor, psycopg.RawCursor],
    ),
    *pairwise(with_psycopg, row_factory=ROW_FACTORIES, pipeline=BOTH, autocommit=[True], depth=[1]),
    partial(with_psycopg, client_encoding="LATIN1", options="-c backslash_quote=off"),
    *pairwise(
        with_psycopg2, target=["connection", "cursor", "server"], cursor_factory=[RealDictCursor]
    ),
    *pairwise(
        with_django,
        alias=DJANGO_OPTIONS,
        target=["connection", "cursor", "chunked_cursor"],
        depth=[1, 2],
    ),
    *pairwise(
        with_sqlalchemy,
        driver=["psycopg", "psycopg2"],
        target=[*SQLALCHEMY_TARGETS, "raw"],
        options=EXECUTION_OPTIONS,
    ),
    *pairwise(with_sqlalchemy, target=SQLALCHEMY_TARGETS, nested=[True]),
    partial(with_sqlalchemy, target="two binds"),
    *pairwise(with_routing, second=["next transaction", "reads", "is fenced"]),
    *pairwise(
        with_later, sql=["SAVEPOINT a; ROLLBACK TO a", "RESET ALL", "SET TRANSACTION READ ONLY"]
    ),
    partial(with_wrapper),
]
THREADS_UNFIT = [
    *pairwise(with_psycopg, autocommit=[True], pipeline=BOTH, target=PSYCOPG_TARGETS),
    partial(with_psycopg, target="pool", pool=True),
    partial(with_psycopg2, autocommit=True),
    partial(with_django, depth=0),
    *pairwise(with_sqlalchemy, options=[AUTOCOMMIT], target=SQLALCHEMY_TARGETS),
    *pairwise(with_sqlalchemy, target=["engine"]),
    *pairwise(with_routing, second=["writes before", "writes", "writes keys"]),
    partial(with_wrapper, autocommit=True),
]
ASYNC_CURSORS = [psycopg.AsyncCursor, psycopg.AsyncClientCursor, psycopg.AsyncRawCursor]
ASYNCIO = [
    *pairwise(
        with_asyncpg,
        target=["connection", "lent"],
        depth=[1, 2],
        isolation=[None, "serializable"],
        codec=BOTH,
        statement_cache_size=[100, 0],
    ),
    *pairwise(with_async_psycopg, **PSYCOPG_CHOICES, cursor_factory=ASYNC_CURSORS),
    *pairwise(
        with_async_sqlalchemy, driver=["asyncpg", "psycopg"], target=SQLALCHEMY_TARGETS, nested=BOTH
    ),
]
ASYNCIO_UNFIT = [
    partial(with_asyncpg, depth=0),
    partial(with_asyncpg, target="pool"),
    *pairwise(with_async_psycopg, autocommit=[True], pipeline=BOTH),
    partial(with_async_psycopg, target="pool", pool=True),
    *pairwise(
        with_async_sqlalchemy,
        driver=["asyncpg", "psycopg"],
        options=[AUTOCOMMIT],
        target=["connection", "engine"],
    ),
]


class Case:
    """One transaction.  As a context manager, it prints the outcome of the block, and suppresses its error.

    `fence_first` puts the fence before the INSERT.  `manner` says how fence() is called.
    """

    def __init__(self, use: str, fate: str, fence_first: bool, begin: partial, manner: str) -> None:
        self.row = f"{sys.argv[1]} {next(row_numbers)}"
        # The name has what drivers and SQL could take for quotes or parameters.
        self.lock = f"{self.row} '\\ %s $1 :a \N{SNOWMAN}"
        self.insert = f"INSERT INTO fenced VALUES ('{self.row}')"
        self.use = use
        self.fate = fate
        self.fence_first = fence_first
        self.begin = begin
        self.manner = manner
        options = {key: getattr(value, "__name__", value) for key, value in begin.keywords.items()}
        self.name = f"{begin.func.__name__} {options}, {manner}"

    def revoke_if_fated(self, moment: str, held: Any) -> None:
        """Revoke the lock if the case wants that at this moment: "before" or "after" the fence."""
        if self.fate == moment:
            admin.execute(
                "SELECT quorum.release(%s::bytea, %s::bigint)", [self.lock.encode(), held.token]
            )

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        said = f"{kind.__name__}: {error}" if kind else ""
        case = {"name": self.name, "use": self.use, "fate": self.fate, "row": self.row}
        print(json.dumps({**case, "error": said, "reason": reason_of(error)}))
        return True


# For each use: the fate of the lock, and whether the fence comes before the INSERT
SCENARIOS = {
    "right": [("held", False), ("held", True), ("before", False), ("after", True)],
    "careless": [("before", False), ("before", True)],
    "unfit": [("held", True)],
}


def cases(use: str, begins: Iterable[partial], manner: str) -> Iterator[Case]:
    """Yield each scenario of a use with each way to begin a transaction."""
    for begin in begins:
        for fate, fence_first in SCENARIOS[use]:
            yield Case(use, fate, fence_first, begin, manner)


def run_thread_cases(quorum: Quorum) -> None:
    for case in [*cases("right", THREADS, "called"), *cases("unfit", THREADS_UNFIT, "called")]:
        with (
            suppress(LockLost),
            quorum.lock(case.lock, ttl=HOUR) as held,
            case,
            ExitStack() as stack,
        ):
            target, execute = case.begin(stack)
            if not case.fence_first:
                execute(case.insert)
            case.revoke_if_fated("before", held)
            targets = target if isinstance(target, list) else [target]
            for each in targets:
                held.fence(each)
            case.revoke_if_fated("after", held)
            if case.fence_first:
                execute(case.insert)


async def run_async_case(case: Case, held: Any) -> None:
    with case:
        async with AsyncExitStack() as stack:
            target, execute = await case.begin(stack)
            if not case.fence_first:
                await execute(case.insert)
            case.revoke_if_fated("before", held)
            result = held.fence(target)
            if case.manner == "in a task":
                result = asyncio.create_task(result)
            if case.use == "right":
                await result
            case.revoke_if_fated("after", held)
            if case.fence_first:
                await execute(case.insert)


async def run_asyncio_cases(for_threads: Quorum) -> None:
    # Fences that nobody awaits fail on purpose.
    asyncio.get_running_loop().set_exception_handler(lambda *_: None)
    async with aio.Quorum(timeout=HOUR) as quorum:
        for use, begins, manner in [
            ("right", ASYNCIO, "awaited"),
            ("right", ASYNCIO[::6], "in a task"),
            ("careless", ASYNCIO, "not awaited"),
            ("careless", ASYNCIO[::3], "in a task"),
            ("unfit", ASYNCIO_UNFIT, "not awaited"),
        ]:
            for case in cases(use, begins, manner):
                with suppress(LockLost):
                    async with quorum.lock(case.lock, ttl=HOUR) as held:
                        await run_async_case(case, held)

        # Each client must refuse the connections that are meant for the other.
        blocking = [partial(with_psycopg), partial(with_psycopg2), partial(with_sqlalchemy)]
        for case in cases("unfit", blocking, "mixed up"):
            async with quorum.lock(case.lock, ttl=HOUR) as held:
                with case, ExitStack() as stack:
                    target, _ = case.begin(stack)
                    held.fence(target)
    for case in cases("unfit", ASYNCIO, "mixed up"):
        with for_threads.lock(case.lock, ttl=HOUR) as held:
            await run_async_case(case, held)


with Quorum(timeout=HOUR) as client:
    if sys.argv[1] == "threads":
        run_thread_cases(client)
    else:
        asyncio.run(run_asyncio_cases(client))
connections["pool"].close_pool()
