/*-------------------------------------------------------------------------
 *
 * trial.h
 *	  Commands that a session tries out before it sends them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/trial/trial.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_TRIAL_H
#define PGQ_STORE_TRIAL_H

#include "store/read/range.h"

/*
 * A trial is a private state of the store: what is published, and on top of it
 * the changes of commands that only this process has executed.  Nothing of it
 * is written.  In the end, store_trial_request() has one transaction with the
 * same effect.
 */
typedef struct StoreTrial StoreTrial;

/* Limit for the writes and conditions of a commit: larger ones delay others */
#define TRIAL_MAX_OPERATIONS	10000

/*
 * A trial can shrink, as by a rollback to a savepoint, and one that only reads
 * sends nothing.  So until the commit it may have this many.
 */
#define TRIAL_MAX_COLLECTED		100000

/* Create a trial in a new context below the current one */
extern StoreTrial *store_trial_create(Relation tree);

/*
 * Execute a put, a delete, a transaction or an increment.  With must_hold, what
 * the command reads becomes a condition of the final transaction, also if it
 * writes nothing.  The result is palloc'd; revisions in it that the trial has
 * made up are 0.
 *
 * A command that only reads can name the "snapshot" on which the changes of the
 * trial lie.  With 0 it is the published revision.
 *
 * The caller's permissions are checked as for a read, in the published state.
 * STORE_TOO_MANY_OPS: the command deletes or reads more than the limits allow.
 */
extern Quorum__Result *store_trial_execute(StoreTrial *trial, Relation tree,
										   const StoreCaller *caller,
										   const Quorum__Command *command,
										   int64 snapshot, bool must_hold);

/*
 * Can the command change a key that the trial has written, or that is in one of
 * its conditions?  Both branches of a transaction count.
 */
extern bool store_trial_collides(StoreTrial *trial,
								 const Quorum__Command *command);

/* Has the trial put or deleted this key? */
extern bool store_trial_has_written(StoreTrial *trial,
									ProtobufCBinaryData key);

/*
 * Does it depend on the state what the command returns or changes?  A deletion
 * becomes one of the keys that exist.
 */
extern bool store_trial_depends(const Quorum__Command *command);

/*
 * Like store_range() at "snapshot", but with the changes of the trial.
 * store_trial_range() must not be used for requests that name a revision.
 */
extern StoreError store_trial_range(StoreTrial *trial, Relation tree,
									const StoreCaller *caller,
									const Etcdserverpb__RangeRequest *request,
									int64 snapshot, bool need_count,
									StoreKvVisit visit, void *arg,
 StoreRangeInfo *info);

/* The writes and conditions that a commit would send; 0 if no key is changed */
extern size_t store_trial_operations(StoreTrial *trial);

/* Do the changed keys and their last values have more bytes than this? */
extern bool store_trial_exceeds(StoreTrial *trial, size_t max_bytes);

/* The number of commands that have written, with those that were rewound */
extern int64 store_trial_writes(const StoreTrial *trial);

/*
 * Read a valid range at the request's revision, and on top of it the changes of
 * the trial when store_trial_writes() was "writes".  Checks no permissions.
 */
extern StoreError store_trial_range_at(StoreTrial *trial, Relation tree,
									   const Etcdserverpb__RangeRequest *request,
									   int64 writes, StoreKvVisit visit,
									   void *arg, StoreRangeInfo *info);

/* Make it a condition that a key still has this create revision */
extern void store_trial_require(StoreTrial *trial, ProtobufCBinaryData key,
								int64 create_revision);

/* A mark to which store_trial_rewind() goes back */
typedef struct StoreTrialMark
{
	int64		revision;
	int			conditions;
} StoreTrialMark;

extern StoreTrialMark store_trial_mark(const StoreTrial *trial);
extern void store_trial_rewind(StoreTrial *trial, StoreTrialMark mark);

/*
 * The transaction with the effect of the trial, in the current memory context;
 * NULL if nothing has to be done.  If it has no operations, its conditions must
 * still hold.
 */
extern Etcdserverpb__TxnRequest *store_trial_request(StoreTrial *trial);

/*
 * Say in the command that sends the transaction that permissions have been
 * checked, and when.  The store refuses it if users, roles, or whether
 * authentication is on have changed since the first command of the trial.
 */
extern void store_trial_name_auth(const StoreTrial *trial,
								  Quorum__Command *command);

#endif							/* PGQ_STORE_TRIAL_H */
