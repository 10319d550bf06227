"""Runs steps through psycopg.

Copyright (c) 2026, pg_quorum developers
"""

from collections import deque
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

import psycopg
from generator import Step
from runner import Session, result_of, run_script, serve, sql_of


class AwaitedResults(deque):
    """A commit that fails answers Sync twice, also on a table.  psycopg 3.1.7 expects one answer."""

    def popleft(self) -> Any:
        return super().popleft() if self else None


psycopg._pipeline.Deque = AwaitedResults


class PsycopgSession(Session):
    def __init__(self, port: int) -> None:
        self.connection = psycopg.connect(port=port, autocommit=True)

    def transaction(self) -> AbstractContextManager[Any]:
        return self.connection.transaction()

    def cursor(self) -> Any:
        return self.connection.cursor()

    @contextmanager
    def leaving_pipeline(self) -> Iterator[None]:
        """psycopg 3.1.7 stays in the pipeline if the second of those answers is late."""
        wire = self.connection.pgconn
        try:
            yield
        finally:
            while not self.connection.closed and wire.pipeline_status:
                try:
                    wire.exit_pipeline_mode()
                except psycopg.OperationalError:
                    wire.get_result()

    def batch(self, step: Step) -> None:
        with self.leaving_pipeline():
            super().batch(step)

    def pipeline(self, step: Step) -> list[Any]:
        with self.leaving_pipeline(), self.connection.pipeline():
            cursors = [
                self.connection.execute(sql_of(each), each["parameters"])
                for each in step["statements"]
            ]
        return [result_of(cursor) for cursor in cursors]

    def script(self, step: Step) -> list[Any]:
        return run_script(psycopg.ClientCursor(self.connection), step)

    def close(self) -> None:
        self.connection.close()


serve(PsycopgSession)
