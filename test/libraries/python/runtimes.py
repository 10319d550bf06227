"""Tests of the library in child processes, servers and event loops, and under interrupts and cancellations.

t/clients/python_runtimes.pl runs it, with libpq's environment variables set.  It prints TAP.
All TTLs outlast the test, so a key that is gone was removed by the library, and has not expired.
"""

import asyncio
import gc
import os
import random
import socket
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import timedelta
from http.client import HTTPConnection

import anyio
import asyncpg
import pg_quorum
import sqlalchemy
from pg_quorum import LockLost, Quorum, aio
from psycopg_pool import ConnectionPool
from queries import count_connections, count_keys, sql, url_named
from tap import eventually, raises, run_tests

HOUR = timedelta(hours=1)
SOAK = bool(os.environ.get("PGQ_SOAK"))
quorum = Quorum(timeout=HOUR)


@contextmanager
def forked_child(work: Callable[[], object]) -> Iterator[None]:
    """Fork before the block, let the child call `work` after the block, and assert that it succeeds."""
    ours, theirs = socket.socketpair()
    pid = os.fork()
    if pid == 0:
        try:
            ours.close()
            theirs.recv(1)  # returns when the parent closes its end
            work()
            os._exit(0)
        finally:  # reached only by an exception
            traceback.print_exc(file=sys.stdout)
            sys.stdout.flush()
            os._exit(1)
    with ours, theirs:
        yield
    _, status = os.waitpid(pid, 0)
    assert status == 0


@contextmanager
def python_process(*arguments: str, fds: Sequence[int] = (), **variables: str) -> Iterator[None]:
    """Run Python with these arguments and environment variables during the block, and end it by SIGTERM."""
    command = [sys.executable, *arguments]
    folder = os.path.dirname(__file__)
    with subprocess.Popen(
        command, cwd=folder, env=os.environ | variables, pass_fds=fds, stdout=sys.stderr
    ) as running:
        try:
            yield
        finally:
            running.terminate()


def test_a_child_follows_the_store_and_leaves_the_parent_alone() -> None:
    def check(client):
        def lead(held):
            def work():
                assert held.lost.is_set()
                with raises(LockLost, "fork"):
                    held.check()
                assert flags["a"] == "new" or flags.age > timedelta(seconds=5)
                assert next(watch).value == "new"
                eventually(lambda: observer.current() and observer.current().address == "here")
                eventually(lambda: count_by(client, "f/seen/") == 2)
                client.put("f/flags/a", "child")
                eventually(lambda: flags["a"] == "child")
                client.close()

            with forked_child(work):
                client.put("f/flags/a", "new")
            eventually(lambda: flags["a"] == "child" and count_keys("f/seen/") == 1)
            assert sql("SELECT quorum.assert_token('f/lock', %s)", held.token)

        flags = client.config("f/flags/", confirm="f/seen")
        watch = client.watch("f/flags/a")
        observer = client.observe("f/lock")
        client.leader("f/lock", lead, ttl=HOUR, address="here")

    def count_by(client, prefix):
        """Like count_keys(), but for the child, which must not use the parent's connection."""
        return len(client.txn([], [pg_quorum.op_get(prefix, prefix=True)]).responses[0].kvs)

    with ConnectionPool(min_size=1, max_size=3, open=True) as pool:
        for database in "", pool, sqlalchemy.create_engine("postgresql+psycopg://"):
            with Quorum(database, name="parent", timeout=HOUR) as client:
                check(client)


def test_asyncio_goes_on_in_another_loop_and_in_a_child() -> None:
    async def change(value):
        await client.put("l/a", value)
        seen = flags.snapshot()
        while seen.get("a") != value:
            seen = await flags.changed(seen)

    async def parent():
        async with client, client.lock("l-lock", ttl=HOUR):
            await change("second loop")
            newest = "SELECT max(value::bigint) FROM quorum.range('l-seen/', prefix => true)"
            revision = flags.snapshot().revision
            await asyncio.to_thread(eventually, lambda: sql(newest) == revision)
            assert count_keys("l-seen/") == 1
            with forked_child(lambda: asyncio.run(change("child"))):
                pass
            await change("parent")

    client = aio.Quorum(timeout=HOUR)
    flags = asyncio.run(client.config("l/", confirm="l-seen"))
    asyncio.run(parent())


def test_a_pool_that_the_caller_has_exhausted() -> None:
    async def main():
        async with (
            asyncpg.create_pool(min_size=1, max_size=1) as pool,
            aio.Quorum(pool) as client,
            pool.acquire(),
        ):
            async with client.lock("p", ttl=HOUR):
                assert count_keys("p/") == 1

    asyncio.run(main())
    engine = sqlalchemy.create_engine("postgresql+psycopg://", pool_size=1, max_overflow=0)
    with ConnectionPool(min_size=1, open=True) as pool, pool.connection(), engine.connect():
        for database in pool, engine:
            with Quorum(database) as client, client.lock("p", ttl=HOUR):
                assert count_keys("p/") == 1


def test_gunicorn() -> None:
    # Whether the application loads gevent itself, and the options of gunicorn
    setups = [
        ("", "--preload"),
        ("", "-kgevent"),
        ("", "--preload -kgevent"),
        ("yes", "--preload -kgevent"),
    ]
    for number, (patch, options) in enumerate(setups):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            fd = listener.fileno()
            arguments = f"-m gunicorn {options} -t 0 --no-control-socket -b fd://{fd} application:web".split()
            with python_process(
                *arguments, fds=[fd], APPLICATION=f"gunicorn{number}", PATCH_FIRST=patch
            ):
                web = HTTPConnection(*listener.getsockname(), timeout=180)
                listener.close()
                for expected in b"+", b"++":
                    web.request("GET", "/", headers={"Connection": "close"})
                    page = web.getresponse().read()
                    assert page == expected, (patch, options, page)


