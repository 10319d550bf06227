/*-------------------------------------------------------------------------
 *
 * renewals.h
 *	  Renewals that the leader's gateway answers itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/renewals.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_RENEWALS_H
#define PGQ_MEMBER_RENEWALS_H

#include "utils/relcache.h"

/*
 * For etcd's clients: renew a lease without waiting.  Returns its TTL in s, or
 * 0 if the leader must be asked.
 */
extern int64 member_lease_renew_at_once(Relation store, int64 id);

/* For the raft worker, at the beginning and at the end of each turn */
extern void renewals_take(void);
extern void renewals_allow(void);

extern Size renewals_shmem_size(void);
extern void renewals_shmem_init(void);

#endif							/* PGQ_MEMBER_RENEWALS_H */
