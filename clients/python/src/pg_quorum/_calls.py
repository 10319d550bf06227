"""The activities that are a request of their own, and no item of a poll: a transaction on keys, and `once`."""

from collections.abc import Callable, Iterable
from datetime import timedelta
from functools import partial
from typing import Generic, TypeVar

from ._engine import Activity, Engine
from ._errors import LockLost, QuorumError, old_server_error
from ._kv import Compare, Op, TxnResult, is_read_only, to_txn_request, to_txn_result
from ._locks import LockItem
from ._wire import Json, encode, to_milliseconds

T = TypeVar("T")

# The longest TTL.  The server takes it to mean that the key of `once` does not expire.
FOR_EVER_MS = 9_000_000_000_000


class Call(Activity, Generic[T]):
    """Sends one PollRequest until it has the response, and then stops by itself.

    After an attempt that may have been executed, it is sent again only if it `is_idempotent`.  The methods run in
    the client's event loop, except for result().
    """

    def __init__(
        self,
        engine: Engine,
        message: Json,
        parse: Callable[[Json], T],
        *,
        is_write: bool,
        is_idempotent: bool,
    ) -> None:
        super().__init__(engine)
        self.message = message
        self.parse = parse
        self.is_write = is_write
        self.is_idempotent = is_idempotent
        self.number = 0  # by which the connections know it
        self.is_sent = False  # an attempt is in flight
        self.maybe_executed = False  # by an attempt that has failed
        self.response: Json = {}
        self.lock_lost: LockLost | None = None  # ends the call if the attempt in flight fails

    def on_start(self) -> None:
        self.number = self.engine.connections.submit(self)

    def on_sent(self) -> None:
        self.is_sent = True

    def on_response(self, response: Json) -> None:
        if not self.is_stopped:
            self.response = response
            self.set_ready()
            self.stop()

    def on_failure(self, error: QuorumError) -> None:
        self.is_sent = False
        # With this reason, the server has executed the request, but cannot return the result.
        if error.maybe_executed or error.reason == "done_result_too_large":
            self.maybe_executed = True
        if self.maybe_executed and not self.is_idempotent:
            self.give_up(error)
        if self.lock_lost is not None:
            self.interrupt(self.lock_lost)
        super().on_failure(error)

    def interrupt(self, error: QuorumError) -> None:
        # A write in flight cannot be called back, and its response tells whether it has come in time.
        if isinstance(error, LockLost) and self.is_write and self.is_sent:
            self.lock_lost = error
        else:
            super().interrupt(error)

    def may_have_written(self) -> bool:
        return self.is_write and (self.is_sent or self.maybe_executed)

    def clean_up(self) -> None:
        self.engine.connections.withdraw(self.number)
        self.finish()

    def result(self) -> T:
        """Return the result of a call that is ready.  The application's thread parses it, to spare the loop."""
        assert self.is_ready
        return self.parse(self.response)


def txn(
    engine: Engine,
    compare: Iterable[Compare],
    success: Iterable[Op],
    failure: Iterable[Op],
    lock: LockItem | None = None,
    ttl: timedelta | None = None,
) -> Call[TxnResult]:
    """Return the call for a transaction, not yet started.

    It runs only while `lock` is held, and the keys that it puts expire after `ttl`.  Raises TypeError, ValueError or
    QuorumError for a wrong argument.
    """
    request = to_txn_request(compare, success, failure)
    options: Json = {}
    if lock is not None:
        options |= {"lock": lock.fields["lock"], "token": str(lock.token)}
    if ttl is not None:
        options["ttl_ms"] = to_milliseconds("ttl", ttl)

    # A `write` needs EXECUTE on txn even if it only reads.
    message = {"write": {"txn": request, **options}} if options else {"txn": request}
    parse = partial(_to_write_result, lock) if options else to_txn_result
    is_write = not is_read_only(request)
    # A repeated write could undo a later one of somebody else.
    return Call(engine, message, parse, is_write=is_write, is_idempotent=not is_write)


def _to_write_result(lock: LockItem | None, response: Json) -> TxnResult:
    """Return the result in the PollResponse to a `write`.  Raises LockLost or QuorumError if nothing was done."""
    if lock is not None and "lock_lost" in response:
        raise lock.note_refusal()
    if "txn" not in response:
        raise old_server_error()  # the statement cannot check the member behind a proxy
    return to_txn_result(response)


def once(engine: Engine, key: str, keep: timedelta | None) -> Call[bool]:
    """Return the call that tells whether it is the first with this key, not yet started.

    Raises TypeError, ValueError or QuorumError for a wrong argument.
    """
    # By this name the server recognizes a repeated attempt, and gives it the same result.
    holder = encode("name", engine.unique_name())
    ttl_ms = FOR_EVER_MS if keep is None else to_milliseconds("keep", keep)
    request = {"key": encode("key", key), "holder": holder, "ttl_ms": ttl_ms}
    return Call(
        engine,
        {"once": request},
        lambda response: "first" in response,
        is_write=True,
        is_idempotent=True,
    )
