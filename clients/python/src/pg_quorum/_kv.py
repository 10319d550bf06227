"""The arguments and results of a transaction on keys, and their conversion to and from etcd's TxnRequest.

The functions if_* make conditions, and op_* operations.  They raise TypeError for an argument of the wrong type,
ValueError for an unknown operator, and QuorumError for a key that is too long or a number that is out of range.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from ._wire import Json, encode, encode_range, encode_value, get_number, get_text, to_integer

Operator = Literal["=", "!=", "<", ">"]
ETCD_OPERATORS = {"=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}


@dataclass(frozen=True, slots=True)
class KeyValue:
    """A key as it is stored.  Bytes that are not UTF-8 appear as with errors="surrogateescape"."""

    key: str
    value: str
    create_revision: int
    mod_revision: int
    version: int
    lease: int


@dataclass(frozen=True, slots=True)
class Response:
    """The result of one operation: the keys that op_get has found, or the number that op_delete has deleted."""

    kvs: list[KeyValue]
    deleted: int


@dataclass(frozen=True, slots=True)
class TxnResult:
    """Whether all conditions held, and a response for each operation of the branch that has run."""

    succeeded: bool
    revision: int
    responses: list[Response]


@dataclass(frozen=True, slots=True)
class Compare:
    """A condition of txn, from one of the functions if_*."""

    _fields: Json


@dataclass(frozen=True, slots=True)
class Op:
    """An operation of txn, from one of the functions op_*."""

    _fields: Json


def _compare(key: str, operator: Operator, target: str, **operand: object) -> Compare:
    if operator not in ETCD_OPERATORS:
        raise ValueError(f"the operator must be =, !=, < or >, not {operator!r}")
    return Compare(
        {"key": encode("key", key), "result": ETCD_OPERATORS[operator], "target": target, **operand}
    )


def if_value(key: str, operator: Operator, value: str) -> Compare:
    """Return a condition on the value of a key.  It is false for a missing key."""
    return _compare(key, operator, "VALUE", value=encode_value(value))


def if_version(key: str, operator: Operator, version: int) -> Compare:
    """Return a condition on the number of writes since a key was created.  That is 0 for a missing key."""
    return _compare(key, operator, "VERSION", version=to_integer("version", version))


def if_create_revision(key: str, operator: Operator, create_revision: int) -> Compare:
    """Return a condition on the revision at which a key was created.  That is 0 for a missing key."""
    return _compare(
        key, operator, "CREATE", create_revision=to_integer("create_revision", create_revision)
    )


def if_mod_revision(key: str, operator: Operator, mod_revision: int) -> Compare:
    """Return a condition on the revision at which a key was last written.  That is 0 for a missing key."""
    return _compare(key, operator, "MOD", mod_revision=to_integer("mod_revision", mod_revision))


def if_exists(key: str) -> Compare:
    """Return the condition that a key exists."""
    return if_version(key, ">", 0)


def if_absent(key: str) -> Compare:
    """Return the condition that a key does not exist."""
    return if_version(key, "=", 0)


def op_get(key: str, *, prefix: bool = False) -> Op:
    """Return an operation that reads a key, or all that begin with it."""
    return Op({"request_range": encode_range(key, prefix)})


def op_put(key: str, value: str) -> Op:
    """Return an operation that writes a key."""
    return Op({"request_put": {"key": encode("key", key), "value": encode_value(value)}})


def op_delete(key: str, *, prefix: bool = False) -> Op:
    """Return an operation that deletes a key, or all that begin with it."""
    return Op({"request_delete_range": encode_range(key, prefix)})


def to_txn_request(
    compare: Iterable[Compare], success: Iterable[Op], failure: Iterable[Op]
) -> Json:
    """Return etcd's TxnRequest.  Raises TypeError if an argument is no list of the right things."""
    return {
        "compare": _fields_of("compare", compare, Compare, "if_*"),
        "success": _fields_of("success", success, Op, "op_*"),
        "failure": _fields_of("failure", failure, Op, "op_*"),
    }


def _fields_of(
    name: str, entries: Iterable[Compare | Op], entry_class: type[Compare | Op], functions: str
) -> list[Json]:
    if isinstance(entries, Iterable):
        entries = list(entries)
        if all(isinstance(entry, entry_class) for entry in entries):
            return [entry._fields for entry in entries]
    raise TypeError(f"{name} must be a list of results of the functions {functions}")


def is_read_only(txn_request: Json) -> bool:
    """Return whether neither branch of a TxnRequest writes."""
    operations = txn_request["success"] + txn_request["failure"]
    return all("request_range" in operation for operation in operations)


def to_txn_result(poll_response: Json) -> TxnResult:
    """Return the result in the PollResponse to a txn."""
    txn = poll_response.get("txn", {})
    responses = [_to_response(response) for response in txn.get("responses", ())]
    return TxnResult(txn.get("succeeded", False), get_number(poll_response, "revision"), responses)


def _to_response(response_op: Json) -> Response:
    found = response_op.get("response_range", {}).get("kvs", ())
    deleted = get_number(response_op.get("response_delete_range", {}), "deleted")
    return Response([_to_key_value(kv) for kv in found], deleted)


def _to_key_value(kv: Json) -> KeyValue:
    return KeyValue(
        key=get_text(kv, "key"),
        value=get_text(kv, "value"),
        create_revision=get_number(kv, "create_revision"),
        mod_revision=get_number(kv, "mod_revision"),
        version=get_number(kv, "version"),
        lease=get_number(kv, "lease"),
    )
