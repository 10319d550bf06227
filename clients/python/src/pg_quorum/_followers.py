"""The values that a Watch and an Observer give to the application.

Pickles of them name this module, and applications may have stored those.  So the classes must stay here.
"""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Event:
    """A change of a key.  A deletion has no value."""

    type: Literal["PUT", "DELETE"]
    key: str
    value: str | None
    revision: int


@dataclass(frozen=True, slots=True)
class Leader:
    """The holder of a lock, and the address that it has given, if any."""

    name: str
    address: str
    token: int
