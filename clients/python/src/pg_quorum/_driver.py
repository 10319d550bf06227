"""The interface between the library and a PostgreSQL driver.  _psycopg.py and _asyncpg.py implement it.

The methods of Session and SessionListener are called in the client's event loop, and none of them waits.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol

from ._servers import Address, Server, resolve
from ._statement import Row, Statement

APPLICATION_NAME = "pg-quorum-python"
BAD_MEMBER = "a member must be a host, host:port, a URL or a connection string"
MAX_LOGIN_TIMEOUT = 30  # seconds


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

    # Takes the loop and the listener.  That of a member also takes the fields of a Server as keywords.
    open_session: Callable[..., Session]
    # None for a pool, and where the driver chooses the address
    address: Address | None = None
    # Returns the servers that a host name or a service stands for now.  It can block.
    look_up: Callable[[], list[Server]] | None = None
    # Only a pool has it.  It returns what a child process uses instead, or raises QuorumError.
    replace_after_fork: "Callable[[], Source] | None" = None
    # Only a pool has them: sources of direct connections with its settings and hooks.  There is one for each host,
    # a single one if the hosts cannot be told apart, and none if the pool hides its settings.
    spares: "tuple[Source, ...]" = ()

    @property
    def is_pool(self) -> bool:
        return self.replace_after_fork is not None

    def with_server(self, server: Server) -> "Source":
        """Return the source for another server, with the same login and the same checks of TLS."""
        return Source(partial(self.open_session, **server._asdict()), (server.host, server.port))

    def for_child_process(self) -> "Source":
        """Return the source to use after a fork.  Raises QuorumError for a pool that has no replacement."""
        if self.replace_after_fork is None:
            return self
        return self.replace_after_fork()


def source_per_host(open_session: Callable[..., Session], servers: list[Server]) -> list[Source]:
    """Return a source for each host of a connection string, because the driver would always begin with the first.

    Without servers, return one source that leaves the choice to the driver.
    """
    whole = Source(open_session)
    sources = []
    for server in servers:
        source = whole.with_server(server)
        if len(servers) == 1:
            source = replace(whole, address=source.address)
        if server.needs_lookup():
            source = replace(source, look_up=partial(resolve, [server]))
        sources.append(source)
    return sources or [whole]


def source_of_service(
    open_session: Callable[..., Session], read_servers: Callable[[], list[Server]]
) -> Source:
    """Return one source for all hosts of a service.  Each login reads them again, as the driver would."""
    return Source(open_session, look_up=lambda: resolve(read_servers()))


def to_conninfo(member: str) -> str:
    """Return a URL for "host" or "host:port".  A URL or connection string is returned as it is."""
    if "://" in member or "=" in member:
        return member
    return f"postgresql://{member}"
