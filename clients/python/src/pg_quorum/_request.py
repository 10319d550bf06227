"""What the client's connections need to know of a request to quorum.poll, and the timeout of one attempt."""

from ._errors import QuorumError
from ._wire import Json

# Seconds of silence after which a member counts as dead, unless it has been slow before.
RESPONSE_TIMEOUT = 2.0


class AdaptiveTimeout:
    """A timeout that grows on a slow link or with a busy server, and shrinks again.

    It stays between `minimum` and `maximum` seconds, and is multiplied by `growth` each time it expires.
    """

    def __init__(
        self, *, minimum: float, maximum: float, growth: float, bytes_per_second: float = 32_000
    ) -> None:
        assert minimum <= maximum and growth > 1
        self.minimum = minimum
        self.maximum = maximum
        self.growth = growth
        self.bytes_per_second = bytes_per_second
        self.estimate = 0.0  # of the seconds that are needed, from earlier attempts

    def seconds(self, request_bytes: int = 0) -> float:
        """Return the timeout for the next attempt, plus the time that it takes to send so many bytes."""
        return max(self.minimum, self.estimate) + request_bytes / self.bytes_per_second

    def note_success(self, elapsed: float) -> None:
        """Allow twice the time that this attempt has needed.  A greater estimate decays slowly."""
        self.estimate = min(max(self.estimate * 0.9, elapsed * 2), self.maximum)

    def note_expiry(self) -> None:
        """Allow the next attempt more time."""
        self.estimate = min(self.seconds() * self.growth, self.maximum)


class Request:
    """Something to be sent in one statement.  All its methods are called in the client's event loop.

    After Connections.submit(), one attempt is made.  That ends in on_response() or on_failure().
    """

    is_poll = False  # it may use the connection that is kept free for the poller
    jumps_queue = False
    timeout: AdaptiveTimeout

    def build(self, pid: int | None) -> Json | None:
        """Return the PollRequest, which is sent at once, or None if there is nothing to send any more.

        `pid` is the process ID from the connection's login, or None for a connection of a pool.
        """
        raise NotImplementedError

    def is_urgent(self) -> bool:
        """Return whether it has no time to wait with a member that does not hear from the Raft leader."""
        return False

    def on_response(self, response: Json) -> None:
        """Take the PollResponse."""
        raise NotImplementedError

    def on_failure(self, error: QuorumError) -> None:
        """Take the error that has ended the attempt, perhaps before build().  It can be submitted again at once."""
        raise NotImplementedError
