"""Random interleavings of transactions must wait and answer on quorum.keys as on a plain table.

    interleavings.py SEED ROUNDS PROXY MEMBER...

A round ends at its first difference, which must be one of those in docs/reference/isolation.md.  Prints TAP, with a
test for each isolation level.

Copyright (c) 2026, pg_quorum developers
"""

import random
import sys
from collections import Counter
from dataclasses import dataclass, field

from stage import LEVELS, WAITS, Keys, Outcomes, Play, Table

KEYS = "abcde"
SESSIONS = 4
STEPS = 24
STRENGTHS = ["UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"]
CHANGES = ("INSERT", "UPDATE", "DELETE")


@dataclass
class Statement:
    text: str
    keys: frozenset[str] = frozenset()

    @property
    def verb(self) -> str:
        return self.text.split()[0]


def draw_statement(rng: random.Random) -> Statement:
    keys = sorted(rng.sample(KEYS, rng.choice([1, 1, 2, 3, 5])))
    where = f"key IN ({', '.join(map(repr, keys))})"
    rows = ", ".join(f"('{key}', '{rng.randrange(10)}')" for key in keys)
    insert = f"INSERT INTO {{t}} AS t (key, value) VALUES {rows}"
    upsert = f"{insert} ON CONFLICT (key) DO UPDATE SET value = t.value::int + 1"
    lock = (
        f"SELECT key, value FROM {{t}} WHERE {where}{rng.choice(['', '', ' AND value::int % 2 = 1'])}"
        f" ORDER BY key{rng.choice(['', ' DESC NULLS LAST'])}{rng.choice(['', ' LIMIT 1'])}"
        f" FOR {rng.choice(STRENGTHS)}{rng.choice(['', '', ' NOWAIT', ' SKIP LOCKED', ' SKIP LOCKED'])}"
    )
    changes = [
        f"UPDATE {{t}} SET value = value::int + 1 WHERE {where}",
        f"UPDATE {{t}} SET value = '7' WHERE {where}",
        f"DELETE FROM {{t}} WHERE {where}",
        insert,
        f"{insert} ON CONFLICT DO NOTHING",
        f"{insert} ON CONFLICT DO NOTHING",
        upsert,
        f"{upsert} WHERE t.value::int % 2 = 0",
    ]
    change = rng.choice(changes) + rng.choice([" RETURNING key", " RETURNING key, value"])
    read = f"SELECT key, value FROM {{t}} WHERE {where}"
    return Statement(rng.choices([lock, change, read], [4, 5, 1])[0], frozenset(keys))


@dataclass
class Transaction:
    """What tells whether a difference is one of the manual"""

    statement: Statement = field(default_factory=lambda: Statement("BEGIN"))
    has_snapshot: bool = False
    has_savepoint: bool = False
    has_failed: bool = False
    written: dict[str, set[str]] = field(default_factory=lambda: {verb: set() for verb in CHANGES})
    is_overtaken: bool = False  # another has committed a change since its snapshot
    deleted_meanwhile: set[str] = field(default_factory=set)


