"""Tests of the library's use of psycopg, asyncpg and their pools, below the client.

t/clients/python_runtimes.pl runs it, with libpq's environment variables set.  It prints TAP.
"""

import asyncio
import os
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import traceback
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import Any
from unittest.mock import patch

import asyncpg
import psycopg
import sqlalchemy
from pg_quorum import _asyncpg, _psycopg
from pg_quorum._driver import Source
from pg_quorum._errors import from_driver
from pg_quorum._statement import Row, Statement
from psycopg_pool import ConnectionPool, PoolClosed
from tap import eventually, in_event_loop, run_tests

PORT = int(os.environ["PGPORT"])
EMPTY_POLL = Statement("{}", None)
POOL_TIMEOUT = 0.2  # seconds after which a pool gives up waiting
SSL_REQUEST = struct.pack("!ii", 8, 80877103)
SET_PREFIX = "SET quorum.prefix = 'hook/'"
HOOK_PREFIX = b"hook/".hex()


class Probe:
    """A session of a source, whose events a test awaits."""

    def __init__(self, source: Source) -> None:
        self.events: asyncio.Queue[tuple[str, Any]] = asyncio.Queue()
        self.pid = 0  # set by borrow()
        self.session = source.open_session(asyncio.get_running_loop(), self)

    def on_open(self, pid: int) -> None:
        self.events.put_nowait(("open", pid))

    def on_row(self, row: Row) -> None:
        self.events.put_nowait(("row", row))

    def on_rejection(self, cause: BaseException) -> None:
        self.events.put_nowait(("rejection", cause))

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
        f"postgresql+psycopg:///?{query}", pool_size=size, max_overflow=0, pool_timeout=POOL_TIMEOUT
    )
    sqlalchemy.event.listen(engine, "connect", configure)
    with ConnectionPool(
        url, min_size=size, configure=configure, timeout=POOL_TIMEOUT, open=True
    ) as pool:
        async with asyncpg.create_pool(url, min_size=0, max_size=size, setup=setup) as aio_pool:
            yield {
                "psycopg": (pool, _psycopg.sources_of(pool)[0]),
                "SQLAlchemy": (engine, _psycopg.sources_of(engine)[0]),
                "asyncpg": (aio_pool, _asyncpg.sources_of(aio_pool)[0]),
            }
    engine.dispose()


@asynccontextmanager
async def listening(serve: Callable[..., Awaitable[None]]) -> AsyncIterator[int]:
    """Give the port of a server on the loopback, which passes the streams of each connection to `serve`."""
    writers = []

    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers.append(writer)
        with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            await serve(reader, writer)
        writer.close()

    server = await asyncio.start_server(accept, "127.0.0.1", 0, backlog=200)
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        server.close()
        for writer in writers:
            writer.close()


class Relay:
    """Passes connections on to the member, and counts how often the client begins to speak."""

    def __init__(self) -> None:
        self.round_trips = 0
        self.has_answered = True
        self.is_silent = False  # what the client sends is dropped

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async def pass_answers() -> None:
            while data := await server_reader.read(1 << 16):
                self.has_answered = True
                writer.write(data)
            writer.close()

        server_reader, server_writer = await asyncio.open_connection("127.0.0.1", PORT)
        answers = asyncio.create_task(pass_answers())
        try:
            while data := await reader.read(1 << 16):
                self.round_trips += self.has_answered
                self.has_answered = False
                if not self.is_silent:
                    server_writer.write(data)
        finally:
            answers.cancel()
            server_writer.close()


def member_sources(member: str) -> list[Source]:
    """Return the source of a member for each driver."""
    return [*_psycopg.sources_of(member), *_asyncpg.sources_of(member)]


async def borrow(source: Source) -> Probe:
    """Return an open session."""
    probe = Probe(source)
    probe.pid = await probe.expect("open")
    return probe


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


