"""The application that runtimes.py runs in gunicorn and Celery.

It uses its clients while it is imported, and so before the server forks or loads gevent.  The variable APPLICATION
is the prefix of its keys.  With PATCH_FIRST, it loads gevent itself, before all else.
"""

import os

if os.environ.get("PATCH_FIRST"):
    from gevent import monkey

    monkey.patch_all()

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta

from pg_quorum import Quorum

HOUR = timedelta(hours=1)
NAME = os.environ["APPLICATION"]
quorum = Quorum(timeout=HOUR)
second = Quorum(timeout=HOUR)
flags = quorum.config(f"{NAME}/flags/")
second.put(f"{NAME}/imported", "")


def serve() -> str:
    """Append "+" to the flag by one client, and return it as the other sees it, under a lock."""
    with suppress(RuntimeError):  # raised if no loop of asyncio runs, as it should be
        return f"Django would refuse its queries in {asyncio.get_running_loop()}"
    seen = flags.snapshot()
    second.put(f"{NAME}/flags/a", seen.get("a", "") + "+")
    with second.lock(f"{NAME}/lock", ttl=HOUR):
        return flags.changed(seen)["a"]


def web(environ: dict, start_response: Callable) -> list[bytes]:
    """Answer any request of WSGI with the result of serve()."""
    start_response("200 OK", [])
    return [serve().encode()]


if NAME.startswith("celery"):
    from celery import Celery, signals

    celery = Celery(broker="memory://", broker_transport_options={"polling_interval": 0.1})

    @celery.task
    def task() -> None:
        quorum.put(f"{NAME}/result", serve())

    @signals.worker_ready.connect
    def send_task(**_: object) -> None:
        task.delay()
