// An item that only reads: the common part of watches, configurations and observers.

import { QuorumError } from './errors';
import { Item } from './item';
import type { Loop } from './loop';
import type { Answer } from './protocol';

const RETRY = 1000;

export class Follower extends Item {
    /** The time before the last read that has left nothing out */
    verified = -Infinity;
    private position?: string;
    private started = false;
    private paused = false;

    /** @param kind a follower of a state can catch up after any error; one of events must report it */
    constructor(
        private readonly loop: Loop,
        private readonly kind: 'state' | 'events',
        private readonly fields: object,
        private readonly consume: (answer: Answer) => void,
    ) {
        super();
    }

    /** Wait for the whole state, or until the first event is fixed. */
    async start(signal?: AbortSignal): Promise<void> {
        this.until = performance.now() + this.loop.caller.patience;
        this.loop.add(this);
        try {
            await this.waitFor(() => this.started, signal);
        } catch (error) {
            this.loop.remove(this);
            throw error;
        }
    }

    close(what: string): void {
        this.loop.remove(this, new QuorumError(`the ${what} is closed`));
    }

    pause(paused: boolean): void {
        if (paused !== this.paused) {
            this.paused = paused;
            this.plan();
            // Notifications were dropped during the pause.
            if (!paused) this.due = 0;
            this.loop.wake();
        }
    }

    request(): object {
        return { ...this.fields, position: this.position };
    }

    receive(answer: Answer, sent?: number): void {
        if (sent === undefined && (!this.follows || answer.from !== this.position)) return;
        this.position = answer.position;
        this.share = answer.more ? 'load' : 'wait';
        if (!answer.more) this.verified = sent ?? this.verified;
        this.started ||= !answer.more || this.kind === 'events';
        this.until = this.started ? Infinity : performance.now() + this.loop.caller.patience;
        this.plan();
        this.consume(answer);
    }

    override fail(error: Error): void {
        if (!this.started || this.kind === 'events') return super.fail(error);
        this.loop.caller.warn(error);
        this.share = 'enter';
        this.follows = false;
        this.due = performance.now() + RETRY;
    }

    private plan(): void {
        this.follows = !this.paused && this.share !== 'load';
        this.due = this.paused || this.follows ? Infinity : performance.now();
    }
}
