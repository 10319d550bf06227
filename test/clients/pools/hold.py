"""Holds the lock of the page on advisory locks, under the name in the argument; see README.md."""

import pathlib
import select
import sys
import threading

import psycopg


def work(stop: threading.Event) -> str:
    print("ready")
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        if stop.is_set():
            raise RuntimeError("the lock is lost")
    return "done"


def save(db: psycopg.Connection, result: str) -> None:
    db.execute("CREATE TEMPORARY TABLE results AS SELECT %s::text", [result])


page = (pathlib.Path(__file__).parent / "manual/lock.py").read_text()
try:
    exec(page.replace("nightly", sys.argv[1]), {"work": work, "save": save})
    print("fenced")
except Exception as error:
    print("failed", *str(error).split())
