/*-------------------------------------------------------------------------
 *
 * named.h
 *	  Named watches, which are stored in a table.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_NAMED_H
#define PGQ_NOTIFY_NAMED_H

#include "storage/lockdefs.h"

#include "sql/notify/registry.h"

/*
 * Functions for the notifier.  All except named_load() and named_least_told()
 * must be called inside a transaction.
 */

/* The relation of the store; InvalidOid if the extension does not exist */
extern Oid	named_find_store(void);

/*
 * Before named_save_progress() and named_go_back(): keep the tables from being
 * dropped until the end of the transaction.  Returns false, without waiting, if
 * that is not possible now.
 */
extern bool named_lock_tables(LOCKMODE mode);

/*
 * Make the slots of the registry agree with the tables.  Returns the
 * named_generation for which they agree, and the saved progress in *progress.
 * Runs its own transactions.
 */
extern uint64 named_load(int64 *progress);

extern int64 named_least_told(int64 *most);
extern int64 named_save_progress(int64 revision);
extern void named_go_back(int64 revision);
extern void named_save_end(const char *channel, int64 revision,
						   const char *reason);

#endif							/* PGQ_NOTIFY_NAMED_H */
