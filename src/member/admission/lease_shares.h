/*-------------------------------------------------------------------------
 *
 * lease_shares.h
 *	  Keeps the leaked leases of one application from taking all the room.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/lease_shares.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LEASE_SHARES_H
#define PGQ_MEMBER_LEASE_SHARES_H

#include "member/shmem/usage.h"
#include "room/margin.h"

typedef struct LeaseShares LeaseShares;

extern LeaseShares *lease_shares_create(void);

/* Must grants be judged from now on?  If not, all that are known are forgotten */
extern bool lease_shares_look(LeaseShares *shares, Margin margin);

/* 0 if the application may have another lease; else how many such it has */
extern int64 lease_shares_in_way(LeaseShares *shares, Application application,
								 int64 ttl, Margin margin);

/* A grant that was judged has been applied */
extern void lease_shares_note(LeaseShares *shares, Application application,
							  int64 ttl, int64 id);

#endif							/* PGQ_MEMBER_LEASE_SHARES_H */
