// The source of a client that was given members: it opens, reuses and closes its own connections,
// and passes on their notifications. members.ts chooses the member for a new connection.

import { Client, type Notification } from 'pg';
import { backendPidOf, socketOf } from './driver';
import { classifyFailure, isOtherCluster, QuorumError, SQLSTATE, sqlstate } from './errors';
import { type Member, Members } from './members';
import { POLL_CHANNEL, type PollResponse } from './protocol';
import {
    type BorrowedConnection,
    breaksConnection,
    IDLE_TIMEOUT,
    LOGIN_TIMEOUT,
    type Outcome,
    RESPONSE_TIMEOUT,
    type Source,
    withTimeout,
} from './source';
import { Condition, ignore } from './waiting';

/** Milliseconds for which a statement waits for a busy connection, to save a login */
const REUSE_TIMEOUT = 100;
/** Milliseconds after which a connection asks for the list of members again */
const MEMBER_LIST_INTERVAL = 30_000;
/**
 * The idle timeout on a member that is nearly full. It is not 0, so that a statement that is ready
 * to go needs no new login.
 */
const HANG_UP_TIMEOUT = 5;

interface Connection {
    client: Client;
    member: Member;
    state: 'opening' | 'busy' | 'idle';
    /** When a response on it last had the list of members */
    memberListAt: number;
    idleTimer?: NodeJS.Timeout;
}

/** Source describes the public members. */
export class MemberSource implements Source {
    readonly statementSlots = 2;
    onNotification?: (notification: PollResponse) => void;
    onClusterReplaced?: () => void;

    private readonly members: Members;
    /** The cluster of the last list of members */
    private learnedCluster?: string;
    private isRandomized = false;

    /** Oldest first. A connection that is not in here is closed. */
    private readonly connections = new Set<Connection>();
    /** The one on which the server sends notifications */
    private subscribed?: Connection;
    /** Statements that wait until a connection is released or closed */
    private readonly waiters = { urgent: new Condition(), other: new Condition() };

    /** Throws what urlsOf() does for a member that cannot be parsed. */
    constructor(
        given: readonly string[],
        private readonly learnsMembers: boolean,
    ) {
        this.members = new Members(given);
    }

    get serverCount(): number {
        return this.members.count;
    }

    async borrow(
        signal: AbortSignal,
        timeoutFactor: number,
        urgent: boolean,
    ): Promise<BorrowedConnection> {
        const connection = await this.takeConnection(signal, timeoutFactor, urgent);
        const { client, member, memberListAt } = connection;
        const memberListIsStale = performance.now() > memberListAt + MEMBER_LIST_INTERVAL;
        return {
            client,
            directFields: {
                pid: backendPidOf(client),
                members: this.learnsMembers && memberListIsStale,
            },
            learnedCluster: member.learned ? this.learnedCluster : undefined,
            release: (outcome) => this.release(connection, outcome),
        };
    }

    randomize(): void {
        this.isRandomized = true;
        this.members.randomize();
        for (const { member } of this.connections) {
            if (member !== this.members.next) this.closeIdle(member);
        }
    }

    switchMember(): void {
        for (const { member } of this.connections) this.members.failed(member, false);
        this.closeIdle();
    }

    /** With a member, it closes only the idle connections to that one. */
    closeIdle(member?: Member): void {
        for (const connection of this.connections) {
            const isMeant = !member || connection.member === member;
            if (isMeant && connection.state === 'idle') this.close(connection);
        }
    }

    /** Returns a connection that is marked as busy: an idle one if possible, or else a new one. */
    private async takeConnection(
        signal: AbortSignal,
        timeoutFactor: number,
        urgent: boolean,
    ): Promise<Connection> {
        const waiters = urgent ? this.waiters.urgent : this.waiters.other;
        let openAt = performance.now() + REUSE_TIMEOUT;
        for (;;) {
            signal.throwIfAborted();
            const idle = this.findIdle();
            if (idle) {
                idle.state = 'busy';
                clearTimeout(idle.idleTimer);
                return idle;
            }

            // While the first login to a member is under way, a second would be no faster.
            const [oldest] = this.connections;
            if (oldest?.state === 'opening' && oldest.member === this.members.next) {
                openAt = performance.now() + 2 * REUSE_TIMEOUT;
            }
            if (!oldest || performance.now() >= openAt) {
                return await this.open(signal, timeoutFactor);
            }
            await waiters.wait(signal, REUSE_TIMEOUT);
        }
    }

    /** All statements prefer the same connection, so that the others stay idle and are closed. */
    private findIdle(): Connection | undefined {
        if (this.subscribed?.state === 'idle') return this.subscribed;
        return [...this.connections].find((connection) => connection.state === 'idle');
    }

