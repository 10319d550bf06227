"""What the clients for threads and for asyncio share.  It runs in one event loop.

clients/README.md gives the reasons for the times and for the order of the calls.
"""

import asyncio
import os
import secrets
import socket
from collections.abc import Awaitable, Callable, Coroutine, ItemsView, Iterator, Mapping, Sequence, ValuesView
from contextlib import contextmanager, suppress
from datetime import timedelta
from math import inf
from time import monotonic
from typing import Any

from . import _fence
from ._calls import REPLY, Caller, LockLost, LockTimeout, QuorumError, Rows, Source, log, refuses_token, sqlstate

TTL = timedelta(seconds=15)
KEEP = timedelta(days=7)
PATIENCE = timedelta(seconds=30)
LOCK_WAIT = 20.0
CONFIG_WAIT = timedelta(seconds=5)

ACQUIRE = "SELECT quorum.acquire($1::bytea, $2::text, $3::interval, $4::bigint, $5::interval)"
RENEW = "SELECT extract(epoch FROM quorum.renew($1::bytea, $2::bigint))::float8"
RELEASE = "SELECT quorum.release($1::bytea, $2::bigint)"
ONCE = "SELECT quorum.once($1::bytea, $2::interval, $3::text)"
LOAD = """SELECT r, key, value FROM quorum.revision() r
    LEFT JOIN quorum.range($1::bytea, prefix => true, revision => r) ON true"""
CHANGES = """SELECT r, key, value FROM quorum.revision() r
    LEFT JOIN quorum.history($1::bytea, prefix => true, since => $2::bigint, until => r) ON true
    ORDER BY mod_revision"""
WAIT = "SELECT 1 FROM quorum.wait($1::bytea, prefix => true, since => $2::bigint, timeout => $3::interval) LIMIT 1"
CONFIRM = "SELECT quorum.confirm($1::text, $2::text, $3::bigint)"
KEEP_ALIVE = "SELECT 1 FROM quorum.range($1::bytea) WHERE quorum.lease_keepalive(lease) IS NOT NULL"
REGISTER = "SELECT quorum.put($1::bytea, $2::bytea, lease => quorum.lease_grant($3::interval))"
WITHDRAW = "SELECT quorum.delete($1::bytea)"


def seconds(name: str, duration: timedelta) -> float:
    if not isinstance(duration, timedelta):
        raise TypeError(f"{name} must be a datetime.timedelta, not {type(duration).__name__}")
    if duration < timedelta(0):
        raise ValueError(f"{name} must not be negative")
    return duration.total_seconds()


def service_prefix(service: str) -> str:
    if not service or "/" in service:
        raise ValueError("the name of a service must not be empty or contain a slash")
    return f"services/{service}/"


