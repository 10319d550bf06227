"""Fences through every kind of connection, for t/clients/library_fences.pl.  ../README.md has the output."""

import asyncio
import itertools
import json
import sys
from contextlib import AsyncExitStack, ExitStack, closing, suppress
from datetime import timedelta
from functools import cache, partial
from types import SimpleNamespace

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
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine

HOUR = timedelta(hours=1)
DJANGO = {
    "default": {},
    "binding": {"server_side_binding": True, "prepare_threshold": 0},
    "pool": {"pool": True},
}
settings.configure(
    DATABASES={
        alias: {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "OPTIONS": options}
        for alias, options in DJANGO.items()
    }
)
admin = psycopg.connect(autocommit=True)
numbers = itertools.count(1)
ROWS = [rows.tuple_row, rows.dict_row, rows.namedtuple_row, rows.scalar_row, rows.class_row(object)]
EXECUTION = [
    (),
    (("stream_results", True),),
    (("yield_per", 1),),
    (("no_parameters", True),),
    (("isolation_level", "SERIALIZABLE"),),
]
AUTOCOMMIT = (("isolation_level", "AUTOCOMMIT"),)
UNSTREAMED = {"stream_results": False, "yield_per": None}
BOTH = [False, True]
engine_of = cache(lambda driver: sqlalchemy.create_engine(f"postgresql+{driver}://"))
async_engine_of = cache(
    lambda driver: create_async_engine(f"postgresql+{driver}://", poolclass=sqlalchemy.NullPool)
)


def pairwise(begin, **choices):
    """Calls of a function, so that any two values of its arguments occur together."""
    ways = itertools.product(*choices.values())
    left = {way: set(itertools.combinations(enumerate(way), 2)) or {way} for way in ways}
    while any(left.values()):
        best = max(left, key=lambda way: len(left[way]))
        left = {way: pairs - left[best] for way, pairs in left.items()}
        yield partial(begin, **dict(zip(choices, best, strict=True)))


# Each of these begins a transaction that the end of the stack commits.
# It returns the argument for fence(), and a function that executes SQL.


def cursor_of(connection, target):
    return connection.cursor(
        **{"cursor": {}, "binary": {"binary": True}, "server": {"name": "named"}}[target]
    )


def with_psycopg(stack, target="connection", pool=False, pipeline=False, depth=0, **options):
    enter = stack.enter_context
    pool = pool and enter(psycopg_pool.NullConnectionPool(kwargs=options, timeout=600))
    connection = enter(pool.connection() if pool else psycopg.connect(**options))
    given = (
        pool
        if target == "pool"
        else connection
        if target == "connection"
        else enter(cursor_of(connection, target))
    )
    if pipeline:
        enter(connection.pipeline())
    for _ in range(depth):
        enter(connection.transaction())
    return given, connection.execute


def with_psycopg2(stack, target="connection", autocommit=False, **options):
    connection = stack.enter_context(closing(psycopg2.connect("", **options)))
    connection.autocommit = autocommit
    if not autocommit:
        stack.enter_context(connection)
    return connection if target == "connection" else cursor_of(
        connection, target
    ), connection.cursor().execute


def with_django(stack, alias="default", target="cursor", depth=1):
    connection = connections[alias]
    for _ in range(depth):
        stack.enter_context(transaction.atomic(alias))
    given = (
        connection if target == "connection" else stack.enter_context(getattr(connection, target)())
    )
    return given, connection.cursor().execute


def with_sqlalchemy(stack, driver="psycopg", target="connection", options=(), nested=False):
    engine = engine_of(driver).execution_options(**dict(options))
    binds = {sqlalchemy.table("other"): engine_of("psycopg2")} if target == "two binds" else None
    scoped = orm.scoped_session(orm.sessionmaker(engine, binds=binds))
    unit = stack.enter_context(engine.connect() if target in ("connection", "raw") else scoped())
    stack.enter_context(unit.begin())
    if nested:
        stack.enter_context(unit.begin_nested())
    given = {"scoped": scoped, "engine": engine, "raw": unit.connection}.get(target, unit)
    connection = unit.connection if isinstance(unit, orm.Session) else lambda: unit
    return given, lambda sql: connection().exec_driver_sql(sql, execution_options=UNSTREAMED)


