"""Random concurrent transactions must have the results of some serial order.

    transactions.py SEED ROUNDS SUBJECT CONNINFO...

A plain table, on which the committed transactions run one after the other, says what these results
are.  SUBJECT is a commit mode of quorum.keys, or "table": that control shows that the test asks no more
than PostgreSQL gives.  Half of the rounds interleave their statements as the seed says; the others race.
Prints TAP, with a test for each protection.

Copyright (c) 2026, pg_quorum developers
"""

import itertools
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

import psycopg

KEYS = "abcdef"
PROTECTIONS = ["FOR UPDATE", "REPEATABLE READ", "SERIALIZABLE", "one statement"]


@dataclass
class Run:
    """A transaction on its way.  In a statement, {t} is the table and {n} follows from all results so far."""

    connection: psycopg.Connection
    table: str
    statements: list[str]
    results: list[list[tuple]] = field(default_factory=list)
    failed: bool = False
    may_wait: bool = True  # for the row locks of others

    def conflicts(self) -> set[str]:
        """The SQLSTATEs with which it may fail (docs/reference/isolation.md#isolation-levels)."""
        states = {"23505"} if self.statements[len(self.results)].startswith("INSERT") else set()
        if len(self.statements) > 1:  # a statement by itself runs again
            states |= {"40001", "40P01"}
        if self.table != "quorum.keys" or not self.may_wait:  # lock_timeout
            states.add("55P03")
        return states

    def step(self) -> None:
        if self.failed:
            return
        number = sum(repr(self.results).encode()) % 1000
        get = "quorum.get" if self.table == "quorum.keys" else f"{self.table}_get"
        try:
            cursor = self.connection.execute(
                self.statements[len(self.results)].format(t=self.table, n=number, get=get)
            )
            self.results.append(sorted(cursor.fetchall()) if cursor.description else [])
        except psycopg.Error as error:
            if error.sqlstate not in self.conflicts():
                raise
            self.connection.rollback()
            self.failed = True

    def finish(self) -> "Run":
        for _ in self.statements:
            self.step()
        return self


def condition(rng: random.Random) -> str:
    a, b = sorted(rng.sample(KEYS, 2))
    return rng.choice(
        [
            f"key = '{a}'",
            f"key = '{b}'",
            f"key IN ('{a}', '{b}')",
            f"key >= '{a}' AND key < '{b}'",
            f"key >= '{b}'",
            f"key <= '{b}' AND value::int % 2 = 0",
        ]
    )


def read(rng: random.Random, functions: bool) -> str:
    """A query with at most one row, which is a number."""
    where = condition(rng)
    return rng.choice(
        [
            f"SELECT sum(value::int) FROM {{t}} WHERE {where}",
            f"SELECT count(*) FROM {{t}} WHERE {where}",
            f"SELECT value::int FROM {{t}} WHERE {where} ORDER BY key {rng.choice(['ASC', 'DESC'])} LIMIT 1",
            f"SELECT (EXISTS (SELECT FROM {{t}} WHERE {where}))::int",
            f"WITH w AS MATERIALIZED (SELECT chr(ascii(key) + 1) AS key FROM {{t}} WHERE {where})"
            " SELECT sum(value::int) FROM w JOIN {t} USING (key)",
            *[f"SELECT {{get}}('{rng.choice(KEYS)}')::int"] * functions,
        ]
    )


def write(rng: random.Random, where: str) -> str:
    value = f"{{n}} + {rng.randrange(1000)} + coalesce(({read(rng, True)}), 0)"
    return (
        rng.choice(
            [
                f"INSERT INTO {{t}} (key, value) VALUES ('{rng.choice(KEYS)}', {value})",
                f"UPDATE {{t}} SET value = {value} WHERE {where}",
                f"UPDATE {{t}} SET value = value::int + {{n}} WHERE {where}",
                f"DELETE FROM {{t}} WHERE {where}",
            ]
        )
        + " RETURNING key, value"
    )


