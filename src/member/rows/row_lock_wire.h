/*-------------------------------------------------------------------------
 *
 * row_lock_wire.h
 *	  Encoding of questions and answers about row locks.
 *
 * All are arrays of int64 in network byte order, as in lease_wire.h.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_wire.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_WIRE_H
#define PGQ_MEMBER_ROW_LOCK_WIRE_H

#include "member/leases/lease_wire.h"

#define ROW_LOCK_WORDS(n)	((uint32) ((n) * sizeof(int64)))

/*
 * QUESTION_LOCK_ROWS makes a claim that does not last.  The answer is empty
 * unless it is granted.  QUESTION_UNLOCK_ROWS ends the session's claims whose
 * number is at least the one given.  Release 1.2 knows only these two.
 */
enum
{
	CLAIM_SESSION,
	CLAIM_NUMBER,
	CLAIM_SHARED,
	CLAIM_TTL_MS,				/* unless it lasts */
	CLAIM_WAIT_MS,				/* for the answer */
	CLAIM_KEYS					/* their hashes follow, in ascending order */
};

/*
 * QUESTION_HOLD_ROWS has these words, and then those of a claim.  Without keys,
 * it only asks whether the session still holds its lasting claims.
 */
enum
{
	HOLD_SERIAL,				/* grows with each claim and release */
	HOLD_PREVIOUS,				/* the last lasting claim that is held, or 0 */
	HOLD_FLAGS,
	HOLD_TTL_MS,				/* of all lasting claims of the session */
	HOLD_CLAIM
};

#define HOLD_LASTING		0x01
#define HOLD_IS_LATE		0x02	/* it has waited for deadlock_timeout */
#define HOLD_HAS_LEASE		0x04	/* so others may wait for it in a queue */

/* The answer to it */
enum
{
	HELD_OUTCOME,
	HELD_TERM,
	HELD_WORDS
};

typedef enum HoldOutcome
{
	HOLD_BLOCKED = 0,
	HOLD_GRANTED = 1,
	HOLD_LOST = 2,				/* the earlier claims have ended */
	HOLD_DEADLOCK = 3,
	HOLD_NO_ROOM = 4
} HoldOutcome;

/*
 * QUESTION_RENEW_ROWS has these words for each session, and the answer one
 * RenewOutcome.  It also says that the member has nothing more to reclaim.
 */
enum
{
	RENEW_SESSION,
	RENEW_SERIAL,
	RENEW_LAST,					/* as HOLD_PREVIOUS */
	RENEW_WORDS
};

typedef enum RenewOutcome
{
	RENEW_LOST = 0,
	RENEW_HELD = 1,
	RENEW_AWAITED = 2			/* held, and a session with a lease waits */
} RenewOutcome;

/*
 * QUESTION_RECLAIM_ROWS has these words for each claim, each time followed by
 * the QUESTION_HOLD_ROWS that has made it.  The answer is empty.
 */
enum
{
	RECLAIM_TERM,				/* whose leader has last confirmed it */
	RECLAIM_BYTES,
	RECLAIM_HOLD
};

static inline int
compare_hashes(const void *left, const void *right)
{
	int64		a = *(const int64 *) left;
	int64		b = *(const int64 *) right;

	return (a > b) - (a < b);
}

#endif							/* PGQ_MEMBER_ROW_LOCK_WIRE_H */
