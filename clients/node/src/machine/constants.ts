// The constants of the state machine. Times and durations are whole milliseconds, and divisions
// round down.

export const NEVER = 2 ** 52;
export const LONG_AGO = -(2 ** 52);

// A lease, in renewal intervals after its last successful renewal was sent
export const INTERVALS_PER_TTL = 5;
export const INTERVALS_TO_DEADLINE = 4;

// Items of one request
export const QUOTA_HOLDING = 2000;
export const QUOTA_LEAVING = 200;
export const QUOTA_WAITING = 2000;
export const QUOTA_NEW = 200;
/** If there are more, they are sent only when a refresh is due */
export const MAX_SUBSCRIBED_IN_EVERY_POLL = 100;
export const MAX_SUBSCRIBED_PER_POLL = 10_000;
export const MAX_ITEMS_PER_LOAD = 100;

// Delays of requests
/** After a poll that was no refresh */
export const MAX_REFRESH_DELAY = 250;
/** After a response that did not serve */
export const MIN_RETRY_DELAY = 100;
/** After all members have refused */
export const REFUSAL_DELAY = 500;

// The search for another member, when a renewal is overdue
/** A step of the search is this fraction of the time to the deadline */
export const SEARCH_STEPS = 6;
export const MIN_SEARCH_STEP = 100;
export const MAX_SEARCH_STEP = 1000;
/** A login has at least so many round trips */
export const RENEWALS_PER_LOGIN = 4;
/** Before the deadline, unless the TTL is short or long */
export const SEARCH_DURATION = 4500;

// Timeouts of one attempt, after which it is late
/** Until a member has served the client for the first time */
export const FIRST_TIMEOUT = 750;
export const LOGIN_TIMEOUT = 5000;
export const POOL_TIMEOUT = 500;
export const RESPONSE_TIMEOUT = 2000;
export const WRITE_TIMEOUT = 5000;
export const MAX_TIMEOUT = 15_000;
export const MAX_CALL_TIMEOUT = 80_000;
export const MAX_LOAD_TIMEOUT = 320_000;
/** The timeout of a login is for one in a crowd; another is late so much sooner */
export const CROWD_FACTOR = 2;
/** For an attempt that is given up although no other is served */
export const TIMEOUTS_TO_EXPIRY = 2;
export const ITEMS_PER_MILLISECOND = 2;
export const BYTES_PER_MILLISECOND = 32;
/** Between steps while an attempt is under way */
export const TICK = 100;

// Connections
export const MIN_CALL_LIMIT = 2;
export const MAX_CALL_LIMIT = 16;
/** A call that has waited so long while others were served is in a backlog */
export const BACKLOG_DELAY = 10;
/** A backlog that ends sooner is not worth more connections */
export const BURST_DURATION = 200;
/** A request waits so long for a busy connection before another is worth it */
export const EXTRA_LOGIN_DELAY = 50;
export const IDLE_TIMEOUT = 10_000;
export const EXTRA_IDLE_TIMEOUT = 3000;
export const BACKOFF_PER_FAILURE = 100;
export const MAX_BACKOFF = 1000;

// Members
/** For which the others are preferred to one that has failed */
export const AVOID_DURATION = 30_000;
export const LEARN_INTERVAL = 30_000;
/** Between probes of a pool that has failed */
export const RETURN_DELAY = 2000;
