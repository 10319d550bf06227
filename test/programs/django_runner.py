"""Runs steps through Django.  Its arguments are the ports of all servers.

Copyright (c) 2026, pg_quorum developers
"""

import sys
from contextlib import AbstractContextManager
from typing import Any

import django
import psycopg
from django.conf import settings
from django.db import Error, connections, models, transaction
from generator import Step
from runner import Session, run_script, serve

DATABASE = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}
settings.configure(
    DATABASES={"default": {}} | {port: DATABASE | {"PORT": port} for port in sys.argv[1:]}
)
django.setup()


class Key(models.Model):
    key = models.TextField(primary_key=True)
    value = models.TextField()

    class Meta:
        app_label = "programs"
        db_table = '"quorum"."keys"'


class DjangoSession(Session):
    errors = (Error, psycopg.Error)

    def __init__(self, port: int) -> None:
        self.alias = str(port)

    def transaction(self) -> AbstractContextManager[Any]:
        return transaction.atomic(using=self.alias)

    def cursor(self) -> Any:
        return connections[self.alias].cursor()

    def statement(self, step: Step) -> Any:
        if "mapped" not in step:
            return super().statement(step)
        method, key, value = step["mapped"]
        keys = Key.objects.using(self.alias)
        if method == "save":
            return Key(key, value).save(using=self.alias)
        if method == "delete":
            return keys.filter(key=key).exclude(value=value).delete()
        row, is_new = getattr(keys, method)(key=key, defaults={"value": value})
        return row.value, is_new

    def script(self, step: Step) -> list[Any]:
        with self.cursor() as cursor:
            return run_script(cursor, step)

    # Django has no pipelines.
    pipeline = script

    def close(self) -> None:
        connections[self.alias].close()


serve(DjangoSession)
