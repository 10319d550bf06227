// The statement, its time limit, and the repetition of plain calls.

import { randomBytes } from 'node:crypto';
import type { ClientBase } from 'pg';
import { type Loan, PROMPT, REPLY, type Source, within } from './source';
import { classify, QuorumError, Silence, sqlstate, withOutcome } from './errors';
import { Keyspace } from './keyspace';
import type { Reply } from './protocol';
import { checkPrefix, type Row, script, STATEMENT } from './statement';
import { Condition, follow, LONGEST_TIMER, sleep, unless } from './waiting';

/** The result is ASCII text, in binary too. The pool's parsers and its limit are meant for the application's queries. */
const POLL = {
    text: STATEMENT,
    rowMode: 'array' as const,
    types: { getTypeParser: () => String },
    query_timeout: LONGEST_TIMER,
};

/** Nothing is heard while a request is on its way, so it gets its limit once more for so many bytes. */
const UPLOAD = 250_000;
const MOST_SLOWNESS = 4;

type Sender = 'loop' | 'apart' | 'call';
type Request = (loan: Loan) => object | undefined;

export function backoff(failures: number): number {
    return Math.min(50 * (failures - 1), 500) * (1 + Math.random());
}

export function closedError(): QuorumError {
    return Object.assign(new QuorumError('the client is closed'), { maybeExecuted: true });
}

export class Caller {
    readonly closing = follow();
    private statements = follow();
    /** Doubles with each round in which no member answers in time */
    private slowness = 1;
    private running = 0;
    private lacksPoll = false;
    private readonly turns = { first: new Condition(), later: new Condition() };
    private outage?: { error: QuorumError; time: number };
    private readonly keyspace = new Keyspace((error) => this.warn(error));
    private greeting?: Promise<void>;

    constructor(
        readonly source: Source,
        readonly name: string,
        readonly patience: number,
        private readonly onError: (error: Error) => void,
    ) {
        source.onReplaced = () => this.keyspace.forgetCluster();
    }

    uniqueName(): string {
        return `${this.name}#${randomBytes(8).toString('hex')}`;
    }

    /** A handler that throws must not end the renewals. */
    warn(error: Error): void {
        queueMicrotask(() => this.onError(error));
    }

    /** Try once. The request is made when there is a connection for it, and may be none by then. */
    async send(limit: number, sender: Sender, request: Request): Promise<Reply> {
        if (this.keyspace.prefix === undefined) {
            this.greeting ??= this.greet();
            await this.greeting;
        }
        return await this.exchange(limit, sender, request);
    }

    /** An empty poll, whose reply gives the client its keyspace. The other requests wait, and share its failure. */
    private async greet(): Promise<void> {
        try {
            await this.exchange(PROMPT, 'loop', ({ direct }) => ({ items: [], ...direct }));
            this.source.spread?.();
        } catch (error) {
            throw withOutcome(error, false);
        } finally {
            this.greeting = undefined;
        }
    }

    private async exchange(limit: number, sender: Sender, request: Request): Promise<Reply> {
        const { signal } = this.statements;
        let loan: Loan | undefined;
        let outcome: Reply | Error = {};
        try {
            loan = await this.source.borrow(signal, this.slowness, sender === 'loop');
            const fields = request(loan);
            if (!fields) return {};
            const cluster = { cluster: loan.cluster, ...this.keyspace.cluster };
            const learned = loan.cluster ? true : undefined;
            const json = JSON.stringify({ ...fields, ...cluster, learned, checks_prefix: true });
            const sent = performance.now();
            const query = this.query(loan.client, json, 'txn' in fields);
            const [text, prefix] = await within(
                limit * this.slowness * (1 + json.length / UPLOAD),
                signal,
                query,
                loan.client,
            );
            checkPrefix(prefix, this.keyspace.prefix);
            const reply = JSON.parse(text) as Reply;
            this.keyspace.answered(cluster, reply, prefix);
            this.slowness = Math.max(
                1,
                Math.min(this.slowness, (4 * (performance.now() - sent)) / PROMPT),
            );
            this.outage = undefined;
            this.lacksPoll = !!reply.fallback;
            return (outcome = reply);
        } catch (cause) {
            outcome = classify(cause, sender === 'call' ? 'call' : 'poll');
            if (outcome.cause instanceof Silence)
                this.slowness = Math.min(
                    this.slowness * 2 ** (1 / this.source.servers),
                    MOST_SLOWNESS,
                );
            throw outcome;
        } finally {
            loan?.end(outcome);
        }
    }

