// When an attempt is late or is given up, and at what pace a search goes on.

import type { Connection } from './connection';
import * as c from './constants';
import type { Member } from './members';
import type { Entry } from './schedule';
import { divide } from './sequences';
import type { State } from './state';

/** Returns after how long an attempt with this timeout is late. */
export function patience(state: State, connection: Connection, duration: number): number {
    // Those who have all connections of the pool may be waiting for this client.
    if (connection.member.origin === 'pool' && !connection.isOpen) return c.POOL_TIMEOUT;
    if (state.isNew() && !connection.isSearching && !connection.isWorking()) {
        return c.FIRST_TIMEOUT;
    }
    if (connection.isOpen) return duration;
    // After a failure, all clients of that member log in at once.
    const isInCrowd = !state.isNew() && (connection.isSearching || state.failures > 0);
    return isInCrowd ? duration : divide(duration, c.CROWD_FACTOR);
}

/** Returns whether to end an attempt. If all members are slow, that would only cost a login. */
export function isGivenUp(state: State, connection: Connection, now: number): boolean {
    const isOvertaken = connection.isOpen && connection.since < state.servedSince;
    if (isOvertaken && connection.lateAt <= now) return true;
    // The application waits for the outcome of a call, but items can wait for the connection
    // that they have.
    const stays = connection.hasServed && !connection.call && !state.items.isEmpty();
    return connection.expiresAt <= now && !stays;
}

/**
 * Returns when a search may begin another login. Those cost the servers most, so they begin one
 * by one.
 */
export function searchLoginAt(state: State, step: number, urgent?: Entry): number {
    if (urgent) {
        const loginTime = c.RENEWALS_PER_LOGIN * Math.min(...state.renewalTimes);
        return state.searchLoginAt + Math.max(step, loginTime);
    }
    const attempts = state.where((each) => each.isSearching);
    return Math.max(0, ...attempts.map((each) => each.lateAt));
}

/**
 * Returns when a search tries a member again. Only a deadline is worth a second attempt beside
 * its own.
 */
export function retryAt(state: State, member: Member, step: number, urgent?: Entry): number {
    const connections = state.to(member);
    if (!urgent) {
        const isUnderWay = connections.some((each) => each.isSearching || !each.isOpen);
        return isUnderWay ? c.NEVER : member.triedAt + step;
    }
    if (!connections.some((each) => each.isRenewing())) return member.triedAt + step;
    // The member may only be busy, so an attempt gets half of the time that was left.
    const halfOfRest = divide(urgent.at - member.triedAt, 2);
    return member.triedAt + Math.max(step, halfOfRest, divide(urgent.interval, 4));
}

/**
 * Returns when an overdue renewal makes a search urgent. That is late, because most outages end by
 * themselves.
 */
export function urgentAt(state: State, deadline: Entry): number {
    const half = divide(deadline.interval, 2);
    const duration = Math.min(Math.max(c.SEARCH_DURATION, 3 * half), 5 * half);
    // While renewals are served, however late, a search would only add to the load.
    return Math.max(deadline.at - duration, state.lanes.renewal.waitsSince + half);
}

/** Returns the time between two attempts of a search at one member. */
export function searchStep(urgent: Entry | undefined, now: number): number {
    if (!urgent) return c.MAX_SEARCH_STEP;
    const share = divide(urgent.at - now, c.SEARCH_STEPS);
    return Math.min(Math.max(share, c.MIN_SEARCH_STEP), c.MAX_SEARCH_STEP);
}
