"""The source behind each member of the state machine, which knows members only by their numbers."""

from collections.abc import Sequence
from dataclasses import dataclass

from ._driver import Address, Source
from ._machine import Origin
from ._wire import Json, get_number, get_text


@dataclass
class Member:
    """A server that the client can connect to, or the application's pool."""

    source: Source
    origin: Origin
    address: Address | None  # that of the source, until the member has reported its own
    cluster: str | None = None  # which has reported a learned member


class Sources:
    """The members by number.  A learned one keeps its number when it is no longer listed."""

    def __init__(self, sources: Sequence[Source]) -> None:
        self.members: list[Member] = []
        for source in sources:
            origin = Origin.POOL if source.is_pool else Origin.GIVEN
            self.members.append(Member(source, origin, source.address))
            self.members += [Member(spare, Origin.SPARE, spare.address) for spare in source.spares]
        self.learned: dict[tuple[str, Address], int] = {}  # by cluster and address
        self.listed: list[int] = []  # the last result of learn()

    def origins(self) -> list[Origin]:
        """Return the origin of each member."""
        return [member.origin for member in self.members]

    def learn(self, reporter: Member, peer_address: Address | None, response: Json) -> list[int]:
        """Return the numbers of the members that a response lists, except the given ones.

        `peer_address` is that of the socket on which the reporter has responded.
        """
        reported = {
            (get_text(entry, "host"), get_number(entry, "port")): entry
            for entry in response["members"]
        }
        own_addresses = [address for address, entry in reported.items() if entry.get("self")]
        if not own_addresses or own_addresses[0] not in (reporter.address, peer_address):
            # A tunnel or a Unix socket is in between.  Here the reported addresses may be those of other
            # servers, which must not get the login.
            return self.listed
        reporter.address = own_addresses[0]

        given = {member.address for member in self.members if member.origin is Origin.GIVEN}
        cluster = response["cluster"]
        self.listed = []
        for address in reported:
            if address in given:
                continue
            if (cluster, address) not in self.learned:
                self.learned[cluster, address] = len(self.members)
                source = reporter.source.with_address(address)
                self.members.append(Member(source, Origin.LEARNED, address, cluster))
            self.listed.append(self.learned[cluster, address])
        return self.listed
