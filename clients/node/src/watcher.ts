// Watchers: items that only read. Config, Watch and Observer each have one, which passes them the
// answers in order. A watcher subscribes while it is up to date, and loads while more pages are
// waiting.
//
// A watcher refers to its view only weakly, and ends when the application has dropped that. A call
// that waits on the view keeps it alive.

import { QuorumError } from './errors';
import { Item } from './item';
import type { Poller } from './poller';
import type { Answer } from './protocol';
import { ignore, onAbort } from './waiting';

/** Milliseconds after which a watcher of a state tries again after an error */
const RETRY_DELAY = 1000;

/** The application's side of a watcher */
export interface View {
    /** Gets each answer */
    consume(answer: Answer): void;
}

/** It holds the watchers weakly too. The stack trace of a watcher's error can refer to the view. */
const droppedViews = new FinalizationRegistry<WeakRef<Watcher>>((watcher) => {
    watcher.deref()?.close('view');
});

export class Watcher extends Item {
    /** The time before the last read that has left nothing out */
    verifiedAt = -Infinity;
    /** From the last answer; tells the server where to go on */
    private position?: string;
    private hasStarted = false;
    private isPaused = false;
    private readonly view: WeakRef<View>;
    private stopListeningToSignal = ignore;

    /**
     * @param kind a watcher of a state can catch up after any error; one of events must report it
     * @param fields the PollItem, without its id and position
     */
    constructor(
        private readonly poller: Poller,
        private readonly kind: 'state' | 'events',
        private readonly fields: object,
        view: View,
    ) {
        super();
        this.view = new WeakRef(view);
        droppedViews.register(view, new WeakRef(this));
    }

    /**
     * Adds the item, and waits for the whole state, or for the first answer, which fixes where the
     * events begin. Throws a QuorumError, or the reason of the signal.
     */
    async start(signal?: AbortSignal): Promise<void> {
        this.poller.add(this);
        this.poller.giveUpAfter(this, this.poller.caller.retryTimeout);
        try {
            await this.waitFor(() => this.hasStarted, signal);
        } catch (error) {
            this.poller.remove(this);
            throw error;
        }
    }

    /** Makes a signal end the item. waitFor() then throws its reason. */
    closeOn(signal?: AbortSignal): void {
        this.stopListeningToSignal = onAbort(signal, (reason) => this.end(reason));
    }

    /** Ends the item. waitFor() then throws a QuorumError that names it by the description. */
    close(description: string): void {
        this.end(new QuorumError(`the ${description} is closed`));
    }

    /** A paused watcher is left out of polls, so further events wait in the store. */
    setPaused(isPaused: boolean): void {
        if (isPaused === this.isPaused) return;
        this.isPaused = isPaused;
        this.planNextPoll();
        // Notifications were dropped during the pause.
        if (!isPaused) this.dueAt = 0;
        this.poller.update(this);
    }

    request(): object {
        return { ...this.fields, position: this.position };
    }

    receive(answer: Answer, sentAt?: number): void {
        // A notification counts only if it goes on from the position. A refresh brings the rest.
        const isNotification = sentAt === undefined;
        if (isNotification && (!this.subscribes || answer.from !== this.position)) return;

        const isUpToDate = !answer.more;
        const hasCaughtUp = isUpToDate && this.itemClass === 'loading';
        this.position = answer.position;
        this.itemClass = isUpToDate ? 'waiting' : 'loading';
        if (isUpToDate && !isNotification) this.verifiedAt = sentAt;
        if (isUpToDate || this.kind === 'events') this.hasStarted = true;

        // A first read of many pages may take longer than the retry timeout, if it makes progress.
        const { retryTimeout } = this.poller.caller;
        this.poller.giveUpAfter(this, this.hasStarted ? Infinity : retryTimeout);
        this.planNextPoll();
        // Only a poll makes the server notify of it.
        if (hasCaughtUp && this.subscribes) this.dueAt = 0;
        this.view.deref()?.consume(answer);
    }

    /** A watcher of a state that has started only warns, and tries again. */
    override fail(error: Error): void {
        if (!this.hasStarted || this.kind === 'events') {
            super.fail(error);
            return;
        }
        this.poller.caller.warn(error);
        this.itemClass = 'new';
        this.subscribes = false;
        this.dueAt = performance.now() + RETRY_DELAY;
    }

    private end(error: Error): void {
        this.stopListeningToSignal();
        this.poller.remove(this, error);
    }

    private planNextPoll(): void {
        const isBehind = this.itemClass === 'loading';
        this.subscribes = !this.isPaused && !isBehind;
        this.dueAt = !this.isPaused && isBehind ? performance.now() : Infinity;
    }
}
