// The servers that a client knows, and which of them gets the next connection.

import { randomInt } from 'node:crypto';
import { Client, type ClientConfig } from 'pg';
import { urlsOf } from './conninfo';
import { decode, type WireMember } from './protocol';

/** For so many milliseconds after a failure, other members come first. */
const SHUNNED = 30_000;

export class Member {
    failedAt = -Infinity;
    refuses = false;

    constructor(
        readonly config: ClientConfig,
        readonly learned = false,
    ) {}

    /** Only the driver knows all forms of a URL, and the defaults. */
    get address(): string | undefined {
        try {
            const { host, port } = new Client(this.config);
            return `${host} ${port}`;
        } catch {
            return undefined;
        }
    }

    /** Another member, with the same login and the same checks of TLS */
    at(host: string, port: number): Member {
        const url = this.config.connectionString?.replace(/#.*/s, '');
        const connectionString =
            url && `${url}${url.includes('?') ? '&' : '?'}host=${host}&port=${port}`;
        return new Member({ connectionString, host, port }, true);
    }
}

export class Members {
    /** Each client has its own order, so those of a dead member spread over the others. */
    private order: Member[] = [];
    /** Those that have failed since the last reply, and whether they are in another cluster */
    private readonly isForeign = new Map<Member, boolean>();

    constructor(given: readonly string[]) {
        for (const connectionString of given.flatMap((text) => (text ? urlsOf(text) : undefined)))
            this.order.push(new Member({ connectionString }));
    }

    shuffle(): void {
        for (const member of this.order.splice(0)) this.insert(member, 0);
    }

    get count(): number {
        return this.order.length;
    }

    /** A member that was only learned may be out of reach for good, so it need not say so itself. */
    get allRefuse(): boolean {
        return this.order.every(
            (member) => member.refuses || (member.learned && member.failedAt > -Infinity),
        );
    }

    get next(): Member {
        const since = performance.now() - SHUNNED;
        return this.order.find((member) => member.failedAt < since) ?? this.order[0];
    }

    served(member: Member): void {
        member.failedAt = -Infinity;
        this.order.forEach((each) => (each.refuses = false));
        this.isForeign.clear();
    }

    /** Whether, after this failure, all given ones are in another cluster and no learned one serves */
    areReplaced(member: Member, isForeign: boolean): boolean {
        this.isForeign.set(member, isForeign);
        const agreed = this.order.every((each) =>
            each.learned ? this.isForeign.has(each) : this.isForeign.get(each),
        );
        if (agreed) this.isForeign.clear();
        return agreed;
    }

    failed(member: Member, refuses: boolean): void {
        member.failedAt = performance.now();
        member.refuses = refuses;
        this.pass(member);
    }

    /** Let the others have their turn. */
    pass(member: Member): void {
        this.order.sort((a, b) => Number(a === member) - Number(b === member));
    }

    /**
     * The members' addresses hold for a client that has reached one of them. Behind a tunnel or a Unix socket,
     * they could lead to other servers, or carry the password without TLS.
     * Returns whether this client is among those that move to a new member.
     */
    learn(list: WireMember[], teller: Member, reached: string): boolean {
        const listed = new Map(
            list
                .map(({ host, port }) => ({ host: decode(host).toString(), port }))
                .filter(({ host }) => /^[\w.:-]+$/.test(host))
                .map(({ host, port }) => [`${host} ${port}`, teller.at(host, port)]),
        );
        if (!listed.has(teller.address ?? '') && !listed.delete(reached)) return false;
        this.order = this.order.filter(
            (member) => listed.delete(member.address ?? '') || !member.learned,
        );
        const drawn = [...listed.values()][randomInt(list.length) - this.count];
        listed.forEach((member) =>
            member === drawn ? this.order.unshift(member) : this.insert(member, 1),
        );
        return !!drawn;
    }

    private insert(member: Member, from: number): void {
        this.order.splice(randomInt(from, this.count + 1), 0, member);
    }
}
