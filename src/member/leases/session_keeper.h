/*-------------------------------------------------------------------------
 *
 * session_keeper.h
 *	  The table of session leases, and the worker's functions that renew them.
 *
 * The table is in shared memory.  A session claims an entry, and gives it up
 * by changing its state to ENDING.  The worker frees the entry when the lease
 * is gone.  The table therefore has more entries than there can be sessions.
 *
 *	 FREE -> CLAIMED -> HELD -> LOST -> CLAIMED
 *	 CLAIMED, HELD or LOST -> ENDING -> FREE
 *
 * The worker moves an entry from HELD to LOST and from ENDING to FREE.  The
 * session does all other moves, and also moves HELD to LOST itself if the
 * leader tells it that the lease is gone.
 *
 * A proxy has the same table, and src/proxy/keeper.c is its worker.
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
#include "member/leases/session_lease.h"

/* The highest bit in the id of each session's lease, so its keys stand out */
#define SESSION_LEASE_BIT		(INT64CONST(1) << 52)
#define SESSION_LEASE_DIGITS	14	/* hexadecimal */

/* Deleted keys of a session that it has yet to look at */
#define SESSION_DELETIONS		16

/* In the place of a token that the revocation of a lease does not know */
#define DELETED_WITH_LEASE		(-1)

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
 * ttl and procno change.  All else needs the mutex, except the gauges.  Times
 * are in ms of the monotonic clock, which is the same for all processes.
 */
typedef struct SessionLease
{
	slock_t		mutex;
	SessionLeaseState state;
	int			procno;
	int			pid;
	Oid			login;
	int64		id;
	int64		ttl;			/* s, as granted */
	/* the lease does not expire before this time; 0 if it is gone */
	Gauge		known_until;
	int64		next_try;		/* when the worker next renews or revokes it */
	Gauge		seen_alive;		/* see client_watch_lease() */
	SessionDoubt doubt;
	int64		doubt_since;
	bool		kept;			/* a proxy renews it, and not this member */

	/*
	 * The tokens of keys that were named after the lease.  The worker fills a
	 * place that is 0, and the session empties it (session_locks.c).
	 */
	Gauge		deleted[SESSION_DELETIONS];
	Gauge		deletions_missed;
	Gauge		released;		/* a token that the session deletes itself */
	Gauge		nlocks;			/* that it holds */
} SessionLease;

typedef struct SessionLeases
{
	slock_t		mutex;
	bool		changed;		/* an entry has become HELD or ENDING */
	int			keeper;			/* process number of a proxy's worker; or -1 */
	int			size;
	Gauge	   *ids;			/* for each entry, to find it quickly; or 0 */
	Gauge	   *stakes;			/* by process number; see stakes.h */
	SessionLease entries[FLEXIBLE_ARRAY_MEMBER];
} SessionLeases;

extern Size session_leases_shmem_size(void);
extern void session_leases_shmem_init(void);

extern void sessions_run(void); /* the raft worker, in a turn */

/* The caller holds the mutex */
extern bool session_lease_is_blind(const SessionLease *lease, int64 now,
								   int64 staleness);
extern bool session_lease_is_wanted(SessionLease *lease, int64 now,
									int64 staleness, bool reaches_leader);
extern void session_lease_renewed(SessionLease *lease, int64 id, int64 sent,
								  int64 ttl);

/* The entry that has this lease, or has had it a moment ago; or NULL */
extern SessionLease *session_lease_find(int64 id);

/*
 * For the raft worker: tell the session after whose lease a deleted key is
 * named.  token is the key's create revision, or 0.  key is NULL if any key may
 * be gone.
 */
extern void sessions_note_deletion(const char *key, uint32 key_len,
								   int64 token);

/* The same if any key of this lease may be gone */
extern void sessions_note_unknown_keys(int64 id);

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
	if (sent + ttl * 1000 < (int64) gauge_get(&lease->known_until))
		return;
	gauge_set(&lease->known_until, sent + ttl * 1000);
	lease->next_try = sent + ttl * 1000 / 3;
}

#endif							/* PGQ_MEMBER_SESSION_KEEPER_H */
