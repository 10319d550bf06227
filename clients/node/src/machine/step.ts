// One step of the machine: it looks at the state and the time, and decides what the library does
// next.

import type { Action, Kind, Send } from './actions';
import type { Call } from './calls';
import { Connection } from './connection';
import * as c from './constants';
import type { Member } from './members';
import { type Entry, POLLED_CLASSES } from './schedule';
import { divide, least } from './sequences';
import type { State } from './state';
import type { Timeout } from './timeout';
import * as timing from './timing';

/** A request that waits for a connection to the current member */
interface Need {
    kind: Kind;
    since: number;
    call?: Call;
}

/** Collects the actions, and the time of the next step if nothing happens before. */
export class Step {
    readonly actions: Action[] = [];
    wakeAt = c.NEVER;

    constructor(
        private readonly state: State,
        private readonly now: number,
    ) {}

    /** Applies the rules in the order of their priority. */
    run(): void {
        this.closeUnwanted();
        if (this.expireAttempts()) {
            this.wakeAt = this.now; // the library reports these failures first
            return;
        }

        const { state } = this;
        const isRenewalDue = this.isRenewalDue();
        const urgent = isRenewalDue ? this.overdueRenewal() : undefined;
        const isLate = state.isLate(this.now);
        if (urgent || isLate) {
            this.search(isRenewalDue && state.members.isBound ? 'renewal' : 'probe', urgent);
        }

        // A member that is late gets nothing new. A write that was sent there could not be repeated.
        if (!isLate) {
            const needs = this.findNeeds(isRenewalDue && !urgent);
            if (state.members.isBound) {
                this.serve(needs);
                this.move();
            } else if (needs.length > 0) {
                this.shakeHands();
            }
        }
        this.closeIdle();

        for (const { lateAt } of state.where((each) => !each.isIdle())) {
            this.wakeAt = Math.min(this.wakeAt, this.now + c.TICK);
            this.hasCome(lateAt);
        }
    }

    /** Returns whether a time has come. If not, it arranges for a step at that time. */
    private hasCome(time: number): boolean {
        if (time > this.now) this.wakeAt = Math.min(this.wakeAt, time);
        return time <= this.now;
    }

    private closeUnwanted(): void {
        for (const connection of this.state.where((each) => each.isUnwanted)) {
            this.close(connection);
        }
    }

    /**
     * Ends the attempts that the client gives up, and returns whether there were any. The time in
     * which the process stood still does not count.
     */
    private expireAttempts(): boolean {
        let hasExpired = false;
        const standstill = Math.max(this.now - this.state.steppedAt - 2 * c.TICK, 0);
        this.state.steppedAt = this.now;
        for (const connection of this.state.where((each) => !each.isIdle())) {
            connection.lateAt += standstill;
            connection.expiresAt += standstill;
            if (timing.isGivenUp(this.state, connection, this.now)) {
                this.actions.push({ type: 'expire', connection: connection.number });
                hasExpired = true;
            }
        }
        return hasExpired;
    }

    // What is needed

    /** Returns the requests for the current member: the most urgent first. */
    private findNeeds(wantsRenewal: boolean): Need[] {
        const { items, calls, lanes } = this.state;
        const needs: Need[] = [];
        if (this.isNeeded('poll', items.pollDueAt()) && !this.wouldOvertake()) {
            needs.push({ kind: 'poll', since: lanes.poll.waitsSince });
        }
        if (this.isNeeded('load', items.loadDueAt())) {
            needs.push({ kind: 'load', since: lanes.load.waitsSince });
        }
        const room = calls.limit - this.state.inFlight('call').length;
        for (const call of calls.waiting.values().take(Math.max(room, 0))) {
            needs.push({ kind: 'call', since: call.waitsSince, call });
        }
        needs.sort((a, b) => a.since - b.since); // stable
        if (wantsRenewal && this.mayRenew()) {
            const renewal: Need = { kind: 'renewal', since: lanes.renewal.waitsSince };
            // On a slow link a renewal is always due. So an older poll goes first, and renews too.
            const first = needs.at(0);
            const yields = first?.kind === 'poll' && first.since < renewal.since;
            needs.splice(yields ? 1 : 0, 0, renewal);
        }
        return needs;
    }

    /**
     * Returns whether a poll could remove or change a key that a renewal in flight would then
     * write again.
     */
    private wouldOvertake(): boolean {
        for (const connection of this.state.inFlight('renewal')) {
            if (!connection.held.every((item) => this.state.items.holds(item))) return true;
        }
        return false;
    }

