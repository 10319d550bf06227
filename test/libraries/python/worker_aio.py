"""The Python library with asyncpg, under the control of a test.  ../README.md has the commands."""

import asyncio
import os
import sys
import traceback
from contextlib import contextmanager, nullcontext, suppress
from datetime import timedelta
from time import monotonic

import asyncpg
from pg_quorum.aio import (
    HistoryLost,
    LockLost,
    LockTimeout,
    Quorum,
    QuorumError,
    if_value,
    op_get,
    op_put,
)

way, *members = sys.argv[1:]
options = os.environ.get("WORKER_OPTIONS", "").split()
if way == "options":
    print("anyio")
    if members == ["pool"]:
        print(
            "one_connection", "record_class", "codecs", "max_queries", "inactive_lifetime", sep="\n"
        )
    sys.exit()
if "anyio" in options:
    import anyio
ends, holds, configs, jobs, sick, tasks = {}, {}, {}, {}, set(), []


def say(*words):
    print(*words, flush=True)


async def report_signal(job, held):
    await held.lost.wait()
    say(job, "signal", held.token)


async def work(job, held):
    holds[job] = held
    say(job, "held", held.token)
    tasks.append(asyncio.create_task(report_signal(job, held)))
    if job.startswith("quiet"):
        await held.lost.wait()
    while not ends[job].is_set():
        now = monotonic()
        held.check()
        say(job, "work", held.token, now)
        with suppress(TimeoutError):
            async with asyncio.timeout(0.2):
                await ends[job].wait()


async def lock(job, name, capacity, ttl, timeout=None):
    times = {
        "ttl": timedelta(seconds=int(ttl)),
        "timeout": timeout and timedelta(seconds=int(timeout)),
    }
    place = (
        quorum.lock(name, **times)
        if capacity == "1"
        else quorum.semaphore(name, int(capacity), **times)
    )
    async with place as held:
        await work(job, held)


async def lead(job, name, ttl, address=None):
    await quorum.leader(
        name, lambda held: work(job, held), ttl=timedelta(seconds=int(ttl)), address=address
    )


async def fence(job, other, how):
    connection = await asyncpg.connect(members[-1], statement_cache_size=0)
    try:
        if how == "outside":
            await holds[other].fence(connection)
            return
        async with connection.transaction():
            await connection.execute("INSERT INTO fenced VALUES ($1)", job)
            await holds[other].fence(connection)
            say(job, "fenced")
            if how == "pause":
                await ends[job].wait()
    finally:
        await connection.close()


async def once(job, key):
    say(job, "first" if await quorum.once(key) else "later")


async def probe(job, key, timeout, *urls):
    async with Quorum(urls, timeout=timedelta(seconds=int(timeout))) as client:
        await client.once(key)


async def get(job, key):
    found = await quorum.get(key)
    say(job, "result", *((found.value, found.mod_revision) if found else "-"))


async def put(job, key, value):
    say(job, "result", await quorum.put(key, value))


async def delete(job, key):
    say(job, "result", await quorum.delete(key))


async def cas(job, key, mod_revision, value):
    say(job, "result", int(await quorum.cas(key, int(mod_revision), value)))


async def txn(job, key, old, new, other):
    result = await quorum.txn(
        [if_value(key, "=", old)], [op_put(key, new), op_put(other, new)], [op_get(key)]
    )
    found = result.responses[0].kvs
    say(
        job,
        "result",
        int(result.succeeded),
        result.revision if result.succeeded else found[0].value if found else "-",
    )


@contextmanager
def closed_at_end(job, view):
    async def close():
        await ends[job].wait()
        await view.close()

    tasks.append(asyncio.create_task(close()))
    try:
        yield
    except QuorumError as error:
        if not (ends[job].is_set() and "is closed" in str(error)):
            raise


async def watch(job, prefix, revision):
    async with await quorum.watch(prefix, prefix=True, since=int(revision)) as events:
        with closed_at_end(job, events):
            async for event in events:
                say(
                    job,
                    "event",
                    event.revision,
                    event.key,
                    "-" if event.type == "DELETE" else event.value,
                )


async def observe(job, name):
    async with await quorum.observe(name) as observer:
        seen = observer.current()
        with closed_at_end(job, observer):
            while True:
                say(job, "leader", *((seen.token, seen.address) if seen else "-"))
                seen = await observer.changed(seen)


async def show(job, config, words):
    async with config as configs[job]:
        seen = config.snapshot()
        with closed_at_end(job, config):
            while True:
                say(job, "has", seen.revision, ",".join(sorted(words(seen))))
                seen = await config.changed(seen)


async def config(job, prefix, topic=None):
    await show(
        job, await quorum.config(prefix, confirm=topic), lambda seen: map("=".join, seen.items())
    )


async def discover(job, service):
    await show(job, await quorum.discover(service), lambda seen: seen.values())


async def age(job, other):
    say(job, "age", configs[other].age.total_seconds())


async def register(job, service, address, ttl):
    async def healthy():
        return job not in sick

    async with quorum.register(service, address, healthy=healthy, ttl=timedelta(seconds=int(ttl))):
        await ends[job].wait()


async def run(command, job, *args):
    try:
        with (
            anyio.CancelScope()
            if "anyio" in options
            else nullcontext(asyncio.current_task()) as jobs[job]
        ):
            await globals()[command](job, *args)
        say(job, "ended", "cancelled" if getattr(jobs[job], "cancelled_caught", False) else "ok")
    except asyncio.CancelledError:
        say(job, "ended cancelled")
    except LockLost:
        say(job, "ended lost")
    except HistoryLost:
        say(job, "ended compacted")
    except LockTimeout:
        say(job, "ended timeout")
    except QuorumError as error:
        say(job, "ended", "unknown" if error.maybe_executed else "failed", error.sqlstate or "-")
    except Exception as error:
        traceback.print_exc()
        say(job, "ended driver", getattr(error, "sqlstate", None) or "-")


class Record(asyncpg.Record):
    def __getattr__(self, name):
        return self[name]


async def set_codecs(connection):
    for name in "int8", "bytea", "bool", "interval", "jsonb":
        await connection.set_type_codec(name, schema="pg_catalog", encoder=str, decoder=str)


ARGUMENTS = {
    "one_connection": {"max_size": 1},
    "record_class": {"record_class": Record},
    "codecs": {"init": set_codecs},
    "max_queries": {"max_queries": 20},
    "inactive_lifetime": {"max_inactive_connection_lifetime": 0.5},
}


async def main():
    global quorum
    database = members
    if way == "pool":
        chosen = {
            name: value for option in options for name, value in ARGUMENTS.get(option, {}).items()
        }
        database = await asyncpg.create_pool(
            members[0], min_size=0, statement_cache_size=0, **chosen
        )
    async with Quorum(database, timeout=timedelta(minutes=5)) as quorum:
        say("ready")
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, job, *args = line.split()
            if command == "end":
                ends[job].set()
            elif command == "cancel":
                jobs[job].cancel()
            elif command == "toggle":
                sick.symmetric_difference_update({job})
            else:
                ends[job] = asyncio.Event()
                tasks.append(asyncio.create_task(run(command, job, *args)))
                await asyncio.sleep(
                    0
                )  # a task that has not begun would not report its cancellation
    for end in ends.values():
        end.set()
    await asyncio.gather(*tasks)


asyncio.run(main())
