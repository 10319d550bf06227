// Observers, which follow who holds a leadership.

import { isDeepStrictEqual } from 'node:util';
import type { Poller } from './poller';
import { type Answer, decode, encode } from './protocol';
import { endOfWait, type WaitOptions } from './waiting';
import { Watcher } from './watcher';

/** The holder of a leadership */
export interface Leader {
    /** The holder, as in quorum.locks */
    readonly name: string;
    /** Empty if the leader has given none */
    readonly address: string;
    readonly token: bigint;
}

function leaderOf({ token, holder, address }: Answer): Leader | undefined {
    if (token === undefined) return undefined;
    return {
        name: decode(holder).toString(),
        address: decode(address).toString(),
        token: BigInt(token),
    };
}

/** Follows who leads. It can skip leaders, but does not go back. */
export class Observer {
    private leader?: Leader;
    private readonly watcher: Watcher;

    private constructor(poller: Poller, name: string) {
        const fields = { leader: encode('name', name) };
        this.watcher = new Watcher(poller, 'state', fields, this);
    }

    /** @internal Returns an observer that has read the leader. Throws as Watcher.start() does. */
    static async start(poller: Poller, name: string, signal?: AbortSignal): Promise<Observer> {
        const observer = new Observer(poller, name);
        await observer.watcher.start(signal);
        return observer;
    }

    /** Return the leader, or undefined if there is none. */
    current(): Leader | undefined {
        return this.leader;
    }

    /** The observer knows of every change that was committed longer ago than this. */
    get ageMs(): number {
        return performance.now() - this.watcher.verifiedAt;
    }

    /**
     * Wait until the leader or its address is another one, and return it. Throws a QuorumError if
     * the observer is closed first.
     */
    async changed(
        seen: Leader | undefined,
        options: WaitOptions = {},
    ): Promise<Leader | undefined> {
        const hasChanged = () => !isDeepStrictEqual(seen, this.leader);
        await this.watcher.waitFor(hasChanged, options.signal, endOfWait(options));
        return this.leader;
    }

    /** Stop following. */
    close(): void {
        this.watcher.close('observer');
    }

    /** @internal Takes the leader from an answer. */
    consume(answer: Answer): void {
        // While the leader stays, current() returns the same object.
        const leader = leaderOf(answer);
        if (!isDeepStrictEqual(leader, this.leader)) this.leader = leader;
    }
}
