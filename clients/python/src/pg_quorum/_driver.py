"""The interface between the library and a PostgreSQL driver.  _psycopg.py and _asyncpg.py implement it.

The methods of Session and SessionListener are called in the client's event loop, and none of them waits.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from ._statement import Row, Statement

Address = tuple[str, int]  # host and port

APPLICATION_NAME = "pg-quorum-python"
BAD_MEMBER = "a member must be a host, host:port, a URL or a connection string"
DEFAULT_PORT = 5432
MAX_LOGIN_TIMEOUT = 15  # seconds


class SessionListener(Protocol):
    """Gets the events of one session."""

    def on_open(self, pid: int) -> None:
        """The session can take a statement.  `pid` is the process ID that the server has sent at the login."""

    def on_row(self, row: Row) -> None:
        """The statement has succeeded, under the client's prefix."""

    def on_rejection(self, cause: BaseException) -> None:
        """The server has answered the statement with an error, and the session can take another."""

    def on_notification(self, payload: str) -> None:
        """pg_quorum has sent a notification."""

    def on_close(self, cause: BaseException | None, was_sent: bool) -> None:
        """The session has ended, by any error or by close().  `was_sent` says that a statement was in flight."""


class Session(Protocol):
    """A connection of the driver, which begins to log in when it is created.

    A session from a pool runs one statement.  Then it gives its connection back, and ends by itself.  While
    the pool is exhausted, the session waits until close().
    """

    def send(self, statement: Statement) -> None:
        """Start a statement.  The session must be open and idle."""

    def close(self) -> None:
        """End the session without waiting for a statement.  on_close() follows, perhaps during this call."""

    def fileno(self) -> int | None:
        """Return the descriptor of the socket, or None if there is none."""


@dataclass(frozen=True, repr=False)  # repr() would show the password
class Source:
    """Where sessions come from: one member, or the application's pool."""

    # Takes the loop and the listener.  That of a member also takes `host` and `port` as keywords.
    open_session: Callable[..., Session]
    # None for a pool, and where the driver chooses the address
    address: Address | None = None
    # Only a pool has it.  It returns what a child process uses instead, or raises QuorumError.
    replace_after_fork: "Callable[[], Source] | None" = None
    # Only a pool has them: sources of direct connections with its settings and hooks.  There is one for each host,
    # a single one if the hosts cannot be told apart, and none if the pool hides its settings.
    spares: "tuple[Source, ...]" = ()

    @property
    def is_pool(self) -> bool:
        return self.replace_after_fork is not None

    def with_address(self, address: Address) -> "Source":
        """Return the source for another member, with the same login and the same checks of TLS."""
        host, port = address
        return Source(partial(self.open_session, host=host, port=port), address)

    def for_child_process(self) -> "Source":
        """Return the source to use after a fork.  Raises QuorumError for a pool that has no replacement."""
        if self.replace_after_fork is None:
            return self
        return self.replace_after_fork()


def source_per_host(open_session: Callable[..., Session], addresses: list[Address]) -> list[Source]:
    """Return a source for each host of a connection string, because the driver would always begin with the first.

    Without addresses, return one source that leaves the choice to the driver.
    """
    if not addresses:
        return [Source(open_session)]
    first = Source(open_session, addresses[0])
    if len(addresses) == 1:
        return [first]
    return [first.with_address(address) for address in addresses]


def to_conninfo(member: str) -> str:
    """Return a URL for "host" or "host:port".  A URL or connection string is returned as it is."""
    if "://" in member or "=" in member:
        return member
    return f"postgresql://{member}"


def pair_addresses(hosts: list[str], ports: list[str]) -> list[Address]:
    """Pair hosts and ports as libpq does.  Returns an empty list if their numbers differ, or a port is no number."""
    if len(ports) == 1:
        ports = ports * len(hosts)
    try:
        return [(host, int(port or DEFAULT_PORT)) for host, port in zip(hosts, ports, strict=True)]
    except ValueError:
        return []
