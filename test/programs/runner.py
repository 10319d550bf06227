"""What the runners for psycopg and Django share.  README.md describes the protocol.

Copyright (c) 2026, pg_quorum developers
"""

import json
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

import psycopg
from generator import Step


class Rollback(Exception):
    pass


def sql_of(statement: Step) -> str:
    return statement["sql"].replace("?", "%s")


def result_of(cursor: Any) -> Any:
    return cursor.fetchall() if cursor.description else cursor.rowcount


def state_of(error: BaseException | None) -> str:
    """The SQLSTATE of the first error in a chain.  A connection that just ends has that of JDBC."""
    if error is None:
        return "08006"
    return getattr(error, "sqlstate", None) or state_of(error.__cause__ or error.__context__)


class Session(ABC):
    errors: tuple[type[Exception], ...] = (psycopg.Error,)

    @abstractmethod
    def transaction(self) -> AbstractContextManager[Any]:
        """The driver's own transaction, or a savepoint within one"""

    @abstractmethod
    def cursor(self) -> Any:
        """A cursor as in Python's database API"""

    @abstractmethod
    def pipeline(self, step: Step) -> Any:
        """Send all statements before the first answer."""

    @abstractmethod
    def script(self, step: Step) -> Any:
        """Send all statements as one text."""

    @abstractmethod
    def close(self) -> None:
        """End the connection, in whatever state it is."""

    def statement(self, step: Step) -> Any:
        with self.cursor() as cursor:
            cursor.execute(sql_of(step), step["parameters"])
            return result_of(cursor)

    def batch(self, step: Step) -> None:
        statements = step["statements"]
        with self.cursor() as cursor:
            cursor.executemany(sql_of(statements[0]), [each["parameters"] for each in statements])

    def block(self, step: Step, outcomes: dict[int, Any]) -> str:
        try:
            with self.transaction():
                if not all(self.perform(each, outcomes) for each in step["steps"]):
                    raise Rollback
                if not step["commits"]:
                    raise Rollback
        except Rollback:
            return "rolled back"
        return "committed"

    def perform(self, step: Step, outcomes: dict[int, Any]) -> bool:
        try:
            if step["kind"] == "block":
                result = self.block(step, outcomes)
            else:
                result = getattr(self, step["kind"])(step)
        except self.errors as error:
            outcomes[step["id"]] = {"error": state_of(error), "message": str(error)}
            return False
        outcomes[step["id"]] = {"result": result}
        return True


def run_script(cursor: Any, step: Step) -> list[Any]:
    """The cursor must put the parameters into the text."""
    statements = step["statements"]
    parameters = [value for each in statements for value in each["parameters"]]
    cursor.execute("; ".join(map(sql_of, statements)), parameters)
    results = [result_of(cursor)]
    while cursor.nextset():
        results.append(result_of(cursor))
    return results


def serve(connect: Callable[[int], Session]) -> None:
    sessions: dict[int, Session] = {}
    for line in sys.stdin:
        request = json.loads(line)
        port = request["port"]
        outcomes: dict[int, Any] = {}
        if "step" in request:
            sessions[port].perform(request["step"], outcomes)
        else:
            if port in sessions:
                sessions[port].close()
            sessions[port] = connect(port)
        print(json.dumps(outcomes), flush=True)
