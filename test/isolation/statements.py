"""Random statements at READ COMMITTED must do to quorum.keys what they do to a plain table.

    statements.py SEED ROUNDS MODE CONNINFO...

MODE is a commit mode.  A statement runs alone, or another session changes a key in the middle of it.  Then
the results must be those of one of the two serial orders.  Prints TAP.

Copyright (c) 2026, pg_quorum developers
"""

import random
import sys
from dataclasses import dataclass

import psycopg

KEYS = "abcde"
# a row twice, a duplicate key, and a new or an old row that a view does not show
INVALID = ("21000", "23505", "44000", "55000")
PLANS = ["hashjoin", "mergejoin", "nestloop", "material", "memoize", "hashagg", "sort"]

# meanwhile() returns 0.  Its first call lets the other session run the statement in a setting.
SET_UP = """
    SET quorum.prefix = 's/'; SET pg_quorum.keys_consistency = linearizable; SET jit = off; SET test.meanwhile = '';
    CREATE EXTENSION IF NOT EXISTS dblink;
    CREATE TEMP TABLE model (key text COLLATE "C" PRIMARY KEY, value text NOT NULL);
    CREATE TEMP TABLE side (k text COLLATE "C", n int);
    CREATE TEMP VIEW model_view AS SELECT key, value FROM model WHERE value::int < 900 WITH CHECK OPTION;
    CREATE TEMP VIEW keys_view AS SELECT key, value FROM quorum.keys WHERE value::int < 900 WITH CHECK OPTION;
    CREATE FUNCTION pg_temp.get(text) RETURNS text STABLE RETURN (SELECT value FROM model WHERE key = $1);
    CREATE FUNCTION pg_temp.meanwhile() RETURNS int LANGUAGE plpgsql AS $$
    BEGIN
        IF current_setting('test.meanwhile') <> '' THEN
            RAISE NOTICE '%', dblink_exec(current_setting('test.meanwhile'));
            SET test.meanwhile = '';
        END IF;
        RETURN 0;
    END $$"""
OURS = {
    "t": "quorum.keys",
    "view": "keys_view",
    "get": "quorum.get",
    "range": "quorum.range('', prefix => true)",
}
MODEL = {"t": "model", "view": "model_view", "get": "pg_temp.get", "range": "model"}


