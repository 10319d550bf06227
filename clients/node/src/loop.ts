// One poll at a time for all that a client waits for and keeps alive.

import { backoff, type Caller, closedError } from './calls';
import { type Loan, PROMPT, REPLY } from './source';
import { HistoryLost, QuorumError, withOutcome } from './errors';
import { type Item, Leave } from './item';
import { type Answer, decode, type Reply } from './protocol';
import { at, Condition, ignore, sleep, unless } from './waiting';

/** The most items of each kind in one poll */
const SHARES = { leave: 200, hold: 2000, wait: 2000, enter: 200, load: 200 };
const MOST_FOLLOWED = 15_000;
/** More followed items than this do not come along with every poll, but only so many in a millisecond. */
const FEW = 100;
const FOLLOWED_PER_MS = 10;

/** The shares that can have a statement beside the loop's */
type Apart = 'load' | 'hold';

function goesWith(item: Item, apart?: Apart): boolean {
    return apart ? item.share === apart : item.share !== 'load';
}

export class Loop {
    private readonly items = new Map<number, Item>();
    private lastId = 0;
    private seen?: string;
    /** The followed items of the last poll that had any, its time, and when to ask about them again */
    private asked = new Set<Item>();
    private askedAt = -Infinity;
    private askAt = 0;
    private pausedUntil = 0;
    private failures = 0;
    /** While a poll is under way: the notifications that wait for its answer */
    private notices?: Reply[];
    /** Whether the poll under way is for so many that the holders must not depend on it */
    private crowded = false;
    /** The shares that have a statement of their own under way */
    private readonly apart = new Set<Apart>();
    private timer?: NodeJS.Timeout;
    private soon?: NodeJS.Immediate;
    private readonly emptied = new Condition();

    constructor(readonly caller: Caller) {
        caller.source.onNotice = (notice) => this.notice(notice);
    }

    add(item: Item): void {
        if (item.share !== 'leave' && this.closed) throw withOutcome(closedError(), false);
        item.id = this.lastId = (this.lastId % 0xffffffff) + 1;
        if (this.items.has(item.id)) return this.add(item);
        this.items.set(item.id, item);
        this.wake();
    }

    /** Stop sending an item. Those who wait for it get the error. */
    remove(item: Item, error?: Error): void {
        item.error ??= error;
        item.news.wakeAll();
        this.items.delete(item.id);
        this.wake();
    }

    /**
     * Remove an item from the store, trying until its TTL is over. The caller and the process wait only for so
     * many milliseconds; a failure is a warning.
     */
    async leave(item: Item, what: string, ms = 5 * item.step): Promise<Answer | undefined> {
        this.remove(item);
        if (item.sentAt === undefined) return undefined;
        const leave = new Leave(item);
        const now = performance.now();
        leave.until = now + 5 * item.step;
        this.add(leave);
        const left = leave.waitFor(() => leave.answer).finally(() => this.remove(leave));
        const patience = new AbortController();
        const timer = at(
            now + (this.closed ? REPLY : Math.max(REPLY, Math.min(ms, this.caller.patience))),
            () => {
                patience.abort(new Error('the cluster does not answer'));
                leave.keepsProcess = false;
                this.wake();
            },
        );
        await unless(patience.signal, left).catch((cause: unknown) => {
            if (item.token || item.maybeExecuted)
                this.caller.warn(new Error(`${what} may stay until it expires`, { cause }));
        });
        clearTimeout(timer);
        return leave.answer;
    }

    /** End all items, and wait a while for their owners to remove them from the store. */
    async close(): Promise<void> {
        const error = closedError();
        this.caller.closing.abort(error);
        const read = withOutcome(error, false) as Error;
        for (const item of this.items.values()) {
            if (item.share !== 'leave') this.remove(item, item.step ? error : read);
        }
        this.wake();
        if (!(await this.emptied.wait(undefined, REPLY)))
            this.items.forEach((item) => this.remove(item, error));
    }

    /** Look for work, after all that the process does in this turn of the event loop. */
    wake(): void {
        this.soon ??= setImmediate(() => {
            this.soon = undefined;
            this.schedule();
        });
    }

