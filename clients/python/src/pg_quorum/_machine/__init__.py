"""The client's state machine, which decides what is sent when, and where.  clients/MACHINE.md describes it.

It does no I/O and reads no clock.  The libraries for Node and Go have the same one, and pass the same traces.
"""

from .actions import Action, Close, Expire, Failure, Kind, Open, Send, Verdict
from .machine import Machine
from .members import Origin
from .schedule import ItemClass

__all__ = [
    "Action",
    "Close",
    "Expire",
    "Failure",
    "ItemClass",
    "Kind",
    "Machine",
    "Open",
    "Origin",
    "Send",
    "Verdict",
]
