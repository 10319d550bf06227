"""The members that a client knows, and the choice of the one that gets its next connection.

A member is *given* if the application has named it, and *learned* if another member has reported it.  A proxy, a
pooler or the application's pool counts as a given member too.
"""

import secrets
from collections.abc import Sequence
from math import inf
from time import monotonic

from ._driver import Address, Source
from ._wire import Json, get_number, get_text

AVOID_DURATION = 30.0  # seconds for which the others are preferred to a member that has failed
LEARN_INTERVAL = 30.0  # seconds between requests for the list of members

# Applications seed the generator of the module random, often alike in all their processes.
random = secrets.SystemRandom()


class Member:
    """A server that the client can connect to."""

    def __init__(self, source: Source, cluster: str | None = None) -> None:
        self.source = source
        self.address = source.address
        # The cluster that has reported a learned member; None for a given one.
        self.cluster = cluster
        self.seems_reachable = cluster is None  # it is given, or has responded once
        self.failed_at = -inf  # of its last failure, unless it has responded since


class Members:
    """The list of members.  `current` gets the next connection.  Use it only in the client's event loop."""

    def __init__(self, sources: Sequence[Source]) -> None:
        assert sources
        self.given = [Member(source) for source in sources]
        # The given members, and then the learned ones.  The list is replaced, and never changed in place.
        self.known = self.given
        self.current = self.given[0]
        self.is_randomized = False
        self.learn_at = 0.0  # from this time on, a request is to ask for the list of members

        # These have an entry for each member that has failed since the last response of any.
        self.has_refused: dict[Member, bool] = {}
        self.is_in_other_cluster: dict[Member, bool] = {}

    def randomize(self) -> None:
        """Choose members at random from now on, to spread the load.  Later calls do nothing.

        Call it once the client has its keyspace.  Until then, members are tried in the given order, so that all
        clients get the same one.
        """
        if not self.is_randomized:
            self.is_randomized = True
            self.current = random.choice(
                [member for member in self.known if member.failed_at == -inf]
            )

    def switch_from(self, member: Member) -> None:
        """Choose the current member anew, unless the client has already switched from this one."""
        if member is not self.current:
            return
        if not self.is_randomized:
            self.current = min(self.known, key=lambda candidate: candidate.failed_at)
            return

        candidates = self.known
        if not member.seems_reachable:
            # All learned addresses may be out of reach, as behind a firewall.  So do not try two of them in a row.
            candidates = [candidate for candidate in candidates if candidate.seems_reachable]
        long_ago = monotonic() - AVOID_DURATION

        def preference(candidate: Member) -> tuple[float, bool, float]:
            """The oldest failure wins, and all that are long ago are equal.  Then another member wins, at random."""
            return max(candidate.failed_at, long_ago), candidate is member, random.random()

        self.current = min(candidates, key=preference)

    def note_response(self, member: Member) -> None:
        """Record that a member serves."""
        member.seems_reachable = True
        member.failed_at = -inf
        self.has_refused.clear()
        self.is_in_other_cluster.clear()

    def note_failure(self, member: Member) -> None:
        """Avoid a member for a while, and ask for the list of members soon: it may have changed."""
        now = monotonic()
        member.failed_at = now
        self.learn_at = now
        self.has_refused.setdefault(member, False)
        self.switch_from(member)

    def note_refusal(self, member: Member) -> bool:
        """Record that a member refuses the client, and return whether that is final.

        One member may lack a role or an update for a while, so a refusal is final only when all agree.
        """
        self.has_refused[member] = True
        is_final = self._is_unanimous(self.has_refused)
        if is_final:
            self.has_refused.clear()
        return is_final

    def note_cluster_mismatch(self, member: Member, is_in_other_cluster: bool) -> bool:
        """Record whether a failure was due to another cluster, and return whether the client's was replaced."""
        self.is_in_other_cluster[member] = is_in_other_cluster
        is_replaced = self._is_unanimous(self.is_in_other_cluster)
        if is_replaced:
            self.is_in_other_cluster.clear()
        return is_replaced

    def _is_unanimous(self, failures: dict[Member, bool]) -> bool:
        """Return whether all members have failed, and the entry of each given one is true.

        A learned member may be out of reach for good, so any failure of it counts.
        """
        have_all_failed = all(member in failures for member in self.known)
        return have_all_failed and all(failures[member] for member in self.given)

    def learn(self, reporter: Member, peer_address: Address | None, response: Json) -> None:
        """Replace the learned members by those that a response lists.  This can change the current member.

        `peer_address` is that of the socket on which the reporter has responded.
        """
        self.learn_at = monotonic() + LEARN_INTERVAL
        reported = {
            (get_text(entry, "host"), get_number(entry, "port")): entry
            for entry in response["members"]
        }
        own_addresses = [address for address, entry in reported.items() if entry.get("self")]
        if not own_addresses or own_addresses[0] not in (reporter.address, peer_address):
            # A tunnel or a Unix socket is in between.  Here the reported addresses may be those of other
            # servers, which must not get the login.
            return
        reporter.address = own_addresses[0]

        cluster = response["cluster"]
        given_addresses = {member.address for member in self.given}
        learned_before = {
            member.address: member for member in self.known if member.cluster == cluster
        }
        learned = []
        for address in reported:
            if address in given_addresses:
                continue
            if address in learned_before:
                learned.append(learned_before[address])
            else:
                learned.append(Member(reporter.source.with_address(address), cluster))
        known_before = self.known
        self.known = self.given + learned

        # Each new member gets its share of the clients, and the other clients stay where they are.
        drawn = random.choice(self.known)
        if drawn not in known_before:
            self.current = drawn
