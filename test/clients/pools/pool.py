"""Calls through the manual's pool that the argument names; see README.md."""

import contextlib
import importlib
import sys
import time
from typing import Any

PUT = "SELECT quorum.put('calls/python', 'x')"

if sys.argv[1] == "SQLAlchemy":
    engine = importlib.import_module("manual.with_sqlalchemy").engine
    size, borrow, method = engine.pool.size(), engine.begin, "exec_driver_sql"
else:
    pool = importlib.import_module("manual.with_psycopg_pool").pool
    size, borrow, method = pool.max_size, pool.connection, "execute"


def put(connection: Any) -> None:
    if "behind-pooler" in sys.argv:
        connection.prepare_threshold = None
    getattr(connection, method)(PUT)


with contextlib.ExitStack() as borrowed:
    for _ in range(size):
        put(borrowed.enter_context(borrow()))
print("ready")

while True:
    try:
        with borrow() as connection:
            put(connection)
        print("ok")
    except Exception as error:
        print("failed", *str(error).split())
    time.sleep(0.2)
