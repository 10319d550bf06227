"""The Python library with psycopg, under the control of a test.  ../README.md has the commands."""

# ruff: noqa: E402
import os
import sys

way, *members = sys.argv[1:]
options = os.environ.get("WORKER_OPTIONS", "").split()
if way == "options":
    print("gevent fork")
    if members == ["pool"]:
        print(
            "autocommit",
            "dict_row",
            "ClientCursor RawCursor",
            "prepare",
            "loaders",
            "read_only",
            sep="\n",
        )
        print("LATIN1 SQL_ASCII", "one_connection NullConnectionPool", "close_returns", sep="\n")
    sys.exit()
if "gevent" in options:
    import gevent.monkey

    gevent.monkey.patch_all()

import threading
import traceback
from contextlib import contextmanager
from datetime import timedelta
from time import monotonic

import psycopg
from pg_quorum import (
    HistoryLost,
    LockLost,
    LockTimeout,
    Quorum,
    QuorumError,
    if_value,
    op_get,
    op_put,
)
from psycopg_pool import ConnectionPool, NullConnectionPool

ARGUMENTS = {
    "autocommit": {"autocommit": True},
    "dict_row": {"row_factory": psycopg.rows.dict_row},
    "ClientCursor": {"cursor_factory": psycopg.ClientCursor},
    "RawCursor": {"cursor_factory": psycopg.RawCursor},
    "prepare": {"prepare_threshold": 0},
    "LATIN1": {"client_encoding": "LATIN1"},
    "SQL_ASCII": {"client_encoding": "SQL_ASCII"},
}


class Cancelled(BaseException):
    pass


def configure(connection):
    connection.read_only = "read_only" in options
    if "loaders" in options:
        connection.adapters.register_loader("text", psycopg.types.string.ByteaLoader)


def open_pool():
    is_null = "NullConnectionPool" in options
    return (NullConnectionPool if is_null else ConnectionPool)(
        members[0],
        kwargs={
            name: value for option in options for name, value in ARGUMENTS.get(option, {}).items()
        },
        min_size=0 if is_null else 1,
        max_size=1 if "one_connection" in options else 20,
        configure=configure,
        close_returns="close_returns" in options,
        open=True,
    )


database = open_pool() if way == "pool" else members
quorum = Quorum(database, timeout=timedelta(minutes=5))
ends, holds, configs, greenlets, sick, threads = {}, {}, {}, {}, set(), []
output = threading.Lock()


def say(*words):
    with output:
        print(*words, flush=True)


def work(job, held):
    holds[job] = held
    say(job, "held", held.token)
    threading.Thread(target=lambda: held.lost.wait() and say(job, "signal", held.token)).start()
    if job.startswith("quiet"):
        held.lost.wait()
    while not ends[job].is_set():
        now = monotonic()
        held.check()
        say(job, "work", held.token, now)
        ends[job].wait(0.2)


def lock(job, name, capacity, ttl, timeout=None):
    times = {
        "ttl": timedelta(seconds=int(ttl)),
        "timeout": timeout and timedelta(seconds=int(timeout)),
    }
    with (
        quorum.lock(name, **times)
        if capacity == "1"
        else quorum.semaphore(name, int(capacity), **times) as held
    ):
        work(job, held)


def lead(job, name, ttl, address=None):
    quorum.leader(
        name, lambda held: work(job, held), ttl=timedelta(seconds=int(ttl)), address=address
    )


def fence(job, other, how):
    with psycopg.connect(
        members[-1], autocommit=how == "outside", prepare_threshold=None
    ) as connection:
        if how != "outside":
            connection.execute("INSERT INTO fenced VALUES (%s)", [job])
        holds[other].fence(connection)
        say(job, "fenced")
        if how == "pause":
            ends[job].wait()


def once(job, key):
    say(job, "first" if quorum.once(key) else "later")


def probe(job, key, timeout, *urls):
    with Quorum(urls, timeout=timedelta(seconds=int(timeout))) as client:
        client.once(key)


def get(job, key):
    found = quorum.get(key)
    say(job, "result", *((found.value, found.mod_revision) if found else "-"))


def put(job, key, value):
    say(job, "result", quorum.put(key, value))


def delete(job, key):
    say(job, "result", quorum.delete(key))


def cas(job, key, mod_revision, value):
    say(job, "result", int(quorum.cas(key, int(mod_revision), value)))


def txn(job, key, old, new, other):
    result = quorum.txn(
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
    def close():
        ends[job].wait()
        view.close()

    threading.Thread(target=close).start()
    try:
        yield
    except QuorumError as error:
        if not (ends[job].is_set() and "is closed" in str(error)):
            raise


def watch(job, prefix, revision):
    with quorum.watch(prefix, prefix=True, since=int(revision)) as events:
        with closed_at_end(job, events):
            for event in events:
                say(
                    job,
                    "event",
                    event.revision,
                    event.key,
                    "-" if event.type == "DELETE" else event.value,
                )


def observe(job, name):
    with quorum.observe(name) as observer:
        seen = observer.current()
        with closed_at_end(job, observer):
            while True:
                say(job, "leader", *((seen.token, seen.address) if seen else "-"))
                seen = observer.changed(seen)


def show(job, config, words):
    with config as configs[job]:
        seen = config.snapshot()
        with closed_at_end(job, config):
            while True:
                say(job, "has", seen.revision, ",".join(sorted(words(seen))))
                seen = config.changed(seen)


def config(job, prefix, topic=None):
    show(job, quorum.config(prefix, confirm=topic), lambda seen: map("=".join, seen.items()))


def discover(job, service):
    show(job, quorum.discover(service), lambda seen: seen.values())


def age(job, other):
    say(job, "age", configs[other].age.total_seconds())


def register(job, service, address, ttl):
    with quorum.register(
        service, address, healthy=lambda: job not in sick, ttl=timedelta(seconds=int(ttl))
    ):
        ends[job].wait()


@contextmanager
def cancellable(job):
    if "gevent" in options:
        greenlets[job] = gevent.getcurrent()
    try:
        yield
    finally:
        greenlets.pop(job, None)


def cancel(job):
    if job in greenlets:
        greenlets[job].throw(Cancelled)


def fork():
    """A child that closes what it has inherited must not disturb the jobs."""
    if (child := os.fork()) == 0:
        try:
            quorum.close()
        finally:
            os._exit(0)
    os.waitpid(child, 0)


def run(command, job, *args):
    try:
        with cancellable(job):
            globals()[command](job, *args)
        say(job, "ended ok")
    except Cancelled:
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


say("ready")
while (
    line := gevent.get_hub().threadpool.apply(sys.stdin.readline)
    if "gevent" in options
    else sys.stdin.readline()
):
    command, job, *args = line.split()
    if command == "cancel" and job in greenlets:
        gevent.get_hub().loop.run_callback(cancel, job)
    elif command in ("end", "cancel"):
        ends[job].set()
    elif command == "toggle":
        sick ^= {job}
    else:
        ends[job] = threading.Event()
        threads.append(threading.Thread(target=run, args=(command, job, *args)))
        threads[-1].start()
        if "fork" in options and len(threads) % 10 == 0:
            fork()
quorum.close()
for end in ends.values():
    end.set()
for thread in threads:
    thread.join()
if way == "pool":
    database.close()