    /** Logs in at the next member, and returns the busy connection. Throws a classified error. */
    private async open(signal: AbortSignal, timeoutFactor: number): Promise<Connection> {
        const member = this.members.next;
        let connection: Connection | undefined;
        try {
            const config = { ...member.config, fallback_application_name: 'pg-quorum-node' };
            const client = new Client(config);
            connection = { client, member, state: 'opening', memberListAt: -Infinity };
            this.track(connection);

            // A server that is busy needs time for a login, but its machine accepts at once.
            const login = client.connect();
            const accepted = new Promise((resolve) => socketOf(client)?.once('connect', resolve));
            const signOfLife = Promise.race([login, accepted]);
            await withTimeout(signOfLife, RESPONSE_TIMEOUT * timeoutFactor, signal);
            await withTimeout(login, LOGIN_TIMEOUT * timeoutFactor, signal);

            // The timer of a statement keeps the process running; an idle connection must not.
            socketOf(client)?.unref();
            connection.state = 'busy';
            return connection;
        } catch (cause) {
            const error = classifyFailure(cause, 'login');
            if (connection) this.close(connection);
            this.recordFailure(member, error);
            throw error;
        }
    }

    /** Adds a new connection, and listens to its events. */
    private track(connection: Connection): void {
        this.connections.add(connection);
        connection.client.on('error', (error) => {
            if (sqlstate(error) === SQLSTATE.idleSessionTimeout && connection === this.subscribed) {
                // Keep close() from asking for a poll at once. Its new connection would only meet
                // idle_session_timeout again.
                this.subscribed = undefined;
            }
            this.close(connection);
        });
        connection.client.on('notification', (message) => this.handleNotification(message));
    }

    private handleNotification({ channel, payload, processId }: Notification): void {
        // Any role can NOTIFY the channel, but only the extension can do so without a sender's pid.
        if (channel === POLL_CHANNEL && processId === 0) {
            this.onNotification?.(JSON.parse(payload!) as PollResponse);
        }
    }

    /** Takes a connection back, and obeys what the response says about it and the members. */
    private release(connection: Connection, outcome: Outcome): void {
        const { member } = connection;
        if (breaksConnection(outcome)) {
            this.recordFailure(member, outcome);
            this.closeIdle(member);
            this.close(connection);
            return;
        }
        if (!this.connections.has(connection)) return;

        const response: PollResponse = outcome instanceof Error ? {} : outcome;
        this.members.served(member);
        if (response.subscribed) this.subscribed = connection;
        const movesToNewMember = this.learnMembers(connection, response);
        if (movesToNewMember) {
            this.close(connection);
            return;
        }
        if (response.hang_up) this.members.moveToEnd(member);

        const idleTimeout = response.hang_up ? HANG_UP_TIMEOUT : IDLE_TIMEOUT;
        connection.state = 'idle';
        connection.idleTimer = setTimeout(() => this.close(connection), idleTimeout).unref();
        this.wakeWaiters();
    }

    /** Takes over a response's list of members. Returns whether the client moves to a new one. */
    private learnMembers(connection: Connection, response: PollResponse): boolean {
        if (!response.members || !this.isRandomized) return false;
        const { client, member } = connection;
        this.learnedCluster = response.cluster;
        connection.memberListAt = performance.now();
        const peerAddress = `${socketOf(client)?.remoteAddress} ${client.port}`;
        return this.members.learn(response.members, member, peerAddress);
    }

    /**
     * Avoids a member after a transient error. One member may lack a role for a while, so a refusal
     * stays transient until all have refused. Then this makes the error final.
     */
    private recordFailure(member: Member, error: Error): void {
        if (!(error instanceof QuorumError) || !error.transient) return;
        this.members.failed(member, error.refusal);
        if (error.refusal && this.members.allHaveRefused) error.transient = false;

        const clusterReplaced = this.members.recordCluster(member, isOtherCluster(error));
        if (clusterReplaced) this.onClusterReplaced?.();
    }

    /** Does nothing for a connection that is closed. Asks for a poll if it was subscribed. */
    private close(connection: Connection): void {
        if (!this.connections.has(connection)) return;
        this.connections.delete(connection);
        clearTimeout(connection.idleTimer);
        connection.client.end().catch(ignore);
        // The driver would wait for the other side to close.
        socketOf(connection.client)?.destroy();
        this.wakeWaiters();

        if (connection === this.subscribed) {
            this.subscribed = undefined;
            this.onNotification?.({ poll: true });
        }
    }

    /** Urgent statements are woken first, and so get the connection. */
    private wakeWaiters(): void {
        this.waiters.urgent.wakeAll();
        this.waiters.other.wakeAll();
    }
}
