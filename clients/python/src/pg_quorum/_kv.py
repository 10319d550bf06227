"""Reads, writes and transactions: the calls that are one statement of their own."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import timedelta
from typing import Generic, Literal, TypeVar

from ._connections import REPLY, Limit, Request
from ._engine import Activity, Engine
from ._errors import QuorumError
from ._wire import Json, decode, encode, encode_value, integer, key_range, milliseconds, number

T = TypeVar("T")
Operator = Literal["=", "!=", "<", ">"]
OPERATORS = {"=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}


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
    """The keys that op_get has found, or the number that op_delete has deleted."""

    kvs: list[KeyValue]
    deleted: int


@dataclass(frozen=True, slots=True)
class TxnResult:
    """There is a response for each operation of the branch that has run."""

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
    if operator not in OPERATORS:
        raise ValueError(f"the operator must be =, !=, < or >, not {operator!r}")
    return Compare(
        {"key": encode("key", key), "result": OPERATORS[operator], "target": target, **operand}
    )


def if_value(key: str, operator: Operator, value: str) -> Compare:
    """False for a missing key."""
    return _compare(key, operator, "VALUE", value=encode_value(value))


def if_version(key: str, operator: Operator, version: int) -> Compare:
    return _compare(key, operator, "VERSION", version=integer("version", version))


def if_create_revision(key: str, operator: Operator, create_revision: int) -> Compare:
    return _compare(
        key, operator, "CREATE", create_revision=integer("create_revision", create_revision)
    )


def if_mod_revision(key: str, operator: Operator, mod_revision: int) -> Compare:
    return _compare(key, operator, "MOD", mod_revision=integer("mod_revision", mod_revision))


def if_exists(key: str) -> Compare:
    return if_version(key, ">", 0)


def if_absent(key: str) -> Compare:
    return if_version(key, "=", 0)


def op_get(key: str, *, prefix: bool = False) -> Op:
    return Op({"request_range": key_range(key, prefix)})


def op_put(key: str, value: str) -> Op:
    return Op({"request_put": {"key": encode("key", key), "value": encode_value(value)}})


def op_delete(key: str, *, prefix: bool = False) -> Op:
    return Op({"request_delete_range": key_range(key, prefix)})


class Call(Activity, Request, Generic[T]):
    def __init__(
        self,
        engine: Engine,
        message: Json,
        parse: Callable[[Json], T],
        *,
        writes: bool,
        repeats: bool,
    ):
        super().__init__(engine)
        self.message, self.parse, self.writes, self.repeats = message, parse, writes, repeats
        self.limit = Limit(5 if writes else REPLY, 80, 2)
        self.is_sent = self.is_unknown = False
        self.answer: Json = {}

    def start(self) -> None:
        self.engine.connections.submit(self)

    def compose(self, pid: int | None) -> Json:
        self.is_sent = True
        return self.message if pid is None else self.message | {"pid": pid}

    def answered(self, answer: Json) -> None:
        if not self.is_stopped:
            self.answer = answer
            self.succeed()
            self.stop()

    def may_have_written(self) -> bool:
        return self.writes and (self.is_sent or self.is_unknown)

    def failed(self, error: QuorumError) -> None:
        self.is_sent = False
        self.is_unknown |= error.maybe_executed or error.reason == "done_result_too_large"
        if self.is_unknown and not self.repeats:
            self.give_up(error)
        super().failed(error)
        if not self.is_stopped:
            self.start()

    def tidy(self) -> None:
        self.engine.connections.withdraw(self)
        self.finish()

    def result(self) -> T:
        return self.parse(self.answer)


def _fields(
    name: str, parts: Iterable[Compare | Op], kind: type[Compare | Op], makers: str
) -> list[Json]:
    if isinstance(parts, Iterable):
        parts = list(parts)
    if not isinstance(parts, list) or not all(isinstance(part, kind) for part in parts):
        raise TypeError(f"{name} must be a list of results of the functions {makers}")
    return [part._fields for part in parts]


def _key_value(kv: Json) -> KeyValue:
    numbers = (
        number(kv, field) for field in ("create_revision", "mod_revision", "version", "lease")
    )
    return KeyValue(decode(kv, "key"), decode(kv, "value"), *numbers)


def _txn_result(answer: Json) -> TxnResult:
    outcome = answer.get("txn", {})
    responses = [
        Response(
            [_key_value(kv) for kv in response.get("response_range", {}).get("kvs", ())],
            number(response.get("response_delete_range", {}), "deleted"),
        )
        for response in outcome.get("responses", ())
    ]
    return TxnResult(outcome.get("succeeded", False), number(answer, "revision"), responses)


def txn(
    engine: Engine, compare: Iterable[Compare], success: Iterable[Op], failure: Iterable[Op]
) -> Call[TxnResult]:
    request = {
        "compare": _fields("compare", compare, Compare, "if_*"),
        "success": _fields("success", success, Op, "op_*"),
        "failure": _fields("failure", failure, Op, "op_*"),
    }
    writes = any("request_range" not in op for op in request["success"] + request["failure"])
    # A repeated write could undo a later one of somebody else.
    return Call(engine, {"txn": request}, _txn_result, writes=writes, repeats=not writes)


def once(engine: Engine, key: str, keep: timedelta) -> Call[bool]:
    holder = encode("name", engine.unique_name())
    request = {"key": encode("key", key), "holder": holder, "ttl_ms": milliseconds("keep", keep)}
    return Call(
        engine, {"once": request}, lambda answer: "first" in answer, writes=True, repeats=True
    )
