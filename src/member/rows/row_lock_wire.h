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
#include "member/rows/row_mode.h"

#define ROW_LOCK_WORDS(n)	((uint32) ((n) * sizeof(int64)))

/*
 * The words of a claim.  QUESTION_UNLOCK_ROWS has them without keys, and ends
 * the session's claims whose number is at least the one given.
 */
enum
{
	CLAIM_SESSION,
	CLAIM_NUMBER,
	CLAIM_APPLICATION,			/* a hash of its name; see
								 * HOLD_HAS_APPLICATION */
	CLAIM_TTL_MS,				/* unless it lasts */
	CLAIM_WAIT_MS,				/* for the answer */
	CLAIM_KEYS					/* their hashes follow, and their modes */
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
#define HOLD_HAS_MODES		0x08	/* always set, for OLDEST_PEER_RELEASE */
#define HOLD_HAS_APPLICATION 0x10	/* not set by OLDEST_PEER_RELEASE */

/*
 * The RowMode of each key follows the hashes, in two bits.  These words are
 * XORed with CLAIM_SESSION.
 */
#define MODE_BITS			2
#define MODES_PER_WORD		32

static inline int
mode_words(int nkeys)
{
	return (nkeys + MODES_PER_WORD - 1) / MODES_PER_WORD;
}

/* The number of keys whose hashes and modes have so many words */
static inline int
keys_in_words(int nwords)
{
	return nwords - (nwords + MODES_PER_WORD) / (MODES_PER_WORD + 1);
}

static inline RowMode
get_mode(const char *modes, int64 session, int i)
{
	uint64		word = lease_get_word(modes, i / MODES_PER_WORD) ^ session;

	word >>= i % MODES_PER_WORD * MODE_BITS;
	return (RowMode) (word % (1 << MODE_BITS));
}

/* Each word must have begun as CLAIM_SESSION */
static inline void
put_mode(char *modes, int i, RowMode mode)
{
	uint64		word = lease_get_word(modes, i / MODES_PER_WORD);

	word ^= (uint64) mode << (i % MODES_PER_WORD * MODE_BITS);
	lease_put_word(modes, i / MODES_PER_WORD, (int64) word);
}

/* The answer to QUESTION_HOLD_ROWS */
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
	HOLD_NO_ROOM = 4,
	HOLD_NO_SHARE = 5			/* only with HOLD_HAS_APPLICATION */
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

#endif							/* PGQ_MEMBER_ROW_LOCK_WIRE_H */
