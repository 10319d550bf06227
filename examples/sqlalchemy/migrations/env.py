"""Alembic's environment.  The server and the database come from PGHOST, PGDATABASE and so on."""

from alembic import context
from models import Base
from sqlalchemy import create_engine

with create_engine("postgresql+psycopg://").begin() as connection:
    context.configure(
        connection,
        target_metadata=Base.metadata,
        include_schemas=True,
        include_name=lambda name, kind, _parents: (kind, name) != ("schema", "quorum"),
        include_object=lambda item, *_: getattr(item, "schema", None) != "quorum",
    )
    context.run_migrations()
