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
 * The session begins to take or release a lock, or has learned the outcome.
 * In between, and so also after an error, it may hold a lock without knowing
 * it.  Its lease is then renewed only while this member follows the cluster.
 */
extern void member_session_in_doubt(bool in_doubt);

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
