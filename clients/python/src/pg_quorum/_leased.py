"""Items that keep a key with a lease in the store, and remove it when they are stopped.

LeasedItem is what locks have in common with the leased keys here: registrations of services, and confirmations of
configurations.  They are created in the application's thread.  Their methods run in the client's event loop.
"""

from collections.abc import Callable
from datetime import timedelta
from functools import partial
from math import inf
from time import monotonic

from . import _log as log
from ._engine import CLOSE_TIMEOUT, Engine
from ._errors import QuorumError
from ._item import Item
from ._loop import Handle
from ._machine import INTERVALS_PER_TTL, ItemClass
from ._wire import Json, encode, get_item_error, get_number, to_milliseconds, to_utf8

MIN_TTL = 2  # seconds; the server raises a shorter TTL to this
CONFIRMATION_TTL = timedelta(seconds=30)

# Takes the outcome of a health check, in any thread: whether the instance is healthy, or what the check has raised.
ReportHealth = Callable[[bool | BaseException], None]
# Starts the application's health check in a thread or task, and returns a handle if that can be cancelled.
StartHealthCheck = Callable[[ReportHealth], Handle | None]


def service_prefix(service: str) -> str:
    """Return the prefix of the keys of a service's instances.  Raises TypeError or ValueError for a bad name."""
    is_empty = not to_utf8("service", service)
    if is_empty or "/" in service:
        raise ValueError("the name of a service must not be empty or contain a slash")
    return f"services/{service}/"


class LeasedItem(Item):
    """An item whose key lasts while it is renewed.  After stop(), it is sent with `leave` until the key is gone."""

    def __init__(self, engine: Engine, name: str, ttl: timedelta, fields: Json) -> None:
        super().__init__(engine, fields | {"ttl_ms": to_milliseconds("ttl", ttl)})
        self.name = name
        self.ttl = max(ttl.total_seconds(), MIN_TTL)
        self.token = 0  # the revision at which the key was created, once an answer has told it
        self.unanswered_requests = 0  # each may have created the key, or still may
        self.refused_requests = 0  # those of them that the server has refused

    @property
    def renewal_interval(self) -> float:
        return self.ttl / INTERVALS_PER_TTL

    def may_have_written(self) -> bool:
        return self.token != 0 or self.unanswered_requests != self.refused_requests

    def should_leave(self) -> bool:
        """Return whether to send `leave`.  A needless one costs little, and a key left behind costs a TTL."""
        return self.token != 0 or self.unanswered_requests != 0

    def build_request(self, is_due: bool) -> Json:
        self.unanswered_requests += 1
        request = super().build_request(is_due)
        if self.token:
            request["token"] = self.token
        if self.is_stopped:
            request["leave"] = True
        return request

    def on_answer(self, request: Json, answer: Json, sent_at: float) -> None:
        self.unanswered_requests -= 1
        if not self.is_stopped:
            super().on_answer(request, answer, sent_at)
        elif "leave" not in request:
            # The request was sent before stop().  Only the token matters now, for leaving.
            self.token = get_number(answer, "token") or self.token
        elif "error" in answer:
            self._leave_to_expire(get_item_error(answer))
        else:
            self.on_left(answer)

    def on_refusal(self) -> None:
        self.refused_requests += 1

    def on_failure(self, error: QuorumError) -> None:
        if self.is_stopped and not error.transient:
            self._leave_to_expire(error)
        super().on_failure(error)

    def useful_cleanup_time(self) -> float:
        return min(self.ttl, self.engine.retry_timeout)

    def clean_up(self) -> None:
        if not self.should_leave():
            self.finish()
            return
        # A lock whose work has outlasted the client's close() was taken out of the activities.
        self.engine.activities.add(self)
        self.poller.schedule(self, ItemClass.LEAVING)
        expired_at = monotonic() + CLOSE_TIMEOUT + self.ttl
        self.timer.set(expired_at, partial(self._leave_to_expire, "the cluster does not answer"))
        self.engine.continue_closing()

    def on_left(self, answer: Json) -> None:
        """Take the answer to `leave` after stop(): the key is gone."""
        self.finish()

    def _leave_to_expire(self, cause: QuorumError | str) -> None:
        if self.may_have_written():
            log.warning('"%s" may stay until it expires: %s', self.name, cause)
        self.finish()


