"""What the test programs ask the server without the library."""

from typing import Any

import psycopg

admin = psycopg.connect(autocommit=True)


def sql(text: str, *args: object) -> Any:
    """Run a query without the library, and return its first value."""
    return admin.execute(text, args).fetchone()[0]


def count_keys(prefix: str) -> int:
    """Return the number of keys below a prefix.  A lock has one for each holder and waiter."""
    return sql("SELECT quorum.count(%s::text, prefix => true)", prefix)


def url_named(name: str) -> str:
    """Return a URL whose connections have this application_name."""
    return f"postgresql://?application_name={name}"


def count_connections(name: str) -> int:
    """Return the number of connections with this application_name."""
    return sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = %s", name)
