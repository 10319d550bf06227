"""Runs requests on as few connections as possible, each with a time limit."""

import json
import socket
from collections import OrderedDict
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import islice
from time import monotonic

from ._driver import LONGEST_LOGIN, Address, Session, Source
from ._errors import CLOSED, NO_POLL, REFUSALS, QuorumError, copy_of, from_driver, log
from ._keyspace import Keyspace, is_other_cluster, is_other_prefix
from ._loop import Callback, Loop, Timer
from ._members import Member, Members, random
from ._statement import Row, Statement
from ._wire import POLL_NOW, Json

MOST = 3  # connections, of which one is kept free for the poll
REPLY = 2.0  # seconds after which a member counts as dead, or half of that for a holder with a short TTL
LOGIN = 3.0  # seconds
QUEUEING = 0.05  # seconds for which a request waits before it is worth another login
IDLE, SPARE_IDLE = 10.0, 3.0  # seconds until the first connection is closed, and the others


class Limit:
    """A time limit that adapts to a slow link or a busy server.  `rate` is the bytes per second that it expects."""

    def __init__(self, least: float, most: float, growth: float, rate: float = 32_000) -> None:
        self.least, self.most, self.growth, self.rate = least, most, growth, rate
        self.learned = 0.0

    @property
    def seconds(self) -> float:
        return max(self.least, self.learned)

    def met(self, elapsed: float) -> None:
        self.learned = min(max(self.learned * 0.9, elapsed * 2), self.most)

    def missed(self) -> None:
        self.learned = min(self.seconds * self.growth, self.most)


class Request:
    is_poll = is_first = False
    limit: Limit

    def compose(self, pid: int | None) -> Json | None:
        """Called when a connection is free.  None withdraws the request."""
        raise NotImplementedError

    def is_urgent(self) -> bool:
        return False

    def answered(self, answer: Json) -> None:
        raise NotImplementedError

    def failed(self, error: QuorumError) -> None:
        """This attempt is over.  The request can be submitted again at once."""
        raise NotImplementedError


class Greeting(Request):
    """An empty poll, whose answer gives the client its keyspace.  The other requests wait, and share its failure."""

    is_poll = True

    def __init__(self) -> None:
        self.limit = Limit(REPLY, 15, 2)

    def compose(self, pid: int | None) -> Json:
        return {"items": []} if pid is None else {"items": [], "pid": pid}

    def answered(self, answer: Json) -> None:
        pass

    def failed(self, error: QuorumError) -> None:
        pass


class Connections:
    def __init__(
        self,
        loop: Loop,
        sources: Sequence[Source],
        keyspace: Keyspace,
        notified: Callable[[str], None],
        ended: Callback,
    ) -> None:
        self.loop, self.notified, self.ended = loop, notified, ended
        self.members = Members(sources)
        self.keyspace = keyspace
        self.greeting = Greeting()
        if keyspace.prefix is not None:
            self.members.spread()
        self.usable: list[Connection] = []
        self.closing: set[Connection] = set()
        self.queue: OrderedDict[Request, float] = OrderedDict()
        self.login_limit = Limit(LOGIN, LONGEST_LOGIN, 1.25)
        self.failures = 0  # in a row
        self.was_poll = self.lacks_poll = False
        self.pause = self.opened_at = 0.0
        self.timer = Timer(loop)

    def submit(self, request: Request) -> None:
        self.queue.setdefault(request, monotonic())
        if request.is_first:
            self.queue.move_to_end(request, last=False)
        self.dispatch()

    def withdraw(self, request: Request) -> None:
        self.queue.pop(request, None)

    def next_request(self) -> Request | None:
        """The poll is first.  But polls can follow each other without a break, so it takes turns with the rest."""
        calls = sum(1 for one in self.usable if one.request and not one.request.is_poll)
        choices = [
            request for request in islice(self.queue, 3) if request.is_poll or calls < MOST - 1
        ]
        return min(choices, key=lambda request: request.is_poll and self.was_poll, default=None)

    def dispatch(self) -> None:
        while request := self.next_request():
            if any(one.request is self.greeting for one in self.usable):
                return
            idle = next((one for one in self.usable if one.is_open and not one.request), None)
            if idle is None:
                self.open(self.queue[request])
                return
            if self.keyspace.prefix is None:
                idle.run(self.greeting)
                return
            del self.queue[request]
            self.was_poll = request.is_poll
            idle.run(request)

    def open(self, needed_since: float) -> None:
        time = max(self.pause, max(needed_since, self.opened_at) + QUEUEING if self.usable else 0)
        if time > monotonic():
            self.timer.set(time, self.dispatch)
        elif all(one.is_open for one in self.usable):
            Connection(self).open()

    def avoid(self, member: Member) -> None:
        self.members.failed(member)
        for connection in [one for one in self.usable if one.member is member and not one.request]:
            connection.close()

    def failed(self, connection: "Connection", cause: BaseException, sent: bool) -> None:
        request, member = connection.request, connection.member
        error = from_driver(cause, sent=sent)
        if request and connection.can_fall_back and error.sqlstate in ("42883", "42501"):
            self.lacks_poll = error.transient = True
            request.failed(error)
            return
        # Only a call can be wrong by itself: the items of a poll have errors of their own.
        of_call = request is not None and not request.is_poll and sent
        others: list[Request] = []
        if error.transient or not of_call or error.sqlstate in NO_POLL or is_other_prefix(error):
            if not error.transient and (sent or (error.sqlstate or "").startswith(REFUSALS)):
                error.transient = not self.members.all_refuse(member)
            log.warning("an attempt has failed: %s", error)
            if self.members.are_replaced(member, is_other_cluster(error)):
                self.keyspace.forget_cluster()
            self.members.failed(member)
            self.pause = monotonic() + min(0.1 * self.failures, 1) * random.uniform(0.5, 1)
            self.failures += 1
            if request:
                self.avoid(member)
            # If only a further login has failed, the queue is still served.
            if request or not self.usable:
                others = list(self.queue)
                self.queue.clear()
        if request:
            request.failed(error)
        for waiting in others:
            waiting.failed(copy_of(error, maybe_executed=False))

    def close(self) -> None:
        for connection in list(self.usable):
            connection.close()
            if connection.request:
                connection.request.failed(QuorumError(CLOSED, maybe_executed=True))
        self.queue.clear()
        self.timer.clear()


