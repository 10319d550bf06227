/*-------------------------------------------------------------------------
 *
 * lease_read.h
 *	  Leases, for readers; in the raft worker only outside a batch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/lease_read.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_LEASE_READ_H
#define PGQ_STORE_LEASE_READ_H

#include "store/store.h"

typedef struct StoreLease
{
	int64		id;
	int64		ttl;			/* as granted, in seconds */
	int64		remaining;		/* at the last checkpoint; 0: all of ttl */
	uint64		index;			/* of the entry that changed it last */
} StoreLease;

/* Return false to stop.  The memory is valid only during the call. */
typedef bool (*StoreLeaseVisit) (const StoreLease *lease, void *arg);
typedef bool (*StoreKeyVisit) (const char *key, uint32 key_len, void *arg);

/* Read a lease.  Returns false if it does not exist. */
extern bool store_get_lease(Relation tree, int64 id, StoreLease *lease);

/*
 * Visit all leases with an id greater than after_id, ordered by id as an
 * unsigned number.  Start with after_id 0, which no lease has.  Memory use
 * does not grow with the number of leases.  Each lease is shown as it was at
 * some moment between the call and its visit.
 */
extern void store_scan_leases(Relation tree, int64 after_id,
							  StoreLeaseVisit visit, void *arg);

/*
 * Visit the keys attached to a lease, in key order; none if the lease does not
 * exist.  The caller must be allowed to read all of them, as in etcd.  At the
 * first key that it may not read the function returns STORE_PERMISSION_DENIED;
 * the keys before it have been visited by then.
 */
extern StoreError store_lease_keys(Relation tree, const StoreCaller *caller,
								   int64 id, StoreKeyVisit visit, void *arg);

/*
 * The same for the keys after this one, to continue when visit() has ended an
 * earlier call.  With after_len 0 it begins with the first key.
 */
extern StoreError store_lease_keys_after(Relation tree,
										 const StoreCaller *caller, int64 id,
										 const char *after, uint32 after_len,
										 StoreKeyVisit visit, void *arg);

#endif							/* PGQ_STORE_LEASE_READ_H */
