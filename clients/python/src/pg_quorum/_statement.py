"""The statement of a request.  It compares the prefix itself, so that servers of all releases obey."""

from dataclasses import dataclass

from ._fallback import SCRIPT
from ._wire import refusal

# The session's prefix, in hexadecimal so that no encoding changes it
PREFIX = """pg_catalog.encode(pg_catalog.convert_to(pg_catalog.replace(
    coalesce(pg_catalog.current_setting('quorum.prefix', true), ''), '{database}', pg_catalog.current_database()),
    'SQL_ASCII'), 'hex') AS prefix"""
# Under another prefix than the client's, the request is empty.
REQUEST = "CASE WHEN prefix <> $2::pg_catalog.text THEN '{}' ELSE $1::pg_catalog.text END"
POLL = f"SELECT quorum.poll({REQUEST}), prefix FROM {PREFIX}"


def readable(prefix: str) -> str:
    return bytes.fromhex(prefix).decode(errors="replace")


@dataclass(frozen=True)
class Row:
    answer: str
    prefix: str


@dataclass(frozen=True)
class Statement:
    request: str
    prefix: str | None  # None while the client has none
    falls_back: bool

    def script(self) -> str:
        """DO takes no parameters.  A request has the user's text only in base64, so it needs no quoting."""
        prefix = "NULL" if self.prefix is None else f"'{self.prefix}'"
        request = REQUEST.replace("$2", prefix).replace("$1", f"'{self.request}'")
        return SCRIPT.replace("$PREFIX", PREFIX).replace("$REQUEST", request)

    def check(self, row: Row) -> Row:
        """Raise if the session has left the request out."""
        if self.prefix is not None and row.prefix != self.prefix:
            found, own = readable(row.prefix), readable(self.prefix)
            message = (
                f'quorum.prefix is "{found}" on this server, but the client began with "{own}"'
            )
            raise refusal(message, "55000", "prefix_mismatch")
        return row
