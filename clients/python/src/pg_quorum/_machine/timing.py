"""When an attempt is late or is given up, and at what pace a search goes on."""

from . import constants as c
from .actions import Kind
from .connection import Connection
from .members import Member, Origin
from .schedule import Entry
from .state import State


def patience(state: State, connection: Connection, duration: int) -> int:
    """Return after how long an attempt with this timeout is late."""
    if connection.member.origin is Origin.POOL and not connection.is_open:
        # Those who have all connections of the pool may be waiting for this client.
        return c.POOL_TIMEOUT
    if state.is_new() and not connection.is_searching and not connection.is_working():
        return c.FIRST_TIMEOUT
    if connection.is_open:
        return duration
    # After a failure, all clients of that member log in at once.
    is_in_crowd = not state.is_new() and (connection.is_searching or state.failures > 0)
    return duration if is_in_crowd else duration // c.CROWD_FACTOR


def is_given_up(state: State, connection: Connection, now: int) -> bool:
    """Return whether to end an attempt.  If all members are slow, that would only cost them a login."""
    is_overtaken = connection.is_open and connection.since < state.served_since
    if is_overtaken and connection.late_at <= now:
        return True
    # The application waits for the outcome of a call, but items can wait for the connection that they have.
    stays = connection.has_served and connection.call is None and not state.items.is_empty()
    return connection.expires_at <= now and not stays


def search_login_at(state: State, step: int, urgent: Entry | None) -> int:
    """Return when a search may begin another login.  Those cost the servers most, so they begin one by one."""
    if urgent is not None:
        login_time = c.RENEWALS_PER_LOGIN * min(state.renewal_times)
        return state.search_login_at + max(step, login_time)
    attempts = [each for each in state.connections.values() if each.is_searching]
    return max((each.late_at for each in attempts), default=0)


def retry_at(state: State, member: Member, step: int, urgent: Entry | None) -> int:
    """Return when a search tries a member again.  Only a deadline is worth a second attempt beside its own."""
    connections = state.to(member)
    if urgent is None:
        is_under_way = any(each.is_searching or not each.is_open for each in connections)
        return c.NEVER if is_under_way else member.tried_at + step
    if any(each.is_renewing() for each in connections):
        # The member may only be busy, so an attempt gets half of the time that was left.
        step = max(step, (urgent.at - member.tried_at) // 2, urgent.interval // 4)
    return member.tried_at + step


def urgent_at(state: State, deadline: Entry) -> int:
    """Return when an overdue renewal makes a search urgent.  That is late, because most outages end by themselves."""
    half = deadline.interval // 2
    duration = min(max(c.SEARCH_DURATION, 3 * half), 5 * half)
    # While renewals are served, however late, a search would only add to the load.
    return max(deadline.at - duration, state.lanes[Kind.RENEWAL].waits_since + half)


def search_step(urgent: Entry | None, now: int) -> int:
    """Return the time between two attempts of a search at one member."""
    if urgent is None:
        return c.MAX_SEARCH_STEP
    return min(max((urgent.at - now) // c.SEARCH_STEPS, c.MIN_SEARCH_STEP), c.MAX_SEARCH_STEP)
