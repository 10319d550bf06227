// Who leads, and where.

import { isDeepStrictEqual } from 'node:util';
import { Follower } from './follower';
import type { Loop } from './loop';
import { decode, encode } from './protocol';
import type { CallOptions } from './waiting';

export interface Leader {
    /** The holder, as in quorum.locks */
    readonly name: string;
    /** Empty if the leader has given none */
    readonly address: string;
    readonly token: bigint;
}

export class Observer {
    private leader?: Leader;
    private readonly follower: Follower;

    private constructor(loop: Loop, name: string) {
        this.follower = new Follower(
            loop,
            'state',
            { leader: encode('name', name) },
            ({ token, holder, address }) => {
                const leader =
                    token === undefined
                        ? undefined
                        : {
                              name: decode(holder).toString(),
                              address: decode(address).toString(),
                              token: BigInt(token),
                          };
                if (!isDeepStrictEqual(leader, this.leader)) this.leader = leader;
            },
        );
    }

    /** @internal */
    static async start(loop: Loop, name: string, signal?: AbortSignal): Promise<Observer> {
        const observer = new Observer(loop, name);
        await observer.follower.start(signal);
        return observer;
    }

    current(): Leader | undefined {
        return this.leader;
    }

    /** The observer knows of every change that was committed longer ago than this. */
    get ageMs(): number {
        return performance.now() - this.follower.verified;
    }

    /** Wait until the leader or its address is another one, and return it. */
    async changed(
        seen: Leader | undefined,
        { signal }: CallOptions = {},
    ): Promise<Leader | undefined> {
        await this.follower.waitFor(() => !isDeepStrictEqual(seen, this.leader), signal);
        return this.leader;
    }

    close(): void {
        this.follower.close('observer');
    }
}
