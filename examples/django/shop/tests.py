"""Tests for "manage.py test" and for pytest."""

from django.db import IntegrityError, connection, transaction
from django.test import TransactionTestCase
from pg_quorum import Quorum

from shop.models import FlagChange, Key, set_flag


class Flags(TransactionTestCase):
    def setUp(self) -> None:
        with connection.cursor() as cursor:
            cursor.execute("SHOW quorum.prefix")
            self.assertIn("{database}", cursor.fetchone()[0], "these could be the live keys")
            cursor.execute("SELECT quorum.delete('', prefix => true)")

    def test_save(self) -> None:
        flag = Key.objects.create(key="flags/beta", value="on")
        flag.value = "off"
        flag.save()
        self.assertEqual(Key.objects.get(key__startswith="flags/").value, "off")
        with self.assertRaises(IntegrityError):
            Key.objects.create(key="flags/beta", value="again")
        flag.delete()
        self.assertEqual(Key.objects.count(), 0)

    def test_rollback(self) -> None:
        with transaction.atomic():
            set_flag("beta", "on")
            transaction.set_rollback(True)
        self.assertEqual((FlagChange.objects.count(), Key.objects.count()), (0, 0))

    def test_library(self) -> None:
        with Quorum(f"postgresql:///{connection.settings_dict['NAME']}") as quorum:
            with quorum.lock("editor") as held, transaction.atomic(), connection.cursor() as cursor:
                held.fence(cursor)
                set_flag("beta", "on")
            self.assertEqual(dict(quorum.config("flags/")), {"beta": "on"})
        self.assertEqual(FlagChange.objects.count(), 1)
