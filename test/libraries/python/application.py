"""An application for gunicorn and Celery that uses its client when it is imported, for runtimes.py."""

import os

if os.environ.get("PATCH_FIRST"):
    from gevent import monkey

    monkey.patch_all()

import asyncio
from contextlib import suppress
from datetime import timedelta

from pg_quorum import Quorum

HOUR = timedelta(hours=1)
NAME = os.environ["APPLICATION"]
quorum, second = Quorum(timeout=HOUR), Quorum(timeout=HOUR)
flags = quorum.config(f"{NAME}/flags/")
second.put(f"{NAME}/imported", "")


def serve():
    """Wait for a change of the flag, and take a lock."""
    with suppress(RuntimeError):
        return f"Django would refuse its queries in {asyncio.get_running_loop()}"
    seen = flags.snapshot()
    second.put(f"{NAME}/flags/a", seen.get("a", "") + "+")
    with second.lock(f"{NAME}/lock", ttl=HOUR):
        return flags.changed(seen)["a"]


def web(environ, start_response):
    start_response("200 OK", [])
    return [serve().encode()]


if NAME.startswith("celery"):
    from celery import Celery, signals

    celery = Celery(broker="memory://", broker_transport_options={"polling_interval": 0.1})

    @celery.task
    def task():
        quorum.put(f"{NAME}/result", serve())

    @signals.worker_ready.connect
    def send(**_):
        task.delay()