class RoutingSession(orm.Session):
    def get_bind(self, driver="psycopg", **_):
        return engine_of(driver)


def with_routing(stack, second):
    """`second` says how the session uses another connection than that of the fence."""
    session = stack.enter_context(RoutingSession())
    other = partial(session.connection, {"driver": "psycopg2"})
    if second == "next transaction":
        stack.callback(lambda: (session.connection(), other()))
    stack.enter_context(session.begin())
    if second == "reads":
        other().exec_driver_sql("SELECT 1")
    if second == "writes before":
        other().exec_driver_sql("CREATE TEMPORARY TABLE written () ON COMMIT DROP")
    given = [session, other()] if second == "is fenced" else session
    writer = other if second in ("writes", "is fenced") else session.connection
    return given, lambda sql: writer().exec_driver_sql(sql)


def with_later(stack, sql):
    """Something happens between the fence and COMMIT."""
    connection, execute = with_psycopg(stack)
    stack.push(lambda failure, *_: not failure and not execute(sql))
    return connection, execute


def with_wrapper(stack, **options):
    _, execute = with_psycopg(stack, **options)
    return SimpleNamespace(execute=execute), execute


async def with_async_psycopg(
    stack, target="connection", pool=False, pipeline=False, depth=0, **options
):
    enter = stack.enter_async_context
    pool = pool and await enter(
        psycopg_pool.AsyncNullConnectionPool(kwargs=options, timeout=600, open=False)
    )
    connection = await enter(
        pool.connection() if pool else await psycopg.AsyncConnection.connect(**options)
    )
    given = {"pool": pool, "connection": connection}.get(target) or await enter(
        cursor_of(connection, target)
    )
    if pipeline:
        await enter(connection.pipeline())
    for _ in range(depth):
        await enter(connection.transaction())
    return given, connection.execute


async def with_asyncpg(stack, target="connection", depth=1, isolation=None, codec=False, **options):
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
    return pool if target == "pool" else connection, connection.execute


async def with_async_sqlalchemy(stack, driver, target="connection", options=(), nested=False):
    engine = async_engine_of(driver).execution_options(**dict(options))
    scoped = async_scoped_session(async_sessionmaker(engine), asyncio.current_task)
    unit = await stack.enter_async_context(engine.connect() if target == "connection" else scoped())
    await stack.enter_async_context(unit.begin())
    if nested:
        await stack.enter_async_context(unit.begin_nested())
    return {"scoped": scoped, "engine": engine}.get(target, unit), lambda sql: unit.execute(
        sqlalchemy.text(sql)
    )


