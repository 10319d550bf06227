"""Tests of the library's use of psycopg, asyncpg and their pools, below the client.

t/clients/python_runtimes.pl runs it, with libpq's environment variables set.  It prints TAP.
"""

import asyncio
import os
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import asyncpg
import psycopg
import sqlalchemy
from pg_quorum import _asyncpg, _psycopg
from pg_quorum._driver import Source
from pg_quorum._statement import Row, Statement
from psycopg_pool import ConnectionPool, PoolClosed
from tap import in_event_loop, run_tests

PORT = int(os.environ["PGPORT"])
EMPTY_POLL = Statement("{}", None, uses_fallback=False)
SET_PREFIX = "SET quorum.prefix = 'hook/'"
HOOK_PREFIX = b"hook/".hex()


class Probe:
    """A session of a source, whose events a test awaits."""

    def __init__(self, source: Source) -> None:
        self.events: asyncio.Queue[tuple[str, Any]] = asyncio.Queue()
        self.session = source.open_session(asyncio.get_running_loop(), self)

    def on_open(self, pid: int) -> None:
        self.events.put_nowait(("open", pid))

    def on_row(self, row: Row) -> None:
        self.events.put_nowait(("row", row))

    def on_notification(self, payload: str) -> None:
        pass

    def on_close(self, cause: BaseException | None, was_sent: bool) -> None:
        self.events.put_nowait(("close", (cause, was_sent)))

    async def expect(self, wanted: str) -> Any:
        """Assert the kind of the next event, and return its argument."""
        kind, argument = await self.events.get()
        assert kind == wanted, (kind, argument)
        return argument

    async def poll(self) -> Row:
        self.session.send(EMPTY_POLL)
        return await self.expect("row")

    async def close(self) -> None:
        self.session.close()
        await self.expect("close")


@asynccontextmanager
async def pools(ports: list[int], size: int = 1) -> AsyncIterator[dict[str, tuple[Any, Source]]]:
    """Give each kind of pool with its source.  They have these ports on the loopback, and a hook that sets a prefix."""

    def configure(connection: psycopg.Connection, *_: object) -> None:
        connection.execute(SET_PREFIX)
        connection.commit()

    async def setup(connection: asyncpg.Connection) -> None:
        await connection.execute(SET_PREFIX)

    hosts = [f"127.0.0.1:{port}" for port in ports]
    url = f"postgresql://{','.join(hosts)}"
    query = "&".join(f"host={host}" for host in hosts)
    engine = sqlalchemy.create_engine(
        f"postgresql+psycopg:///?{query}", pool_size=size, max_overflow=0
    )
    sqlalchemy.event.listen(engine, "connect", configure)
    with ConnectionPool(url, min_size=size, configure=configure, open=True) as pool:
        async with asyncpg.create_pool(url, min_size=0, max_size=size, setup=setup) as aio_pool:
            yield {
                "psycopg": (pool, _psycopg.sources_of(pool)[0]),
                "SQLAlchemy": (engine, _psycopg.sources_of(engine)[0]),
                "asyncpg": (aio_pool, _asyncpg.sources_of(aio_pool)[0]),
            }
    engine.dispose()


@in_event_loop
async def test_a_pool_has_a_spare_with_its_hooks_for_each_host() -> None:
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        ports = [PORT, refusing.getsockname()[1]]
        async with pools(ports) as kinds:
            for kind, (_, source) in kinds.items():
                assert [spare.address[1] for spare in source.spares] == ports, kind
                working, refused = map(Probe, source.spares)
                await working.expect("open")
                for _ in range(3):
                    assert (await working.poll()).prefix == HOOK_PREFIX, kind
                await working.close()
                cause, was_sent = await refused.expect("close")
                assert cause is not None and not was_sent, kind

                # The pool itself still has all hosts.
                borrower = Probe(source)
                await borrower.expect("open")
                await borrower.close()


@in_event_loop
async def test_a_spare_fails_like_its_closed_pool() -> None:
    async with pools([PORT]) as kinds:
        [psycopg_spare] = kinds["psycopg"][1].spares
        [asyncpg_spare] = kinds["asyncpg"][1].spares
        cases = [
            (psycopg_spare, Probe(psycopg_spare), PoolClosed),
            (asyncpg_spare, Probe(asyncpg_spare), asyncpg.InterfaceError),
        ]
        for _, early, _ in cases:
            await early.expect("open")
    for spare, early, error_class in cases:
        early.session.send(EMPTY_POLL)
        for probe in early, Probe(spare):
            cause, was_sent = await probe.expect("close")
            assert isinstance(cause, error_class) and not was_sent, cause


run_tests(globals())