    /** The values of a txn stay out of a statement's text, which the server may log. */
    private async query(client: ClientBase, json: string, isTxn: boolean): Promise<Row> {
        const { prefix } = this.keyspace;
        const fallBack = async () =>
            [await client.query<Row>({ ...POLL, text: script(json, prefix) })].flat().at(-1)!;
        const { rows } =
            this.lacksPoll && !isTxn
                ? await fallBack()
                : await client
                      .query<Row>({ ...POLL, values: [json, prefix] })
                      .catch((error: unknown) => {
                          if (isTxn || !['42883', '42501'].includes(sqlstate(error) ?? ''))
                              throw error;
                          return fallBack();
                      });
        return rows[0];
    }

    /** Statements beside the loop take turns, so that a connection is always left for the renewals. */
    async inTurn<T>(
        signal: AbortSignal | undefined,
        rank: 'first' | 'later',
        action: () => Promise<T>,
    ): Promise<T> {
        if (this.running < this.source.spare) this.running++;
        else await this.turns[rank].wait(signal);
        try {
            return await action();
        } finally {
            if (!this.turns.first.wakeOne() && !this.turns.later.wakeOne()) this.running--;
        }
    }

    /** Transient errors are borne until that time, and until each member has had its turn. */
    isFinal(error: unknown, until: number, failures: number): boolean {
        return (
            !(error instanceof QuorumError && error.transient) ||
            (performance.now() >= until && failures > this.source.servers)
        );
    }

    /** A plain call. If it is cancelled, its statement runs on, because others need the connection. */
    async call(
        request: object,
        effect: 'none' | 'repeatable' | 'write',
        cancel?: AbortSignal,
    ): Promise<Reply> {
        const until = performance.now() + this.patience;
        const stop = follow(this.closing.signal, cancel);
        const { signal } = stop;
        let unanswered = 0;
        const depart = ({ direct }: Loan) => {
            if (signal.aborted) return undefined;
            unanswered++;
            return { ...request, ...direct };
        };
        const repeat = async () => {
            // The calls ahead of this one have tried for all of its time.
            if (this.outage && this.outage.time > until) throw this.outage.error;
            for (let failures = 1; ; failures++) {
                const before = unanswered;
                try {
                    return await this.send(effect === 'none' ? PROMPT : REPLY, 'call', depart);
                } catch (error) {
                    if (
                        !(error instanceof QuorumError) ||
                        signal.aborted ||
                        (error.maybeExecuted && effect === 'write')
                    )
                        throw error;
                    if (!error.maybeExecuted) unanswered = before;
                    if (this.isFinal(error, until, failures)) {
                        this.outage = error.transient
                            ? { error, time: performance.now() }
                            : undefined;
                        throw error;
                    }
                    this.warn(error);
                }
                await sleep(backoff(failures), signal);
            }
        };
        try {
            signal.throwIfAborted();
            return await unless(signal, this.inTurn(signal, 'later', repeat));
        } catch (error) {
            cancel?.throwIfAborted();
            throw withOutcome(error, effect !== 'none' && unanswered > 0);
        } finally {
            stop.abort(null);
        }
    }

    /** End all statements and close all connections. Later statements open new ones. */
    hangUp(): void {
        this.statements.abort(closedError());
        this.statements = follow();
        this.source.closeIdle();
    }
}
