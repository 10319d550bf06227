"""Runs a client's requests on as few connections as possible, each with a timeout.

Connections has the queue of requests, and decides what a failure means for them and for the member.  A Connection
follows one session of the driver from its login to its end.  All of this runs in the client's event loop.
"""

import json
import socket
from collections import OrderedDict
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import islice
from time import monotonic

from ._driver import MAX_LOGIN_TIMEOUT, Address, Session, Source
from ._errors import (
    CLIENT_CLOSED,
    LOGIN_REFUSAL_STATES,
    POLL_MISSING_STATES,
    QuorumError,
    copy_of,
    from_driver,
    log,
)
from ._keyspace import Keyspace, is_other_cluster, is_other_prefix
from ._loop import Callback, Loop, Timer
from ._members import Member, Members, random
from ._request import RESPONSE_TIMEOUT, AdaptiveTimeout, Request
from ._statement import Row, Statement
from ._wire import POLL_NOW, Json

MAX_CONNECTIONS = 3  # of which one is kept free for the poller
# The poller and the renewer jump the queue, so the first other request is among so many.
QUEUE_LOOKAHEAD = 3

# Durations, in seconds
LOGIN_TIMEOUT = 3.0
# A request waits so long for a busy connection before it is worth another login.
EXTRA_LOGIN_DELAY = 0.05
IDLE_TIMEOUT = 10.0  # of the oldest connection
EXTRA_IDLE_TIMEOUT = 3.0  # of the others
BACKOFF_PER_FAILURE = 0.1
MAX_BACKOFF = 1.0

FALLBACK_STATES = ("42883", "42501")  # quorum.poll is missing, or the role may not call it


class Handshake(Request):
    """An empty poll, whose response gives the client its keyspace.

    The queued requests wait for it, and fail if it fails.  So it has nothing to do with its own outcome.
    """

    is_poll = True

    def __init__(self) -> None:
        self.timeout = AdaptiveTimeout(minimum=RESPONSE_TIMEOUT, maximum=15, growth=2)

    def build(self, pid: int | None) -> Json:
        return {"items": []} if pid is None else {"items": [], "pid": pid}

    def on_response(self, response: Json) -> None:
        pass

    def on_failure(self, error: QuorumError) -> None:
        pass