@in_event_loop
async def test_a_statement_takes_one_round_trip() -> None:
    relay = Relay()
    async with listening(relay.serve) as port:
        for source in member_sources(f"127.0.0.1:{port}"):
            probe = await borrow(source)
            await probe.poll()
            relay.round_trips = 0
            for _ in range(5):
                await probe.poll()
            assert relay.round_trips == 5
            await probe.close()

        async with pools([port]) as kinds:
            for kind, (_, source) in kinds.items():
                for _ in range(2):  # the first time, asyncpg prepares the statement
                    probe = await borrow(source)
                    relay.round_trips = 0
                    await probe.poll()
                    round_trips = relay.round_trips
                    await probe.expect("close")
                assert round_trips == 1, (kind, round_trips)


@in_event_loop
async def test_a_rejected_statement_costs_no_connection() -> None:
    wrong = Statement("[", None)
    for source in member_sources(f"127.0.0.1:{PORT}"):
        probe = await borrow(source)
        for _ in range(2):
            probe.session.send(wrong)
            assert (await probe.expect("rejection")).sqlstate.startswith("22")
            await probe.poll()
        await probe.close()

    async with pools([PORT]) as kinds:
        for kind, (_, source) in kinds.items():
            first = await borrow(source)
            first.session.send(wrong)
            await first.expect("rejection")
            await first.expect("close")
            second = await borrow(source)
            assert second.pid == first.pid, kind
            await second.close()


@in_event_loop
async def test_a_session_waits_for_an_exhausted_pool() -> None:
    async with pools([PORT]) as kinds:
        for kind, (_, source) in kinds.items():
            first = await borrow(source)
            second = Probe(source)
            await asyncio.sleep(3 * POOL_TIMEOUT)
            assert second.events.empty(), kind
            await first.close()
            assert await second.expect("open") == first.pid, kind
            await second.close()


@in_event_loop
async def test_a_pool_gets_back_a_connection_that_arrives_late() -> None:
    async with pools([PORT]) as kinds:
        for kind, (_, source) in kinds.items():
            first = await borrow(source)
            late = Probe(source)
            await asyncio.sleep(0.05)
            await late.close()
            await first.close()
            await asyncio.sleep(0.05)
            last = await borrow(source)
            assert last.pid == first.pid, kind
            await last.close()
            assert late.events.empty(), kind


@in_event_loop
async def test_a_slow_hook_of_asyncpg_outlasts_the_session() -> None:
    async def setup(connection: asyncpg.Connection) -> None:
        pids.append(connection.get_server_pid())
        await may_go_on.wait()

    pids = []
    may_go_on = asyncio.Event()
    async with asyncpg.create_pool(min_size=1, max_size=1, setup=setup) as pool:
        impatient = Probe(_asyncpg.sources_of(pool)[0])
        await asyncio.to_thread(eventually, lambda: pids)
        await impatient.close()
        may_go_on.set()
        assert await pool.fetchval("SELECT pg_backend_pid()") == pids[0]


@in_event_loop
async def test_a_pool_loses_a_connection_that_is_amid_a_statement() -> None:
    relay = Relay()
    async with listening(relay.serve) as port, pools([port]) as kinds:
        for kind, (_, source) in kinds.items():
            stuck = await borrow(source)
            relay.is_silent = True
            relay.round_trips = 0
            stuck.session.send(EMPTY_POLL)
            await asyncio.to_thread(eventually, lambda: relay.round_trips)
            stuck.session.close()
            _, was_sent = await stuck.expect("close")
            assert was_sent, kind
            relay.is_silent = False
            fresh = await borrow(source)
            assert fresh.pid != stuck.pid, kind
            await fresh.close()


