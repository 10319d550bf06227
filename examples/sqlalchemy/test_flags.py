"""Tests for pytest, in the database that PGDATABASE names."""

from collections.abc import Iterator

import pytest
from models import FlagChange, Key, set_flag
from pg_quorum import Quorum
from sqlalchemy import Engine, create_engine, func, select, text
from sqlalchemy.orm import Session
from sqlalchemy.orm.exc import StaleDataError


@pytest.fixture
def engine() -> Iterator[Engine]:
    engine = create_engine("postgresql+psycopg://")
    with engine.begin() as connection:
        database, prefix = connection.execute(
            text("SELECT current_database(), current_setting('quorum.prefix')")
        ).one()
        assert database.startswith("test") and "{database}" in prefix, (
            "these could be the live keys"
        )
        connection.execute(text("SELECT quorum.delete('', prefix => true)"))
        connection.execute(text("TRUNCATE flag_change"))
    yield engine
    engine.dispose()


def test_lost_update(engine: Engine) -> None:
    with Session(engine) as session, Session(engine) as other:
        set_flag(session, "beta", "on")
        session.commit()
        flag = session.get_one(Key, "flags/beta")
        set_flag(other, "beta", "off")
        other.commit()
        flag.value = "mine"
        with pytest.raises(StaleDataError):
            session.commit()


def test_rollback(engine: Engine) -> None:
    with Session(engine) as session:
        set_flag(session, "beta", "on")
        session.flush()
        session.rollback()
        assert session.scalar(select(Key)) is None
        assert session.scalar(select(FlagChange)) is None


def test_named_argument(engine: Engine) -> None:
    with Session(engine) as session:
        session.add_all([Key(key="flags/a", value="on"), Key(key="flags/b", value="on")])
        session.commit()
        assert session.scalar(select(func.quorum.delete("flags/", text("prefix => true")))) == 2


def test_library(engine: Engine) -> None:
    with Quorum(engine) as quorum:
        with quorum.lock("editor") as held, Session(engine) as session, session.begin():
            held.fence(session)
            set_flag(session, "beta", "on")
        assert quorum.config("flags/")["beta"] == "on"
