"""What the state machine knows of a connection."""

from dataclasses import dataclass, field

from .actions import Kind
from .calls import Call
from .members import Member
from .timeout import Timeout


@dataclass(eq=False)
class Connection:
    """It logs in, and is then idle or busy with one request.  A login or a request is an *attempt*."""

    number: int
    member: Member
    timeout: Timeout | None = None  # which the attempt's outcome adapts
    since: int = 0  # when the attempt or the idle time began
    patience: int = 0  # the time after which the attempt is late
    late_at: int = 0
    expires_at: int = 0
    is_open: bool = False
    is_for_renewal: bool = False  # the login was begun for one
    is_searching: bool = False  # a search has begun the attempt
    has_served: bool = False
    is_spent: bool = False  # its last renewal did not serve
    is_unwanted: bool = False  # the next step closes it

    # About the request in flight
    kind: Kind | None = None
    call: Call | None = None
    held: list[int] = field(default_factory=list)  # the held items that it renews
    is_refresh: bool = False

    def is_renewing(self) -> bool:
        """Return whether it has a renewal in flight, or logs in for one."""
        return self.kind is Kind.RENEWAL if self.is_open else self.is_for_renewal

    def is_working(self) -> bool:
        """Return whether it has a request in flight that does not only test its member."""
        return self.kind not in (None, Kind.PROBE) and not self.is_searching

    def is_idle(self) -> bool:
        """Return whether it can take a request."""
        return self.is_open and self.kind is None and not self.is_unwanted
