# sql.py - gives large input to each SQL function in the catalog, and measures the backend's memory.
#
#   sql.py member|proxy|deletion CONNINFO
#
# The input is in a table, and compressed, so that all memory for it is spent by the extension.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/limits/sql.py

import os
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass

import floods
import peak
import psycopg
from peak import MB

ON_MEMBER = sys.argv[1] == "member"
CONNINFO = sys.argv[2]
SOAK = bool(os.environ.get("PGQ_SOAK"))

SIZE = 4 * MB
ELEMENTS = 300_000

# For each type of variable length: a small value, and a large one
LONG_TEXT = f"repeat(repeat('x', 1024), {SIZE // 1024})"
VALUES = {
    "text": ("'a'", LONG_TEXT),
    "bytea": ("'a'", LONG_TEXT),
    "refcursor": ("'a'", LONG_TEXT),
    "jsonb": ("'{}'", f"jsonb_build_object('a', {LONG_TEXT})"),
    "json": ("'{}'", f"to_json({LONG_TEXT})"),
    "bigint[]": ("'{}'", f"array_fill(1, ARRAY[{SIZE // 8}])"),
    "quorum.op": ("'{}'", f"quorum.op_put('a', {LONG_TEXT})"),
    "quorum.compare": ("'{}'", f"quorum.if_exists({LONG_TEXT})"),
    "quorum.op[]": ("'{}'", f"array_fill(quorum.op_range('a'), ARRAY[{ELEMENTS}])"),
    "quorum.compare[]": ("'{}'", f"array_fill(quorum.if_exists('a'), ARRAY[{ELEMENTS}])"),
}
SMALL_BY_NAME = {"operator": "'='", "permission": "'read'", "privileges": "'read'"}

# The functions with these arguments would connect to them.
ADDRESSES = {"conninfo", "endpoint"}

# If these are too long, a member refuses them without decompressing them.
NEVER_EXPANDED = {"key", "range_end", "prefix", "value", "name", "holder"}
# Except that procedures copy their arguments before they commit, and names of users and roles are read whole.
EXPANDING = re.compile(r"^CALL|quorum\.(user|role)_")

FUNCTIONS = """
SELECT proname, prokind = 'p', pronargs - pronargdefaults,
       array_agg(coalesce(proargnames[n], '') ORDER BY n),
       array_agg(t.oid::regtype::text ORDER BY n),
       array_agg(typlen = -1 OR typname IN ('any', 'anyelement') ORDER BY n)
FROM pg_proc p, unnest(proargtypes::oid[]) WITH ORDINALITY a (type, n), pg_type t
WHERE pronamespace = 'quorum'::regnamespace AND t.oid = a.type
GROUP BY p.oid ORDER BY p.oid::regprocedure::text COLLATE "C"
"""

