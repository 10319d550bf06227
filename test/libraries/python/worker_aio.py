"""The Python library with asyncpg, under the control of t/clients/libraries.pl.  ../README.md has the commands."""

import asyncio
import sys
from contextlib import suppress
from datetime import timedelta
from time import monotonic

import asyncpg
from pg_quorum.aio import LockLost, LockTimeout, Quorum, QuorumError

way, *members = sys.argv[1:]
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
            await asyncio.wait_for(ends[job].wait(), 0.2)


async def lock(job, name, capacity, ttl, timeout=None):
    times = {"ttl": timedelta(seconds=int(ttl)), "timeout": timeout and timedelta(seconds=int(timeout))}
    place = quorum.lock(name, **times) if capacity == "1" else quorum.semaphore(name, int(capacity), **times)
    async with place as held:
        await work(job, held)


async def lead(job, name, ttl):
    await quorum.leader(name, lambda held: work(job, held), ttl=timedelta(seconds=int(ttl)))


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


async def show(job, config, words):
    configs[job] = config
    seen = config.snapshot()
    while True:
        say(job, "has", seen.revision, ",".join(sorted(words(seen))))
        seen = await config.changed(seen)


async def config(job, prefix, topic=None):
    await show(job, await quorum.config(prefix, confirm=topic), lambda seen: map("=".join, seen.items()))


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
        await globals()[command](job, *args)
        say(job, "ended ok")
    except asyncio.CancelledError:
        say(job, "ended cancelled")
    except LockLost:
        say(job, "ended lost")
    except LockTimeout:
        say(job, "ended timeout")
    except QuorumError as error:
        say(job, "ended", "unknown" if error.maybe_executed else "failed", error.sqlstate or "-")
    except asyncpg.PostgresError as error:
        say(job, "ended driver", error.sqlstate)


async def main():
    global quorum
    database = members
    if way == "pool":
        database = await asyncpg.create_pool(members[0], min_size=1, max_size=20, statement_cache_size=0)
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
                jobs[job] = asyncio.create_task(run(command, job, *args))


asyncio.run(main())
