/*-------------------------------------------------------------------------
 *
 * pending.h
 *	  Writes that are sent when the SQL transaction commits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/pending.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_PENDING_H
#define PGQ_SQL_PENDING_H

#include "access/xact.h"

#include "sql.h"

/*
 * Execute a write of a user: at once, or, with pg_quorum.commit_mode on_commit,
 * when the SQL transaction commits.  In the latter case result->revision is 0.
 * ERROR if it is refused.
 */
extern Quorum__Result *sql_write(Quorum__Command *command);

/*
 * sql_write() for the txn of a statement that may be repeated.  A conflict with
 * reads is the result STORE_GUARD_FAILED.  Neither that nor a failed comparison
 * leaves a condition for the commit.
 */
extern Quorum__Result *sql_try_write(Quorum__Command *command);

/*
 * Execute a command on the pending writes.  With commit_mode immediate it must
 * only read, and the commit does not depend on its result.
 */
extern Quorum__Result *pending_execute(Quorum__Command *command);

/* Does the commit of this transaction have to send writes or check keys? */
extern bool pending_exist(void);

/*
 * store_range() and store_get() with the writes of this transaction.  They do
 * not affect reads of old revisions.
 */
extern StoreError pending_range(Relation store, const StoreCaller *caller,
								const Etcdserverpb__RangeRequest *request,
								bool need_count, StoreKvVisit visit, void *arg,
								StoreRangeInfo *info);
extern StoreError pending_get(Relation store, ProtobufCBinaryData key,
							  int64 revision, Mvccpb__KeyValue **kv,
							  StoreRangeInfo *info);

/*
 * store_trial_writes() and store_trial_range_at() for this transaction.
 * "writes" must be between 1 and pending_writes().
 */
extern int64 pending_writes(void);
extern StoreError pending_range_at(Relation store,
								   const Etcdserverpb__RangeRequest *request,
								   int64 writes, StoreKvVisit visit, void *arg,
								   StoreRangeInfo *info);

/*
 * With commit_mode on_commit, the transaction can only commit if the key still
 * has this create revision then.
 */
extern void pending_require(ProtobufCBinaryData key, int64 create_revision);

/* For xact_end.c: send the writes before the commit, or forget them */
extern void pending_end_transaction(XactEvent event);
extern void pending_end_subtransaction(SubXactEvent event, SubTransactionId id,
									   SubTransactionId parent);

#endif							/* PGQ_SQL_PENDING_H */