class Client(Caller):
    def __init__(self, sources: Sequence[Source], name: str | None, timeout: timedelta) -> None:
        super().__init__(sources)
        self.name = name or f"{socket.gethostname()}:{os.getpid()}"
        self.patience = seconds("timeout", timeout)
        self.tasks: set[asyncio.Task[None]] = set()

    def unique_name(self) -> str:
        return f"{self.name}#{secrets.token_hex(8)}"

    def spawn(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        return task

    async def stop(self) -> None:
        self.close()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    async def insist(self, sql: str, *args: object, until: float = inf) -> Rows:
        return await self.retry(lambda: self.call(sql, *args), min(until, monotonic() + self.patience))

    async def once(self, key: str, keep: timedelta) -> bool:
        seconds("keep", keep)
        return bool((await self.insist(ONCE, key.encode(), keep, self.unique_name()))[0][0])


class Hold:
    """A place in a lock.  Its signal is called when the work must stop."""

    def __init__(self, client: Client, name: str, signal: Callable[[], None]) -> None:
        self.client, self.name, self.signal = client, name, signal
        self.token = 0
        self.deadline = -inf
        self.ended: str | None = None

    async def acquire(self, capacity: int, ttl: timedelta, timeout: timedelta | None) -> None:
        step = max(seconds("ttl", ttl), 2) / 5
        until = inf if timeout is None else monotonic() + seconds("timeout", timeout)
        holder = self.client.unique_name()

        async def attempt() -> bool:
            wait = max(0, min(LOCK_WAIT, until - monotonic()))
            [[token]] = await self.client.call(
                ACQUIRE, self.name.encode(), holder, ttl, capacity, timedelta(seconds=wait), limit=wait + REPLY
            )
            if token is None:
                return False
            self.token = token
            try:
                self.deadline = await self.renew(REPLY)
            except QuorumError as error:
                error.maybe_executed = True
                raise
            return monotonic() < self.deadline

        while not await self.client.retry(attempt, until):
            if monotonic() >= until:
                raise LockTimeout(f'lock "{self.name}" is held by others')
        self.keeper = self.client.spawn(self.keep(step))
        self.keeper.add_done_callback(lambda _: self.end("the client is closed"))

    async def renew(self, limit: float) -> float:
        """Return the new deadline."""
        sent = monotonic()
        [[left]] = await self.client.call(RENEW, self.name.encode(), self.token, limit=limit)
        return -inf if left is None else sent + float(left) * 4 / 5

    async def keep(self, step: float) -> None:
        loop = asyncio.get_running_loop()
        try:
            while not self.ended:
                async with asyncio.timeout_at(loop.time() + self.deadline - monotonic()):
                    await asyncio.sleep(min(step, (self.deadline - monotonic()) / 4))
                    deadline = await self.client.retry(lambda: self.renew(min(max(step, 1), REPLY)), inf)
                self.check()  # a late reply revives nothing
                if deadline == -inf:
                    self.end("it has expired or was revoked")
                self.deadline = max(self.deadline, deadline)
        except TimeoutError:
            self.end("it could not be renewed in time")
        except QuorumError as error:
            self.end(str(error))

    def end(self, reason: str) -> None:
        self.ended = self.ended or reason
        self.signal()

    def error(self) -> LockLost:
        error = LockLost(f'lock "{self.name}" is no longer held: {self.ended}')
        error.name = self.name
        return error

    def check(self) -> None:
        if monotonic() >= self.deadline:
            self.end("it could not be renewed in time")
        if self.ended:
            raise self.error()

    @contextmanager
    def fencing(self) -> Iterator[str]:
        """Around the sending of a fence; gives its statement."""
        try:
            yield _fence.statement(self.name, self.token)
        except QuorumError:
            raise
        except Exception as error:
            if sqlstate(error) == "25P01":
                raise _fence.no_transaction() from error
            if not refuses_token(error, self.token):
                raise
            self.end("its token was refused")
            raise self.error() from error

    async def release(self, failure: BaseException | None) -> None:
        """Raise LockLost if the lock was lost before, unless the work was interrupted or has said so itself."""
        with suppress(LockLost):
            self.check()
        lost = self.ended
        self.end("it was released")
        self.keeper.cancel()
        try:
            [[held]] = await self.client.insist(RELEASE, self.name.encode(), self.token, until=self.deadline)
            if not held and not lost:
                lost = self.ended = "it has expired or was revoked"
        except QuorumError as error:
            log.warning('lock "%s" stays until it expires: %s', self.name, error)
        reported = isinstance(failure, LockLost) and failure.name == self.name
        if lost and not reported and isinstance(failure, Exception | None):
            raise self.error() from failure


class Snapshot(Mapping[str, str]):
    """The keys below a prefix, without the prefix, at one revision."""

    def __init__(self, values: dict[str, str], revision: int) -> None:
        self._values = values
        self.revision = revision

    def __getitem__(self, key: str) -> str:
        return self._values[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return f"Snapshot({self._values!r}, revision={self.revision})"


class Follower:
    """Keeps a snapshot up to date."""

    def __init__(self, client: Client, prefix: str, topic: str | None) -> None:
        self.client, self.prefix, self.topic = client, prefix.encode(), topic
        self.snapshot = Snapshot({}, 0)
        self.since = 0  # the revision up to which all changes are known; 0: read all keys
        self.verified = -inf
        self.change = asyncio.Event()

    async def start(self) -> None:
        await self.client.retry(self.read, monotonic() + self.client.patience)
        self.task = self.client.spawn(self.follow())
        self.task.add_done_callback(lambda _: self.change.set())

    async def read(self) -> None:
        sent, since, self.since = monotonic(), self.since, 0
        rows = await (self.client.call(CHANGES, self.prefix, since) if since else self.client.call(LOAD, self.prefix))
        revision, first_key, _ = rows[0]
        if first_key is not None or not since:
            values = dict(self.snapshot) if since else {}
            for _, key, value in rows if first_key is not None else ():
                with suppress(UnicodeDecodeError):
                    name = key.removeprefix(self.prefix).decode()
                    values.pop(name, None)
                    if value is not None:
                        values[name] = value.decode()
            self.snapshot = Snapshot(values, revision)
            self.change.set()
            self.change = asyncio.Event()
        self.verified = sent
        if self.topic:
            await self.client.call(CONFIRM, self.topic, self.client.name, self.snapshot.revision)
        self.since = revision

    async def follow(self) -> None:
        while True:
            try:
                if self.since:
                    limit = CONFIG_WAIT.total_seconds() + REPLY
                    await self.client.call(WAIT, self.prefix, self.since, CONFIG_WAIT, limit=limit)
                await self.client.retry(self.read, inf)
            except QuorumError as error:
                log.warning("reading %r again after: %s", self.prefix.decode(), error)
                self.since = 0
                await asyncio.sleep(0.5)

    async def changed(self, seen: Snapshot) -> Snapshot:
        while self.snapshot == seen:
            if self.task.done():
                raise QuorumError("the configuration is closed")
            await self.change.wait()
        return self.snapshot

    async def stop(self) -> None:
        self.task.cancel()
        await asyncio.wait([self.task])


class View(Mapping[str, str]):
    """The newest snapshot of a follower."""

    def __init__(self, follower: Follower) -> None:
        self._follower = follower

    def snapshot(self) -> Snapshot:
        """Return all keys at one revision, for a decision that depends on several."""
        return self._follower.snapshot

    @property
    def age(self) -> timedelta:
        """The mapping has every change that was committed longer ago than this."""
        return timedelta(seconds=monotonic() - self._follower.verified)

    def __getitem__(self, key: str) -> str:
        return self.snapshot()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def __len__(self) -> int:
        return len(self.snapshot())

    # The inherited methods would look each key up again, perhaps after its deletion.
    def items(self) -> ItemsView[str, str]:
        return self.snapshot().items()

    def values(self) -> ValuesView[str]:
        return self.snapshot().values()

    def __repr__(self) -> str:
        return repr(self.snapshot())


class Registration:
    """Keeps the key of an instance while it is healthy."""

    def __init__(
        self, client: Client, service: str, address: str, healthy: Callable[[], Awaitable[bool]] | None, ttl: timedelta
    ) -> None:
        self.client, self.address, self.healthy, self.ttl = client, address.encode(), healthy, ttl
        self.key = (service_prefix(service) + client.unique_name()).encode()
        self.step = max(seconds("ttl", ttl), 2) / 5

    async def start(self) -> None:
        await self.client.retry(self.report, monotonic() + self.client.patience)
        self.task = self.client.spawn(self.keep())

    async def report(self) -> None:
        try:
            healthy = self.healthy is None or await self.healthy()
        except Exception as error:
            log.warning("health check failed: %r", error)
            healthy = False
        if not healthy:
            await self.client.call(WITHDRAW, self.key)
        elif not await self.client.call(KEEP_ALIVE, self.key):
            await self.client.call(REGISTER, self.key, self.address, self.ttl)

    async def keep(self) -> None:
        while True:
            await asyncio.sleep(self.step)
            try:
                await self.client.retry(self.report, inf)
            except QuorumError as error:
                log.warning("could not register %r: %s", self.key.decode(), error)

    async def stop(self) -> None:
        self.task.cancel()
        await asyncio.wait([self.task])
        try:
            await self.client.insist(WITHDRAW, self.key, until=monotonic() + self.ttl.total_seconds())
        except QuorumError as error:
            log.warning("%r stays until it expires: %s", self.key.decode(), error)
