"""What the library needs of a driver.  All methods are called in the loop, and none waits."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from ._statement import Row, Statement

Address = tuple[str, int]

APPLICATION_NAME = "pg-quorum-python"
BAD_MEMBER = "a member must be a host, host:port, a URL or a connection string"
LONGEST_LOGIN = 15  # seconds
# Those who have all connections of a pool may be waiting for the client.  After this time it opens a spare one.
POOL_WAIT = 0.5


class Receiver(Protocol):
    def opened(self, pid: int) -> None: ...

    def answered(self, row: Row) -> None: ...

    def notified(self, text: str) -> None: ...

    def ended(self, cause: BaseException | None, sent: bool) -> None:
        """The last call, after any error and after close().  `sent` says that a statement was on its way."""


class Session(Protocol):
    """A connection.  That of a pool runs one statement, and is given back before the answer is reported."""

    def send(self, statement: Statement) -> None: ...

    def close(self) -> None: ...

    def fileno(self) -> int | None: ...


@dataclass(frozen=True, repr=False)  # it would show the password
class Source:
    """A member, or a pool with what a child process can use instead."""

    open: Callable[
        ..., Session
    ]  # takes the loop and the receiver; that of a member also a host and a port
    address: Address | None = None
    substitute: "Callable[[], Source] | None" = None

    @property
    def is_pool(self) -> bool:
        return self.substitute is not None

    def at(self, address: Address) -> "Source":
        """Another member, with the same login and the same checks of TLS."""
        return Source(partial(self.open, host=address[0], port=address[1]), address)

    def after_fork(self) -> "Source":
        return self.substitute() if self.substitute else self


def each_host(opener: Callable[..., Session], found: list[Address]) -> list[Source]:
    """Each host of a connection string is a member of its own: the driver would always begin with the first."""
    whole = Source(opener, found[0] if found else None)
    return [whole.at(address) for address in found] if len(found) > 1 else [whole]


def conninfo(member: str) -> str:
    return member if "://" in member or "=" in member else f"postgresql://{member}"


def addresses(hosts: list[str], ports: list[str]) -> list[Address]:
    """Pair them as libpq does.  If that fails, the driver will tell why."""
    ports = ports * len(hosts) if len(ports) == 1 else ports
    try:
        return [(host, int(port or 5432)) for host, port in zip(hosts, ports, strict=True)]
    except ValueError:
        return []
