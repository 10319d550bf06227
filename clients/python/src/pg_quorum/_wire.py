"""Arguments and results in the JSON of quorum.poll.

Arguments are checked in the caller's thread: one that the server cannot parse would fail the poll of all.
"""

import operator
from base64 import b64decode, b64encode
from datetime import timedelta
from decimal import Decimal
from typing import Any

from ._errors import HistoryLost, QuorumError

Json = dict[str, Any]

CHANNEL = "quorum_poll"
POLL_NOW = '{"poll": true}'
LONGEST = (
    1536 * 1024
)  # bytes; the server knows the exact limits, but more would hold up the renewals


def refusal(message: str, sqlstate: str, reason: str | None) -> QuorumError:
    error = (HistoryLost if sqlstate == "72000" else QuorumError)(message, sqlstate=sqlstate)
    error.constraint_name = reason
    return error


def utf8(name: str, text: str) -> bytes:
    if not hasattr(text, "encode"):  # UserString and the lazy strings of Django are no str
        raise TypeError(f"{name} must be str, not {type(text).__name__}")
    return text.encode(errors="surrogateescape")


def encode_value(text: str) -> str:
    return b64encode(utf8("value", text)).decode()


def encode(name: str, text: str) -> str:
    if len(data := utf8(name, text)) > LONGEST:
        raise refusal(f"{name} of {len(data)} bytes is too long", "54000", "request_too_large")
    return b64encode(data).decode()


def decode(message: Json, field: str, errors: str = "surrogateescape") -> str:
    return b64decode(message.get(field, "")).decode(errors=errors)


def number(message: Json, field: str) -> int:
    return int(message.get(field, 0))


def key_range(key: str, prefix: bool) -> Json:
    if not prefix:
        return {"key": encode("key", key)}
    stem = utf8("key", key).rstrip(b"\xff")
    end = stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"
    return {"key": encode("key", key or "\0"), "range_end": b64encode(end).decode()}


def integer(name: str, value: int, least: int = 0, bits: int = 63) -> int:
    if not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be int, not {type(value).__name__}")
    if least <= (value := int(operator.index(value))) < 1 << bits:
        return value
    flaw = (
        "is too large" if value > least else "must be positive" if least else "must not be negative"
    )
    raise refusal(f"{name} {flaw}", "22023", "invalid_argument")


def capacity_of(value: Any) -> int:
    """Release 1.1 has let the server convert it, as from the text of an environment variable."""
    if value is None:
        return 1
    try:
        if isinstance(value, str):
            value = int(value)
        elif isinstance(value, float | Decimal):
            value = round(value)
    except (ValueError, OverflowError):
        raise refusal(
            f"capacity must be a number, not {value!r}", "22P02", "invalid_argument"
        ) from None
    return integer("capacity", value, least=1, bits=31)


def seconds(name: str, duration: timedelta) -> float:
    if not isinstance(duration, timedelta):
        raise TypeError(f"{name} must be a datetime.timedelta, not {type(duration).__name__}")
    if duration < timedelta(0):
        raise ValueError(f"{name} must not be negative")
    return duration.total_seconds()


def milliseconds(name: str, duration: timedelta) -> int:
    seconds(name, duration)
    return integer(name, -(-duration // timedelta(milliseconds=1)), least=1)


def item_error(fields: Json) -> QuorumError:
    return refusal(decode(fields, "message", "replace"), fields["code"], fields.get("reason"))