class LeasedKey(LeasedItem):
    """A key that is in the store while it has a value.  It is ready when the store first agrees with set_value()."""

    def __init__(self, engine: Engine, key: str, ttl: timedelta) -> None:
        super().__init__(engine, key, ttl, {"key": encode("key", key)})
        self.value: str | None = None  # in base64
        self.give_up_at = inf  # until it has a value, which can take long

    def set_value(self, value: str | None) -> None:
        """Write or renew the key now, with a value in base64.  None deletes it."""
        if self.is_stopped:
            return
        if self.give_up_at == inf:
            self.restart_timeout()
        is_renewal = self.token != 0 and value == self.value
        self.value = value
        if value is not None:
            item_class = ItemClass.HOLDING if is_renewal else ItemClass.NEW
            self.poller.schedule(self, item_class, monotonic(), self.renewal_interval)
        elif self.should_leave():
            self.poller.schedule(self, ItemClass.LEAVING)
        else:
            self.poller.remove(self)
            self.set_ready()

    def build_request(self, is_due: bool) -> Json:
        request = super().build_request(is_due)
        if self.value is None:
            request["leave"] = True
        else:
            request["value"] = self.value
        return request

    def apply_answer(self, request: Json, answer: Json, sent_at: float) -> None:
        self.token = get_number(answer, "token")
        self.unanswered_requests = self.refused_requests = 0
        # If the value has changed since the request, the item stays due.
        if request.get("value") == self.value:
            self.schedule_renewal(sent_at)
        self.set_ready()

    def on_item_error(self, error: QuorumError) -> None:
        if self.is_ready:
            log.warning('could not write "%s": %s', self.name, error)
            self.schedule_renewal(monotonic())
        else:
            self.stop(error)

    def schedule_renewal(self, last_attempt_at: float) -> None:
        """Arrange for the next write, now that one has been answered."""
        self.poller.schedule(
            self, ItemClass.HOLDING, last_attempt_at + self.renewal_interval, self.renewal_interval
        )


class Confirmation(LeasedKey):
    """The key that tells quorum.wait_confirmed which revision a configuration has."""

    def __init__(self, engine: Engine, topic: str, subscriber: str) -> None:
        super().__init__(engine, f"{topic}/{subscriber}", CONFIRMATION_TTL)

    def on_start(self) -> None:
        """Send nothing before the first confirm()."""

    def confirm(self, revision: int) -> None:
        """Write this revision into the key, in the background."""
        self.set_value(encode("revision", str(revision)))


class Registration(LeasedKey):
    """The key that lists an instance of a service, with its address as the value.

    With a health check, only a good result renews the key, so it expires if the check hangs.
    """

    def __init__(
        self,
        engine: Engine,
        service: str,
        address: str,
        start_check: StartHealthCheck | None,
        ttl: timedelta,
    ) -> None:
        super().__init__(engine, service_prefix(service) + engine.unique_name(), ttl)
        self.address = encode("address", address)
        self.start_check = start_check
        self.last_check: Handle | None = None

    def on_start(self) -> None:
        if self.start_check is None:
            self.set_value(self.address)
        else:
            self._check_health()

    def _check_health(self) -> None:
        def report(outcome: bool | BaseException) -> None:
            if not self.is_stopped:  # a post could start the loop's thread while the process exits
                self.engine.post(partial(self._on_health, outcome))

        assert self.start_check is not None
        try:
            self.last_check = self.start_check(report)
        except RuntimeError as error:  # out of threads
            self._on_health(error)

    def _on_health(self, outcome: bool | BaseException) -> None:
        if self.is_stopped:
            return
        if isinstance(outcome, BaseException):
            log.warning("health check failed: %r", outcome)
        self.timer.set(monotonic() + self.renewal_interval, self._check_health)
        self.set_value(self.address if outcome is True else None)

    def schedule_renewal(self, last_attempt_at: float) -> None:
        if self.start_check is None:
            super().schedule_renewal(last_attempt_at)
        else:
            self.poller.remove(self)  # until the next outcome of the health check

    def clean_up(self) -> None:
        if self.last_check is not None:
            self.last_check.cancel()
        super().clean_up()
