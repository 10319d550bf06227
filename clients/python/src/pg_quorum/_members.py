"""Which member gets the next connection."""

import secrets
from collections.abc import Sequence
from math import inf
from time import monotonic

from ._driver import Address, Source
from ._wire import Json, decode, number

AVOID = 30.0  # seconds for which the others are preferred to a member that has failed
LEARNING = 30.0  # seconds between questions for the members

# Applications seed the shared generator, alike in all their processes.
random = secrets.SystemRandom()


class Member:
    def __init__(self, source: Source, cluster: str | None = None) -> None:
        self.source = source
        self.address = source.address
        self.cluster = cluster  # which has told of it, if the application has not
        self.is_proven = cluster is None
        self.failed_at = -inf


class Members:
    def __init__(self, sources: Sequence[Source]) -> None:
        self.given = [Member(source) for source in sources]
        self.all = self.given
        self.current = self.all[0]
        self.is_spread = False
        self.learn_at = 0.0
        self.refusals: dict[Member, bool] = {}  # the failures since the last answer
        self.is_foreign: dict[
            Member, bool
        ] = {}  # the same failures: whether it is in another cluster

    def spread(self) -> None:
        """Until the client has its keyspace, it tries them in order, so that all clients get the same."""
        if not self.is_spread:
            self.is_spread = True
            self.current = random.choice(
                [member for member in self.all if member.failed_at == -inf]
            )

    def leave(self, member: Member) -> None:
        if member is not self.current:
            return
        if not self.is_spread:
            self.current = min(self.all, key=lambda one: one.failed_at)
            return
        # All learned addresses may be out of reach, as behind a firewall.  So do not try two unproven ones in a row.
        choices = [other for other in self.all if other.is_proven or member.is_proven]
        forgotten = monotonic() - AVOID
        self.current = min(
            choices, key=lambda one: (max(one.failed_at, forgotten), one is member, random.random())
        )

    def answered(self, member: Member) -> None:
        member.is_proven, member.failed_at = True, -inf
        self.refusals.clear()
        self.is_foreign.clear()

    def failed(self, member: Member) -> None:
        member.failed_at = self.learn_at = monotonic()
        self.refusals.setdefault(member, False)
        self.leave(member)

    def all_refuse(self, member: Member) -> bool:
        """One member may lack a role or an update for a while, so a refusal is final only when all agree."""
        self.refusals[member] = True
        # A learned member may be out of reach for good.
        if agreed := all(map(self.refusals.get, self.given)) and all(
            other in self.refusals for other in self.all
        ):
            self.refusals.clear()
        return agreed

    def are_replaced(self, member: Member, is_foreign: bool) -> bool:
        """Whether, after this failure, all given ones are in another cluster and no learned one serves."""
        self.is_foreign[member] = is_foreign
        if agreed := all(map(self.is_foreign.get, self.given)) and all(
            one in self.is_foreign for one in self.all
        ):
            self.is_foreign.clear()
        return agreed

    def learn(self, teller: Member, peer: Address | None, answer: Json) -> None:
        self.learn_at = monotonic() + LEARNING
        addresses = {
            (decode(entry, "host"), number(entry, "port")): entry for entry in answer["members"]
        }
        own = next((address for address, entry in addresses.items() if entry.get("self")), None)
        if own is None or own not in (teller.address, peer):
            return  # Beyond a tunnel or a Unix socket, the addresses can mean others, who must not get the login.
        teller.address, before = own, self.all
        cluster = answer["cluster"]
        known = {member.address: member for member in self.all if member.cluster == cluster}
        given = {member.address for member in self.given}
        self.all = self.given + [
            known.get(address) or Member(teller.source.at(address), cluster)
            for address in addresses
            if address not in given
        ]
        if (drawn := random.choice(self.all)) not in before:
            self.current = drawn  # so that a new member gets its share