class Connections:
    """The connections of a client, and the requests that wait for one.

    It passes the payload of each notification to `on_notification`, and calls `on_session_end` after each session.
    """

    def __init__(
        self,
        loop: Loop,
        sources: Sequence[Source],
        keyspace: Keyspace,
        on_notification: Callable[[str], None],
        on_session_end: Callback,
    ) -> None:
        self.loop = loop
        self.keyspace = keyspace
        self.on_notification = on_notification
        self.on_session_end = on_session_end

        self.members = Members(sources)
        if keyspace.prefix is not None:  # from the parent process or another event loop
            self.members.randomize()
        self.handshake = Handshake()
        self.uses_fallback = False

        # The requests that wait for a connection, each with the time at which it was submitted
        self.queue: OrderedDict[Request, float] = OrderedDict()
        self.last_was_poll = False

        self.active: list[Connection] = []  # open or logging in; the oldest is first
        # Those that are closed, but whose session the driver has not ended yet
        self.closing: set[Connection] = set()

        self.login_timeout = AdaptiveTimeout(
            minimum=LOGIN_TIMEOUT, maximum=MAX_LOGIN_TIMEOUT, growth=1.25
        )
        self.login_timer = Timer(loop)
        self.last_login_at = 0.0
        self.login_not_before = 0.0
        self.consecutive_failures = 0

    def submit(self, request: Request) -> None:
        """Make one attempt at a request, as soon as a connection is free.  It is not queued twice."""
        self.queue.setdefault(request, monotonic())
        if request.jumps_queue:
            self.queue.move_to_end(request, last=False)
        self.dispatch()

    def withdraw(self, request: Request) -> None:
        """Take a request out of the queue.  One that is in flight still gets its outcome."""
        self.queue.pop(request, None)

    def close(self) -> None:
        """Close all connections, fail the requests in flight, and drop the queue.  A later submit() still works."""
        for connection in list(self.active):
            connection.close()
            if connection.request is not None:
                connection.request.on_failure(QuorumError(CLIENT_CLOSED, maybe_executed=True))
        self.queue.clear()
        self.login_timer.clear()

    def dispatch(self) -> None:
        """Send queued requests on the idle connections, and open another connection if that is needed."""
        while True:
            request = self._next_request()
            if request is None:
                return
            if any(connection.request is self.handshake for connection in self.active):
                return
            idle = [
                connection
                for connection in self.active
                if connection.is_open and connection.request is None
            ]
            if not idle:
                self._open_when_due(needed_since=self.queue[request])
                return
            if self.keyspace.prefix is None:
                idle[0].send(self.handshake)
                return
            del self.queue[request]
            self.last_was_poll = request.is_poll
            idle[0].send(request)

    def _next_request(self) -> Request | None:
        """Return the queued request whose turn it is, or None if none may be sent now."""
        in_flight = [
            connection.request for connection in self.active if connection.request is not None
        ]
        non_polls = [request for request in in_flight if not request.is_poll]
        candidates = list(islice(self.queue, QUEUE_LOOKAHEAD))
        if len(non_polls) >= MAX_CONNECTIONS - 1:
            candidates = [request for request in candidates if request.is_poll]
        if not candidates:
            return None

        # Polls jump the queue, and can follow each other without a break.  So they take turns with the rest.
        if self.last_was_poll:
            for request in candidates:
                if not request.is_poll:
                    return request
        return candidates[0]

    def _open_when_due(self, needed_since: float) -> None:
        """Open a connection now, or dispatch again when it is time to.  Only one logs in at a time."""
        open_at = self.login_not_before
        if self.active:
            open_at = max(open_at, max(needed_since, self.last_login_at) + EXTRA_LOGIN_DELAY)
        if open_at > monotonic():
            self.login_timer.set(open_at, self.dispatch)
        elif all(connection.is_open for connection in self.active):
            Connection(self).open()

    def avoid(self, member: Member) -> None:
        """Prefer the other members for a while, and close the idle connections to this one."""
        self.members.note_failure(member)
        idle = [
            connection
            for connection in self.active
            if connection.member is member and connection.request is None
        ]
        for connection in idle:
            connection.close()

    def handle_failure(
        self, connection: "Connection", cause: BaseException, was_sent: bool
    ) -> None:
        """Pass the failure of a login or a statement on to the requests that it concerns."""
        assert connection not in self.active
        request = connection.request
        error = from_driver(cause, was_sent=was_sent)

        if request is not None and connection.can_fall_back and error.sqlstate in FALLBACK_STATES:
            self.uses_fallback = True
            error.transient = True
            request.on_failure(error)
            return

        # An error that is due to the request ends only that.  A poll cannot cause one: its items have their own.
        is_due_to_member = (
            error.transient or error.sqlstate in POLL_MISSING_STATES or is_other_prefix(error)
        )
        if request is not None and was_sent and not request.is_poll and not is_due_to_member:
            request.on_failure(error)
            return

        self._blame_member(connection.member, error, was_sent)
        if request is not None:
            self.avoid(connection.member)
        elif self.active:
            # Only an extra login has failed, and the other connections still serve the queue.
            return

        queued = list(self.queue)
        self.queue.clear()
        if request is not None:
            request.on_failure(error)
        for waiting in queued:
            waiting.on_failure(copy_of(error, maybe_executed=False))

    def _blame_member(self, member: Member, error: QuorumError, was_sent: bool) -> None:
        """Switch to another member, after a backoff.  Makes a refusal transient until all members agree on it."""
        is_login_refused = (error.sqlstate or "").startswith(LOGIN_REFUSAL_STATES)
        if not error.transient and (was_sent or is_login_refused):
            is_final = self.members.note_refusal(member)
            error.transient = not is_final
        log.warning("an attempt has failed: %s", error)

        is_cluster_replaced = self.members.note_cluster_mismatch(member, is_other_cluster(error))
        if is_cluster_replaced:
            self.keyspace.forget_cluster()
        self.members.note_failure(member)

        backoff = min(BACKOFF_PER_FAILURE * self.consecutive_failures, MAX_BACKOFF)
        self.login_not_before = monotonic() + backoff * random.uniform(0.5, 1)
        self.consecutive_failures += 1


