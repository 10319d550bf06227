/*-------------------------------------------------------------------------
 *
 * lease_ask.h
 *	  Functions for backends that ask the leader about leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lease_ask.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LEASE_ASK_H
#define PGQ_MEMBER_LEASE_ASK_H

/*
 * All of these raise the same errors as member_ask_leader().
 *
 * The leader answers after a read round that began after the question arrived.
 * A leader that has been replaced therefore cannot answer.
 */

/*
 * Renew a lease for its full TTL.  Returns the granted TTL in s, or 0 if the
 * lease does not exist.
 */
extern int64 member_lease_keepalive(int64 id);

/*
 * Renew n leases, with one question for several thousand; ttls[i] is for
 * ids[i].  Returns whether that has served as a read barrier too.
 *
 * Both wait for a raft worker that hangs.  Their callers could not tell their
 * clients what the leases hold, so the courier must not keep these alive.
 */
extern bool member_lease_keepalive_many(const int64 *ids, int n, int64 *ttls);

/* The same for a client that wants only the TTLs.  The courier may answer. */
extern bool member_lease_renew_only(const int64 *ids, int n, int64 *ttls);

typedef struct MemberLeaseTime
{
	int64		remaining_ms;	/* -1 if the lease does not exist */
	int64		granted;		/* TTL in s */
} MemberLeaseTime;

/* Get the remaining time of a lease; returns false if it does not exist */
extern bool member_lease_ttl(int64 id, int64 *remaining_ms, int64 *granted_s);
extern void member_lease_ttl_many(const int64 *ids, int n,
								  MemberLeaseTime *times);

/*
 * The minimum TTL of a lease in s.  A lease that is granted for less gets this
 * TTL.  As in etcd it is one and a half election timeouts, rounded up.
 */
extern int64 member_min_lease_ttl(void);

/* A random positive id for a new lease, which a double can hold */
extern int64 member_new_lease_id(void);

#endif							/* PGQ_MEMBER_LEASE_ASK_H */