    /** Returns whether a poll or a load is to be sent. Only one of each is in flight. */
    private isNeeded(kind: 'poll' | 'load', dueAt: number): boolean {
        const lane = this.state.lanes[kind];
        const isInFlight = this.state.inFlight(kind).length > 0;
        if (isInFlight || !this.hasCome(Math.max(dueAt, lane.notBefore))) {
            lane.waitsSince = c.NEVER;
            return false;
        }
        lane.waitsSince = Math.min(lane.waitsSince, this.now);
        return true;
    }

    private isRenewalDue(): boolean {
        const lane = this.state.lanes.renewal;
        if (!this.hasCome(this.state.items.renewalDueAt())) {
            lane.waitsSince = c.NEVER;
            return false;
        }
        lane.waitsSince = Math.min(lane.waitsSince, this.now);
        return true;
    }

    /** Returns whether the current member can get a renewal now. */
    private mayRenew(): boolean {
        const { state } = this;
        if (state.to(state.members.current).some((each) => each.kind === 'renewal')) return false;
        return this.hasCome(state.lanes.renewal.notBefore);
    }

    /** Returns the next deadline if it makes a search urgent. */
    private overdueRenewal(): Entry | undefined {
        const urgent = this.state.items.mostUrgent(this.now);
        if (!urgent || !this.state.members.isBound) return undefined;
        return this.hasCome(timing.urgentAt(this.state, urgent)) ? urgent : undefined;
    }

    // Where it is sent

    /** Sends a renewal or a probe to all members, without ending any attempt. */
    private search(kind: Kind, urgent?: Entry): void {
        const { state } = this;
        const step = timing.searchStep(urgent, this.now);
        const candidates: Member[] = [];
        for (const member of state.members.known) {
            if (!this.hasCome(timing.retryAt(state, member, step, urgent))) continue;
            const idle = state.idleTo(member);
            if (idle) {
                idle.isSearching = true;
                this.send(idle, kind);
                member.triedAt = this.now;
            }
            // Behind a balancer or a proxy, a new connection may lead to another server than a
            // spent one.
            if (!idle || idle.isSpent) candidates.push(member);
        }

        if (candidates.length > 0 && this.hasCome(timing.searchLoginAt(state, step, urgent))) {
            state.searchLoginAt = this.now;
            const member = state.members.chooseForSearch(candidates, this.now);
            this.open(member, { isForRenewal: kind === 'renewal', isSearching: true });
        }
        this.wakeAt = Math.min(this.wakeAt, this.now + step);
    }

    /**
     * Sends requests on the idle connections to the current member, and opens more for the rest.
     */
    private serve(needs: Need[]): void {
        for (const [index, need] of needs.entries()) {
            const idle = this.state.idleTo(this.state.members.current);
            if (!idle) {
                this.openFor(needs.slice(index));
                return;
            }
            this.send(idle, need.kind, need.call);
        }
    }

    /**
     * Begins logins for requests that have found no idle connection. At most doubles the open ones.
     */
    private openFor(needs: Need[]): void {
        const { state } = this;
        const member = state.members.current;
        const connections = state.to(member);
        const openCount = connections.filter((each) => each.isOpen).length;
        const loginCount = connections.length - openCount;

        for (const need of needs.slice(loginCount, Math.max(openCount, 1))) {
            let { loginAt } = state;
            if (openCount > 0) {
                loginAt = Math.max(loginAt, state.extraLoginAt, this.impatientAt(need));
            }
            if (this.hasCome(loginAt)) this.open(member, { isForRenewal: need.kind === 'renewal' });
        }
    }

    /**
     * Returns until when a request waits for a busy connection. Polls and renewals wait for each
     * other. Otherwise all clients would log in again at each election.
     */
    private impatientAt(need: Need): number {
        const { current } = this.state.members;
        if (current.origin === 'pool') return need.since;
        if (need.call) return need.since + this.state.calls.loginDelay();
        const endsSoon = this.state
            .to(current)
            .some((each) => each.kind === 'poll' || each.kind === 'renewal');
        // A search opens another connection in time.
        if (endsSoon && (need.kind === 'poll' || need.kind === 'renewal')) return c.NEVER;
        return need.since + c.EXTRA_LOGIN_DELAY;
    }

    /** Gets the client's keyspace from the current member. All other requests wait for that. */
    private shakeHands(): void {
        const { state } = this;
        const idle = state.idleTo(state.members.current);
        if (idle) {
            this.send(idle, 'probe');
        } else if (state.to(state.members.current).length === 0 && this.hasCome(state.loginAt)) {
            this.open(state.members.current);
        }
    }

    /**
     * Probes the member that the client wants to move to. Meanwhile the current one does the work.
     */
    private move(): void {
        const { state } = this;
        const { current, target, moveAt } = state.members;
        if (!target) return;
        const idle = state.idleTo(target);
        const isWorking = state.to(current).some((each) => each.hasServed);
        if (idle && state.inFlight('probe').length === 0) {
            if (this.hasCome(moveAt)) this.send(idle, 'probe');
        } else if (isWorking && state.to(target).length === 0 && this.hasCome(moveAt)) {
            this.open(target);
        }
    }

