// Ends a call soon after its timeout, whatever the servers do. "Timeouts" in clients/README.md has
// the rule. Durations are milliseconds.

import { timerAt } from './waiting';

/** After the timeout */
const LAST_ATTEMPT_TIME = 1000;
/** For a login and an election, however short the timeout is */
const MIN_CALL_TIME = 5000;

export class TimeLimit {
    private timer?: NodeJS.Timeout;

    /** Counts from now, in place of an earlier limit. The timeout can be infinite. */
    set(timeout: number, onEnd: () => void): void {
        this.clear();
        if (timeout === Infinity) return;
        const duration = Math.max(timeout, MIN_CALL_TIME - LAST_ATTEMPT_TIME);
        this.awaitLastAttempt(performance.now() + duration, onEnd);
    }

    clear(): void {
        clearTimeout(this.timer);
    }

    /** The last attempt has a timer of its own: after a standstill, a response may be waiting. */
    private awaitLastAttempt(beginsAt: number, onEnd: () => void): void {
        if (performance.now() < beginsAt) {
            this.timer = timerAt(beginsAt, () => this.awaitLastAttempt(beginsAt, onEnd));
        } else {
            this.timer = setTimeout(onEnd, LAST_ATTEMPT_TIME);
        }
    }
}