@in_event_loop
async def test_stuck_logins_hold_nothing_up_and_are_silent_after_close() -> None:
    async def be_silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()

    async with listening(be_silent) as port:
        stuck = [Probe(source) for source in member_sources(f"127.0.0.1:{port}") for _ in range(63)]
        for source in member_sources(f"127.0.0.1:{PORT}"):
            probe = await borrow(source)
            await probe.poll()
            await probe.close()
        await asyncio.gather(*(probe.close() for probe in stuck))
    for probe in stuck[:63]:
        await asyncio.to_thread(probe.session.thread.join)
    assert all(probe.events.empty() for probe in stuck)


def test_the_process_waits_for_the_thread_of_a_closed_session() -> None:
    program = """import contextlib, threading, time, types, psycopg, pg_quorum._psycopg_session
pg_quorum._psycopg_session.EXIT_TIMEOUT = 3600
is_asked, is_closed = threading.Event(), threading.Event()

@contextlib.contextmanager
def connection():
    is_asked.set()
    is_closed.wait()
    time.sleep(0.3)
    with psycopg.connect() as opened:
        yield opened
    print("given back")

def get():
    with contextlib.suppress(pg_quorum.QuorumError):
        quorum.get("a")

with pg_quorum.Quorum(types.SimpleNamespace(getconn=None, connection=connection)) as quorum:
    threading.Thread(target=get).start()
    is_asked.wait()
is_closed.set()"""
    # Without -P, the extension's pg_quorum.so in the current folder would be imported.
    assert "given back" in subprocess.check_output([sys.executable, "-P", "-c", program], text=True)


def refusing_logins(tls: ssl.SSLContext, with_tls: bytes, without_tls: bytes) -> Any:
    """Like listening(), for a server that answers each login with the fields of an error."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        fields = without_tls
        if await reader.read(1000) == SSL_REQUEST:
            writer.write(b"S")
            await writer.start_tls(tls)
            await reader.read(1000)
            fields = with_tls
        body = b"SFATAL\0" + fields + b"\0\0"
        writer.write(b"E" + struct.pack("!i", len(body) + 4) + body)
        await writer.drain()

    return listening(serve)


@in_event_loop
async def test_a_full_server_that_demands_tls_has_not_refused_the_login() -> None:
    full = b"C53300\0Msorry, too many clients already"
    no_entry = b'C28000\0Mno pg_hba.conf entry for host "127.0.0.1"'
    no_role = b'C28000\0Mrole "app" does not exist'

    async def is_transient(source: Source) -> bool:
        cause, was_sent = await Probe(source).expect("close")
        return from_driver(cause, was_sent=was_sent).transient

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.TemporaryDirectory() as folder:
        command = (
            "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key -out certificate"
        )
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
        tls.load_cert_chain(f"{folder}/certificate", f"{folder}/key")

    async with AsyncExitStack() as stack:
        ports = {}
        for answer in full, no_entry, no_role:
            ports[answer] = await stack.enter_async_context(refusing_logins(tls, answer, no_entry))
            for source in member_sources(f"host=127.0.0.1 port={ports[answer]} sslmode=prefer"):
                assert await is_transient(source) == (answer == full), answer

        # As with a host that has two addresses
        two = f"hostaddr=127.0.0.1,127.0.0.1 port={ports[full]},{ports[no_entry]} sslmode=prefer"
        [source] = _psycopg.sources_of(two)
        assert await is_transient(source)


@in_event_loop
async def test_a_service_file_that_asyncpg_cannot_read_is_no_outage_and_stays_secret() -> None:
    for lines in "password=100%made-up\n", "password made-up\n", "user=made-up\nuser=made-up\n":
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(f"[quorum]\nhost=127.0.0.1\nport={PORT}\n{lines}")
            file.flush()
            with patch.dict(os.environ, PGSERVICEFILE=file.name):
                [source] = _asyncpg.sources_of("service=quorum")
                cause, was_sent = await Probe(source).expect("close")
        error = from_driver(cause, was_sent=was_sent)
        assert not error.transient, lines
        assert "service file" in str(error), lines
        assert "made-up" not in "".join(traceback.format_exception(error)), lines


run_tests(globals())
