/*-------------------------------------------------------------------------
 *
 * export_lock.h
 *	  The lock that keeps old versions for an export.  export.c says why.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/export_lock.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_EXPORT_LOCK_H
#define PGQ_STORE_EXPORT_LOCK_H

#include "utils/relcache.h"

/*
 * Keep this member from removing compacted versions until the end of the
 * (sub)transaction.  So what is published now can be read as it is, however
 * long that takes and whatever is written meanwhile.
 */
extern void store_lock_versions(Relation tree);

/*
 * For a caller that has prevented removals in another way, with
 * member_hold_history(): false if the writer is just removing something.  Then
 * what is published now may be incomplete; try again later.
 */
extern bool store_versions_settled(Relation tree);

/*
 * writer: try to block exports.  Returns false if one is running.  Otherwise
 * no export can begin until the end of the transaction, or until
 * store_unblock_exports().
 */
extern bool store_block_exports(Relation tree);
extern void store_unblock_exports(Relation tree);

#endif							/* PGQ_STORE_EXPORT_LOCK_H */