def test_celery() -> None:
    for pool in "prefork", "gevent":
        arguments = f"-m celery -q -A application worker -c 1 -P {pool} --without-mingle --without-gossip".split()
        with python_process(*arguments, APPLICATION=f"celery-{pool}"):
            assert eventually(lambda pool=pool: quorum.get(f"celery-{pool}/result")).value == "+"


def test_an_interrupt_at_any_line_frees_the_lock() -> None:
    def trace(frame, event, _):
        """Raise before the line with the number `target`, among those that the library and contextlib execute."""
        nonlocal executed_lines
        if event == "line":
            if executed_lines == target:
                raise KeyboardInterrupt  # which also ends the tracing
            executed_lines += 1
        is_traced = frame.f_globals["__name__"].startswith(("pg_quorum", "contextlib"))
        return trace if is_traced else None

    def is_freed():
        if count_keys("i/") == 0:
            return True
        # After an interrupt inside of contextlib, only the end of the generator releases the lock.
        gc.collect()
        return False

    # Move the interrupt on, until a whole acquisition and release have fewer lines.
    target = 0
    while True:
        executed_lines = 0
        with suppress(KeyboardInterrupt):
            sys.settrace(trace)
            with quorum.lock("i", ttl=HOUR):
                pass
            sys.settrace(None)
            break
        eventually(is_freed)
        target += 1 if SOAK else 3
    assert target > 100


def test_a_standby_that_gets_sigterm_leaves() -> None:
    program = """import datetime, signal, sys, pg_quorum
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with pg_quorum.Quorum() as quorum:
    quorum.leader("s", print, ttl=datetime.timedelta(hours=1))"""
    with quorum.lock("s", ttl=HOUR):
        with python_process("-c", program):
            eventually(lambda: count_keys("s/") == 2)
        eventually(lambda: count_keys("s/") == 1)


def test_any_cancellation_leaves_nothing() -> None:
    async def use(client, scope):
        with scope:
            async with client.register("x", "here", ttl=HOUR), client.lock("x", ttl=HOUR):
                await asyncio.sleep(0.001)

    async def main():
        draw = random.Random(1)
        async with aio.Quorum(timeout=HOUR) as client:
            for _ in range(500 if SOAK else 30):
                scopes = [anyio.CancelScope() for _ in range(3)]
                tasks = [asyncio.create_task(use(client, scope)) for scope in scopes]
                for _ in range(2):
                    await asyncio.sleep(draw.expovariate(100))
                    for victim in draw.choice(
                        [scopes, tasks, asyncio.all_tasks() - {asyncio.current_task()}]
                    ):
                        victim.cancel()
                await asyncio.wait(tasks)
                for task in tasks:
                    assert task.cancelled() or task.exception() is None, task
            await asyncio.to_thread(
                eventually, lambda: count_keys("x/") + count_keys("services/x/") == 0
            )

    asyncio.run(main())


def test_many_waiters_share_three_connections_and_keep_their_order() -> None:
    async def wait(client, number):
        async with client.lock("m", ttl=HOUR):
            served.append(number)

    async def main():
        async with aio.Quorum(url_named("many"), timeout=HOUR) as client:
            async with client.lock("m", ttl=HOUR):
                waiters = asyncio.gather(*(wait(client, number) for number in range(size)))
                await asyncio.gather(*(client.get("m") for _ in range(50)))
                await asyncio.to_thread(
                    eventually,
                    lambda: count_keys("m/") == size + 1 and count_connections("many") <= 3,
                )
            await waiters

    size = 10_000 if SOAK else 250
    served = []
    asyncio.run(main())
    assert served == list(range(size))


def test_many_waiters_start_over_several_iterations_of_the_event_loop() -> None:
    async def start(client):
        """End at once when the library gets to this lock, because its TTL is wrong."""
        with raises(TypeError, "timedelta"):
            async with client.lock("turns", ttl=None):
                pass

    async def main():
        async with aio.Quorum() as client:
            tasks = [asyncio.create_task(start(client)) for _ in range(300)]
            await asyncio.sleep(0)
            assert sum(task.done() for task in tasks) == 100
            await asyncio.gather(*tasks)

    asyncio.run(main())


def test_a_renewal_does_not_depend_on_a_large_poll() -> None:
    class Stuck(asyncpg.Connection):
        """Holds up each large poll until the holder has been renewed."""

        async def fetch(self, statement, request, *rest):
            if not renewed.is_set() and request.count('"id"') > 100:
                await renewed.wait()
            if "admitted" in request:
                renewed.set()
            return await super().fetch(statement, request, *rest)

    async def wait(client):
        async with client.lock("stuck", ttl=HOUR):
            pass

    def is_renewed(held):
        held.check()
        return renewed.is_set()

    async def main():
        async with (
            asyncpg.create_pool(min_size=0, connection_class=Stuck) as pool,
            aio.Quorum(pool) as client,
        ):
            async with client.lock("stuck", ttl=timedelta(seconds=40)) as held:
                waiters = asyncio.gather(*(wait(client) for _ in range(101)))
                await asyncio.to_thread(eventually, lambda: is_renewed(held))
            await waiters

    renewed = asyncio.Event()
    asyncio.run(main())


def test_an_idle_client_has_no_connection_and_no_thread() -> None:
    assert quorum.get("none") is None
    eventually(lambda: all(thread.name != "pg_quorum" for thread in threading.enumerate()))
    assert quorum.get("none") is None


run_tests(globals())
