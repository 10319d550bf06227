"""The SQL statement that carries a request to quorum.poll, and the row that it returns.

A client must never run a request under another setting of quorum.prefix than the one that it began with.  The
statement makes that comparison itself, so that it holds with servers of all releases.
"""

from dataclasses import dataclass

from ._errors import from_fields
from ._fallback import SCRIPT

# An entry of FROM with the session's prefix, in hexadecimal so that no encoding changes it
PREFIX_SQL = """pg_catalog.encode(pg_catalog.convert_to(pg_catalog.replace(
    coalesce(pg_catalog.current_setting('quorum.prefix', true), ''), '{database}', pg_catalog.current_database()),
    'SQL_ASCII'), 'hex') AS prefix"""
# $1 is the request, and $2 the client's prefix or NULL.  Under another prefix, an empty request is run instead.
REQUEST_SQL = "CASE WHEN prefix <> $2::pg_catalog.text THEN '{}' ELSE $1::pg_catalog.text END"
POLL_SQL = f"SELECT quorum.poll({REQUEST_SQL}), prefix FROM {PREFIX_SQL}"
# The same for a client without a prefix, which costs a server less to plan.  In a session with a prefix it does
# nothing, and returns no row.
UNPREFIXED_POLL_SQL = """SELECT quorum.poll($1::pg_catalog.text), ''
    WHERE pg_catalog.texteq(pg_catalog.current_setting('quorum.prefix', true), '')"""


def _readable(hex_prefix: str) -> str:
    return bytes.fromhex(hex_prefix).decode(errors="replace")


@dataclass(frozen=True)
class Row:
    """The result of a statement."""

    response: str  # in JSON
    prefix: str  # of the session, in hexadecimal


@dataclass(frozen=True)
class Statement:
    """What a driver is to send: POLL_SQL with the first two fields as its parameters, or the fallback script."""

    request: str  # in JSON
    prefix: str | None  # of the client, in hexadecimal; None before its first response
    uses_fallback: bool

    def fallback_script(self) -> str:
        """Return the fallback script with the parameters written into it, because DO takes none.

        They need no quoting: a request has the application's texts only in base64.
        """
        prefix_literal = "NULL" if self.prefix is None else f"'{self.prefix}'"
        request_sql = REQUEST_SQL.replace("$2", prefix_literal).replace("$1", f"'{self.request}'")
        return SCRIPT.replace("$PREFIX", PREFIX_SQL).replace("$REQUEST", request_sql)

    def check_prefix(self, row: Row) -> None:
        """Raise QuorumError if the session has another prefix than the client, and so has not run the request."""
        if self.prefix is not None and row.prefix != self.prefix:
            server_prefix = _readable(row.prefix)
            client_prefix = _readable(self.prefix)
            message = f'quorum.prefix is "{server_prefix}" on this server, but the client began with "{client_prefix}"'
            raise from_fields(message, "55000", "prefix_mismatch")