TARGETS = ["connection", "cursor", "binary", "server"]
PSYCOPG = {
    "target": TARGETS,
    "pool": BOTH,
    "pipeline": BOTH,
    "prepare_threshold": [5, 0, None],
    "depth": [0, 1, 2],
}
UNITS = ["connection", "session", "scoped"]
THREADS = [
    *pairwise(
        with_psycopg,
        **PSYCOPG,
        cursor_factory=[psycopg.Cursor, psycopg.ClientCursor, psycopg.RawCursor],
    ),
    *pairwise(with_psycopg, row_factory=ROWS, pipeline=BOTH, autocommit=[True], depth=[1]),
    partial(with_psycopg, client_encoding="LATIN1", options="-c backslash_quote=off"),
    *pairwise(
        with_psycopg2, target=["connection", "cursor", "server"], cursor_factory=[RealDictCursor]
    ),
    *pairwise(
        with_django, alias=DJANGO, target=["connection", "cursor", "chunked_cursor"], depth=[1, 2]
    ),
    *pairwise(
        with_sqlalchemy, driver=["psycopg", "psycopg2"], target=[*UNITS, "raw"], options=EXECUTION
    ),
    *pairwise(with_sqlalchemy, target=UNITS, nested=[True]),
    partial(with_sqlalchemy, target="two binds"),
    *pairwise(with_routing, second=["next transaction", "reads", "is fenced"]),
    *pairwise(
        with_later, sql=["SAVEPOINT a; ROLLBACK TO a", "RESET ALL", "SET TRANSACTION READ ONLY"]
    ),
    partial(with_wrapper),
]
THREADS_UNFIT = [
    *pairwise(with_psycopg, autocommit=[True], pipeline=BOTH, target=TARGETS),
    partial(with_psycopg, target="pool", pool=True),
    partial(with_psycopg2, autocommit=True),
    partial(with_django, depth=0),
    *pairwise(with_sqlalchemy, options=[AUTOCOMMIT], target=UNITS),
    *pairwise(with_sqlalchemy, target=["engine"]),
    *pairwise(with_routing, second=["writes before", "writes"]),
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
    *pairwise(with_async_psycopg, **PSYCOPG, cursor_factory=ASYNC_CURSORS),
    *pairwise(with_async_sqlalchemy, driver=["asyncpg", "psycopg"], target=UNITS, nested=BOTH),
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
    def __init__(self, use, fate, fence_first, begin, manner):
        self.row = f"{sys.argv[1]} {next(numbers)}"
        self.lock = f"{self.row} '\\ %s $1 :a \N{SNOWMAN}"
        self.insert = f"INSERT INTO fenced VALUES ('{self.row}')"
        self.use, self.fate, self.fence_first = use, fate, fence_first
        options = {key: getattr(value, "__name__", value) for key, value in begin.keywords.items()}
        self.name = f"{begin.func.__name__} {options}, {manner}"

    def reach(self, moment, held):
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


def cases(use, begins, manner):
    for begin in begins:
        for fate, fence_first in {
            "right": [("held", False), ("held", True), ("before", False), ("after", True)],
            "careless": [("before", False), ("before", True)],
            "unfit": [("held", True)],
        }[use]:
            yield Case(use, fate, fence_first, begin, manner), begin


def threads(quorum):
    for case, begin in [
        *cases("right", THREADS, "called"),
        *cases("unfit", THREADS_UNFIT, "called"),
    ]:
        with (
            suppress(LockLost),
            quorum.lock(case.lock, ttl=HOUR) as held,
            case,
            ExitStack() as stack,
        ):
            target, execute = begin(stack)
            if not case.fence_first:
                execute(case.insert)
            case.reach("before", held)
            for each in target if isinstance(target, list) else [target]:
                held.fence(each)
            case.reach("after", held)
            if case.fence_first:
                execute(case.insert)


async def transact(case, begin, held, manner):
    with case:
        async with AsyncExitStack() as stack:
            target, execute = await begin(stack)
            if not case.fence_first:
                await execute(case.insert)
            case.reach("before", held)
            result = held.fence(target)
            if manner == "in a task":
                result = asyncio.create_task(result)
            if case.use == "right":
                await result
            case.reach("after", held)
            if case.fence_first:
                await execute(case.insert)


async def tasks(for_threads):
    asyncio.get_running_loop().set_exception_handler(lambda *_: None)
    async with aio.Quorum(timeout=HOUR) as quorum:
        for use, begins, manner in [
            ("right", ASYNCIO, "awaited"),
            ("right", ASYNCIO[::6], "in a task"),
            ("careless", ASYNCIO, "not awaited"),
            ("careless", ASYNCIO[::3], "in a task"),
            ("unfit", ASYNCIO_UNFIT, "not awaited"),
        ]:
            for case, begin in cases(use, begins, manner):
                with suppress(LockLost):
                    async with quorum.lock(case.lock, ttl=HOUR) as held:
                        await transact(case, begin, held, manner)
        for case, begin in cases(
            "unfit", map(partial, [with_psycopg, with_psycopg2, with_sqlalchemy]), "mixed up"
        ):
            async with quorum.lock(case.lock, ttl=HOUR) as held:
                with case, ExitStack() as stack:
                    held.fence(begin(stack)[0])
    for case, begin in cases("unfit", ASYNCIO, "mixed up"):
        with for_threads.lock(case.lock, ttl=HOUR) as held:
            await transact(case, begin, held, "mixed up")


with Quorum(timeout=HOUR) as client:
    if sys.argv[1] == "threads":
        threads(client)
    else:
        asyncio.run(tasks(client))
connections["pool"].close_pool()
