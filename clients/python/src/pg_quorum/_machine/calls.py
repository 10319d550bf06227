"""The calls of a client that wait for a connection, and the limit on those in flight."""

from collections import OrderedDict
from dataclasses import dataclass

from . import constants as c
from .timeout import Timeout


@dataclass(eq=False)
class Call:
    """A request that the application waits for."""

    number: int
    size: int  # in bytes
    timeout: Timeout
    waits_since: int


class Calls:
    """A call is sent again after each failure, until it has a response or is removed."""

    def __init__(self) -> None:
        self.wanted: set[int] = set()
        self.waiting: OrderedDict[int, Call] = OrderedDict()
        # The limit grows only with responses, so an outage does not make all clients open many connections.
        self.limit = c.MIN_CALL_LIMIT
        self.backlog_since = c.NEVER
        self.backlog_at = c.LONG_AGO  # when the limit has last grown

    def add(self, number: int, is_write: bool, size: int, now: int) -> None:
        """Queue a new call."""
        minimum = c.WRITE_TIMEOUT if is_write else c.RESPONSE_TIMEOUT
        if now - self.backlog_at >= c.EXTRA_IDLE_TIMEOUT and not self.wanted:
            self.back_off()
        self.wanted.add(number)
        self.waiting[number] = Call(number, size, Timeout(minimum, c.MAX_CALL_TIMEOUT, 100), now)

    def remove(self, number: int) -> None:
        """Send a call no more.  An attempt in flight goes on."""
        self.wanted.discard(number)
        self.waiting.pop(number, None)

    def retry(self, call: Call, now: int) -> None:
        """Queue a call whose attempt has failed, unless it was removed."""
        if call.number in self.wanted:
            call.waits_since = now
            self.waiting[call.number] = call

    def note_response(self, call: Call, now: int) -> None:
        """End a call.  If there is a lasting backlog, allow one more in flight."""
        self.remove(call.number)
        first = next(iter(self.waiting.values()), None)
        if first is None or now - first.waits_since < c.BACKLOG_DELAY:
            self.backlog_since = c.NEVER
            return
        self.backlog_since = min(self.backlog_since, now)
        if self.limit > c.MIN_CALL_LIMIT or now - self.backlog_since >= c.BURST_DURATION:
            self.backlog_at = now
            self.limit = min(self.limit + 1, c.MAX_CALL_LIMIT)

    def login_delay(self) -> int:
        """Return how long a call waits for a busy connection before another is worth its login."""
        return c.BACKLOG_DELAY if self.limit > c.MIN_CALL_LIMIT else c.EXTRA_LOGIN_DELAY

    def back_off(self) -> None:
        """Return to the lowest limit, because the backlog is over, or the member is full or in trouble."""
        self.limit = c.MIN_CALL_LIMIT
        self.backlog_since = c.NEVER
