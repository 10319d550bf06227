"""The client's state machine, which decides what is sent when, and where.  clients/MACHINE.md describes it.

It does no I/O and reads no clock.  The libraries for Node and Go have the same one, and pass the same traces.
"""

from .actions import Action, Close, Expire, Failure, Kind, Open, Response, Send, Verdict
from .constants import INTERVALS_PER_TTL, INTERVALS_TO_DEADLINE, NEVER
from .machine import Machine
from .members import Origin
from .schedule import ItemClass, Schedule

__all__ = [
    "INTERVALS_PER_TTL",
    "INTERVALS_TO_DEADLINE",
    "NEVER",
    "Action",
    "Close",
    "Expire",
    "Failure",
    "ItemClass",
    "Kind",
    "Machine",
    "Open",
    "Origin",
    "Response",
    "Schedule",
    "Send",
    "Verdict",
]
