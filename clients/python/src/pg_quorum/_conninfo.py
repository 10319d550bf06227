"""Connection strings for asyncpg, which knows only URLs, and sends all unknown options to the server."""

import os
import re
from urllib.parse import parse_qsl, quote, urlencode

from ._driver import APPLICATION_NAME, BAD_MEMBER, addresses, conninfo

PAIR = re.compile(r"\s*(\w+)\s*=\s*+(?:'((?:[^'\\]|\\.)*)'|(?!')((?:[^\s\\]|\\.)*))", re.DOTALL)
TIME_LIMITS = ("connect_timeout", "tcp_user_timeout", "keepalives")  # the client has its own


def parse(text: str) -> dict[str, str]:
    if PAIR.sub("", text).strip():
        raise ValueError(BAD_MEMBER)
    return {
        name: re.sub(r"(?s)\\(.)", r"\1", quoted or plain)
        for name, quoted, plain in PAIR.findall(text)
    }


def take_hosts(options: dict[str, str]) -> str:
    if not (hosts := options.pop("host", "") or os.environ.get("PGHOST", "")):
        return ""
    ports = options.pop("port", "") or os.environ.get("PGPORT", "")
    if not (found := addresses(hosts.split(","), ports.split(","))):
        raise ValueError("a connection string must have one port, or one for each host")
    return ",".join(
        f"[{host}]:{port}" if ":" in host else f"{quote(host, safe='')}:{port}"
        for host, port in found
    )


def url_of(text: str) -> str:
    if re.match(r"\s*\w+\s*=", text):
        options = parse(text)
        base = f"postgresql://{take_hosts(options)}"
    else:
        base, _, query = conninfo(text).partition("?")
        options = dict(parse_qsl(query))
    options.setdefault("application_name", os.environ.get("PGAPPNAME", APPLICATION_NAME))
    return f"{base}?{urlencode({name: value for name, value in options.items() if not name.startswith(TIME_LIMITS)})}"
