/*-------------------------------------------------------------------------
 *
 * session_keeper.h
 *	  The table of session leases, and the worker's functions that renew them.
 *
 * Private to src/member/.  The table is in shared memory.  A session claims an
 * entry, and gives it up by changing its state to ENDING.  The worker frees
 * the entry when the lease is gone.  The table therefore has more entries than
 * there can be sessions.
 *
 *	 FREE -> CLAIMED -> HELD -> LOST -> CLAIMED
 *	 CLAIMED, HELD or LOST -> ENDING -> FREE
 *
 * The worker moves an entry from HELD to LOST and from ENDING to FREE.  The
 * session does all other moves, and also moves HELD to LOST itself if the
 * leader tells it that the lease is gone.  Each move is a compare-and-swap.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_keeper.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_KEEPER_H
#define PGQ_MEMBER_SESSION_KEEPER_H

#include "port/atomics.h"

typedef enum SessionLeaseState
{
	SESSION_LEASE_FREE,
	/* being granted, or the outcome of the grant is unknown */
	SESSION_LEASE_CLAIMED,
	SESSION_LEASE_HELD,			/* the worker renews it */
	/* the leader has answered that the lease does not exist */
	SESSION_LEASE_LOST,
	SESSION_LEASE_ENDING		/* given up; the worker has it revoked */
} SessionLeaseState;

/*
 * The session sets id, ttl and procno in state CLAIMED.  Times are in ms of
 * the monotonic clock, which is the same for all processes.
 */
typedef struct SessionLease
{
	pg_atomic_uint32 state;
	int			procno;
	int64		id;
	int64		ttl;			/* s, as granted */
	/* the lease does not expire before this time */
	pg_atomic_uint64 known_until;
	pg_atomic_uint64 next_try;	/* when the worker next renews or revokes it */
} SessionLease;

typedef struct SessionLeases
{
	pg_atomic_uint32 changed;	/* an entry has become HELD or ENDING */
	int			size;
	SessionLease entries[FLEXIBLE_ARRAY_MEMBER];
} SessionLeases;

extern Size session_leases_shmem_size(void);
extern void session_leases_shmem_init(void);

extern void sessions_run(void); /* the raft worker, in a turn */

static inline bool
session_lease_move(SessionLease *lease, SessionLeaseState from,
				   SessionLeaseState to)
{
	uint32		expected = from;

	return pg_atomic_compare_exchange_u32(&lease->state, &expected, to);
}

#endif							/* PGQ_MEMBER_SESSION_KEEPER_H */