    private get closed(): boolean {
        return this.caller.closing.signal.aborted;
    }

    private schedule(): void {
        clearTimeout(this.timer);
        let time = Infinity,
            load = Infinity,
            renewal = Infinity,
            limit = PROMPT,
            needed = false;
        for (const item of this.items.values()) {
            needed ||= item.keepsProcess;
            if (item.share === 'load') load = Math.min(load, item.due);
            else time = Math.min(time, item.due);
            if (item.share === 'hold') {
                renewal = Math.min(renewal, item.due);
                // A short TTL must leave time for another member.
                limit = Math.min(limit, Math.max(item.step, PROMPT / 2));
            }
        }
        if (this.closed && !needed) {
            this.items.clear();
            this.caller.hangUp();
            this.emptied.wakeAll();
            return;
        }
        if (load < Infinity) void this.sendApart('load');
        if (this.crowded && renewal < Infinity)
            this.timer = at(renewal, () => void this.sendApart('hold')).unref();
        if (this.notices) return;
        if (time > performance.now()) time = Math.min(time, this.timeToAsk(this.followed()));
        time = Math.max(time, this.pausedUntil);
        if (time <= performance.now()) void this.poll(limit);
        else if (time < Infinity)
            this.timer = at(time, () => this.schedule())[needed ? 'ref' : 'unref']();
    }

    private followed(): Item[] {
        const firsts = new Map<string | Item, Item>();
        for (const item of this.items.values()) {
            if (item.follows && item.rank < (firsts.get(item.queue ?? item)?.rank ?? Infinity))
                firsts.set(item.queue ?? item, item);
        }
        return [...firsts.values()];
    }

    /** After the last followed item, one more poll ends the subscription. */
    private timeToAsk(followed: Item[]): number {
        if (followed.length === 0 && this.asked.size === 0) return Infinity;
        const time = followed.every((item) => this.asked.has(item)) ? this.askAt : 0;
        return followed.length > FEW
            ? Math.max(time, this.askedAt + followed.length / FOLLOWED_PER_MS)
            : time;
    }

    /** The items that are due. If they are too many, the most overdue. */
    private due(apart?: Apart): Item[] {
        const now = performance.now();
        const room = { ...SHARES };
        const soon = [];
        for (const item of this.items.values()) {
            if (item.due - item.step / 2 <= now && goesWith(item, apart)) soon.push(item);
        }
        // Early renewals save a poll. But in a busy client, many would always be early.
        const early =
            this.items.size <= FEW || soon.some((item) => item.due > 0 && item.due <= now);
        return soon
            .filter((item) => early || item.due <= now)
            .sort((a, b) => a.due - b.due)
            .filter((item) => room[item.share]-- > 0);
    }

    private async poll(limit: number): Promise<void> {
        const notices = (this.notices = []);
        let due = new Set<Item>();
        let asked: Set<Item> | undefined;
        const reply = await this.exchange(limit, undefined, ({ direct }) => {
            due = new Set(this.due());
            const followed = this.followed();
            if (followed.length > FEW && this.timeToAsk(followed) > performance.now())
                return { due };
            if (followed.length > MOST_FOLLOWED)
                followed.sort((a, b) => (a.sentAt ?? 0) - (b.sentAt ?? 0)).splice(MOST_FOLLOWED);
            asked = new Set([...followed, ...due]);
            return { due, all: asked, fields: direct };
        });
        const now = performance.now();
        const later = now + (reply?.wait_ms ?? 0);
        if (!reply) {
            this.pausedUntil = now + backoff(++this.failures);
            this.asked.clear();
        } else {
            this.failures = 0;
            if (!reply.revision) {
                this.pausedUntil = later;
                // The member may be cut off, which it reports too late for a short TTL.
                if ([...due].some((item) => item.share === 'hold' && now > item.due + item.step))
                    this.caller.source.moveOn?.();
            }
            if (asked) {
                this.asked = new Set([...asked].filter((item) => item.follows));
                this.askedAt = now;
                this.askAt = later;
            }
        }
        this.notices = undefined;
        this.crowded = false;
        notices.forEach((notice) => this.notice(notice));
        this.wake();
    }

