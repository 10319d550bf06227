"""The source behind each member of the state machine, which knows members only by their numbers."""

from collections.abc import Sequence
from dataclasses import dataclass

from ._driver import Source
from ._machine import Origin
from ._servers import Address, Server
from ._wire import Json, get_number, get_text


@dataclass(eq=False)
class Member:
    """A server that the client can connect to, or the application's pool."""

    source: Source
    origin: Origin
    address: Address | None  # that of the source, until the member has reported its own
    cluster: str | None = None  # which has reported a learned member
    server: Server | None = None  # its share of what the source's last lookup has found

    def addresses(self) -> list[Address | None]:
        """Return all by which another member may report it."""
        if self.server is None:
            return [self.address]
        host, port, hostaddr = self.server
        return [self.address, (host, port), (hostaddr, port)]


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

    def distribute(self, source: Source, found: list[Server]) -> list[tuple[int, int]]:
        """Give each member of a source one of the servers that a lookup has found, and make members of the rest.

        A member keeps its server if that is still there.  Returns the number of each new member, with that of the
        source's first one.
        """
        siblings = [member for member in self.members if member.source is source]
        free = list(found)
        displaced = []
        for member in siblings:
            if member.server in free:
                free.remove(member.server)
            else:
                displaced.append(member)
        for member in displaced:
            member.server = free.pop(0) if free else found[0]
            member.address = source.address

        host = self.members.index(siblings[0])
        added = []
        for server in free:
            added.append((len(self.members), host))
            self.members.append(Member(source, siblings[0].origin, source.address, server=server))
        return added

    def learn(self, reporter: Member, peer_address: Address | None, response: Json) -> list[int]:
        """Return the numbers of the members that a response lists, except the given ones.

        `peer_address` is that of the socket on which the reporter has responded.
        """
        reported = {
            (get_text(entry, "host"), get_number(entry, "port")): entry
            for entry in response["members"]
        }
        own_addresses = [address for address, entry in reported.items() if entry.get("self")]
        if not own_addresses or own_addresses[0] not in (*reporter.addresses(), peer_address):
            # A tunnel or a Unix socket is in between.  Here the reported addresses may be those of other
            # servers, which must not get the login.
            return self.listed
        reporter.address = own_addresses[0]

        given = {
            address
            for member in self.members
            if member.origin is Origin.GIVEN
            for address in member.addresses()
        }
        cluster = response["cluster"]
        self.listed = []
        for address in reported:
            if address in given:
                continue
            if (cluster, address) not in self.learned:
                self.learned[cluster, address] = len(self.members)
                source = reporter.source.with_server(Server(*address))
                self.members.append(Member(source, Origin.LEARNED, address, cluster))
            self.listed.append(self.learned[cluster, address])
        return self.listed