    /**
     * Closes the idle connections whose time is over. A client that holds something keeps the best.
     */
    private closeIdle(): void {
        const { state } = this;
        const { current } = state.members;
        const idle = state.where((each) => each.isIdle());
        const rank = (each: Connection) =>
            2 * Number(!each.hasServed) + Number(each.member !== current);
        const best = least(idle, rank);
        for (const connection of idle) {
            let closeAt: number;
            if (connection.member.origin === 'pool') {
                closeAt = this.now;
            } else if (connection !== best || current.origin === 'pool') {
                closeAt = connection.since + c.EXTRA_IDLE_TIMEOUT;
            } else if (state.items.isHolding()) {
                closeAt = c.NEVER;
            } else {
                closeAt = connection.since + c.IDLE_TIMEOUT;
            }
            if (this.hasCome(closeAt)) {
                this.close(connection);
                this.wakeAt = this.now; // a refresh may be due now
            }
        }
    }

    // The actions

    private open(member: Member, { isForRenewal = false, isSearching = false } = {}): void {
        const { state } = this;
        state.lastNumber++;
        const connection = new Connection(state.lastNumber, member, isForRenewal);
        connection.isSearching = isSearching;
        this.beginAttempt(connection, state.loginTimeout, state.loginTimeout.duration);
        state.connections.set(connection.number, connection);
        if (isForRenewal) member.triedAt = this.now;
        this.actions.push({ type: 'open', connection: connection.number, member: member.number });
    }

    private close(connection: Connection): void {
        this.state.forget(connection);
        this.actions.push({ type: 'close', connection: connection.number });
    }

    private send(connection: Connection, kind: Kind, call?: Call): void {
        const { state } = this;
        const send: Send = {
            type: 'send',
            connection: connection.number,
            kind,
            subscribed: [],
            due: [],
            call: call?.number ?? 0,
            hasPid: true,
            asksMembers: false,
        };
        let timeout: Timeout;
        let transferTime: number;
        if (kind === 'call') {
            state.calls.waiting.delete(send.call);
            timeout = call!.timeout;
            transferTime = divide(call!.size, c.BYTES_PER_MILLISECOND);
        } else {
            this.addItems(connection, send);
            timeout = state.lanes[kind === 'probe' ? 'poll' : kind].timeout;
            transferTime = divide(
                send.subscribed.length + send.due.length,
                c.ITEMS_PER_MILLISECOND,
            );
        }

        send.hasPid &&= connection.member.isDirect();
        send.asksMembers = send.hasPid && state.members.isListDue(this.now);
        connection.kind = kind;
        connection.call = call;
        this.beginAttempt(connection, timeout, timeout.duration + transferTime);
        this.actions.push(send);
    }

    /**
     * Chooses the items of a request. One with `pid` replaces the subscription of its connection.
     */
    private addItems(connection: Connection, send: Send): void {
        const { items } = this.state;
        if (send.kind === 'renewal') {
            connection.held = items.dueItems('holding', this.now);
            send.due = connection.held;
            send.hasPid = items.subscribed.size === 0 || connection !== this.state.subscription;
            connection.member.triedAt = this.now;
        } else if (send.kind === 'load') {
            send.due = items.takeLoading();
            send.hasPid = false;
        } else if (send.kind === 'poll') {
            // Renewing here saves a statement. The items stay due in case the poll is held up.
            if (this.state.inFlight('renewal').length === 0) {
                connection.held = items.dueItems('holding', this.now);
            }
            const others = POLLED_CLASSES.flatMap((each) => items.dueItems(each, this.now));
            send.due = [...connection.held, ...others];
            connection.isRefresh = items.isRefresh(this.now);
            send.hasPid = connection.isRefresh;
            if (connection.isRefresh) {
                send.subscribed = items.takeSubscribed();
                items.refreshAt = c.NEVER; // the response says when
            } else {
                // Items of this poll may become subscribed, and the server notifies of them only
                // after a refresh.
                items.refreshAt = Math.min(items.refreshAt, this.now + c.MAX_REFRESH_DELAY);
            }
        }
    }

    private beginAttempt(connection: Connection, timeout: Timeout, duration: number): void {
        connection.timeout = timeout;
        connection.since = this.now;
        connection.patience = timing.patience(this.state, connection, duration);
        connection.lateAt = this.now + connection.patience;
        connection.expiresAt = this.now + c.TIMEOUTS_TO_EXPIRY * duration;
        connection.member.usedAt = this.now;
    }
}
