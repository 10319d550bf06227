// What the state machine knows of a connection.

import type { Kind } from './actions';
import type { Call } from './calls';
import type { Member } from './members';
import type { Timeout } from './timeout';

/** It logs in, and is then idle or busy with one request. A login or a request is an attempt. */
export class Connection {
    /** The one that the attempt's outcome adapts */
    timeout?: Timeout;
    /** When the attempt or the idle time began */
    since = 0;
    /** The time after which the attempt is late */
    patience = 0;
    lateAt = 0;
    expiresAt = 0;
    isOpen = false;
    /** A search has begun the attempt. */
    isSearching = false;
    hasServed = false;
    /** Its last renewal did not serve. */
    isSpent = false;
    /** The next step closes it. */
    isUnwanted = false;

    // About the request in flight

    kind?: Kind;
    call?: Call;
    /** The held items that it renews */
    held: number[] = [];
    isRefresh = false;

    /** @param isForRenewal whether the login was begun for one */
    constructor(
        readonly number: number,
        readonly member: Member,
        readonly isForRenewal: boolean,
    ) {}

    /** Returns whether it has a renewal in flight, or logs in for one. */
    isRenewing(): boolean {
        return this.isOpen ? this.kind === 'renewal' : this.isForRenewal;
    }

    /** Returns whether it has a request in flight that does not only test its member. */
    isWorking(): boolean {
        return this.kind !== undefined && this.kind !== 'probe' && !this.isSearching;
    }

    /** Returns whether it can take a request. */
    isIdle(): boolean {
        return this.isOpen && !this.kind && !this.isUnwanted;
    }
}