class Connection:
    def __init__(self, owner: Connections) -> None:
        self.owner, self.member = owner, owner.members.current
        self.session: Session | None = None
        self.is_open = self.can_fall_back = False
        self.pid: int | None = None
        self.request: Request | None = None
        self.identity: Json = {}  # the fields of the request that name the cluster
        self.began = 0.0
        self.timer = Timer(owner.loop)

    def expect(self, limit: Limit, size: int = 0) -> None:
        def expire() -> None:
            limit.missed()
            self.fail(
                TimeoutError(f"timeout: no reply in {seconds:.1f} s"), self.request is not None
            )

        self.began, seconds = monotonic(), limit.seconds + size / limit.rate
        self.timer.allow(seconds, expire)

    def open(self) -> None:
        # A further login may be needed only because a dead member does not answer a write.
        self.owner.login_limit.least = REPLY if self.owner.usable else LOGIN
        self.owner.usable.append(self)
        self.expect(self.owner.login_limit)
        try:
            self.session = self.member.source.open(self.owner.loop, self)
        except (OSError, RuntimeError) as error:  # out of files or threads
            self.fail(error, False)

    def opened(self, pid: int) -> None:
        if self in self.owner.usable:
            self.is_open, self.pid = True, None if self.member.source.is_pool else pid
            self.owner.opened_at = monotonic()
            self.owner.login_limit.met(monotonic() - self.began)
            for other in [
                one
                for one in self.owner.usable
                if one.member is not self.member and not one.request
            ]:
                other.close()
                self.notified(POLL_NOW)  # for the subscription
            self.rest()
            self.owner.dispatch()

    def peer(self) -> Address | None:
        if self.session and (fileno := self.session.fileno()) is not None:
            with suppress(OSError), socket.socket(fileno=socket.dup(fileno)) as copy:
                name = copy.getpeername()
                return (name[0], name[1]) if isinstance(name, tuple) else None
        return None

    def rest(self) -> None:
        idle = (
            0
            if self.member.source.is_pool
            else IDLE
            if self is self.owner.usable[0]
            else SPARE_IDLE
        )
        self.timer.set(monotonic() + idle, self.close)

    def run(self, request: Request) -> None:
        assert self.session
        if (message := request.compose(self.pid)) is None:
            return
        if "pid" in message and monotonic() >= self.owner.members.learn_at:
            message = message | {"members": True}
        self.identity = {"checks_prefix": True}
        if self.member.cluster:
            self.identity |= {
                "learned": True,
                "cluster": self.member.cluster,
            }  # another one may have this address
        self.identity |= self.owner.keyspace.cluster
        text = json.dumps(message | self.identity, separators=(",", ":"))
        self.request = request
        self.expect(request.limit, len(text))
        # The values of a txn stay out of a statement's text, which the server may log.
        falls_back = self.owner.lacks_poll and "txn" not in message
        self.can_fall_back = not falls_back and "txn" not in message
        self.session.send(Statement(text, self.owner.keyspace.prefix, falls_back))

    def answered(self, row: Row) -> None:
        owner, request = self.owner, self.request
        if self not in owner.usable or request is None:
            return
        answer = json.loads(row.answer)
        owner.keyspace.answered(self.identity, answer, row.prefix)
        self.request, owner.failures, owner.pause = None, 0, 0
        request.limit.met(monotonic() - self.began)
        owner.members.answered(self.member)
        owner.members.spread()
        owner.lacks_poll = "fallback" in answer
        if "members" in answer and request is not owner.greeting:
            owner.members.learn(self.member, self.peer(), answer)
        if "hang_up" in answer or self.member.source.is_pool:
            self.close()
            owner.members.leave(self.member)
        elif request is owner.greeting and owner.members.current is not self.member:
            self.close()
        else:
            self.rest()
            if (
                "members" in answer
                and owner.members.current is not self.member
                and owner.usable == [self]
            ):
                Connection(owner).open()  # this one serves until that is open
        if "revision" not in answer and request.is_urgent():
            owner.avoid(self.member)  # it waits for an election, but may be cut off
        owner.dispatch()
        request.answered(answer)

    def notified(self, text: str) -> None:
        self.owner.notified(text)

    def ended(self, cause: BaseException | None, sent: bool) -> None:
        if self in self.owner.usable:
            self.fail(cause or ConnectionError("the connection was closed"), sent)
        self.owner.closing.discard(self)
        self.owner.ended()

    def fail(self, cause: BaseException, sent: bool) -> None:
        self.close()
        if self.request or not self.is_open:
            self.owner.failed(self, cause, sent)
        self.owner.dispatch()

    def close(self) -> None:
        self.timer.clear()
        self.owner.usable.remove(self)
        if self.is_open:
            self.owner.closing.add(self)
        if self.session:
            self.session.close()
