// The state of the machine, and the questions about its connections that several rules ask.

import type { Kind } from './actions';
import { Calls } from './calls';
import type { Connection } from './connection';
import * as c from './constants';
import { Dice } from './dice';
import { type Member, Members, type Origin } from './members';
import { Schedule } from './schedule';
import { least } from './sequences';
import { Timeout } from './timeout';

/** The kinds of requests that carry items */
export type LaneKind = 'renewal' | 'poll' | 'load';

/** The requests of one such kind */
class Lane {
    notBefore = 0;
    /** When a step has first found a request due that is not served yet, or NEVER */
    waitsSince = c.NEVER;

    constructor(readonly timeout: Timeout) {}
}

/** Everything that the machine remembers */
export class State {
    readonly dice: Dice;
    readonly items = new Schedule();
    readonly calls = new Calls();
    readonly members: Members;
    private readonly itemsTimeout = new Timeout(c.RESPONSE_TIMEOUT, c.MAX_TIMEOUT, 100);
    readonly lanes: Record<LaneKind, Lane> = {
        renewal: new Lane(this.itemsTimeout),
        poll: new Lane(this.itemsTimeout),
        load: new Lane(new Timeout(c.RESPONSE_TIMEOUT, c.MAX_LOAD_TIMEOUT, 100)),
    };

    /** By number; the oldest is first */
    readonly connections = new Map<number, Connection>();
    lastNumber = 0;
    /** It has served the last refresh. */
    subscription?: Connection;

    readonly loginTimeout = new Timeout(c.LOGIN_TIMEOUT, c.MAX_TIMEOUT, 25);
    /** Of the current member and those before it, since the last response */
    failures = 0;
    /** The end of the backoff */
    loginAt = 0;
    /** The same for a login beside an open connection */
    extraLoginAt = 0;
    /** When a search has last begun a login */
    searchLoginAt = c.LONG_AGO;
    /** How long the last two renewals took. A single slow one may have met an election. */
    renewalTimes: [number, number] = [0, 0];
    /** When the newest request that was served was sent */
    servedSince = c.LONG_AGO;
    steppedAt = 0;

    constructor(origins: readonly Origin[], isBound: boolean, learns: boolean, seed: number) {
        this.dice = new Dice(seed);
        this.members = new Members(origins, learns, this.dice);
        if (isBound) this.members.bind(0);
    }

    /** Returns the connections that pass a test, the oldest first. */
    where(test: (connection: Connection) => boolean): Connection[] {
        return [...this.connections.values()].filter(test);
    }

    /** Returns the connections to a member, the oldest first. */
    to(member: Member): Connection[] {
        return this.where((each) => each.member === member);
    }

    /**
     * Returns an idle connection to a member: the oldest, so that others expire; a spent one last.
     */
    idleTo(member: Member): Connection | undefined {
        const idle = this.to(member).filter((each) => each.isIdle());
        return least(idle, (each) => Number(each.isSpent));
    }

    /** Returns the connections that are busy with a request of this kind. */
    inFlight(kind: Kind): Connection[] {
        return this.where((each) => each.kind === kind);
    }

    /** Returns whether no member has served the client yet. */
    isNew(): boolean {
        return this.servedSince === c.LONG_AGO;
    }

    /** Returns whether the client waits for an attempt that is late. */
    isLate(now: number): boolean {
        if (this.items.isEmpty() && this.calls.wanted.size === 0) return false;
        for (const each of this.connections.values()) {
            const isAwaited = each.member === this.members.current || each.isWorking();
            if (isAwaited && !each.isIdle() && each.lateAt <= now) return true;
        }
        return false;
    }

    /** Forgets a connection that has ended. Notifications may have been lost with it. */
    forget(connection: Connection): void {
        this.connections.delete(connection.number);
        if (connection === this.subscription) {
            this.subscription = undefined;
            this.items.refresh();
        }
    }
}
