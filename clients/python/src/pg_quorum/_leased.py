"""Keys that last while they are renewed, and are removed at the end."""

from collections.abc import Callable
from datetime import timedelta
from time import monotonic

from ._engine import FAREWELL, Engine, Polled
from ._errors import QuorumError, log
from ._loop import Handle
from ._poller import Rank
from ._wire import Json, encode, item_error, milliseconds, number, utf8

# Runs a health check beside the loop, and passes its result or its error to the argument
Check = Callable[[Callable[[object], None]], Handle | None]


def service_prefix(service: str) -> str:
    if not utf8("service", service) or "/" in service:
        raise ValueError("the name of a service must not be empty or contain a slash")
    return f"services/{service}/"


class Leased(Polled):
    def __init__(self, engine: Engine, name: str, ttl: timedelta, fields: Json) -> None:
        super().__init__(engine, fields | {"ttl_ms": milliseconds("ttl", ttl)})
        self.name = name
        self.ttl = max(ttl.total_seconds(), 2)
        self.token = 0
        self.unanswered = 0  # questions that may have made the key, or may still

    def may_have_written(self) -> bool:
        return bool(self.token or self.unanswered)

    def question(self, is_due: bool) -> Json:
        self.unanswered += 1
        question = self.fields | ({"token": self.token} if self.token else {})
        return question | {"leave": True} if self.is_stopped else question

    def answered(self, question: Json, answer: Json, sent: float) -> None:
        self.unanswered -= 1
        if not self.is_stopped:
            super().answered(question, answer, sent)
        elif "leave" not in question:
            self.token = number(answer, "token") or self.token
        elif "error" in answer:
            self.abandon(item_error(answer["error"]))
        else:
            self.left(answer)

    def failed(self, error: QuorumError) -> None:
        if self.is_stopped and not error.transient:
            self.abandon(error)
        super().failed(error)

    def worth_waiting(self) -> float:
        return min(self.ttl, self.engine.patience)

    def tidy(self) -> None:
        if not self.may_have_written():
            self.finish()
            return
        self.engine.activities.add(self)
        self.poller.schedule(self, Rank.LEAVING)
        self.timer.set(
            monotonic() + FAREWELL + self.ttl, lambda: self.abandon("the cluster does not answer")
        )
        self.engine.settle()

    def left(self, answer: Json) -> None:
        self.finish()

    def abandon(self, cause: object) -> None:
        log.warning('"%s" may stay until it expires: %s', self.name, cause)
        self.finish()


class Key(Leased):
    """It is in the store while it has a value."""

    def __init__(self, engine: Engine, key: str, ttl: timedelta) -> None:
        super().__init__(engine, key, ttl, {"key": encode("key", key)})
        self.value: str | None = None

    def write(self, value: str | None) -> None:
        if self.is_stopped:
            return
        self.value = value
        if value is not None:
            self.poller.schedule(self, Rank.HOLDING if self.token else Rank.NEW, monotonic())
        elif self.may_have_written():
            self.poller.schedule(self, Rank.LEAVING)
        else:
            self.poller.remove(self)
            self.succeed()

    def question(self, is_due: bool) -> Json:
        return super().question(is_due) | (
            {"leave": True} if self.value is None else {"value": self.value}
        )

    def accept(self, question: Json, answer: Json, sent: float) -> None:
        self.token, self.unanswered = number(answer, "token"), 0
        if question.get("value") == self.value:
            self.rest(sent)
        self.succeed()

    def refused(self, error: QuorumError) -> None:
        if self.is_ready:
            log.warning('could not write "%s": %s', self.name, error)
            self.rest(monotonic())
        else:
            self.stop(error)

    def rest(self, since: float) -> None:
        self.poller.schedule(self, Rank.HOLDING, since + self.ttl / 5, self.ttl / 10)


class Confirmation(Key):
    def __init__(self, engine: Engine, topic: str) -> None:
        super().__init__(engine, f"{topic}/{engine.name}", timedelta(seconds=30))

    def start(self) -> None:
        """There is nothing to confirm yet."""

    def confirm(self, revision: int) -> None:
        self.write(encode("revision", str(revision)))


class Registration(Key):
    """With a health check, only a good result renews the key."""

    def __init__(
        self, engine: Engine, service: str, address: str, check: Check | None, ttl: timedelta
    ) -> None:
        super().__init__(engine, service_prefix(service) + engine.unique_name(), ttl)
        self.address, self.check = encode("address", address), check
        self.checking: Handle | None = None

    def start(self) -> None:
        if self.check is None:
            self.write(self.address)
            return
        try:
            self.checking = self.check(
                lambda result: self.engine.post(lambda: self.checked(result))
            )
        except RuntimeError as error:  # out of threads
            self.checked(error)

    def checked(self, result: object) -> None:
        if self.is_stopped:
            return
        if isinstance(result, BaseException):
            log.warning("health check failed: %r", result)
        self.timer.set(monotonic() + self.ttl / 5, self.start)
        self.write(self.address if result is True else None)

    def rest(self, since: float) -> None:
        if self.check:
            self.poller.remove(self)
        else:
            super().rest(since)

    def tidy(self) -> None:
        if self.checking:
            self.checking.cancel()
        super().tidy()