# The entrances of messages: their type, form, size, SQL type, and statement
MESSAGES = [
    ("quorum.PollRequest", floods.json_floods, MB, "text", "SELECT quorum.poll(v)"),
    ("etcdserverpb.TxnRequest", floods.json_floods, MB // 2, "jsonb", "SELECT quorum.txn(v)"),
    (
        "etcdserverpb.RequestOp",
        floods.json_floods,
        MB,
        "text",
        "SELECT quorum.txn(NULL, ARRAY[quorum.op_txn(NULL, ARRAY[v::quorum.op])])",
    ),
    ("etcdserverpb.Compare", floods.json_floods, MB, "text", "SELECT v::quorum.compare"),
]
MESSAGES_TO_MEMBERS = [
    (
        "etcdserverpb.TxnRequest",
        floods.packed_floods,
        MB,
        "bytea",
        "SELECT quorum.write_keys(v, false)",
    ),
    ("quorum.PullRequest", floods.packed_floods, 6 * MB, "bytea", "SELECT quorum.pull(v)"),
    (
        "quorum.CopyChunk",
        floods.packed_floods,
        MB,
        "bytea",
        r"SELECT quorum.import($$SELECT 'PGQC\001'::bytea || v FROM input$$)",
    ),
]

# Statements that make their own input: the memory that they may take until they are refused
ON_COMMIT = "SET pg_quorum.commit_mode = on_commit;"
INSERT = "INSERT INTO quorum.keys (key, value) SELECT 'k' || generate_series"
ONE_MB = "repeat(repeat('x', 1024), 1024)"
STATEMENTS = [
    (f"{INSERT}(1, 1000000), 'v'", 16 * MB),
    (f"{INSERT}(1, 120), {ONE_MB}", 16 * MB if ON_MEMBER else 80 * MB),
]
STATEMENTS_ON_MEMBERS = [
    (f"{ON_COMMIT} SELECT quorum.put('k' || generate_series(1, 500000), 'v')", 64 * MB),
]
if SOAK:
    STATEMENTS_ON_MEMBERS.append(
        (f"{ON_COMMIT} SELECT quorum.put('k' || generate_series(1, 400), {ONE_MB})", 300 * MB)
    )

setup = psycopg.connect(CONNINFO, autocommit=True)


@dataclass
class Outcome:
    sqlstate: str = "00000"
    reason: str = ""
    detail: str = ""
    memory: int = 0


def run(statement: str, copied: bytes | None = None) -> Outcome:
    """Run a statement in a new session, which has no freed memory to use again.  A binary COPY gets one value."""
    outcome = Outcome()
    with psycopg.connect(CONNINFO, autocommit=True) as session:
        memory = peak.Peak(session.info.backend_pid)
        try:
            if copied is None:
                session.execute(statement)
            else:
                with session.cursor().copy(statement) as copy:
                    copy.write_row([copied])
        except psycopg.Error as error:
            outcome = Outcome(
                error.sqlstate, error.diag.constraint_name or "", error.diag.message_detail or ""
            )
        outcome.memory = memory.growth()
    return outcome


def judge(what: str, outcome: Outcome, allowed: int) -> None:
    peak.check_memory(outcome.memory, allowed, f"{what}: {outcome.sqlstate} {outcome.reason}")
    if outcome.sqlstate == "54000" and not re.search(r"limits? (is|are) \d", outcome.detail):
        peak.check(False, f"{what}: the error names the limit")
    # internal errors, and calls that have not reached their function
    if outcome.sqlstate == "XX000" or (
        outcome.sqlstate in ("42883", "42725") and not outcome.reason
    ):
        peak.check(False, f"{what}: the error is a refusal")


def store(expression: str, parameters: list[bytes] | None = None) -> int:
    """Make a value the column v of the table input.  Returns its size without compression."""
    setup.execute("DROP TABLE IF EXISTS input")
    setup.execute(
        f"CREATE UNLOGGED TABLE input AS SELECT v, pg_column_size(v) AS size FROM (SELECT {expression} OFFSET 0) t (v)",
        parameters,
    )
    return setup.execute("SELECT size FROM input").fetchone()[0]


def small_value(name: str, type_name: str) -> str:
    literal = VALUES[type_name][0] if type_name in VALUES else "'1'"
    return f"{SMALL_BY_NAME.get(name, literal)}::{type_name}"


def calls() -> Iterator[tuple[str, str, str, str]]:
    """For each argument of variable length: its type, its name, the function, and a call that passes v"""
    for function, is_procedure, required, names, types, varying in setup.execute(
        FUNCTIONS
    ).fetchall():
        if ADDRESSES.intersection(names):
            continue
        types = ["json" if "any" in type_name else type_name for type_name in types]
        for position, name in enumerate(names):
            if not varying[position]:
                continue
            large = "input()" if is_procedure else "v"
            arguments = [small_value(names[i], types[i]) for i in range(required)]
            # Two forms of count differ only in the name of this argument.
            if function == "count" and types[required - 1] == "boolean":
                arguments[-1] = f'"{names[required - 1]}" => true'
            if position < required:
                arguments[position] = large
            else:
                arguments.append(f'"{name}" => {large}')
            call = f"quorum.{function}({', '.join(arguments)})"
            statement = (
                f"CALL {call}" if is_procedure else f"SELECT pg_column_size({call}) FROM input"
            )
            yield types[position], name, function, statement


def try_functions() -> None:
    stored_type = None
    seen = set()
    for type_name, name, function, statement in sorted(calls()):
        # The forms of a function share their code, and a proxy passes all functions on in the same way.
        kind = (function, name) if ON_MEMBER else type_name
        if kind in seen and not SOAK:
            continue
        seen.add(kind)
        if type_name != stored_type:
            stored_type = type_name
            size = store(f"{VALUES[type_name][1]}::{type_name}")
            setup.execute("DROP FUNCTION IF EXISTS input")
            setup.execute(
                f"CREATE FUNCTION input() RETURNS {type_name} LANGUAGE sql AS 'SELECT v FROM input'"
            )
        outcome = run(statement)
        allowed = peak.allowance(size)
        unread = (
            name in NEVER_EXPANDED
            and type_name in ("text", "bytea")
            and not EXPANDING.search(statement)
        )
        if ON_MEMBER and unread and outcome.sqlstate == "54000":
            allowed = size * 3 // 4
        judge(f"{statement} with {type_name}", outcome, allowed)
    peak.check(len(seen) > 5, "the catalog has functions")


def try_messages() -> None:
    protos = floods.read_protos()
    for message, floods_of, size, type_name, statement in MESSAGES + (
        MESSAGES_TO_MEMBERS if ON_MEMBER else []
    ):
        expression = "%b" if type_name == "bytea" else f"convert_from(%b, 'UTF8')::{type_name}"
        for flood, request in floods_of(protos.FindMessageTypeByName(message), size):
            if (flood, type_name) == ("deep nesting", "jsonb"):
                continue  # there is no such jsonb
            stored = store(expression, [request])
            judge(
                f"{statement} with {flood}", run(f"{statement} FROM input"), peak.allowance(stored)
            )


def try_binary_input() -> None:
    protos = floods.read_protos()
    for message, type_name in [
        ("etcdserverpb.RequestOp", "quorum.op"),
        ("etcdserverpb.Compare", "quorum.compare"),
    ]:
        store(f"NULL::{type_name}")
        for flood, value in floods.packed_floods(protos.FindMessageTypeByName(message), MB):
            outcome = run("COPY input (v) FROM STDIN (FORMAT binary)", value)
            judge(f"binary {type_name} with {flood}", outcome, peak.allowance(len(value)))


def try_deletion() -> None:
    for first in range(0, 104_000, 4000):
        setup.execute(f"{INSERT}({first}, {first + 3999}), ''")
    outcome = run(f"{ON_COMMIT} SELECT quorum.delete('k', prefix => true)")
    peak.check(outcome.sqlstate == "54000", "a large deletion is refused")
    judge("a large deletion", outcome, 4 * MB)


def try_statements() -> None:
    store(f"repeat({ONE_MB}, 65)")
    statements = [("SELECT quorum.poll(v) FROM input", 8 * MB), *STATEMENTS]
    for statement, allowed in statements + (STATEMENTS_ON_MEMBERS if ON_MEMBER else []):
        outcome = run(statement)
        peak.check(outcome.sqlstate == "54000", f"{statement} is refused")
        judge(statement, outcome, allowed)


if sys.argv[1] == "deletion":
    try_deletion()
else:
    try_messages()
    try_statements()
    try_binary_input()
    try_functions()
peak.finish()
