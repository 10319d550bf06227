"""The state of the machine, and the questions about its connections that several rules ask."""

from dataclasses import dataclass

from . import constants as c
from .actions import Kind
from .calls import Calls
from .connection import Connection
from .dice import Dice
from .members import Member, Members, Origin
from .schedule import Schedule
from .timeout import Timeout


@dataclass
class Lane:
    """The requests of one kind that carry items."""

    timeout: Timeout
    not_before: int = 0
    # When a step has first found a request due that is not served yet, or NEVER
    waits_since: int = c.NEVER


class State:
    """Everything that the machine remembers."""

    def __init__(self, origins: list[Origin], is_bound: bool, learns: bool, seed: int) -> None:
        self.dice = Dice(seed)
        self.items = Schedule()
        self.calls = Calls()
        self.members = Members(origins, learns, self.dice)
        if is_bound:
            self.members.bind(0)
        items_timeout = Timeout(c.RESPONSE_TIMEOUT, c.MAX_TIMEOUT, 100)
        self.lanes = {
            Kind.RENEWAL: Lane(items_timeout),
            Kind.POLL: Lane(items_timeout),
            Kind.LOAD: Lane(Timeout(c.RESPONSE_TIMEOUT, c.MAX_LOAD_TIMEOUT, 100)),
        }

        self.connections: dict[int, Connection] = {}  # by number; the oldest is first
        self.last_number = 0
        self.subscription: Connection | None = None  # it has served the last refresh

        self.login_timeout = Timeout(c.LOGIN_TIMEOUT, c.MAX_TIMEOUT, 25)
        self.failures = 0  # of the current member and those before it, since the last response
        self.login_at = 0  # the end of the backoff
        self.extra_login_at = 0  # the same for a login beside an open connection
        self.search_login_at = c.LONG_AGO  # when a search has last begun a login
        self.served_since = c.LONG_AGO  # when the newest request that was served was sent
        # How long the last two renewals took.  A single slow one may have met an election.
        self.renewal_times = (0, 0)
        self.stepped_at = 0

    def to(self, member: Member) -> list[Connection]:
        """Return the connections to a member, the oldest first."""
        return [each for each in self.connections.values() if each.member is member]

    def idle_to(self, member: Member) -> Connection | None:
        """Return an idle connection to a member: the oldest, so that others expire, but a spent one last."""
        idle = [each for each in self.to(member) if each.is_idle()]
        return min(idle, key=lambda each: each.is_spent, default=None)

    def in_flight(self, kind: Kind) -> list[Connection]:
        """Return the connections that are busy with a request of this kind."""
        return [each for each in self.connections.values() if each.kind is kind]

    def is_new(self) -> bool:
        """Return whether no member has served the client yet."""
        return self.served_since == c.LONG_AGO

    def is_late(self, now: int) -> bool:
        """Return whether the client waits for an attempt that is late."""
        if self.items.is_empty() and not self.calls.wanted:
            return False
        for each in self.connections.values():
            is_awaited = each.member is self.members.current or each.is_working()
            if is_awaited and not each.is_idle() and each.late_at <= now:
                return True
        return False

    def forget(self, connection: Connection) -> None:
        """Forget a connection that has ended.  Notifications may have been lost with it."""
        del self.connections[connection.number]
        if connection is self.subscription:
            self.subscription = None
            self.items.refresh()
