// The servers that a client knows, and which of them gets the next connection. A given member comes
// from the application. A learned one comes from the list of members in a response, and gets the
// login and TLS settings of the member that has reported it.

import { randomInt } from 'node:crypto';
import { Client, type ClientConfig } from 'pg';
import { urlsOf } from './conninfo';
import { decode, type WireMember } from './protocol';

/** For so many milliseconds after a member's failure, others come first. */
const AVOID_INTERVAL = 30_000;
/** A host name or IP address that can stand in the query of a URL as it is */
const PLAIN_HOST = /^[\w.:-]+$/;

/** A server that the client can connect to. A given one can also be a proxy or a pooler. */
export class Member {
    /** The time of its last failure, unless it has served since */
    failedAt = -Infinity;
    /** Whether that failure was a refusal, and no member has served since */
    hasRefused = false;

    constructor(
        readonly config: ClientConfig,
        readonly learned = false,
    ) {}

    /** The host and the port with a space between, or undefined if the driver rejects the URL */
    get address(): string | undefined {
        try {
            // Only the driver knows all forms of a URL, and the defaults. This does not connect.
            const { host, port } = new Client(this.config);
            return `${host} ${port}`;
        } catch {
            return undefined;
        }
    }

    /** Returns a learned member at this address, with the same login and checks of TLS. */
    withAddress(host: string, port: number): Member {
        // For the driver, a URL overrides the other fields, and its query overrides its host.
        let connectionString = this.config.connectionString?.replace(/#.*/s, '');
        if (connectionString) {
            const separator = connectionString.includes('?') ? '&' : '?';
            connectionString += `${separator}host=${host}&port=${port}`;
        }
        return new Member({ connectionString, host, port }, true);
    }
}

/** The members of one client, in the order in which it tries them */
export class Members {
    private order: Member[] = [];
    /** The members that have failed since the last response, and whether for being elsewhere */
    private readonly inOtherCluster = new Map<Member, boolean>();

    /** An empty text stands for the driver's environment variables. Throws what urlsOf() does. */
    constructor(given: readonly string[]) {
        for (const text of given) {
            const urls = text ? urlsOf(text) : [undefined];
            for (const connectionString of urls) this.order.push(new Member({ connectionString }));
        }
    }

    get count(): number {
        return this.order.length;
    }

    /** The member for the next connection: the first one without a recent failure, if any */
    get next(): Member {
        const avoidedSince = performance.now() - AVOID_INTERVAL;
        return this.order.find((member) => member.failedAt < avoidedSince) ?? this.order[0];
    }

    /** For a learned member any failure counts, because it may be out of reach for good. */
    get allHaveRefused(): boolean {
        return this.order.every((member) => {
            const hasFailed = member.failedAt > -Infinity;
            return member.hasRefused || (member.learned && hasFailed);
        });
    }

    /** Gives the client its own order, so that the clients of a dead member spread evenly. */
    randomize(): void {
        const members = this.order;
        this.order = [];
        for (const member of members) this.insertAtRandom(member, 0);
    }

    /** Notes that a member has answered. That ends the count of refusals and other clusters. */
    served(member: Member): void {
        member.failedAt = -Infinity;
        for (const other of this.order) other.hasRefused = false;
        this.inOtherCluster.clear();
    }

    /** Notes a failure, so that the member is avoided for a while. */
    failed(member: Member, isRefusal: boolean): void {
        member.failedAt = performance.now();
        member.hasRefused = isRefusal;
        this.moveToEnd(member);
    }

    /**
     * Notes whether a member has failed for being in another cluster. Returns whether the cluster
     * was replaced: all given members are in another one, and all learned ones have failed.
     */
    recordCluster(failed: Member, inOtherCluster: boolean): boolean {
        this.inOtherCluster.set(failed, inOtherCluster);
        for (const member of this.order) {
            if (!this.inOtherCluster.has(member)) return false;
            if (!member.learned && !this.inOtherCluster.get(member)) return false;
        }
        this.inOtherCluster.clear();
        return true;
    }

    /** Puts all others before this member. It does nothing for one that is no longer known. */
    moveToEnd(member: Member): void {
        const index = this.order.indexOf(member);
        if (index < 0) return;
        this.order.splice(index, 1);
        this.order.push(member);
    }

    /**
     * Takes over the list of members that the reporter has sent. Given members always stay; learned
     * ones stay if they are in the list. `peerAddress` is the IP address and port at which the
     * client has reached the reporter. Returns whether the client is to move to a new member.
     */
    learn(list: WireMember[], reporter: Member, peerAddress: string): boolean {
        // By address. What the client knows already is deleted below.
        const reported = new Map<string, Member>();
        for (const { host: encodedHost, port } of list) {
            const host = decode(encodedHost).toString();
            if (PLAIN_HOST.test(host)) {
                reported.set(`${host} ${port}`, reporter.withAddress(host, port));
            }
        }

        // The addresses hold only for a client that has reached one of them. Behind a tunnel or a
        // Unix socket, they could lead to other servers, or carry the password without TLS.
        if (!reported.has(reporter.address ?? '')) {
            if (!reported.has(peerAddress)) return false;
            reported.delete(peerAddress);
        }

        const kept: Member[] = [];
        for (const member of this.order) {
            const address = member.address ?? '';
            if (reported.has(address) || !member.learned) kept.push(member);
            reported.delete(address);
        }
        this.order = kept;

        // The client draws one of all reported members, and moves if that is a new one. So each
        // new member gets its share of the clients.
        const added = [...reported.values()];
        const indexInAdded = randomInt(list.length) - kept.length;
        const drawn: Member | undefined = added[indexInAdded];
        for (const member of added) {
            if (member === drawn) {
                this.order.unshift(member);
            } else {
                this.insertAtRandom(member, 1);
            }
        }
        return drawn !== undefined;
    }

    private insertAtRandom(member: Member, minIndex: number): void {
        const index = randomInt(minIndex, this.order.length + 1);
        this.order.splice(index, 0, member);
    }
}
