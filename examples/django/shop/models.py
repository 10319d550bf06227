"""The keys as a model, beside a table of the application."""

from __future__ import annotations

from django.db import models, transaction


class Key(models.Model):
    key: models.TextField[str, str] = models.TextField(primary_key=True)
    value: models.TextField[str, str] = models.TextField()

    class Meta:
        managed = False
        db_table = '"quorum"."keys"'


class FlagChange(models.Model):
    name: models.TextField[str, str] = models.TextField()


@transaction.atomic
def set_flag(name: str, value: str) -> None:
    FlagChange.objects.create(name=name)
    Key(key=f"flags/{name}", value=value).save()
