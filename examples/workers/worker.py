"""A worker.  The one that leads writes a report each second, in the format that a flag names."""

import os
import sys

import psycopg
from pg_quorum import Held, Quorum


def write_reports(held: Held) -> None:
    while not held.lost.wait(1):
        form = flags.get("format", "text")
        try:
            with psycopg.connect(connect_timeout=5) as connection:
                connection.execute(
                    "INSERT INTO report (token, format) VALUES (%s, %s)", (held.token, form)
                )
                held.fence(connection)
            print(
                f"process {os.getpid()} leads with token {held.token}: a report as {form}",
                flush=True,
            )
        except psycopg.OperationalError as error:
            print(f"no report: {error}", file=sys.stderr)


with Quorum(sys.argv[1:]) as quorum:
    flags = quorum.config("flags/")
    quorum.leader("reports", write_reports)
