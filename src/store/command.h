/*-------------------------------------------------------------------------
 *
 * command.h
 *	  What any process can tell of a command before it is applied.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/command.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_COMMAND_H
#define PGQ_STORE_COMMAND_H

#include "store/store.h"

/*
 * Checks that need no state, callable in any process: empty and oversized
 * keys, number of operations (etcd's rule for nested transactions), total
 * size, enum values, and overlapping writes in a transaction.
 *
 * A max_bytes or max_ops of 0 means no limit.  The SQL functions and the
 * gateway pass the configured limits before they propose a command.
 * store_apply() makes the same checks without limits, because the result of an
 * entry must not depend on a member's settings.
 */
extern StoreError store_validate(const Quorum__Command *command,
								 uint64 max_bytes, int max_ops);
extern StoreError store_validate_range(const Etcdserverpb__RangeRequest *range);

/* The operations of both branches of a transaction, as one list */
static inline size_t
txn_count_ops(const Etcdserverpb__TxnRequest *txn)
{
	return txn->n_success + txn->n_failure;
}

static inline Etcdserverpb__RequestOp *
txn_nth_op(const Etcdserverpb__TxnRequest *txn, size_t i)
{
	return i < txn->n_success ? txn->success[i] :
		txn->failure[i - txn->n_success];
}

/*
 * Does the transaction only read?  Every operation must be a range, not a
 * nested transaction.  Compares are allowed.
 */
extern bool store_txn_is_read_only(const Etcdserverpb__TxnRequest *txn);

/*
 * Does the NOSPACE alarm forbid this command?  The command must be valid.  Any
 * process may call this.
 */
extern bool store_command_grows(const Quorum__Command *command);

/*
 * Does this version know all parts of the command?  If not, applying it raises
 * an ERROR.
 */
extern bool store_command_is_known(const Quorum__Command *command);

/*
 * The unit of work is one key that a scan reads.  An operation counts as
 * STORE_WRITE_COST, and STORE_LONG_COST stands for a few milliseconds or more.
 */
#define STORE_WRITE_COST		32
#define STORE_LONG_COST			16384

/* What can be told of a valid command of len bytes, without the store */
typedef struct StoreCost
{
	int			work;			/* at least */
	bool		may_be_long;	/* store_command_estimate() knows more */
	uint64		growth;			/* in bytes, by etcd's rule */
} StoreCost;

/* The work of one operation with so many bytes */
extern int	store_write_cost(Size len);

extern StoreCost store_command_cost(const Quorum__Command *command, Size len);

/*
 * The work of applying it at the current revision, up to STORE_LONG_COST.
 * Leaves garbage in the current memory context.
 */
extern int	store_command_estimate(Relation tree, int64 revision,
								   const Quorum__Command *command);

#endif							/* PGQ_STORE_COMMAND_H */
