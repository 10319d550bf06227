"""Turns a connection string of libpq into a URL for asyncpg.

asyncpg knows only URLs, and takes each option that it does not know for a setting of the server.
"""

import os
import re
from urllib.parse import parse_qsl, quote, urlencode

from ._driver import APPLICATION_NAME, BAD_MEMBER, pair_addresses, to_conninfo

KEYWORD_AND_VALUE = re.compile(
    r"""
    \s* (\w+) \s* = \s*+
    (?: ' ( (?: [^'\\] | \\. )* ) '     # a value in quotes
      | (?!') ( (?: [^\s\\] | \\. )* )  # or one that ends at a space
    )
    """,
    re.DOTALL | re.VERBOSE,
)

# Options that begin with these are dropped: asyncpg does not know them, and the client has its own timeouts.
TIMEOUT_OPTIONS = ("connect_timeout", "tcp_user_timeout", "keepalives")


def _parse_keywords(text: str) -> dict[str, str]:
    """Return the options in a text like "host=a password='b c'".  Raises ValueError if it has anything else."""
    unparsed = KEYWORD_AND_VALUE.sub("", text)
    if unparsed.strip():
        raise ValueError(BAD_MEMBER)
    options = {}
    for keyword, quoted_value, plain_value in KEYWORD_AND_VALUE.findall(text):
        escaped_value = quoted_value or plain_value
        options[keyword] = re.sub(r"(?s)\\(.)", r"\1", escaped_value)
    return options


def _pop_hosts(options: dict[str, str]) -> str:
    """Remove `host` and `port` from the options, and return them as a URL has them: "a:5432,b:5433".

    Without a host, the port stays an option.
    """
    hosts = options.pop("host", "")
    hosts = hosts or os.environ.get("PGHOST", "")
    if not hosts:
        return ""
    ports = options.pop("port", "")
    ports = ports or os.environ.get("PGPORT", "")

    addresses = pair_addresses(hosts.split(","), ports.split(","))
    if not addresses:
        raise ValueError("a connection string must have one port, or one for each host")
    return ",".join(f"{_quote_host(host)}:{port}" for host, port in addresses)


def _quote_host(host: str) -> str:
    is_ipv6 = ":" in host
    return f"[{host}]" if is_ipv6 else quote(host, safe="")


def to_asyncpg_url(member: str) -> str:
    """Return the URL for a host, host:port, URL or connection string.  Raises ValueError if it is malformed."""
    has_keywords = re.match(r"\s*\w+\s*=", member) is not None
    if has_keywords:
        options = _parse_keywords(member)
        hosts = _pop_hosts(options)
        base = f"postgresql://{hosts}"
    else:
        base, _, query = to_conninfo(member).partition("?")
        options = dict(parse_qsl(query))
    options.setdefault("application_name", os.environ.get("PGAPPNAME", APPLICATION_NAME))
    kept_options = {
        name: value for name, value in options.items() if not name.startswith(TIMEOUT_OPTIONS)
    }
    return f"{base}?{urlencode(kept_options)}"
