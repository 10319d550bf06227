/*-------------------------------------------------------------------------
 *
 * hash.h
 *	  The hashes by which members compare their states.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/hash.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_HASH_H
#define PGQ_STORE_HASH_H

#include "store/store.h"

/*
 * A hash of the key-value pairs and their history.  It is equal on all members
 * at the same revision and the same compacted revision, however far physical
 * compaction has got on each of them.  Interruptible.
 */
extern StoreError store_hash_kv(Relation tree, const StoreCaller *caller,
								int64 revision, uint32 *hash,
								int64 *hash_revision,
								int64 *compacted_revision);

/*
 * The same in slices, for a process that must not block for long.  Call
 * store_hash_begin() with the revision (0: the revision that is current at the
 * first step), store_hash_step() until *done is true, store_hash_result(),
 * store_hash_end().  Without "history", the hash covers only the state at the
 * revision, and does not change when the store is compacted.  A step runs for
 * about usec microseconds.  The relation may be closed and opened again
 * between steps.  A step returns STORE_FUTURE_REVISION or STORE_COMPACTED if
 * there is no hash for the revision.
 */
typedef struct StoreHash StoreHash;
extern StoreHash *store_hash_begin(int64 revision, bool history);
extern StoreError store_hash_step(StoreHash *hash, Relation tree, int64 usec,
								  bool *done);
extern void store_hash_result(const StoreHash *hash, uint32 *value,
							  int64 *hash_revision, int64 *compacted_revision);
extern void store_hash_end(StoreHash *hash);

#endif							/* PGQ_STORE_HASH_H */
