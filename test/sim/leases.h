/*-------------------------------------------------------------------------
 *
 * leases.h
 *	  Leases whose promises are checked, for the clients of other files.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/leases.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_LEASES_H
#define PGQ_SIM_LEASES_H

#include "sim.h"

typedef struct SimLease
{
	int64		id;				/* its place in the list, from 1 */
	int64		ttl;			/* s; the longest that was asked for */
	ClockTime	promised;		/* it must last until then */
	ClockTime	renew_at;
	bool		has_key;
	bool		revoked;		/* a client has asked for that */
	ClockTime	ended;			/* 0: its key has not been deleted */
} SimLease;

/* In a client: grant a lease with a key.  NULL if that has failed. */
extern SimLease *leases_grant(int64 ttl);

/* Returns the answer's TTL; 0 if the lease is gone, -1 without an answer */
extern int64 leases_renew(SimLease *lease);

/* Check that the leader expects it to last as promised */
extern void leases_ask_time_left(const SimLease *lease);

#endif							/* PGQ_SIM_LEASES_H */
