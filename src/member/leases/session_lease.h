/*-------------------------------------------------------------------------
 *
 * session_lease.h
 *	  The lease of a session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_lease.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_LEASE_H
#define PGQ_MEMBER_SESSION_LEASE_H

/*
 * A session can have one lease of its own.  The member renews it while the
 * session lives, and revokes it when the session ends in any way, or at
 * DISCARD ALL.  If the whole instance stops, the lease expires.  A proxy looks
 * after the lease of its session itself (session_report.h).
 */

/* The TTL of a session's lease unless the session chooses one, in s */
#define SESSION_LEASE_TTL		10

/*
 * Get the id of the session's lease.  If the session has no lease, or its
 * lease was lost, a new one is granted with this TTL in s (raised to the
 * minimum TTL).  Raises the same errors as member_execute(), and FATAL if the
 * session has lost locks with the old lease.
 */
extern int64 member_session_lease(int64 ttl_seconds);

/*
 * May the session hold a lock without knowing it?  That lock must pass on, so
 * the lease is then renewed only on a condition.
 */
typedef enum SessionDoubt
{
	DOUBT_NONE,
	DOUBT_IN_CALL,				/* it takes or releases a lock; renewed while
								 * this member follows the cluster */
	DOUBT_LEAVING				/* the raft worker deletes its key; renewed
								 * while that reaches the leader */
} SessionDoubt;

extern void member_set_session_doubt(SessionDoubt doubt);

/*
 * For a session that waits in a queue: ERROR 57P03 if this member is too far
 * behind to tell it of its turn.  It then loses its place, but not its lease.
 * Call it at intervals of a third of the lease's TTL, which is in s.
 */
extern void member_refuse_blind_wait(void);
extern int64 member_session_lease_ttl(void);

/* The id of the session's lease; 0 if there is none, or it may have expired */
extern int64 member_session_lease_id(void);

/*
 * Has the session lost its lease?  It may have expired while the instance was
 * cut off, or somebody revoked it.  Locks that it protected are no longer
 * held.  True until member_session_lease() grants a new lease.
 */
extern bool member_session_lease_lost(void);

/*
 * Give the session's lease up; it is revoked soon.  Returns whether there was
 * one.
 */
extern bool member_end_session_lease(void);

/*
 * Make the loss of this lease final, if it is still the session's.  Call this
 * before the client is told of a loss.  Leases do not expire while there is no
 * leader, so the member might renew it later, with locks that nobody releases.
 * A session that holds locks ends at its next interrupt.
 */
extern void member_lose_session_lease(int64 id);

/*
 * Make a lease that exists the session's, in the place of one that is gone.  It
 * was granted or renewed after the time "sent", in ms.  Raises no error if
 * member_reserve_session_lease() has been called since the last end.
 */
extern void member_adopt_session_lease(int64 id, int64 ttl, int64 sent);
extern void member_reserve_session_lease(void);

#endif							/* PGQ_MEMBER_SESSION_LEASE_H */
