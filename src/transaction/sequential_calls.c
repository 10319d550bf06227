/*-------------------------------------------------------------------------
 *
 * sequential_calls.c
 *	  The calls of put_sequential() that wait for the commit.
 *
 * The state machine names their keys (store/sequential.c), so the trial cannot
 * show them.  A range that may get such a key would have a wrong result, and is
 * refused.  A single key is not: no name finds a key that has none yet.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/sequential_calls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "transaction/sequential_calls.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "store/sequential.h"
#include "util/bytes.h"
#include "util/reason.h"

typedef struct SequentialCall
{
	Quorum__PutSequentialRequest request;
	int64		write;			/* its number among the trial's writes */

	/* The lowest and the highest key that it can get */
	ProtobufCBinaryData lowest;
	ProtobufCBinaryData highest;
} SequentialCall;

/* In their order, in TopTransactionContext */
static List *calls = NIL;
static size_t total_bytes = 0;

void
sequential_calls_add(Relation store,
					 const Quorum__PutSequentialRequest *request, int64 write)
{
	const Quorum__StoreMeta *meta = store_read_meta(store);
	const EntryRules *rules = entry_rules(meta);
	MemoryContext old;
	SequentialCall *call;

	if (rules->ignores_sequential)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("put_sequential() cannot wait for the commit until all members are upgraded"),
				 errdetail("The cluster version is %u.", meta->format),
				 errhint("Upgrade all members, or use SET LOCAL pg_quorum.commit_mode = immediate.")));

	old = MemoryContextSwitchTo(TopTransactionContext);
	call = palloc(sizeof(SequentialCall));
	call->request = *request;
	call->request.prefix = bytes_copy(request->prefix.data,
									  request->prefix.len);
	call->request.value = bytes_copy(request->value.data, request->value.len);
	call->write = write;
	call->lowest = sequential_key(request->prefix, meta->revision + 1, rules);
	call->highest = sequential_key(request->prefix, PG_INT64_MAX, rules);
	calls = lappend(calls, call);
	total_bytes += request->prefix.len + request->value.len;
	MemoryContextSwitchTo(old);
}

int
sequential_calls_count(void)
{
	return list_length(calls);
}

size_t
sequential_calls_bytes(void)
{
	return total_bytes;
}

void
sequential_calls_truncate(int count)
{
	while (list_length(calls) > count)
	{
		SequentialCall *call = llast(calls);

		calls = list_delete_last(calls);
		total_bytes -= call->request.prefix.len + call->request.value.len;
		pfree(call->request.prefix.data);
		pfree(call->request.value.data);
		pfree(call->lowest.data);
		pfree(call->highest.data);
		pfree(call);
	}
}

void
sequential_calls_check_range(ProtobufCBinaryData key,
							 ProtobufCBinaryData range_end, int64 writes)
{
	bool		is_open = range_end.len == 1 && range_end.data[0] == '\0';
	ListCell   *cell;

	if (range_end.len == 0 || (!is_open && bytes_order(range_end, key) <= 0))
		return;
	foreach(cell, calls)
	{
		const SequentialCall *call = lfirst(cell);

		if (call->write <= writes && bytes_order(key, call->highest) <= 0 &&
			(is_open || bytes_order(call->lowest, range_end) < 0))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("pending_write"),
					 errmsg("cannot read or delete a range in which this transaction has called put_sequential()"),
					 errdetail("The new key has no name before the commit."),
					 errhint("Use the range before the call, or after the commit.")));
	}
}

static void
check_txn(const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn->n_compare; i++)
		sequential_calls_check_range(txn->compare[i]->key,
									 txn->compare[i]->range_end, PG_INT64_MAX);
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		switch (op->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
				if (op->request_range->revision <= 0)
					sequential_calls_check_range(op->request_range->key,
												 op->request_range->range_end,
												 PG_INT64_MAX);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				sequential_calls_check_range(op->request_delete_range->key,
											 op->request_delete_range->range_end,
											 PG_INT64_MAX);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				check_txn(op->request_txn);
				break;
			default:
				break;
		}
	}
}

void
sequential_calls_check_command(const Quorum__Command *command)
{
	if (likely(calls == NIL))
		return;
	if (command->op_case == QUORUM__COMMAND__OP_TXN)
		check_txn(command->txn);
	else if (command->op_case == QUORUM__COMMAND__OP_DELETE_RANGE)
		sequential_calls_check_range(command->delete_range->key,
									 command->delete_range->range_end,
									 PG_INT64_MAX);
}

void
sequential_calls_attach(Quorum__Command *command)
{
	command->n_sequential = list_length(calls);
	command->sequential = palloc(command->n_sequential * sizeof(void *));
	for (int i = 0; i < list_length(calls); i++)
		command->sequential[i] =
			&((SequentialCall *) list_nth(calls, i))->request;
}
