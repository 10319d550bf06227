"""The Python library with psycopg, under the control of t/clients/libraries.pl.  ../README.md has the commands."""

import sys
import threading
from datetime import timedelta
from time import monotonic

import psycopg
from pg_quorum import LockLost, LockTimeout, Quorum, QuorumError
from psycopg_pool import ConnectionPool

way, *members = sys.argv[1:]
database = ConnectionPool(members[0], min_size=1, max_size=20, open=True) if way == "pool" else members
quorum = Quorum(database, timeout=timedelta(minutes=5))
ends, holds, configs, sick = {}, {}, {}, set()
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
    times = {"ttl": timedelta(seconds=int(ttl)), "timeout": timeout and timedelta(seconds=int(timeout))}
    with quorum.lock(name, **times) if capacity == "1" else quorum.semaphore(name, int(capacity), **times) as held:
        work(job, held)


def lead(job, name, ttl):
    quorum.leader(name, lambda held: work(job, held), ttl=timedelta(seconds=int(ttl)))


def fence(job, other, how):
    with psycopg.connect(members[-1], autocommit=how == "outside", prepare_threshold=None) as connection:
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


def show(job, config, words):
    configs[job] = config
    seen = config.snapshot()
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
    with quorum.register(service, address, healthy=lambda: job not in sick, ttl=timedelta(seconds=int(ttl))):
        ends[job].wait()


def run(command, job, *args):
    try:
        globals()[command](job, *args)
        say(job, "ended ok")
    except LockLost:
        say(job, "ended lost")
    except LockTimeout:
        say(job, "ended timeout")
    except QuorumError as error:
        say(job, "ended", "unknown" if error.maybe_executed else "failed", error.sqlstate or "-")
    except psycopg.Error as error:
        say(job, "ended driver", error.sqlstate)


say("ready")
for line in sys.stdin:
    command, job, *args = line.split()
    if command == "end":
        ends[job].set()
    elif command == "toggle":
        sick ^= {job}
    else:
        ends[job] = threading.Event()
        threading.Thread(target=run, args=(command, job, *args)).start()
quorum.close()
for end in ends.values():
    end.set()
if way == "pool":
    database.close()
