"""Locks, leaders, configuration and service discovery with pg_quorum.

This module is for threads and psycopg 3.  pg_quorum.aio is for asyncio and asyncpg.
"""

from ._calls import LockLost, LockTimeout, QuorumError, reason_of
from ._core import Snapshot
from ._threads import Config, Held, Quorum

__all__ = ["Config", "Held", "LockLost", "LockTimeout", "Quorum", "QuorumError", "Snapshot", "reason_of"]
