"""SQLAlchemy's bulk changes with joins and limits, for t/clients/bulk_changes.pl."""

import sys

from sqlalchemy import column, create_engine, delete, exists, select, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column


class Base(DeclarativeBase):
    pass


class Key(Base):
    __tablename__ = "keys"
    key: Mapped[str] = mapped_column(primary_key=True)
    value: Mapped[str]


class Owner(Base):
    __tablename__ = "owner"
    id: Mapped[int] = mapped_column(primary_key=True)
    key: Mapped[str]
    team: Mapped[str]


def change(session: Session) -> None:
    last = select(Key.key).order_by(Key.key.desc()).limit(1).with_for_update(skip_locked=True).cte()
    batch = select(column("ctid")).select_from(Key).order_by(Key.key.desc()).limit(1)
    upsert = insert(Key).values([("a", "x"), ("z", "y")])
    for statement in [
        update(Key).where(Key.key == Owner.key, Owner.team == "red").values(value=Owner.team),
        update(Key).where(~exists().where(Owner.key == Key.key)).values(value="free"),
        delete(Key).where(Key.key == Owner.key, Owner.team == "blue"),
        delete(Key).where(Key.key == last.c.key),
        delete(Key).where(column("ctid").in_(batch)),
        upsert.on_conflict_do_update(
            index_elements=[Key.key], set_={"value": Key.value + upsert.excluded.value}
        ),
    ]:
        print(sorted(session.execute(statement.returning(Key.key, Key.value))))
    session.execute(update(Key), [{"key": "e", "value": "x"}, {"key": "f", "value": "y"}])


for url in sys.argv[1:]:
    engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    with Session(engine) as session, session.begin():
        change(session)
    engine.dispose()
    print("done")
