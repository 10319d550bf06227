"""Turns a connection string of libpq into a URL for asyncpg, and finds the servers of such a URL.

asyncpg knows only URLs, and takes each option that it does not know for a setting of the server.
"""

import configparser
import os
import re
from contextlib import suppress
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit

from ._driver import APPLICATION_NAME, BAD_MEMBER, to_conninfo
from ._servers import Server, pair_servers

KEYWORD_AND_VALUE = re.compile(
    r"""
    \s* (\w+) \s* = \s*+
    (?: ' ( (?: [^'\\] | \\. )* ) '     # a value in quotes
      | (?!') ( (?: [^\s\\] | \\. )* )  # or one that ends at a space
    )
    """,
    re.DOTALL | re.VERBOSE,
)

SERVICE_FILE = "~/.pg_service.conf"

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
    if "service" not in options:
        hosts = hosts or os.environ.get("PGHOST", "")
    if not hosts:
        return ""
    ports = options.pop("port", "")
    ports = ports or os.environ.get("PGPORT", "")

    servers = pair_servers(hosts.split(","), ports.split(","), [""])
    if not servers:
        raise ValueError("a connection string must have one port, or one for each host")
    return ",".join(f"{_quote_host(host)}:{port}" for host, port, _ in servers)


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


def service_of(url: str) -> str | None:
    """Return the service that a URL names, if any."""
    return dict(parse_qsl(url.partition("?")[2])).get("service")


def servers_of(url: str, service: str | None, service_file: str | None = None) -> list[Server]:
    """Return the servers that a URL, a service or the environment names, or none if only asyncpg knows them."""
    with suppress(ValueError, configparser.Error):  # asyncpg will tell what is wrong
        parts = urlsplit(url)
        query = dict(parse_qsl(parts.query))
        from_service = _read_service(service, service_file) if service else {}

        def setting(name: str) -> str:
            return (
                query.get(name) or from_service.get(name) or os.environ.get(f"PG{name.upper()}", "")
            )

        host_list = parts.netloc.rpartition("@")[2]
        if host_list:
            return _parse_hosts(host_list, os.environ.get("PGPORT", ""))
        return _parse_hosts(setting("host"), setting("port"))
    return []


def _read_service(service: str, path: str | None) -> dict[str, str]:
    services = configparser.ConfigParser()
    services.read(path or os.environ.get("PGSERVICEFILE") or os.path.expanduser(SERVICE_FILE))
    return dict(services[service]) if services.has_section(service) else {}


def _parse_hosts(host_list: str, default_ports: str) -> list[Server]:
    """Return the servers of a text like "a,b:5433,[::1],/tmp".  Raises ValueError if it is malformed."""
    entries = host_list.split(",")
    defaults = pair_servers(entries, default_ports.split(","), [""])
    servers = []
    for entry, default in zip(entries, defaults, strict=True):
        if unquote(entry).startswith("/"):
            folder, _, port = unquote(entry).partition(":")
            servers.append(Server(folder, int(port or default.port)))
        elif entry:
            address = urlsplit(f"//{entry}")
            servers.append(Server(unquote(address.hostname or ""), address.port or default.port))
    return servers
