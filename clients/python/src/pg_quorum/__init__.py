"""Keys, watches, locks, leaders, configuration and service discovery with pg_quorum.

This module is for threads and psycopg 3.  pg_quorum.aio has the same calls for asyncio and asyncpg.  Begin with the
class Quorum.  All other modules are private; clients/INTERNALS.md in the repository describes them.
"""

from ._errors import HistoryLost, LockLost, LockTimeout, QuorumError, WaitTimeout, reason_of
from ._followers import Event, Leader
from ._kv import (
    Compare,
    KeyValue,
    Op,
    Response,
    TxnResult,
    if_absent,
    if_create_revision,
    if_exists,
    if_mod_revision,
    if_value,
    if_version,
    op_delete,
    op_get,
    op_put,
)
from ._snapshot import Snapshot
from ._threads import Config, Held, Observer, Quorum, Watch

__all__ = [
    "Compare",
    "Config",
    "Event",
    "Held",
    "HistoryLost",
    "KeyValue",
    "Leader",
    "LockLost",
    "LockTimeout",
    "Observer",
    "Op",
    "Quorum",
    "QuorumError",
    "Response",
    "Snapshot",
    "TxnResult",
    "WaitTimeout",
    "Watch",
    "if_absent",
    "if_create_revision",
    "if_exists",
    "if_mod_revision",
    "if_value",
    "if_version",
    "op_delete",
    "op_get",
    "op_put",
    "reason_of",
]
