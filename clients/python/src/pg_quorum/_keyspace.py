"""Remembers the prefix and the cluster that a client has begun with, so that a name always means the same key.

The section "Names" of clients/README.md has the rules.
"""

from . import _log as log
from ._errors import QuorumError
from ._wire import Json

# The field by which quorum.poll names a cluster, and the one by which the fallback script does
CLUSTER_FIELDS = ("cluster", "cluster_id")


def is_other_cluster(error: QuorumError) -> bool:
    """Return whether a server has rejected a request because that names another cluster."""
    return error.sqlstate == "57P03" and error.reason == "wrong_state"


def is_other_prefix(error: QuorumError) -> bool:
    """Return whether a request was not run because the session has another prefix than the client."""
    return error.sqlstate == "55000" and error.reason == "prefix_mismatch"


class Keyspace:
    """The prefix and the cluster of a client.  Its first response sets them.

    The event loops of all threads share it.  It has no lock, which a fork could leave locked.  Instead, each
    change is one atomic operation.
    """

    def __init__(self) -> None:
        # Threads that race may each append one; the first counts.
        self.reported_prefixes: list[str] = []
        # Each request names the cluster by these.  The dict is replaced, and never changed in place.
        self.cluster_fields: Json = {}

    @property
    def prefix(self) -> str | None:
        """The prefix in hexadecimal, or None before the first response."""
        return self.reported_prefixes[0] if self.reported_prefixes else None

    def note_response(self, request: Json, response: Json, prefix: str) -> None:
        """Adopt the prefix and the cluster of a response, unless the client is bound to others."""
        if not self.reported_prefixes:
            self.reported_prefixes.append(prefix)
        for field in CLUSTER_FIELDS:
            known = self.cluster_fields.get(field)
            # A server that has accepted the client's cluster is in that one, or in one that was recovered from it.
            was_accepted = known == request.get(field)
            if field in response and (known is None or was_accepted):
                self.cluster_fields = self.cluster_fields | {field: response[field]}

    def forget_cluster(self) -> None:
        """Let the next response set the cluster, because the old one seems to have been replaced."""
        log.warning("all given servers are in another cluster now, with which the client goes on")
        self.cluster_fields = {}
