"""Draws the steps of programs.  README.md describes their format.

Copyright (c) 2026, pg_quorum developers
"""

import itertools
import random
import re
from typing import Any

Step = dict[str, Any]

KEYS = ["k/a", "k/b", "k/c", "k/d"]
VALUES = ["1", "2", "3", "4", "5", "6", "x"]

# In a form, :k and :l are two different keys, :v and :w values, and :o a key for once.

# Their results are revisions, which the oracle does not have.
PUTS = [
    "SELECT quorum.put(:k, :v)",
    "SELECT * FROM quorum.put(:k, :v)",
    "SELECT quorum.put(:k, :v), quorum.put(:l, :w)",
    "SELECT inlined_put(:k, :v)",
    # a batch of JDBC fetches only the first row
    "SELECT quorum.put(key, :v) FROM quorum.keys WHERE key ^@ 'k/' ORDER BY key",
    "SELECT quorum.put(k, v::int::text) FROM (VALUES (:k, :v), (:l, :w)) AS given (k, v)",
]
CALLS = [
    "SELECT quorum.delete(:k)",
    "SELECT quorum.delete('k/', prefix => true)",
    "SELECT key, value FROM quorum.delete_returning(:k, prefix => true)",
    "SELECT quorum.cas(:k, 0, :v)",
    "SELECT quorum.cas(:k, 1, :v)",
    "SELECT quorum.cas(key, mod_revision, :v) FROM quorum.keys WHERE key = :k",
    "SELECT quorum.put_if_absent(:k, :v)",
    "SELECT value FROM quorum.swap(:k, :v)",
    "SELECT (quorum.swap(:k, :v)).value",
    "SELECT quorum.increment(:k)",
    "SELECT quorum.increment(:k), quorum.get(:k), quorum.increment(:l, -2)",
    "SELECT quorum.increment('n') FROM generate_series(1, 3)",
    "SELECT quorum.once(:o)",
    "SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_value(:k, '=', :v)],"
    " ARRAY[quorum.op_delete(:k)], ARRAY[quorum.op_put(:l, :w)])",
    "SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_absent(:k)],"
    " ARRAY[quorum.op_put(:k, :v), quorum.op_delete(:l)], ARRAY[quorum.op_put(:l, :w)])",
    "SELECT put_and_catch(:k, :l, :v)",
    "CALL roll_back_and_put(:k, :l, :v)",
]
CHANGES = [
    "INSERT INTO quorum.keys (key, value) VALUES (:k, :v)",
    "INSERT INTO quorum.keys (key, value) VALUES (:k, :v), (:l, :w)",
    "INSERT INTO quorum.keys (key, value) VALUES (:k, :v) ON CONFLICT DO NOTHING RETURNING key",
    "INSERT INTO quorum.keys (key, value) VALUES (:k, :v), (:l, :w)"
    " ON CONFLICT (key) DO UPDATE SET value = excluded.value",
    "UPDATE quorum.keys SET value = :v WHERE key = :k",
    "UPDATE quorum.keys SET value = value::int + 1 WHERE key ^@ 'k/' RETURNING key, value",
    "UPDATE quorum.keys SET value = quorum.increment('n') WHERE key = :k",
    "UPDATE quorum.keys SET key = :l WHERE key = :k",
    "DELETE FROM quorum.keys WHERE key = :k",
    "DELETE FROM quorum.keys WHERE key ^@ 'k/' AND value <= :v RETURNING key",
    "DELETE FROM quorum.keys",
]
ROWS_AND_KEYS = [
    "INSERT INTO journal VALUES (:k, :v)",
    "INSERT INTO journal VALUES (:k, quorum.increment(:k))",
    "INSERT INTO journal SELECT :o, :v WHERE quorum.once(:o)",
    "INSERT INTO early VALUES (:k, :v), (:l, :w)",
    "INSERT INTO late VALUES (:k, :v), (:l, :w)",
    "INSERT INTO deferred VALUES (:k, :v)",
    "WITH gone AS (DELETE FROM quorum.keys WHERE key = :k RETURNING key, value)"
    " INSERT INTO journal TABLE gone",
    "WITH noted AS (INSERT INTO deferred VALUES (:k, :v)) SELECT quorum.delete(:l)",
]
READS = [
    "SELECT quorum.get(:k)",
    "SELECT quorum.count('k/', prefix => true)",
    "SELECT key, value FROM quorum.keys WHERE key ^@ 'k/'",
    "SELECT value FROM quorum.keys WHERE key = :k FOR UPDATE",
]
FAILURES_AFTER_A_WRITE = [
    "SELECT quorum.put(:k, :v) / 0",
    "SELECT quorum.increment(:k) / 0",
    "SELECT quorum.delete(:k), fail('23514')",
    "SELECT quorum.once(:o), fail('23514')",
    "SELECT value::int FROM quorum.swap(:k, :v)",
    "SELECT fail('23514') FROM quorum.put_if_absent(:k, :v)",
    "UPDATE quorum.keys SET value = :v WHERE key = :k RETURNING value::int / 0",
    "DELETE FROM quorum.keys WHERE key ^@ 'k/' RETURNING value::int",
]
# Django makes the call of this name, and the other drivers run the statement.
MAPPED = {
    "save": "INSERT INTO quorum.keys (key, value) VALUES (:k, :v)"
    " ON CONFLICT (key) DO UPDATE SET value = excluded.value",
    "get_or_create": "INSERT INTO quorum.keys (key, value) VALUES (:k, :v) ON CONFLICT DO NOTHING",
    "update_or_create": "UPDATE quorum.keys SET value = :v WHERE key = :k RETURNING value",
    "delete": "DELETE FROM quorum.keys WHERE key = :k AND value <> :v",
}
FORMS = [
    *PUTS,
    *CALLS,
    *CHANGES,
    *ROWS_AND_KEYS,
    *READS,
    *FAILURES_AFTER_A_WRITE,
    *MAPPED.values(),
]