    /** Beside the loop, fetch a large page for the watches that are behind, or renew the holders. */
    private async sendApart(share: Apart): Promise<void> {
        if (this.apart.has(share)) return;
        const { signal } = this.caller.closing;
        const choose = () => ({
            due: new Set(this.due(share)),
            fields: { bulk: share === 'load' },
        });
        this.apart.add(share);
        const reply = await this.caller.inTurn(undefined, 'first', async () =>
            signal.aborted ? undefined : await this.exchange(PROMPT, share, choose),
        );
        if (!reply?.revision) await sleep(reply?.wait_ms ?? backoff(5), signal).catch(ignore);
        this.apart.delete(share);
        this.wake();
    }

    /** Send a poll, and hand out its answers or its failure. */
    private async exchange(
        limit: number,
        apart: Apart | undefined,
        choose: (loan: Loan) => { due: Set<Item>; all?: Set<Item>; fields?: object },
    ): Promise<Reply | undefined> {
        const batch = new Map<number, Item>();
        const newest = this.lastId;
        let sent = 0;
        let reply: Reply;
        try {
            reply = await this.caller.send(limit, apart ? 'apart' : 'loop', (loan) => {
                const { due, all = due, fields } = choose(loan);
                sent = performance.now();
                const items = Array.from(all, (item) => {
                    batch.set(item.id, item);
                    item.sentAt = sent;
                    return Object.assign(item.request(due.has(item)), { id: item.id });
                });
                if (!apart && [...all].filter((item) => item.share !== 'hold').length > FEW) {
                    this.crowded = true;
                    this.wake();
                }
                return { items, seen: this.seen, ...fields };
            });
        } catch (error) {
            const waiting = [...this.items.values()].filter((item) => goesWith(item, apart));
            this.failed(
                error as QuorumError,
                batch,
                waiting.filter((item) => batch.has(item.id) || item.id <= newest),
            );
            return undefined;
        }
        this.seen = reply.revision ?? this.seen;
        for (const answer of reply.items ?? []) {
            const item = batch.get(answer.id)!;
            // An item that was removed meanwhile needs its token to leave.
            item.token = answer.token ?? item.token;
            this.deliver(answer, sent);
        }
        return reply;
    }

    private failed(error: QuorumError, batch: Map<number, Item>, waiting: Item[]): void {
        if (waiting.some((item) => error.transient || item.share === 'hold'))
            this.caller.warn(error);
        batch.forEach((item) => (item.maybeExecuted ||= error.maybeExecuted));
        const now = performance.now();
        for (const item of waiting) {
            // A holder tries until its deadline.
            const concerned =
                item.share !== 'hold' && (item.follows || item.due <= now || batch.has(item.id));
            if (concerned && this.caller.isFinal(error, item.until, ++item.failures))
                this.fail(item, withOutcome(error, item.step > 0 && item.maybeExecuted) as Error);
        }
    }

    private fail(item: Item, error: Error): void {
        item.fail(error);
        if (item.error) this.remove(item);
    }

    private notice(notice: Reply): void {
        if (this.notices) {
            this.notices.push(notice);
            return;
        }
        if (notice.poll) this.askAt = 0;
        notice.items?.forEach((answer) => this.deliver(answer));
        this.wake();
    }

    private deliver(answer: Answer, sent?: number): void {
        const item = this.items.get(answer.id);
        if (!item) return;
        item.failures = 0;
        if (answer.error) this.fail(item, errorOf(answer.error));
        else item.receive(answer, sent);
        item.news.wakeAll();
    }
}

/** The cause looks as if the driver had reported it. */
function errorOf({ code, message, reason }: NonNullable<Answer['error']>): QuorumError {
    const cause = Object.assign(new Error(decode(message).toString()), {
        severity: 'ERROR',
        code,
        constraint: reason,
    });
    return Object.assign(
        new (code === '72000' ? HistoryLost : QuorumError)(cause.message, { cause }),
        { sqlstate: code },
    );
}
