/*-------------------------------------------------------------------------
 *
 * pending.h
 *	  Writes that are sent when the SQL transaction commits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/pending.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_PENDING_H
#define PGQ_SQL_PENDING_H

#include "access/xact.h"

#include "sql/sql.h"

/*
 * How the write of a call or change is sent.  "writer" is as for is_lone().
 * Ask once for each write, when its arguments have been evaluated.
 */
extern WriteMode sql_write_mode(const Node *writer);

static inline WriteMode
sql_call_mode(FunctionCallInfo fcinfo)
{
	return sql_write_mode(fcinfo->flinfo->fn_expr);
}

/*
 * Execute a write of a user.  If it is pending, result->revision is 0.  ERROR
 * if it is refused.
 */
extern Quorum__Result *sql_write(WriteMode mode, Quorum__Command *command);

/*
 * sql_write() for a command that reads and writes one key, and names this lease
 * or 0.  If it is pending, it first waits for the key's row lock, as UPDATE
 * does.
 */
extern Quorum__Result *sql_write_row(WriteMode mode, Quorum__Command *command,
									 ProtobufCBinaryData key, int64 lease);

/*
 * sql_write() for the txn of a statement that may be repeated.  A conflict with
 * reads is the result STORE_GUARD_FAILED.  Neither that nor a failed comparison
 * leaves a condition for the commit.  A leased put that is sent at once can
 * have the result STORE_CONDITION_FAILED.
 */
extern Quorum__Result *sql_try_write(WriteMode mode, Quorum__Command *command);

/*
 * Send a lone write that has a guard of its own.  A refusal is returned in
 * result->error.
 */
extern Quorum__Result *sql_try_lone_write(Quorum__Command *command);

/*
 * Execute a command that only reads, on the pending writes.  With
 * WRITE_PENDING, its result must still hold at the commit.  It reads the
 * revision "snapshot", or with 0 the newest.
 */
extern Quorum__Result *pending_execute(WriteMode mode, Quorum__Command *command,
									   int64 snapshot);

/* The revision of this session's last write that has changed a key, or 0 */
extern int64 pending_last_revision(void);
extern void pending_forget_revision(void);

/* ERROR if writes are pending: that revision would be taken for theirs */
extern void pending_refuse_revision(void);

/* For a function that waits for other clients: ERROR if writes are pending */
extern void pending_refuse_wait(const char *function);

/* Does the commit of this transaction have to send writes or check keys? */
extern bool pending_exist(void);

/*
 * store_range() and store_get() with the writes of this transaction.  They do
 * not affect reads that name a revision.  The others read "snapshot", or with 0
 * the newest revision.
 */
extern StoreError pending_range(Relation store, const StoreCaller *caller,
								const Etcdserverpb__RangeRequest *request,
								int64 snapshot, bool need_count,
 StoreKvVisit visit, void *arg,
								StoreRangeInfo *info);
extern StoreError pending_get(Relation store, ProtobufCBinaryData key,
							  int64 revision, int64 snapshot,
 Mvccpb__KeyValue **kv, 							  StoreRangeInfo *info);

/*
 * store_trial_writes() and store_trial_range_at() for this transaction.
 * "writes" must be between 1 and pending_writes().
 */
extern int64 pending_writes(void);
extern StoreError pending_range_at(Relation store,
								   const Etcdserverpb__RangeRequest *request,
								   int64 writes, StoreKvVisit visit, void *arg,
								   StoreRangeInfo *info);

/* The transaction can write and commit only while this key has the token */
extern void pending_require(ProtobufCBinaryData key, int64 token);

/* For xact_end.c: send the writes before the commit, or forget them */
extern void pending_end_transaction(XactEvent event);
extern void pending_end_subtransaction(SubXactEvent event, SubTransactionId id,
									   SubTransactionId parent);

#endif							/* PGQ_SQL_PENDING_H */