# It waits after its write, if the judge has this lock.
GATE = "SELECT quorum.put_if_absent(:k, :v), pg_advisory_xact_lock_shared(1)"

LEVELS = ["REPEATABLE READ", "SERIALIZABLE"]
MODES = ["READ ONLY", *(f"ISOLATION LEVEL {level}" for level in LEVELS)]
PLACEHOLDER = re.compile(r"(?<!:):([klvwo])\b")


def plain_statement(sql: str, number: int = 0) -> Step:
    return {"id": number, "kind": "statement", "form": sql, "sql": sql, "parameters": []}


class Generator:
    def __init__(self, seed: str) -> None:
        self.dice = random.Random(seed)
        self.numbers = itertools.count(1)
        self.forms = FORMS

    def transaction(self, with_gates: bool = False) -> Step:
        """A step that is one transaction, if the session is in autocommit."""
        self.forms = FORMS + [GATE] * (len(FORMS) if with_gates else 0)
        if self.dice.random() < 0.6:
            return self.call()
        block = self.block(depth=1)
        if self.dice.random() < 0.2:
            mode = f"SET TRANSACTION {self.dice.choice(MODES)}"
            block["steps"].insert(0, plain_statement(mode, next(self.numbers)))
        return block

    def block(self, depth: int) -> Step:
        steps = [
            self.block(depth + 1) if depth < 3 and self.dice.random() < 0.3 else self.call()
            for _ in range(self.dice.randint(1, 4))
        ]
        return self.step("block", steps=steps, commits=self.dice.random() < 0.75)

    def call(self) -> Step:
        kind = self.dice.choices(["statement", "batch", "pipeline", "script"], [7, 1, 1, 1])[0]
        form = self.dice.choice(self.forms)
        if kind == "statement":
            return self.statement(form)
        others = [
            form if kind == "batch" else self.dice.choice(self.forms)
            for _ in range(self.dice.randint(0, 2))
        ]
        return self.step(kind, statements=[self.statement(each) for each in [form, *others]])

    def statement(self, form: str) -> Step:
        drawn = dict(zip("kl", self.dice.sample(KEYS, 2), strict=True))
        drawn |= {name: self.dice.choice(VALUES) for name in "vw"}
        drawn["o"] = self.dice.choice(["once/a", "once/b"])
        statement = self.step(
            "statement",
            form=form,
            sql=PLACEHOLDER.sub("?", form),
            parameters=[drawn[name] for name in PLACEHOLDER.findall(form)],
        )
        for method, mapped in MAPPED.items():
            if form == mapped:
                statement["mapped"] = [method, drawn["k"], drawn["v"]]
        return statement

    def step(self, kind: str, **parts: Any) -> Step:
        return {"id": next(self.numbers), "kind": kind, **parts}
