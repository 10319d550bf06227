"""What the library needs of a driver.  All methods are called in the loop, and none waits."""

from typing import Protocol

from ._loop import Loop

Address = tuple[str, int]

APPLICATION_NAME = "pg-quorum-python"
BAD_MEMBER = "a member must be a host, host:port, a URL or a connection string"
LONGEST_LOGIN = 15  # seconds
# Those who have all connections of a pool may be waiting for the client.  After this time it opens a spare one.
POOL_WAIT = 0.5


class Receiver(Protocol):
    def opened(self, pid: int) -> None: ...

    def answered(self, text: str) -> None: ...

    def notified(self, text: str) -> None: ...

    def ended(self, cause: BaseException | None, sent: bool) -> None:
        """The last call, after any error and after close().  `sent` says that a statement was on its way."""


class Session(Protocol):
    """A connection.  That of a pool runs one statement, and is given back before the answer is reported."""

    def send(self, request: str, falls_back: bool) -> None: ...

    def close(self) -> None: ...

    def fileno(self) -> int | None: ...


class Source(Protocol):
    """A member or a pool."""

    is_pool: bool
    address: Address | None

    def open(self, loop: Loop, receiver: Receiver) -> Session: ...

    def at(self, address: Address) -> "Source":
        """Another member, with the same login and the same checks of TLS."""

    def after_fork(self) -> "Source":
        """What a child process can use instead."""


def conninfo(member: str) -> str:
    return member if "://" in member or "=" in member else f"postgresql://{member}"


def addresses(hosts: list[str], ports: list[str]) -> list[Address]:
    """Pair them as libpq does.  If that fails, the driver will tell why."""
    ports = ports * len(hosts) if len(ports) == 1 else ports
    try:
        return [(host, int(port or 5432)) for host, port in zip(hosts, ports, strict=True)]
    except ValueError:
        return []
