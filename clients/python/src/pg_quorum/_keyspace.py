"""The prefix and the cluster in which the names of a client are keys.  clients/README.md has the rules."""

from ._errors import QuorumError, log
from ._wire import Json

# How poll names a cluster, and how the fallback does
CLUSTER_FIELDS = ("cluster", "cluster_id")


def is_other_cluster(error: QuorumError) -> bool:
    return error.sqlstate == "57P03" and error.reason == "wrong_state"


def is_other_prefix(error: QuorumError) -> bool:
    return error.sqlstate == "55000" and error.reason == "prefix_mismatch"


class Keyspace:
    """All engines of a client share it, also after a fork.  So it has no lock."""

    def __init__(self) -> None:
        self.prefixes: list[str] = []  # the first one counts, if threads race
        self.cluster: Json = {}

    @property
    def prefix(self) -> str | None:
        return self.prefixes[0] if self.prefixes else None

    def answered(self, request: Json, answer: Json, prefix: str) -> None:
        if not self.prefixes:
            self.prefixes.append(prefix)
        for field in CLUSTER_FIELDS:
            # A server that has accepted the client's cluster is in that one, or was recovered from it.
            if field in answer and self.cluster.get(field) in (None, request.get(field)):
                self.cluster = self.cluster | {field: answer[field]}

    def forget_cluster(self) -> None:
        log.warning("all given servers are in another cluster now, with which the client goes on")
        self.cluster = {}
