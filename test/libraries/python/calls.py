"""Tests of the library's calls that need only psycopg and asyncpg.

t/clients/python_runtimes.pl and python_library.pl run it, with libpq's environment variables set.  It prints TAP.
All TTLs outlast the test, so a key that is gone was removed by the library, and has not expired.
"""

import asyncio
import itertools
import os
import pickle
import random
import socket
import time
import tracemalloc
from datetime import timedelta

import pg_quorum
from pg_quorum import HistoryLost, LockLost, LockTimeout, Quorum, QuorumError, Snapshot, aio, op_put
from queries import count_connections, count_keys, sql, url_named
from tap import eventually, raises, run_tests

HOUR = timedelta(hours=1)
quorum = Quorum(timeout=HOUR)


def test_keys() -> None:
    odd = "é'\0\udcff"
    revision = quorum.put(f"k/{odd}", odd)
    assert quorum.get(f"k/{odd}") == pg_quorum.KeyValue(f"k/{odd}", odd, revision, revision, 1, 0)
    assert quorum.cas("k/a", 0, "") is True
    assert quorum.cas("k/a", 0, "x") is False
    assert quorum.get("k/a").value == ""
    conditions = [
        pg_quorum.if_exists("k/a"),
        pg_quorum.if_absent("k/b"),
        pg_quorum.if_create_revision("k/a", ">", 1),
    ]
    result = quorum.txn(conditions, [op_put("k0", "x"), pg_quorum.op_get("k/", prefix=True)])
    assert [kv.key for kv in result.responses[1].kvs] == ["k/a", f"k/{odd}"]
    assert quorum.delete("k/", prefix=True) == 2
    assert quorum.delete("k0") == 1
    assert quorum.get("k/a") is None
    with raises(TypeError, "not int"):
        quorum.put("k", 1)
    with raises(QuorumError, reason="request_too_large"):
        quorum.put("k", "x" * 2_000_000)


def test_a_watch_waits_for_its_reader_and_leaves_no_gap() -> None:
    with quorum.watch("w/", prefix=True) as watch:
        expected = []
        for _ in range(15):
            revision = quorum.txn([], [op_put(f"w/{i}", "x" * 700) for i in range(100)]).revision
            expected += [(revision, f"w/{i}") for i in range(100)]
        eventually(lambda: watch._last.is_paused)
        assert [(event.revision, event.key) for event in itertools.islice(watch, 1499)] == expected[
            :-1
        ]
        assert watch.revision == revision - 1
    assert list(watch) == []
    sql("SELECT quorum.compact(%s)", revision)
    with raises(HistoryLost), quorum.watch("w/", prefix=True, since=expected[0][0]) as watch:
        next(watch)
    with quorum.config("w/") as config:
        assert config == {str(i): "x" * 700 for i in range(100)}


def test_snapshots_never_change() -> None:
    draw = random.Random(1)
    states = [(Snapshot({}, 0), {})]  # each snapshot with a dict that has the same contents
    for revision in range(200):
        snapshot, model = draw.choice(states[-3:])
        changes = {
            str(draw.randrange(300)): draw.choice([None, "a", "b"])
            for _ in range(draw.choice([1, 30]))
        }
        new_snapshot = snapshot._with(changes, revision)
        new_model = {key: value for key, value in (model | changes).items() if value is not None}
        assert (new_snapshot == snapshot) == (new_model == model)
        states.append((new_snapshot, new_model))
    for snapshot, model in states:
        assert list(snapshot.items()) == sorted(model.items()) and len(snapshot) == len(model)
    assert pickle.loads(pickle.dumps(snapshot)) == snapshot == model


def test_a_change_copies_little_of_a_large_snapshot() -> None:
    def bytes_per_copy(size):
        snapshot = Snapshot(dict.fromkeys(map(str, range(size)), ""), 0)
        tracemalloc.start()
        copies = [snapshot._with({str(i): "x"}, 1) for i in range(100)]
        used = tracemalloc.get_traced_memory()[0]
        tracemalloc.stop()
        return used / len(copies)

    assert bytes_per_copy(100_000) < 2 * bytes_per_copy(100)


def test_close_leaves_nothing_but_a_lock_whose_work_runs() -> None:
    leases = sql("SELECT count(*) FROM quorum.leases")
    client = Quorum(url_named("close"), timeout=HOUR)
    client.config("c/flags/", confirm="c/seen")
    with (
        raises(LockLost, "closed"),
        client.register("c", "here", ttl=HOUR),
        client.lock("c/lock", ttl=HOUR),
    ):
        with raises(LockTimeout), client.lock("c/lock", ttl=HOUR, timeout=timedelta(seconds=0.1)):
            pass
        assert count_keys("c/seen/") == count_keys("services/c/") == 1
        client.close()
        eventually(
            lambda: count_keys("c/") + count_keys("services/c/") == count_keys("c/lock/") == 1
        )
    eventually(
        lambda: (
            sql("SELECT count(*) FROM quorum.leases") <= leases and not count_connections("close")
        )
    )


def test_a_blocked_loop_fails_no_write() -> None:
    async def main():
        async with aio.Quorum(timeout=HOUR) as client:
            await client.get("b")
            put = asyncio.create_task(client.put("b", ""))
            while not any(
                getattr(call, "is_sent", False) for call in client._client.engine().activities
            ):
                await asyncio.sleep(0)
            time.sleep(5.5)  # longer than the timeout of a write
            assert await put == (await client.get("b")).mod_revision

    asyncio.run(main())


def test_a_blocked_loop_does_not_make_close_give_up() -> None:
    async def wait(client):
        with raises(QuorumError, "closed"):
            async with client.lock("n", ttl=HOUR):
                pass

    async def main():
        async with aio.Quorum(timeout=HOUR) as client:
            waiters = asyncio.gather(*(wait(client) for _ in range(250)))
            await asyncio.to_thread(eventually, lambda: count_keys("n/") == 251)
            # Block the loop for longer than the timeout of close(), as soon as that has begun.
            asyncio.get_running_loop().call_later(0, time.sleep, 5.5)
        await waiters

    with quorum.lock("n", ttl=HOUR):
        asyncio.run(main())
        eventually(lambda: count_keys("n/") == 1)


def test_a_url_whose_first_host_is_silent() -> None:
    async def main():
        async with aio.Quorum(url, timeout=HOUR) as client:
            return await client.get("u")

    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"postgresql://127.0.0.1:{silent.getsockname()[1]},127.0.0.1:{os.environ['PGPORT']}"
        with Quorum(url, timeout=HOUR) as client:
            assert client.put("u", "") == asyncio.run(main()).mod_revision


def test_a_refused_login_names_its_cause() -> None:
    async def main(url):
        async with aio.Quorum(url) as client:
            await client.get("r")

    for option, sqlstate in ("user=nobody", "28000"), ("dbname=none", "3D000"):
        url = f"postgresql://?{option}"
        with raises(QuorumError, sqlstate=sqlstate), Quorum(url) as client:
            client.get("r")
        with raises(QuorumError, sqlstate=sqlstate):
            asyncio.run(main(url))


run_tests(globals())
