// The client's own connections to members.

import { Client } from 'pg';
import { classify, isOtherCluster, QuorumError, sqlstate } from './errors';
import { type Member, Members } from './members';
import type { Reply } from './protocol';
import { IDLE, isBroken, type Loan, PROMPT, REPLY, socketOf, type Source, within } from './source';
import { Condition, ignore } from './waiting';

/** Milliseconds that a login is worth: a statement waits so long for a busy connection before it opens another. */
const LOGIN_COST = 100;
const RELEARN = 30_000;

interface Connection {
    client: Client & { processID?: number };
    member: Member;
    state: 'opening' | 'busy' | 'idle';
    learnedAt: number;
    timer?: NodeJS.Timeout;
}

export class OwnConnections implements Source {
    readonly spare = 2;
    onNotice?: (notice: Reply) => void;
    onReplaced?: () => void;
    private readonly members: Members;
    private readonly all = new Set<Connection>();
    private cluster?: string;
    private isSpread = false;
    private subscribed?: Connection;
    private readonly freed = { urgent: new Condition(), other: new Condition() };

    constructor(members: readonly string[]) {
        this.members = new Members(members);
    }

    get servers(): number {
        return this.members.count;
    }

    async borrow(signal: AbortSignal, slowness: number, urgent: boolean): Promise<Loan> {
        const connection = await this.take(signal, slowness, urgent);
        const { client, member, learnedAt } = connection;
        const direct = { pid: client.processID, members: performance.now() > learnedAt + RELEARN };
        const cluster = member.learned ? this.cluster : undefined;
        return { client, direct, cluster, end: (outcome) => this.takeBack(connection, outcome) };
    }

    spread(): void {
        this.isSpread = true;
        this.members.shuffle();
        for (const { member } of this.all) {
            if (member !== this.members.next) this.closeIdle(member);
        }
    }

    moveOn(): void {
        this.all.forEach(({ member }) => this.members.failed(member, false));
        this.closeIdle();
    }

    closeIdle(member?: Member): void {
        for (const connection of this.all) {
            if (connection.state === 'idle' && (!member || connection.member === member))
                this.close(connection);
        }
    }

    /** All prefer the same connection, so that the others stay idle and are closed. */
    private async take(
        signal: AbortSignal,
        slowness: number,
        urgent: boolean,
    ): Promise<Connection> {
        for (let until = performance.now() + LOGIN_COST; ;) {
            signal.throwIfAborted();
            const all = [...this.all];
            const idle = [this.subscribed, ...all].find(
                (connection) => connection?.state === 'idle',
            );
            if (idle) {
                idle.state = 'busy';
                clearTimeout(idle.timer);
                return idle;
            }
            if (all[0]?.state === 'opening' && all[0].member === this.members.next)
                until = performance.now() + 2 * LOGIN_COST;
            if (all.length === 0 || performance.now() >= until)
                return await this.open(signal, slowness);
            await this.freed[urgent ? 'urgent' : 'other'].wait(signal, LOGIN_COST);
        }
    }

    private async open(signal: AbortSignal, slowness: number): Promise<Connection> {
        const member = this.members.next;
        let connection: Connection | undefined;
        try {
            const client = new Client({
                ...member.config,
                fallback_application_name: 'pg-quorum-node',
            });
            connection = { client, member, state: 'opening', learnedAt: -Infinity };
            this.adopt(connection);
            const login = client.connect();
            // A machine that is busy with many logins still accepts at once.
            const accepted = new Promise((resolve) => socketOf(client)?.once('connect', resolve));
            await within(PROMPT * slowness, signal, Promise.race([login, accepted]));
            await within(REPLY * slowness, signal, login);
            // The timer of a statement keeps the process running; an idle connection must not.
            socketOf(client)?.unref();
            connection.state = 'busy';
            return connection;
        } catch (cause) {
            const error = classify(cause, 'login');
            if (connection) this.close(connection);
            this.blame(member, error);
            throw error;
        }
    }

    private adopt(connection: Connection): void {
        this.all.add(connection);
        connection.client
            .on('error', (error) => {
                // A new connection at once would only meet idle_session_timeout again.
                if (sqlstate(error) === '57P05' && connection === this.subscribed)
                    this.subscribed = undefined;
                this.close(connection);
            })
            .on('notification', ({ channel, payload, processId }) => {
                // Any role can NOTIFY the channel, but not without a pid.
                if (channel === 'quorum_poll' && processId === 0)
                    this.onNotice?.(JSON.parse(payload!) as Reply);
            });
    }

    private takeBack(connection: Connection, outcome: Reply | Error): void {
        const { client, member } = connection;
        if (isBroken(outcome)) {
            this.blame(member, outcome);
            this.closeIdle(member);
            this.close(connection);
        }
        if (!this.all.has(connection)) return;
        const reply = outcome instanceof Error ? {} : outcome;
        this.members.served(member);
        if (reply.subscribed) this.subscribed = connection;
        if (reply.members && this.isSpread) {
            this.cluster = reply.cluster;
            connection.learnedAt = performance.now();
            if (
                this.members.learn(
                    reply.members,
                    member,
                    `${socketOf(client)?.remoteAddress} ${client.port}`,
                )
            )
                return this.close(connection);
        }
        if (reply.hang_up) this.members.pass(member);
        connection.state = 'idle';
        // Even on a full member, a statement that is ready to go needs no new login.
        connection.timer = setTimeout(
            () => this.close(connection),
            reply.hang_up ? 5 : IDLE,
        ).unref();
        this.wake();
    }

    /** One member may lack a role for a while, so a refusal is final only when all have refused. */
    private blame(member: Member, error: Error): void {
        if (error instanceof QuorumError && error.transient) {
            this.members.failed(member, error.refusal);
            error.transient = !error.refusal || !this.members.allRefuse;
            if (this.members.areReplaced(member, isOtherCluster(error))) this.onReplaced?.();
        }
    }

    private close(connection: Connection): void {
        if (!this.all.delete(connection)) return;
        clearTimeout(connection.timer);
        connection.client.end().catch(ignore);
        // The driver would wait for the other side to close.
        socketOf(connection.client)?.destroy();
        this.wake();
        if (connection === this.subscribed) {
            this.subscribed = undefined;
            this.onNotice?.({ poll: true });
        }
    }

    private wake(): void {
        this.freed.urgent.wakeAll();
        this.freed.other.wakeAll();
    }
}
