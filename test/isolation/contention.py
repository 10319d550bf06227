"""Sessions that change the same keys at READ COMMITTED must all succeed, one after the other.

    contention.py SEED ROUNDS MODE CONNINFO...

MODE is a commit mode, and the first three places are the members.  Row locks must not expire meanwhile, so that one
which is left behind shows.  Prints TAP.

Copyright (c) 2026, pg_quorum developers
"""

import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import psycopg

ADD = "UPDATE quorum.keys t SET value = t.value::int + 1"
# After a semicolon, {} is the result of the statement before.
INCREMENTS = [
    f"{ADD} WHERE key = 'n'",
    f"{ADD} WHERE key IN (SELECT key FROM quorum.keys WHERE key = 'n')",
    "UPDATE quorum.keys t SET value = quorum.get('n')::int + 1 WHERE key = 'n'",
    "WITH w AS (SELECT key, value FROM quorum.keys WHERE key = 'n' FOR UPDATE)"
    " UPDATE quorum.keys t SET value = w.value::int + 1 FROM w WHERE w.key = t.key",
    "SELECT value FROM quorum.keys WHERE key = 'n' FOR UPDATE; UPDATE quorum.keys t SET value = {} + 1 WHERE key = 'n'",
    "INSERT INTO quorum.keys AS t (key, value) VALUES ('n', 1)"
    " ON CONFLICT (key) DO UPDATE SET value = t.value::int + 1",
]
TAKES = [
    "SELECT key FROM quorum.keys WHERE key ^@ 'job' ORDER BY key LIMIT 1 FOR UPDATE;"
    " DELETE FROM quorum.keys t WHERE key = '{}'",
    "DELETE FROM quorum.keys t WHERE key = (SELECT min(key) FROM quorum.keys WHERE key ^@ 'job')",
    "WITH w AS (SELECT key FROM quorum.keys WHERE key ^@ 'job' ORDER BY key LIMIT 1 FOR UPDATE SKIP LOCKED)"
    " DELETE FROM quorum.keys t USING w WHERE w.key = t.key",
]


def connect(conninfo: str, mode: str) -> psycopg.Connection:
    connection = psycopg.connect(conninfo, autocommit=True)
    connection.execute(
        f"SET quorum.prefix = 'c/'; SET statement_timeout = '120s'; SET pg_quorum.commit_mode = {mode}"
    )
    return connection


def run(session: psycopg.Connection, statements: str) -> list[int]:
    values: list[int] = []
    for statement in (statements + " RETURNING t.value::int").split(";"):
        values = [value for (value,) in session.execute(statement.format(*values))]
        # as on a table, the last job can be locked by a session that then rolls back
        while not values and "SKIP LOCKED" in statement:
            values = [value for (value,) in session.execute(statement)]
    return values


def each_once(
    seed: str, rounds: int, mode: str, sessions: list[psycopg.Connection], statements: list[str]
) -> bool:
    """Do the committed statements return each number from 1 on once?"""

    def work(number: int) -> list[int]:
        rng, session = random.Random(f"{seed} {number}"), sessions[number]
        values = []
        for _ in range(rounds):
            with session.transaction():
                if mode == "on_commit" and rng.random() < 0.2:
                    with session.transaction(force_rollback=True):
                        run(session, rng.choice(statements))
                values += run(session, rng.choice(statements))
        return values

    with ThreadPoolExecutor(len(sessions)) as pool:
        return sorted(sum(pool.map(work, range(len(sessions))), [])) == list(
            range(1, rounds * len(sessions) + 1)
        )


def gets_through(
    slow: psycopg.Connection, value: str, others: list[psycopg.Connection], statement: str
) -> bool:
    """Does a slow UPDATE succeed while the others keep changing its key?"""
    done = threading.Event()

    def work(session: psycopg.Connection) -> None:
        while not done.is_set():
            session.execute(statement)

    with ThreadPoolExecutor(len(others)) as pool:
        results = pool.map(work, others)
        try:
            changed = slow.execute(
                f"UPDATE quorum.keys SET value = {value} || pg_sleep(0.1) WHERE key = 'n'"
            ).rowcount
        finally:
            done.set()
        list(results)
    return changed == 1


def overlaps_end(seed: str, rounds: int, mode: str, sessions: list[psycopg.Connection]) -> bool:
    """Do overlapping changes of several rows all end, and count?  Only a second statement can deadlock."""

    def add(rng: random.Random, session: psycopg.Connection) -> int:
        keys = [f"m{n}" for n in rng.sample(range(6), rng.randint(1, 4))]
        upsert = (
            "INSERT INTO quorum.keys AS t (key, value) SELECT unnest(%s::text[]), 1"
            " ON CONFLICT (key) DO UPDATE SET value = t.value::int + 1"
        )
        statements = [
            f"{ADD} WHERE key = ANY (%s)",
            upsert,
            f"{upsert} WHERE t.value::int %% 2 = 0",
            upsert.partition("(key) DO")[0] + "DO NOTHING",
        ]
        return session.execute(rng.choice(statements), [keys]).rowcount

    def work(number: int) -> int:
        rng, session = random.Random(f"{seed} {number}"), sessions[number]
        total = 0
        for _ in range(rounds):
            count = rng.randint(1, 3) if mode == "on_commit" else 1
            try:
                with session.transaction():
                    session.execute(f"SET LOCAL deadlock_timeout = {20 if count > 1 else 3600000}")
                    added = sum(add(rng, session) for _ in range(count))
                total += added
            except psycopg.errors.DeadlockDetected:
                if count == 1:
                    raise
        return total

    with ThreadPoolExecutor(len(sessions)) as pool:
        total = sum(pool.map(work, range(len(sessions))))
    query = "SELECT sum(value::int) FROM quorum.keys WHERE key ^@ 'm'"
    sessions[0].execute("SELECT quorum.read_barrier()")
    return sessions[0].execute(query).fetchall() == [(total,)]


def main(seed: str, rounds: str, mode: str, *places: str) -> None:
    sessions = [connect(place, mode) for place in places * 2]
    sessions[
        0
    ].execute(f"""DELETE FROM quorum.keys; INSERT INTO quorum.keys (key, value) VALUES ('n', 0)
        UNION ALL SELECT 'job' || i, i FROM generate_series(1, {int(rounds) * len(sessions)}) i""")
    verdicts = {
        "no increment fails or is lost": each_once(seed, int(rounds), mode, sessions, INCREMENTS),
        "each job is taken once": each_once(seed, int(rounds), mode, sessions, TAKES),
        "overlapping changes end": overlaps_end(
            seed, 2 * int(rounds), mode, sessions[:3] + sessions[len(places) :][:3]
        ),
        "a slow UPDATE does not starve": gets_through(
            sessions[-1], "value", sessions[:3], INCREMENTS[0]
        ),
    }
    if mode == "immediate":
        verdicts["nor one that ignores the old value, beside put()"] = gets_through(
            sessions[-1], "'0'::text", sessions[:3], "SELECT quorum.put('n', '1')"
        )
    for number, (name, right) in enumerate(verdicts.items(), 1):
        print(f"{'ok' if right else 'not ok'} {number} - {name}")
    print(f"1..{len(verdicts)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
