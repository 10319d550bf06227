"""Each feature of tables must give a plain table's result on quorum.keys, or an error that names the alternative.

    features.py MODE PREFIX CONNINFO

MODE is a commit mode.  features.txt has the cases, and describes their form.  Prints TAP.

Copyright (c) 2026, pg_quorum developers
"""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

import psycopg

ROWS = "('a', '1'), ('b', '2'), ('c', '3'), ('d', '4')"
SET_UP = """
    DROP SCHEMA public CASCADE;
    CREATE SCHEMA public;
    CREATE TABLE model (key text COLLATE "C" PRIMARY KEY, value text NOT NULL);
    CREATE TABLE side (k text COLLATE "C", n int);
    CREATE TABLE parent (key text COLLATE "C", value text);
    CREATE TABLE log (line text);
    CREATE FUNCTION log_row() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN
        INSERT INTO log SELECT concat_ws(' ', count(*), tg_when, tg_op, old.value, new.value) FROM log;
        RETURN coalesce(new, old);
    END $$"""


@dataclass
class Failure:
    sqlstate: str | None


class Case:
    def __init__(self, text: str) -> None:
        title, *self.statements = re.split(r"\n(?! )", text.strip())
        self.name = title.removeprefix("== ")
        self.options = dict(re.findall(r"\[(\w+) (.*?)\]", title))


class Player:
    def __init__(self, mode: str, prefix: str, conninfo: str) -> None:
        settings = (
            f"-c pg_quorum.commit_mode={mode} -c quorum.prefix={prefix} -c jit=off"
            " -c pg_quorum.keys_consistency=linearizable -c statement_timeout=60s"
        )
        self.own = psycopg.connect(conninfo, options=settings, prepare_threshold=None)
        self.other = psycopg.connect(conninfo, options=settings, prepare_threshold=None)
        self.own.execute(SET_UP)
        self.own.commit()
        self.last_error = ""
        self.warnings: list[str] = []
        self.own.add_notice_handler(self.note_warning)

    def note_warning(self, notice: psycopg.errors.Diagnostic) -> None:
        if (
            notice.sqlstate == "01000"
            and notice.message_hint
            and "quorum.keys" in str(notice.message_primary)
        ):
            self.warnings.append(notice.message_hint)

    def attempt(self, statement: str) -> object:
        session = self.other if statement.startswith("other: ") else self.own
        session.execute("SAVEPOINT attempt")
        try:
            cursor = session.execute(statement.removeprefix("other: "))
        except psycopg.Error as error:
            session.execute("ROLLBACK TO attempt")
            self.last_error = str(error)
            return Failure(error.sqlstate)
        rows = cursor.fetchall() if cursor.description else []
        return cursor.statusmessage, sorted(rows, key=repr)

    def play(self, table: str, statements: list[str]) -> list[object]:
        """The result of each statement, and then the contents of the table."""
        self.own.execute(f"""DELETE FROM {table}; INSERT INTO {table} (key, value) VALUES {ROWS};
            DELETE FROM side; INSERT INTO side VALUES ('a', 1), ('a', 1), ('c', 2), ('z', 3)""")
        self.own.commit()
        results = [
            self.attempt(statement.replace("{t}", table))
            for statement in [*statements, "SELECT key, value FROM {t}"]
        ]
        self.own.rollback()
        self.other.rollback()
        return results

    def differences(self, case: Case) -> list[str]:
        expected = self.play("model", case.statements)
        failures = [result.sqlstate for result in expected if isinstance(result, Failure)]
        if failures != case.options.get("fails", "").split():
            return [f"the plain table fails with {failures}: {self.last_error}"]

        sqlstate, _, advice = case.options.get("refused", "").partition(" ")
        if sqlstate:
            expected = self.play("model", case.statements[:-1])
            expected.insert(-1, Failure(sqlstate))
        self.last_error = ""
        self.warnings.clear()
        results = self.play("quorum.keys", case.statements)
        if self.warnings:
            return [f"the hints of the warnings are {self.warnings}"]
        if advice not in self.last_error.partition("HINT:")[2]:
            return [f"the hint is missing: {self.last_error}"]
        return [
            f"{statement}: {result}, but expected {wanted}"
            for statement, result, wanted in zip(
                [*case.statements, "contents"], results, expected, strict=True
            )
            if result != wanted
        ]


def main(mode: str, prefix: str, conninfo: str) -> None:
    player = Player(mode, prefix, conninfo)
    version = player.own.info.server_version // 10000
    paragraphs = Path(__file__).with_suffix(".txt").read_text().split("\n\n")
    number = 0
    for case in [Case(text) for text in paragraphs if not text.startswith("#")]:
        if int(case.options.get("since", 0)) > version or case.options.get("mode", mode) != mode:
            continue
        number += 1
        differences = player.differences(case)
        print(
            f"{'not ok' if differences else 'ok'} {number} - {case.name}",
            *differences,
            sep="\n    ",
        )
    print(f"1..{number}")


if __name__ == "__main__":
    main(*sys.argv[1:])
