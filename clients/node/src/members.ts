// The source behind each number by which the state machine knows a member. A given member comes
// from the application. A learned one comes from the list of members in a response, and gets the
// login and TLS settings of the member that has reported it.

import type { Pool } from 'pg';
import { endpointOf } from './addresses';
import { urlsOf, urlsOfEnvironment, withTlsFiles } from './conninfo';
import { isEnding } from './driver';
import { sourcesOfPool } from './pool';
import { decode, type WireMember } from './protocol';
import { MemberSource, type Source } from './source';

/** A host name or IP address that can stand in the query of a URL as it is */
const PLAIN_HOST = /^[\w.:-]+$/;

/** What the application gives a client: a member, a list of members, or a Pool */
export type Database = string | readonly string[] | Pool;

/** An empty text stands for the environment variables. Throws what urlsOf() does. */
function sourcesOfMembers(given: string | readonly string[]): MemberSource[] {
    const texts = [given].flat();
    if (texts.length === 0 || texts.some((text) => typeof text !== 'string')) {
        throw new TypeError('expected a member, a list of members, or a Pool');
    }
    const urls = texts.flatMap((text) => (text ? urlsOf(text) : urlsOfEnvironment()));
    return urls
        .map(withTlsFiles)
        .map((connectionString) => new MemberSource({ connectionString }, 'given'));
}

export class Members {
    /**
     * By number. The addresses of a host name share their source. A learned one stays after it has
     * left the list, as it may still be in use.
     */
    readonly sources: Source[];
    /** By number: each member's share of what the last lookup of its host name has found */
    readonly ips = new Map<number, string>();
    private readonly pool?: Pool;
    /** The numbers of the learned members in the last list that the client could use */
    learned: number[] = [];

    /** Throws a TypeError or RangeError for a member that cannot be parsed. */
    constructor(database: Database) {
        // The Pool can come from another copy of the driver, so instanceof would not do.
        if (typeof database !== 'string' && 'idleCount' in database) {
            this.pool = database;
            this.sources = sourcesOfPool(database);
        } else {
            this.sources = sourcesOfMembers(database);
        }
    }

    /** Whether the application has ended the pool that it has given */
    get isPoolEnded(): boolean {
        return this.pool !== undefined && isEnding(this.pool);
    }

    /**
     * Gives each member of a source one of the addresses that a lookup has found, and makes members
     * of the rest. A member keeps its address if that is still there. Returns the new numbers.
     */
    distribute(source: Source, found: readonly string[]): number[] {
        const free = new Set(found);
        const displaced: number[] = [];
        for (const [number, each] of this.sources.entries()) {
            if (each !== source) continue;
            const keepsIp = free.delete(this.ips.get(number) ?? '');
            if (!keepsIp) displaced.push(number);
        }

        const rest = [...free];
        for (const number of displaced) this.ips.set(number, rest.shift() ?? found[0]);
        return rest.map((ip) => {
            const number = this.sources.push(source) - 1;
            this.ips.set(number, ip);
            return number;
        });
    }

    /**
     * Takes over the list of members that the reporter has sent. `peerAddress` is the IP address and
     * port at which the client has reached the reporter.
     */
    learn(list: WireMember[], reporter: MemberSource, peerAddress: string): void {
        const reported = new Map<string, MemberSource>();
        for (const { host: encodedHost, port } of list) {
            const host = decode(encodedHost).toString();
            if (PLAIN_HOST.test(host)) {
                reported.set(`${host} ${port}`, reporter.withAddress(host, port));
            }
        }

        // The addresses hold only for a client that has reached one of them. Behind a tunnel or a
        // Unix socket, they could lead to other servers, or carry the password without TLS.
        if (!reported.has(reporter.address ?? '')) {
            if (!reported.has(peerAddress)) return;
            reported.delete(peerAddress);
        }

        // The members behind a given name are known already.
        for (const [number, ip] of this.ips) {
            const { config } = this.sources[number] as MemberSource;
            reported.delete(`${ip} ${endpointOf(config)?.port}`);
        }

        const addresses = this.sources.map((each) => each instanceof MemberSource && each.address);
        this.learned = [];
        for (const [address, source] of reported) {
            let number = addresses.indexOf(address);
            if (number < 0) number = this.sources.push(source) - 1;
            if (this.sources[number].origin === 'learned') this.learned.push(number);
        }
    }
}