class Round:
    def __init__(self, rng: random.Random, play: Play, level: str) -> None:
        self.rng = rng
        self.play = play
        self.level = level
        self.transactions = [Transaction() for _ in range(SESSIONS)]
        self.has_met_new_rows = False
        self.waits = 0

    def draw_step(self) -> tuple[int, Statement]:
        """On a table it is chance which of two waiters goes first, so one of them is cancelled."""
        waiting = sorted(self.play.table.running)
        if len(waiting) > 1:
            return self.rng.choice(waiting), Statement("CANCEL")
        number = self.rng.choice([n for n in range(SESSIONS) if n not in waiting])
        if not self.play.table.is_open(number):
            self.transactions[number] = Transaction()
            if number == 0:
                return number, draw_statement(self.rng)
            return number, Statement(f"BEGIN ISOLATION LEVEL {self.level}")
        own = self.transactions[number]
        if self.level != LEVELS[0] and not own.has_snapshot:
            own.has_snapshot = True
            return number, Statement(
                f"SELECT value FROM {{t}} WHERE key = '{self.rng.choice('az')}'"
            )
        if own.has_failed:
            return number, Statement("ROLLBACK TO s" if own.has_savepoint else "ROLLBACK")
        if self.rng.random() < (0.5 if waiting else 0.8):
            return number, draw_statement(self.rng)
        savepoint = "ROLLBACK TO s" if own.has_savepoint else "SAVEPOINT s"
        return number, Statement(
            self.rng.choice(["COMMIT", "COMMIT", "ROLLBACK", savepoint, savepoint])
        )

    def note_outcome(self, number: int, outcome: str) -> None:
        own = self.transactions[number]
        verb = own.statement.verb
        own.has_failed = outcome[0].isdigit()
        own.has_savepoint |= verb == "SAVEPOINT"
        if verb in CHANGES and not own.has_failed:
            own.written[verb] |= {row[0] for row in outcome.split() if row[0] in KEYS}

    def note_commit(self, writer: Transaction, outcomes: Outcomes) -> None:
        for other in self.transactions:
            other.is_overtaken |= (
                other is not writer and other.has_snapshot and any(writer.written.values())
            )
        for number, outcome in outcomes.items():
            waiter = self.transactions[number]
            if waiter is writer:
                continue
            verb, keys = waiter.statement.verb, waiter.statement.keys
            inserted = writer.written["INSERT"] & keys
            waiter.deleted_meanwhile |= writer.written["DELETE"] & keys
            self.has_met_new_rows |= bool(
                (verb in ("UPDATE", "DELETE") and inserted)
                or (verb == "SELECT" and inserted & waiter.deleted_meanwhile)
                or (verb in CHANGES and outcome == WAITS and inserted | waiter.deleted_meanwhile)
            )

    def note(self, expected: Outcomes) -> None:
        self.waits += WAITS in expected.values()
        for number, outcome in expected.items():
            if outcome != WAITS:
                self.note_outcome(number, outcome)
        for number, outcome in expected.items():
            if outcome == "COMMIT" or (number == 0 and outcome.startswith(CHANGES)):
                self.note_commit(self.transactions[number], expected)

    def judge(self, expected: Outcomes, got: Outcomes) -> str:
        differing = [number for number in got if got[number] != expected[number]]
        if "40P01" in expected.values():
            return "wrong" if set(got.values()) == {WAITS} else "another end of a deadlock"
        for number in differing:
            own = self.transactions[number]
            if (
                expected[number] == "40001"
                and "dependencies" in self.play.table.sessions[number].message
            ):
                return "only the table fails to serialize"
            if own.is_overtaken and own.statement.verb == "COMMIT" and got[number] == "40001":
                return "a read is a condition"
            if own.is_overtaken and "DO UPDATE" in own.statement.text and got[number] == "40001":
                return "an upsert reads the snapshot"
        return "a waiter meets new rows" if self.has_met_new_rows else "wrong"

    def take(self, number: int, statement: Statement) -> str:
        if statement.verb != "CANCEL":
            self.transactions[number].statement = statement
            self.transactions[number].deleted_meanwhile = set()
        expected, got = self.play.step(number, statement.text)
        self.note(expected)
        return "equal" if got == expected else self.judge(expected, got)

    def draw_end(self) -> tuple[int, Statement] | None:
        table = self.play.table
        if len(table.running) > 1:
            return self.draw_step()
        idle = [n for n in range(SESSIONS) if table.is_open(n) and n not in table.running]
        return (idle[0], Statement("COMMIT")) if idle else None

    def verdict(self) -> str:
        taken = 0
        while step := self.draw_step() if taken < STEPS else self.draw_end():
            taken += 1
            if (verdict := self.take(*step)) != "equal":
                return verdict
        return "equal" if self.play.has_same_contents() else "wrong"


def main(seed: str, rounds: str, proxy: str, *members: str) -> None:
    table, keys = Table(members[0], SESSIONS), Keys(list(members), proxy)
    for test, level in enumerate(LEVELS, 1):
        verdicts: Counter[str] = Counter()
        waits = 0
        for number in range(int(rounds) * (2 if test == 1 else 1)):
            play = Play(table, keys, number)
            game = Round(random.Random(f"{seed} {level} {number}"), play, level)
            verdict = game.verdict()
            verdicts[verdict] += 1
            waits += game.waits
            if verdict == "wrong" and verdicts[verdict] <= 4:
                print(f"seed {seed}, {level}, round {number}", *play.history, sep="\n    ")
        result = "not ok" if verdicts["wrong"] else "ok"
        print(
            f"{result} {test} - {level}: {waits} steps with a waiter; rounds: {dict(verdicts)}",
            flush=True,
        )
    table.reset()
    keys.reset()
    print(f"1..{len(LEVELS)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
