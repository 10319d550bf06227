"""The servers that a connection string stands for.  A server is an address, so a host name can be several."""

import socket
from collections.abc import Iterable
from contextlib import suppress
from ipaddress import ip_address
from typing import NamedTuple

Address = tuple[str, int]  # host and port

DEFAULT_PORT = 5432


class Server(NamedTuple):
    """Where to log in, in the words of libpq.  The password file and TLS go by `host`."""

    host: str
    port: int
    hostaddr: str = ""  # if it is empty, the driver looks the host up

    def needs_lookup(self) -> bool:
        """Return whether it has only a host name, and no address or Unix socket."""
        if self.hostaddr or not self.host or self.host.startswith(("/", "@")):
            return False
        try:
            ip_address(self.host)
        except ValueError:
            return True
        return False


def pair_servers(hosts: list[str], ports: list[str], hostaddrs: list[str]) -> list[Server]:
    """Pair the lists as libpq does.  Returns an empty list if their lengths differ, or a port is no number."""
    count = max(len(hosts), len(hostaddrs))
    hosts = hosts * count if hosts == [""] else hosts
    hostaddrs = hostaddrs * count if hostaddrs == [""] else hostaddrs
    ports = ports * count if len(ports) == 1 else ports
    try:
        return [
            Server(host, int(port or DEFAULT_PORT), hostaddr)
            for host, port, hostaddr in zip(hosts, ports, hostaddrs, strict=True)
        ]
    except ValueError:
        return []


def resolve(servers: Iterable[Server]) -> list[Server]:
    """Return a server for each address of these.  A name without any is left out.  This can block."""
    found = []
    for server in servers:
        if not server.needs_lookup():
            found.append(server)
            continue
        with suppress(OSError, UnicodeError):
            entries = socket.getaddrinfo(server.host, None, type=socket.SOCK_STREAM)
            found += [server._replace(hostaddr=str(entry[4][0])) for entry in entries]
    return list(dict.fromkeys(found))
