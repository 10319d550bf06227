// A timeout that grows on a slow link or with a busy server, and shrinks again.

import assert from 'node:assert';
import { divide } from './sequences';

/** Stays between a minimum and a maximum. Each expiry adds `growth` percent. */
export class Timeout {
    duration: number;

    constructor(
        private readonly minimum: number,
        private readonly maximum: number,
        private readonly growth: number,
    ) {
        assert(minimum <= maximum);
        this.duration = minimum;
    }

    /** Allows twice the time that this attempt has needed. A longer timeout decays slowly. */
    noteSuccess(elapsed: number): void {
        this.set(Math.max(divide(this.duration * 9, 10), elapsed * 2));
    }

    /** Allows the next attempt more time than this one had. */
    noteExpiry(allowed: number): void {
        this.set(Math.max(this.duration, allowed + divide(allowed * this.growth, 100)));
    }

    private set(duration: number): void {
        this.duration = Math.min(Math.max(duration, this.minimum), this.maximum);
    }
}
