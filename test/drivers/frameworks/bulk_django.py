"""Django's bulk changes with joins and limits, for t/clients/bulk_changes.pl."""

import sys

import django
from django.conf import settings
from django.db import connection, models, transaction
from django.db.models import Count, Exists, OuterRef, Subquery
from psycopg.conninfo import conninfo_to_dict

settings.configure(
    INSTALLED_APPS=["__main__"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}},
)
django.setup()


class Key(models.Model):
    key = models.TextField(primary_key=True)
    value = models.TextField()

    class Meta:
        app_label = "__main__"
        db_table = "keys"


class Owner(models.Model):
    id = models.IntegerField(primary_key=True)
    key = models.ForeignKey(Key, models.DO_NOTHING, db_column="key", db_constraint=False)
    team = models.TextField()

    class Meta:
        app_label = "__main__"
        db_table = "owner"


@transaction.atomic
def change() -> None:
    keys = Key.objects
    owners = Owner.objects.filter(key=OuterRef("pk"))
    print(
        keys.filter(owner__team="red").update(
            value=Subquery(owners.order_by("id").values("team")[:1])
        )
    )
    print(keys.filter(~Exists(owners)).update(value="free"))
    print(keys.filter(owner__team="blue").delete())
    print(keys.annotate(owners=Count("owner")).filter(owners=2).update(value="shared"))
    print(
        keys.filter(pk__in=keys.order_by("-key").select_for_update(skip_locked=True)[:2]).delete()
    )
    print(keys.bulk_update([Key("e", "x"), Key("f", "y"), Key("none", "z")], ["value"]))
    keys.bulk_create(
        [Key("e", "new"), Key("z", "new")],
        update_conflicts=True,
        unique_fields=["key"],
        update_fields=["value"],
    )


for url in sys.argv[1:]:
    connection.settings_dict["OPTIONS"] = conninfo_to_dict(url)
    change()
    connection.close()
    print("done")
