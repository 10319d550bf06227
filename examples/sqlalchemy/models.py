"""The keys as a class, beside a table of the application."""

from sqlalchemy import BigInteger, FetchedValue, Text
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column


class Base(DeclarativeBase):
    type_annotation_map = {str: Text, int: BigInteger}


class Key(Base):
    __tablename__ = "keys"
    __table_args__ = ({"schema": "quorum"},)

    key: Mapped[str] = mapped_column(primary_key=True)
    value: Mapped[str]
    mod_revision: Mapped[int] = mapped_column(
        server_default=FetchedValue(), server_onupdate=FetchedValue()
    )

    __mapper_args__ = {"version_id_col": mod_revision, "version_id_generator": False}


class FlagChange(Base):
    __tablename__ = "flag_change"

    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str]


def set_flag(session: Session, name: str, value: str) -> None:
    session.add(FlagChange(name=name))
    session.merge(Key(key=f"flags/{name}", value=value))
