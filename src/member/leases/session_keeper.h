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
 * leader tells it that the lease is gone.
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

#include "storage/spin.h"

#include "lockfree/gauge.h"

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
 * In state CLAIMED the other fields belong to the session, and only then do id,
 * ttl and procno change.  All else needs the mutex, except the gauge.  Times
 * are in ms of the monotonic clock, which is the same for all processes.
 */
typedef struct SessionLease
{
	slock_t		mutex;
	SessionLeaseState state;
	int			procno;
	int64		id;
	int64		ttl;			/* s, as granted */
	/* the lease does not expire before this time */
	int64		known_until;
	int64		next_try;		/* when the worker next renews or revokes it */
	Gauge		seen_alive;		/* see client_watch_lease() */
	bool		in_doubt;		/* see member_session_in_doubt() */
} SessionLease;

typedef struct SessionLeases
{
	slock_t		mutex;
	bool		changed;		/* an entry has become HELD or ENDING */
	int			size;
	SessionLease entries[FLEXIBLE_ARRAY_MEMBER];
} SessionLeases;

extern Size session_leases_shmem_size(void);
extern void session_leases_shmem_init(void);

extern void sessions_run(void); /* the raft worker, in a turn */
extern bool session_lease_is_wanted(SessionLease *lease, int64 now,
									int64 staleness);
extern void session_lease_renewed(SessionLease *lease, int64 id, int64 sent,
								  int64 ttl);

static inline bool
session_lease_move(SessionLease *lease, SessionLeaseState from,
				   SessionLeaseState to)
{
	bool		moves;

	SpinLockAcquire(&lease->mutex);
	moves = lease->state == from;
	if (moves)
		lease->state = to;
	SpinLockRelease(&lease->mutex);
	return moves;
}

/* The leader has confirmed a TTL.  The caller holds the mutex */
static inline void
session_lease_confirm(SessionLease *lease, int64 sent, int64 ttl)
{
	/* a former leader may answer after its successor */
	if (sent + ttl * 1000 < lease->known_until)
		return;
	lease->known_until = sent + ttl * 1000;
	lease->next_try = sent + ttl * 1000 / 3;
}

#endif							/* PGQ_MEMBER_SESSION_KEEPER_H */