def transaction(rng: random.Random, subject: str, protection: str, present: list[str]) -> list[str]:
    """Only what this protection makes serializable on a table.  Immediate writes are atomic one by one."""
    writes = 1 if subject == "immediate" else rng.randint(1, 2)
    if protection == "one statement":
        where = f"key = '{rng.choice(present)}'"
        slow_sum = "(SELECT coalesce(sum(value::int), 0) FROM {t}) + length(pg_sleep(0.01)::text)"
        statement = rng.choice(
            [write(rng, where), f"UPDATE {{t}} SET value = {slow_sum} WHERE {where}"]
        )
        if subject == "immediate":
            return [statement]
        return [
            "BEGIN ISOLATION LEVEL SERIALIZABLE" if subject == "table" else "BEGIN",
            statement,
            "COMMIT",
        ]
    if protection == "SERIALIZABLE":
        writes *= rng.random() < 0.85
        body = [read(rng, writes > 0) for _ in range(rng.randint(1, 2))]
        for _ in range(writes):
            body += [write(rng, condition(rng))] + [read(rng, False)] * rng.randrange(2)
        if rng.random() < 0.3:
            at = 0 if subject == "immediate" else rng.randrange(len(body))
            body[at : at + 1] = [
                "SAVEPOINT s",
                body[at],
                rng.choice(["ROLLBACK TO s", "RELEASE s"]),
            ]
        return ["BEGIN ISOLATION LEVEL SERIALIZABLE", *body, "COMMIT"]
    keys = rng.sample(present, writes)
    updates = [
        f"UPDATE {{t}} SET value = {{n}} + {rng.randrange(1000)} WHERE key = '{key}'"
        for key in keys
    ]
    if protection == "REPEATABLE READ":
        reads = [
            rng.choice([f"SELECT value FROM {{t}} WHERE key = '{key}'", f"SELECT {{get}}('{key}')"])
            for key in keys
        ]
        return ["BEGIN ISOLATION LEVEL REPEATABLE READ", *reads, *updates, "COMMIT"]
    reads = [
        f"SELECT value FROM {{t}} WHERE key = '{key}' FOR {rng.choice(['UPDATE', 'NO KEY UPDATE', 'SHARE'])}"
        for key in [*keys, rng.choice(present)]
    ]
    return ["BEGIN", *reads, *updates, "COMMIT"]


def fill(connection: psycopg.Connection, table: str, present: list[str]) -> None:
    connection.execute(f"DELETE FROM {table}")
    connection.execute(
        f"INSERT INTO {table} (key, value) SELECT k, ascii(k) FROM unnest(%s::text[]) k", [present]
    )


def contents(connection: psycopg.Connection, table: str) -> list[tuple]:
    return connection.execute(f"SELECT key, value FROM {table} ORDER BY key").fetchall()


def explains(
    admin: psycopg.Connection, present: list[str], order: tuple[Run, ...], final: list[tuple]
) -> bool:
    fill(admin, "serial", present)
    return (
        all(Run(admin, "serial", run.statements).finish().results == run.results for run in order)
        and contents(admin, "serial") == final
    )


def connect(conninfo: str, setting: str) -> psycopg.Connection:
    connection = psycopg.connect(conninfo, autocommit=True)
    connection.execute("SET quorum.prefix = 'p/'; SET pg_quorum.keys_consistency = linearizable")
    connection.execute(f"SET {setting}")
    return connection


def execute(rng: random.Random, runs: list[Run], race: bool) -> None:
    """One thread cannot wait for another of its transactions."""
    for run in runs:
        if run.table == "quorum.keys":
            run.may_wait = race
            run.connection.execute(f"SET lock_timeout = {0 if race else 10}")
    if race:
        with ThreadPoolExecutor() as pool:
            list(pool.map(Run.finish, runs))
        return
    steps = [run for run in runs for _ in run.statements]
    rng.shuffle(steps)
    for run in steps:
        run.step()


def play(
    seed: str,
    rounds: int,
    subject: str,
    protection: str,
    admin: psycopg.Connection,
    connections: list[psycopg.Connection],
) -> int:
    """Return the number of transactions that have committed."""
    table = "plain" if subject == "table" else "quorum.keys"
    total = 0
    for number in range(rounds):
        rng = random.Random(f"{seed} {protection} {number}")
        present = rng.sample(KEYS, rng.randint(2, 4))
        fill(admin, table, present)
        runs = [
            Run(connection, table, transaction(rng, subject, protection, present))
            for connection in rng.sample(connections, 3)
        ]
        execute(rng, runs, race=number % 2 == 1)
        committed = [run for run in runs if not run.failed]
        total += len(committed)
        final = contents(admin, table)
        if not any(
            explains(admin, present, order, final) for order in itertools.permutations(committed)
        ):
            sys.exit(
                "\n".join(
                    map(
                        str,
                        [f"seed {seed}, round {number}: no serial order", present, *runs, final],
                    )
                )
            )
    return total


def main(seed: str, rounds: str, subject: str, *places: str) -> None:
    admin = connect(places[0], "client_min_messages = error")
    for name in "plain", "serial":
        admin.execute(f"""CREATE UNLOGGED TABLE IF NOT EXISTS {name} (key text COLLATE "C" PRIMARY KEY, value text);
            CREATE OR REPLACE FUNCTION {name}_get(text) RETURNS text STABLE
            RETURN (SELECT value FROM {name} WHERE key = $1)""")
    connections = [
        connect(places[0], "lock_timeout = 10")
        if subject == "table"
        else connect(place, f"pg_quorum.commit_mode = {subject}")
        for place in places
    ]
    for number, protection in enumerate(PROTECTIONS, 1):
        total = play(seed, int(rounds), subject, protection, admin, connections)
        verdict = "ok" if total >= int(rounds) * 0.8 else "not ok"
        print(
            f"{verdict} {number} - {protection}: {total} of {3 * int(rounds)} transactions committed"
        )
    print(f"1..{len(PROTECTIONS)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