class Connection:
    """A connection to the member that is current when it is created.  It is the SessionListener of its session."""

    def __init__(self, owner: Connections) -> None:
        self.owner = owner
        self.member = owner.members.current
        self.session: Session | None = None
        self.is_open = False  # the login has succeeded; stays true after close()
        self.pid: int | None = None  # from the login; None in a pool, which gets no notifications
        # One timer serves the timeouts of the login, the statement and the idle time.
        self.timer = Timer(owner.loop)
        self.started_at = 0.0  # of the login or the statement

        # About the statement in flight
        self.request: Request | None = None
        self.keyspace_fields: Json = {}
        self.can_fall_back = False  # the fallback script could serve the request instead

    def open(self) -> None:
        """Begin to log in."""
        owner = self.owner
        # An extra login may be needed only because a dead member does not answer a write, so it gets less time.
        owner.login_timeout.minimum = RESPONSE_TIMEOUT if owner.active else LOGIN_TIMEOUT
        owner.active.append(self)
        self._start_timeout(owner.login_timeout)
        try:
            self.session = self.member.source.open_session(owner.loop, self)
        except (OSError, RuntimeError) as error:  # out of files or threads
            self._fail(error, was_sent=False)

    def send(self, request: Request) -> None:
        """Build a request and send it, unless it turns out to be empty."""
        assert self.session is not None and self.is_open and self.request is None
        owner = self.owner
        message = request.build(self.pid)
        if message is None:
            return
        if "pid" in message and monotonic() >= owner.members.learn_at:
            message = message | {"members": True}

        self.keyspace_fields = {"checks_prefix": True}
        if self.member.cluster:
            # By now, a server of another cluster may have the address that was learned.
            self.keyspace_fields |= {"learned": True, "cluster": self.member.cluster}
        self.keyspace_fields |= owner.keyspace.cluster_fields
        text = json.dumps(message | self.keyspace_fields, separators=(",", ":"))

        self.request = request
        self._start_timeout(request.timeout, len(text))

        # The fallback script has the request in its text, which the server may log.  So it never gets a txn.
        suits_fallback = "txn" not in message and "write" not in message
        uses_fallback = suits_fallback and owner.uses_fallback
        self.can_fall_back = suits_fallback and not uses_fallback
        self.session.send(Statement(text, owner.keyspace.prefix, uses_fallback))

    def close(self) -> None:
        """Close an active connection.  The caller must fail the request in flight, if there is one."""
        self.timer.clear()
        self.owner.active.remove(self)
        if self.is_open:
            self.owner.closing.add(self)
        if self.session is not None:
            self.session.close()

    # The events of the session.  They can still arrive after close().

    def on_open(self, pid: int) -> None:
        owner = self.owner
        if self not in owner.active:
            return
        self.is_open = True
        if not self.member.source.is_pool:
            self.pid = pid
        owner.last_login_at = monotonic()
        owner.login_timeout.note_success(monotonic() - self.started_at)

        # The client works with one member at a time.
        obsolete = [
            other
            for other in owner.active
            if other.member is not self.member and other.request is None
        ]
        for other in obsolete:
            other.close()
            owner.on_notification(POLL_NOW)  # that connection may have had the subscription
        self._start_idle_timeout()
        owner.dispatch()

    def on_row(self, row: Row) -> None:
        owner = self.owner
        request = self.request
        if self not in owner.active or request is None:
            return
        response = json.loads(row.response)
        owner.keyspace.note_response(self.keyspace_fields, response, row.prefix)
        self.request = None
        request.timeout.note_success(monotonic() - self.started_at)
        owner.consecutive_failures = 0
        owner.login_not_before = 0
        owner.uses_fallback = "fallback" in response

        is_handshake = request is owner.handshake
        owner.members.note_response(self.member)
        owner.members.randomize()
        if "members" in response and not is_handshake:
            owner.members.learn(self.member, self._peer_address(), response)
        self._keep_or_close(response, is_handshake)

        # Without a revision, the member does not hear from the Raft leader.  Usually an election is under way,
        # and the client stays.  But the member may also be cut off.
        if "revision" not in response and request.is_urgent():
            owner.avoid(self.member)
        owner.dispatch()
        request.on_response(response)

    def on_notification(self, payload: str) -> None:
        self.owner.on_notification(payload)

    def on_close(self, cause: BaseException | None, was_sent: bool) -> None:
        if self in self.owner.active:
            self._fail(cause or ConnectionError("the connection was closed"), was_sent)
        self.owner.closing.discard(self)
        self.owner.on_session_end()

    def _keep_or_close(self, response: Json, is_handshake: bool) -> None:
        """Decide what becomes of the connection after a response."""
        owner = self.owner
        is_current = self.member is owner.members.current
        if "hang_up" in response or self.member.source.is_pool:
            self.close()
            owner.members.switch_from(self.member)
        elif is_handshake and not is_current:
            self.close()
        else:
            self._start_idle_timeout()
            if "members" in response and not is_current and owner.active == [self]:
                # The client moves to a member that it has just learned.  This connection serves until then.
                Connection(owner).open()

    def _fail(self, cause: BaseException, was_sent: bool) -> None:
        self.close()
        was_idle = self.is_open and self.request is None
        if not was_idle:
            self.owner.handle_failure(self, cause, was_sent)
        self.owner.dispatch()

    def _start_timeout(self, timeout: AdaptiveTimeout, request_bytes: int = 0) -> None:
        """Fail unless the login or the statement that begins now ends in time."""
        self.started_at = monotonic()
        seconds = timeout.seconds(request_bytes)

        def expire() -> None:
            timeout.note_expiry()
            self._fail(
                TimeoutError(f"timeout: no reply in {seconds:.1f} s"),
                was_sent=self.request is not None,
            )

        self.timer.count_down(seconds, expire)

    def _start_idle_timeout(self) -> None:
        if self.member.source.is_pool:
            seconds = 0.0
        elif self is self.owner.active[0]:
            seconds = IDLE_TIMEOUT
        else:
            seconds = EXTRA_IDLE_TIMEOUT
        self.timer.set(monotonic() + seconds, self.close)

    def _peer_address(self) -> Address | None:
        """Return the address at the other end of the socket, or None if there is no TCP connection."""
        fileno = None if self.session is None else self.session.fileno()
        if fileno is None:
            return None
        # A socket object closes its descriptor, so it gets a duplicate.
        with suppress(OSError), socket.socket(fileno=socket.dup(fileno)) as duplicate:
            name = duplicate.getpeername()
            if isinstance(name, tuple):
                return name[0], name[1]
        return None
