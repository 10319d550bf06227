/*-------------------------------------------------------------------------
 *
 * deferred.c
 *	  Ranges of a transaction that the client's process reads.
 *
 * The ranges of a transaction that writes have no effect on the state.  If they
 * are large, the raft worker does not read them while it applies the
 * transaction (mvcc/txn.c), because all other clients would wait.  Instead the
 * result says as of which revision to read each range, and how many changes of
 * this revision the range sees: those that the transaction has made before it.
 * The process that waits for the result then reads them, like any other reader.
 *
 * A compaction may take effect meanwhile.  What the ranges need is removed only
 * after they have been read, because the raft worker knows about all results
 * that are not complete (store_on_compaction()).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/deferred.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/read/read.h"

typedef struct DeferredReader
{
	Relation	tree;
	const Quorum__Result *result;
	size_t		next;			/* position in result->deferred */
	ResultSpace space;
} DeferredReader;

static void
read_deferred(DeferredReader *reader, Etcdserverpb__RangeResponse *response)
{
	const Quorum__DeferredRange *deferred;
	StoreView	view;

	if (reader->next == reader->result->n_deferred)
		elog(ERROR, "result of a transaction lacks a range");
	deferred = reader->result->deferred[reader->next++];
	memset(&view, 0, sizeof(view));
	view.tree = reader->tree;
	view.set = deferred->key_set;
	view.latest = view.current = deferred->range->revision;
	view.changes = deferred->changes;
	if (txn_read_range(&view, deferred->range, &reader->space, response))
		response->header = make_header(reader->space.context,
									   deferred->header_revision);
}

static void
complete_txn(DeferredReader *reader, Etcdserverpb__TxnResponse *response)
{
	size_t		i;

	for (i = 0; i < response->n_responses && !reader->space.too_large; i++)
	{
		Etcdserverpb__ResponseOp *op = response->responses[i];

		if (op->response_case ==
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN)
			complete_txn(reader, op->response_txn);
		else if (store_range_is_deferred(op))
			read_deferred(reader, op->response_range);
	}
}

/* Is this the empty response of a range that was not read yet? */
bool
store_range_is_deferred(const Etcdserverpb__ResponseOp *op)
{
	return op->response_case ==
		ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE &&
		op->response_range->header == NULL;
}

void
store_read_deferred(Relation tree, Quorum__Result *result)
{
	DeferredReader reader;

	if (result->n_deferred == 0)
		return;
	reader.tree = tree;
	reader.result = result;
	reader.next = 0;
	result_space_init(&reader.space, CurrentMemoryContext);
	reader.space.bytes = quorum__result__get_packed_size(result);
	complete_txn(&reader, result->txn);
	result->n_deferred = 0;
	result->deferred = NULL;
	result->deferred_history = 0;
	result->deferred_generation = 0;
	if (reader.space.too_large)
	{
		result->error = STORE_DONE_RESULT_TOO_LARGE;
		result->response_case = QUORUM__RESULT__RESPONSE__NOT_SET;
		result->txn = NULL;
	}
}
