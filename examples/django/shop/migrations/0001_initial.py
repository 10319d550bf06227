"""The extension, and the application's table."""

from django.contrib.postgres.operations import CreateExtension
from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = (
        CreateExtension("pg_quorum"),
        migrations.CreateModel(
            "Key",
            [
                ("key", models.TextField(primary_key=True, serialize=False)),
                ("value", models.TextField()),
            ],
            options={"db_table": '"quorum"."keys"', "managed": False},
        ),
        migrations.CreateModel(
            "FlagChange",
            [
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("name", models.TextField()),
            ],
        ),
    )
