// The client's state machine, which decides what is sent when, and where. clients/MACHINE.md in
// pg_quorum's repository describes it.
//
// It does no I/O and reads no clock. The libraries for Python and Go have the same one, and pass
// the same traces.

export type { Action, Failure, Kind, Response, Send, Verdict } from './actions';
export { INTERVALS_PER_TTL, INTERVALS_TO_DEADLINE, NEVER } from './constants';
export { Machine } from './machine';
export type { Origin } from './members';
export type { ItemClass } from './schedule';
