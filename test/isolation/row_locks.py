"""Random transactions must get and be refused the same row locks as on a plain table.

    row_locks.py SEED STEPS MODE CONNINFO...

MODE is a commit mode, and the first three places are the members.  Each session has a twin that
runs the same statements on the table.  Time passes between the steps, and the leader changes.
Prints TAP.

Copyright (c) 2026, pg_quorum developers
"""

import random
import sys
import time
from collections import Counter

import psycopg

KEYS = "abcde"
SETTINGS = "SET lock_timeout = 20; SET client_min_messages = error"

# quorum.keys has two strengths
ON_TABLE = {"UPDATE": "UPDATE", "NO KEY UPDATE": "UPDATE", "SHARE": "SHARE", "KEY SHARE": "SHARE"}

Outcome = list[tuple] | str


def outcome(connection: psycopg.Connection, statement: str) -> Outcome:
    """The rows, or the SQLSTATE.  The transaction goes on after an error."""
    connection.execute("SAVEPOINT statement")
    result: Outcome
    try:
        result = sorted(connection.execute(statement).fetchall())
    except psycopg.Error as error:
        connection.execute("ROLLBACK TO statement")
        result = str(error.sqlstate)
    connection.execute("RELEASE statement")
    return result


class Twins:
    """A transaction on quorum.keys, and one on the table"""

    def __init__(self, place: str, place_of_table: str, mode: str) -> None:
        self.keys = psycopg.connect(place, autocommit=True)
        self.keys.execute(
            f"{SETTINGS}; SET quorum.prefix = 'r/'; SET pg_quorum.commit_mode = {mode};"
            " SET pg_quorum.keys_consistency = linearizable"
        )
        self.table = psycopg.connect(place_of_table, autocommit=True)
        self.table.execute(SETTINGS)
        self.savepoints = 0
        self.control("BEGIN")

    def control(self, statement: str) -> None:
        self.keys.execute(statement)
        self.table.execute(statement)
        self.await_leader()

    def await_leader(self) -> None:
        """Unlocking does not wait for the leader, but the session's next request does."""
        self.keys.execute("SELECT quorum.read_barrier()")

    def end_or_mark(self, rng: random.Random) -> str:
        choices = ["COMMIT AND CHAIN", "ROLLBACK AND CHAIN", "SAVEPOINT s", "SAVEPOINT s"]
        if self.savepoints > 0:
            choices += ["ROLLBACK TO s", "ROLLBACK TO s", "RELEASE s"]
        statement = rng.choice(choices)
        self.control(statement)
        self.savepoints += {"SAVEPOINT s": 1, "RELEASE s": -1}.get(statement, 0)
        if statement.endswith("CHAIN"):
            self.savepoints = 0
        return statement

    def lock(self, rng: random.Random) -> tuple[str, Outcome, Outcome]:
        """A statement, and its outcomes on the keys and on the table"""
        keys = ", ".join(f"'{key}'" for key in rng.sample(KEYS, rng.randint(1, 3)))
        strength = rng.choice(list(ON_TABLE))
        policy = rng.choice(["", "NOWAIT", "SKIP LOCKED", "SKIP LOCKED"])
        select = (
            f"SELECT key FROM {{table}} WHERE key IN ({keys}) ORDER BY key"
            f" LIMIT {rng.randint(1, 2)} FOR {{strength}} {policy}"
        )
        update = f"UPDATE {{table}} SET value = 'x' WHERE key IN ({keys}) RETURNING key"
        statement = update if rng.random() < 0.15 else select
        on_keys = statement.format(table="quorum.keys", strength=strength)
        got = outcome(self.keys, on_keys)
        self.await_leader()
        on_table = statement.format(table="lockable", strength=ON_TABLE[strength])
        return on_keys, got, outcome(self.table, on_table)


def create_rows(admin: psycopg.Connection) -> None:
    admin.execute('CREATE TABLE lockable (key text COLLATE "C" PRIMARY KEY, value text)')
    for key in KEYS:
        admin.execute("INSERT INTO lockable VALUES (%s, 'x')", [key])
        admin.execute("SELECT quorum.put(%s::text, 'x')", [f"r/{key}"])
    admin.execute("SELECT quorum.put('r/spare', 'x')")


def move_leader(admin: psycopg.Connection, sessions: list[Twins], leader: str) -> None:
    """Locks pass on only if the present leader has confirmed them to their members."""
    # A leader grants its first lock when all members have reclaimed theirs.
    with admin.transaction():
        admin.execute("SET LOCAL pg_quorum.commit_mode = on_commit")
        admin.execute("SELECT key FROM quorum.keys WHERE key = 'r/spare' FOR SHARE")
    for session in sessions:
        session.await_leader()
    admin.execute("SELECT quorum.move_leader(%s::text)", [leader])


def play(
    rng: random.Random, steps: int, admin: psycopg.Connection, sessions: list[Twins]
) -> Counter[str]:
    """Count the kinds of steps.  Ends the program at the first difference."""
    counts: Counter[str] = Counter()
    history = []
    for _ in range(steps):
        number = rng.randrange(len(sessions))
        dice = rng.random()
        if dice < 0.02:
            leader = f"n{rng.randint(1, 3)}"
            move_leader(admin, sessions, leader)
            history.append(f"{leader} leads")
            counts["moves"] += 1
        elif dice < 0.05:
            time.sleep(0.05)
        elif dice < 0.5:
            history.append(f"{number}: {sessions[number].end_or_mark(rng)}")
        else:
            statement, got, expected = sessions[number].lock(rng)
            history.append(f"{number}: {statement}: {got}")
            if got != expected:
                sys.exit("\n".join([*history[-60:], f"but the table says {expected}"]))
            counts["refusals" if got in ("55P03", []) else "grants"] += 1
    return counts


def main(seed: str, steps: str, mode: str, *places: str) -> None:
    admin = psycopg.connect(places[0], autocommit=True)
    create_rows(admin)
    sessions = [Twins(place, places[0], mode) for place in places]
    counts = play(random.Random(seed), int(steps), admin, sessions)
    for session in sessions:
        session.control("COMMIT")
    admin.execute("SELECT quorum.move_leader('n1')")
    verdict = "ok" if min(counts["grants"], counts["refusals"]) >= int(steps) / 20 else "not ok"
    print(f"{verdict} 1 - as on a table: {dict(counts)}")
    print("1..1")


if __name__ == "__main__":
    main(*sys.argv[1:])