class Statement:
    """A random change.  Its text has the names of OURS and MODEL in braces."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.ctes: list[str] = []
        self.reads = False  # other keys than its rows
        self.moves_rows = False  # from the table "side"
        self.may_conflict = False  # the manual says that it cannot be repeated
        self.returns = rng.random() < 0.6
        change = rng.choice(
            [
                self.insert,
                self.upsert,
                self.update,
                self.update,
                self.rename,
                self.delete,
                self.batch,
            ]
        )()
        if self.returns:
            change += " RETURNING t.key, " + self.one_of(
                "t.value", "t.value", "'0'", "(SELECT max(value) FROM {t})"
            )
            change += " AS value"
        body = self.around(change)
        self.may_conflict |= self.reads and self.moves_rows
        self.text = f"WITH RECURSIVE {', '.join(self.ctes)} {body}" if self.ctes else body

    def one_of(self, *texts: str) -> str:
        text = self.rng.choice(texts)
        self.reads |= "{" in text
        return text

    def cte(self, query: str, how: str = "") -> str:
        name = f"w{len(self.ctes)}"
        self.ctes.append(f"{name} AS {how} ({query.replace('SELF', name)})")
        return name

    def condition(self, table: str) -> str:
        a, b = sorted(self.rng.sample(KEYS, 2))
        return table + self.one_of(
            f".key = '{a}'",
            f".key IN ('{a}', '{b}')",
            f".key BETWEEN '{a}' AND '{b}'",
            f".key >= '{a}'",
            ".key LIKE '%'",
            ".value::int % 2 = 0",
        )

    def source(self) -> str:
        """A relation with the columns k, which is unique, and n."""
        rng = self.rng
        if self.ctes and rng.random() < 0.3:
            return f"w{rng.randrange(len(self.ctes))}"
        if not self.moves_rows and rng.random() < 0.08:
            self.moves_rows = True
            return self.cte("DELETE FROM side RETURNING k, n")
        if rng.random() < 0.08:
            first = self.one_of("1", "(SELECT count(*)::int FROM {t})")
            return self.cte(
                f"SELECT 'a' AS k, {first} AS n"
                " UNION ALL SELECT chr(ascii(k) + 1), n + 1 FROM SELF WHERE k < 'c'"
            )
        rows = f"SELECT key AS k, value::int AS n FROM {{t}} r WHERE {self.condition('r')}"
        values = ", ".join(f"('{key}', {rng.randrange(9)})" for key in rng.sample(KEYS, 3))
        query = self.one_of(
            f"SELECT * FROM (VALUES {values}) v (k, n)",
            "TABLE side",
            rows,
            f"{rows} ORDER BY {rng.choice(['key', 'key DESC', 'n, key'])} LIMIT 2",
            f"WITH i AS MATERIALIZED ({rows}) SELECT k, (sum(n) OVER (ORDER BY k))::int AS n FROM i",
            f"SELECT k, sum(n)::int AS n FROM ({rows} UNION ALL TABLE side) u GROUP BY k",
            f"{rows} EXCEPT TABLE side",
            "SELECT key AS k, value::int AS n FROM {range}",
            "SELECT k, n + coalesce(value::int, 0) AS n FROM side LEFT JOIN {t} ON key = k",
        )
        return (
            self.cte(query, rng.choice(["", "MATERIALIZED"]))
            if rng.random() < 0.5
            else f"({query})"
        )

    def number(self, *own: str) -> str:
        if self.rng.random() < 0.25:
            where = self.one_of("true", "q.k <= t.key") if "t.value::int" in own else "true"
            return f"(SELECT coalesce(sum(n), 0) FROM {self.source()} q WHERE {where})"
        get = f"coalesce({{get}}('{self.rng.choice(KEYS)}')::int, 0)"
        return self.one_of(*own, *own, "7", self.rng.choice([get, f"(SELECT {get})", "1000"]))

    def value(self, *own: str) -> str:
        return f"{self.number(*own)} + {self.rng.randrange(9)} + pg_temp.meanwhile()"

    def where(self) -> str:
        if self.rng.random() < 0.6:
            return self.condition("t")
        rows = f"{self.source()} q"
        return self.one_of(
            f"t.key IN (SELECT k FROM {rows})",
            f"t.key NOT IN (SELECT k FROM {rows})",
            f"t.key = ANY (ARRAY(SELECT k FROM {rows}))",
            f"t.key = (SELECT min(k) FROM {rows})",
            f"EXISTS (SELECT FROM {rows} WHERE n % 2 = 0)",
            f"NOT EXISTS (SELECT FROM {rows} WHERE k = t.key AND n % 2 = 0)",
        )

    def new_rows(self, table: str) -> str:
        if self.rng.random() < 0.5:
            rows = f"SELECT k, {self.value('s.n')} FROM {self.source()} s"
        else:
            keys = self.rng.choices(KEYS, k=self.rng.randint(1, 3))
            rows = "VALUES " + ", ".join(f"('{key}', {self.value()})" for key in keys)
        return f"INSERT INTO {table} AS t (key, value) {rows}"

    def target(self) -> str:
        return self.rng.choice(["{t}", "{t}", "{t}", "{view}"])

    def insert(self) -> str:
        clause = self.one_of("", " ON CONFLICT DO NOTHING", " ON CONFLICT (key) DO NOTHING")
        return self.new_rows(self.target()) + clause

    def upsert(self) -> str:
        return (
            f"{self.new_rows(self.target()).replace('pg_temp.meanwhile()', '0')} ON CONFLICT (key) DO UPDATE"
            f" SET value = {self.value('t.value::int', 'excluded.value::int')}"
            + self.one_of("", "", " WHERE t.value::int % 2 = 0", " WHERE t.value < excluded.value")
        )

    def update(self) -> str:
        if self.rng.random() < 0.35:
            return (
                f"UPDATE {self.target()} t SET value = {self.value('t.value::int', 's.n')}"
                f" FROM {self.source()} s WHERE s.k = t.key"
            )
        value = self.value("t.value::int")
        assignment = self.one_of(
            f"value = {value}", f"value = {value}", f"(value) = (SELECT {value})"
        )
        return f"UPDATE {self.target()} t SET {assignment} WHERE {self.where()}"

    def rename(self) -> str:
        old, new = self.rng.sample(KEYS, 2)
        return f"UPDATE {{t}} t SET key = '{new}', value = {self.value('t.value::int')} WHERE key = '{old}'"

    def delete(self) -> str:
        rows = (
            f"USING {self.source()} s WHERE s.k >= t.key"
            if self.rng.random() < 0.3
            else f"WHERE {self.where()}"
        )
        return f"DELETE FROM {self.target()} t {rows} AND length(t.key) > pg_temp.meanwhile()"

    def batch(self) -> str:
        """A change that finds its rows by ctid."""
        self.reads = True
        order = self.one_of("key", "key DESC", "value::int, key")
        rows = f"SELECT ctid FROM {{t}} r WHERE {self.condition('r')} ORDER BY {order} LIMIT {self.rng.randint(1, 3)}"
        where = self.one_of(
            f"t.ctid IN ({rows})",
            f"t.ctid NOT IN ({rows})",
            f"t.ctid = ANY (ARRAY({rows}))",
            "EXISTS (SELECT FROM {t} r JOIN side ON k = r.key WHERE r.ctid = t.ctid)",
        )
        if self.rng.random() < 0.5:
            return f"UPDATE {{t}} t SET value = {self.value('t.value::int')} WHERE {where}"
        return f"DELETE FROM {{t}} t WHERE {where} AND length(t.key) > pg_temp.meanwhile()"

    def around(self, change: str) -> str:
        """The change itself, or a statement that has it in WITH."""
        if self.rng.random() < 0.6:
            return change
        earlier = "w0" if self.ctes and "{range}" not in self.ctes[0] else "side"
        name = self.cte(change)
        read = self.rng.choice(["SELECT key, value FROM {t}", f"SELECT k, n::text FROM {earlier}"])
        if self.returns and self.rng.random() < 0.8:
            return self.rng.choice(
                [
                    f"TABLE {name}",
                    f"SELECT 1 FROM {name} LIMIT 1",
                    f"TABLE {name} UNION ALL {read}",
                    f"INSERT INTO side SELECT key || count(*) OVER (), value::int FROM {name}",
                ]
            )
        self.may_conflict = True
        return read


@dataclass
class Outcome:
    results: list[object]  # of each statement: its tag and rows, or its SQLSTATE
    others: list[str]  # the tag of the other session's statement
    contents: list[tuple]


class Session:
    def __init__(self, conninfo: str, other: str, mode: str) -> None:
        self.mode = mode
        self.connection = psycopg.connect(conninfo, autocommit=True, prepare_threshold=None)
        self.execute = self.connection.execute
        self.execute(f"{SET_UP}; SET pg_quorum.commit_mode = {mode}")
        self.execute(
            "SELECT dblink_connect(%s), dblink_exec('SET quorum.prefix = ''s/''')", [other]
        )
        self.notices: list[str] = []
        self.connection.add_notice_handler(
            lambda notice: self.notices.append(str(notice.message_primary))
        )

    def attempt(self, statement: str) -> object:
        try:
            cursor = self.execute(statement)
        except psycopg.Error as error:
            if error.sqlstate not in (*INVALID, "40001", "25P02", "0A000"):
                raise RuntimeError(statement) from error
            # which of several invalid rows is found first depends on the plan
            return "invalid" if error.sqlstate in INVALID else error.sqlstate
        return cursor.statusmessage, sorted(
            cursor.fetchall(), key=repr
        ) if cursor.description else None

    def play(
        self, names: dict[str, str], rows: str, statements: list[str], **other: str
    ) -> Outcome:
        """Run statements on these rows, and another one "before", "after" or "meanwhile"."""
        other = {when: text.format(**names) for when, text in other.items()}
        self.execute(f"""DELETE FROM {names["t"]}; INSERT INTO {names["t"]} (key, value) VALUES {rows};
            DELETE FROM side; INSERT INTO side VALUES ('a', 1), ('c', 2), ('d', 4);
            SET test.meanwhile = $${other.get("meanwhile", "")}$$""")
        self.notices = (
            [str(self.execute(other["before"]).statusmessage)] if "before" in other else []
        )
        results = [self.attempt(statement.format(**names)) for statement in statements]
        if "after" in other:
            self.notices.append(str(self.execute(other["after"]).statusmessage))
        contents = self.execute(
            f"SELECT key, value FROM {names['t']} UNION ALL SELECT '.' || k, n::text FROM side"
        )
        return Outcome(results, self.notices, sorted(contents.fetchall()))


def alone(rng: random.Random, session: Session, rows: str) -> list[object]:
    """Returns nothing, or what shows a difference."""
    statements = [Statement(rng).text for _ in range(2)]
    if session.mode == "on_commit":
        if rng.random() < 0.3:
            statements[:1] = ["SAVEPOINT s", statements[0], "ROLLBACK TO s"]
        statements = ["BEGIN", *statements, rng.choice(["COMMIT", "COMMIT", "ROLLBACK"])]
    ours, model = (session.play(names, rows, statements) for names in (OURS, MODEL))
    return [] if ours == model else [*statements, ours, model]


def overtaken(rng: random.Random, session: Session, rows: str) -> list[object]:
    statement, key = Statement(rng), rng.choice(KEYS)
    other = rng.choice(
        [
            *[f"UPDATE {{t}} SET value = value::int + 101 WHERE key = '{key}'"] * 2,
            f"DELETE FROM {{t}} WHERE key = '{key}'",
            f"INSERT INTO {{t}} (key, value) VALUES ('{key}', 50) ON CONFLICT DO NOTHING",
        ]
    )
    ours = session.play(OURS, rows, [statement.text], meanwhile=other)
    if statement.may_conflict and ours.results == ["40001"]:
        models = [session.play(MODEL, rows, [], before=other)]
        ours.results = []
    else:
        orders = [{"before": other}, {"after": other}] if ours.others else [{}]
        models = [session.play(MODEL, rows, [statement.text], **order) for order in orders]
    return [] if ours in models else [statement.text, other, ours, *models]


def main(seed: str, rounds: str, mode: str, *places: str) -> None:
    sessions = [Session(place, places[number - 1], mode) for number, place in enumerate(places)]
    for test, kind in enumerate([alone, overtaken], 1):
        wrong = 0
        for number in range(int(rounds)):
            rng = random.Random(f"{seed} {mode} {test} {number}")
            session = sessions[number % len(sessions)]
            session.execute(";".join(f"SET enable_{plan} = {rng.random() < 0.7}" for plan in PLANS))
            rows = ", ".join(
                f"('{key}', {rng.choice([*range(12), 951])})"
                for key in rng.sample(KEYS, rng.randint(2, 5))
            )
            difference = kind(rng, session, rows)
            wrong += bool(difference)
            if difference and wrong <= 5:
                print(f"seed {seed}, round {number}: {rows}", *difference, sep="\n    ")
        print(
            f"{'not ok' if wrong else 'ok'} {test} - {kind.__name__}: {wrong} of {rounds} rounds differ from a table"
        )
    print("1..2")


if __name__ == "__main__":
    main(*sys.argv[1:])
