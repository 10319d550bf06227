/*-------------------------------------------------------------------------
 *
 * row_lock_keeper.h
 *	  The raft worker keeps the row locks of this instance's sessions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_keeper.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_KEEPER_H
#define PGQ_MEMBER_ROW_LOCK_KEEPER_H

#include "storage/spin.h"

#include "util/clock.h"

/* In shared memory, for each backend: the lasting claims that it holds */
typedef struct HeldRows
{
	slock_t		mutex;

	/* the session sets these */
	int64		session;
	int64		serial;			/* of its last grant or release */
	int64		last;			/* the last claim; 0: it holds none */

	/* both set these, when a leader has confirmed the claims */
	uint64		term;
	ClockTime	known_until;	/* that leader keeps them at least so long */
	bool		awaited;		/* see RENEW_AWAITED */

	/* the term in which the worker has last looked for claims to reclaim */
	uint64		reclaimed_in;
} HeldRows;

extern Size held_rows_shmem_size(void);
extern void held_rows_shmem_init(void);

/* For the raft worker: a session asks this QUESTION_HOLD_ROWS */
extern void row_lock_keeper_note(const char *question, uint32 len);

/* Does any session of this instance hold a lasting claim? */
extern bool row_lock_keeper_has_claims(void);

/* Reclaim and renew what is due.  In a turn, before the questions. */
extern void row_lock_keeper_run(void);

#endif							/* PGQ_MEMBER_ROW_LOCK_KEEPER_H */
