/*-------------------------------------------------------------------------
 *
 * throttle.h
 *	  Making the raft worker write no faster than its volume allows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/throttle.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_THROTTLE_H
#define PGQ_MEMBER_THROTTLE_H

extern struct Throttle *throttle_create(void);

/* At the start of a turn, before messages and requests are taken */
extern void throttle_turn(void);

/*
 * Has the WAL room for new entries, or chunks of a snapshot?  If not, another
 * turn follows soon.
 */
extern bool throttle_may_take(void);

/* So many bytes of them were taken, and will be written in this turn */
extern void throttle_took(uint64 bytes);

/* The same question for the apply and the upkeep, which go on for longer */
extern bool throttle_may_write(void);

/* Has nothing been taken for so long that another member should lead? */
extern bool throttle_lasts(void);

/* Bytes that may be written before their effect on the volume is measured */
extern uint64 throttle_window(void);

#endif							/* PGQ_MEMBER_THROTTLE_H */
