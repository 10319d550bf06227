/*-------------------------------------------------------------------------
 *
 * txn_slices.c
 *	  A read-only transaction in slices, for a process that must not block for
 *	  long.
 *
 * A transaction has up to pg_quorum.max_txn_ops comparisons and as many ranges,
 * each of which may concern all keys.  They are read one after the other, all
 * at the revision that was current when the first slice began.  Comparisons
 * are ranges too, whose keys are compared instead of returned.
 *
 * If a compaction passes that revision, the transaction starts over, like a
 * range (range_slices.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/txn_slices.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/command.h"
#include "store/read/read.h"
#include "store/store_int.h"

/* How often a transaction may start over */
#define MAX_AGAIN				5

struct StoreTxnRead
{
	const StoreCaller *caller;	/* NULL: the member itself */
	const Etcdserverpb__TxnRequest *txn;
	StoreTxnVisitor visitor;
	int			agains_left;

	int64		revision;		/* 0 before the first slice */
	uint32		generation;		/* of the store in the first slice */
	int64		compacted;
	bool		decided;		/* all comparisons are done */
	bool		succeeded;
	size_t		position;		/* index of the comparison or operation */

	/* What is being read */
	StoreRangeRead *range;		/* NULL: nothing yet */
	Etcdserverpb__RangeRequest request;
	bool		any;			/* a key was compared */
	bool		stopped;		/* the slice must end */
};

StoreTxnRead *
store_txn_read_begin(const StoreCaller *caller,
					 const Etcdserverpb__TxnRequest *txn,
					 const StoreTxnVisitor *visitor)
{
	StoreTxnRead *read = palloc0(sizeof(StoreTxnRead));

	Assert(store_txn_is_read_only(txn));
	read->caller = caller != NULL ? caller_copy(caller) : NULL;
	read->txn = txn;
	read->visitor = *visitor;
	read->agains_left = MAX_AGAIN;
	return read;
}

int64
store_txn_read_revision(const StoreTxnRead *read)
{
	return read->revision;
}

bool
store_txn_read_succeeded(const StoreTxnRead *read)
{
	return read->succeeded;
}

Size
store_txn_read_memory(const StoreTxnRead *read)
{
	return read->range != NULL ? store_range_memory(read->range) : 0;
}

static void
end_range(StoreTxnRead *read)
{
	if (read->range != NULL)
		store_range_end(read->range);
	read->range = NULL;
}

static StoreError
begin_txn(StoreTxnRead *read, Relation tree)
{
	StoreView	view;
	StoreError	error;

	read_view(&view, tree);
	error = read_check_txn_access(tree, read->caller, &view.head, read->txn);
	if (error == STORE_OK && view.corrupt)
		error = STORE_CORRUPT;
	if (error != STORE_OK)
		return error;
	read->generation = view.head.generation;
	read->revision = view.latest;
	read->compacted = view.compacted;
	read->decided = false;
	read->succeeded = true;
	read->position = 0;
	return STORE_OK;
}

/* Begin to read a range at the revision of the transaction */
static void
begin_range(StoreTxnRead *read, bool need_count)
{
	/* permission for all of it was checked at the beginning */
	read->range = store_range_begin(NULL, &read->request, need_count, false);
	read->any = false;
	read->stopped = false;
}

/* ----------------------------------------------------------------
 *	Comparisons
 * ----------------------------------------------------------------
 */

/* StoreKvVisit */
static bool
compare_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	StoreTxnRead *read = arg;
	KeyVersion	version;

	version_of_kv(kv, &version);
	read->any = true;
	read->succeeded = txn_compare(read->txn->compare[read->position], &version);
	return read->succeeded;
}

static void
begin_compare(StoreTxnRead *read)
{
	const Etcdserverpb__Compare *compare = read->txn->compare[read->position];

	etcdserverpb__range_request__init(&read->request);
	read->request.key = compare->key;
	read->request.range_end = compare->range_end;
	read->request.revision = read->revision;
	read->request.keys_only =
		compare->target != ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
	begin_range(read, false);
}

static void
end_compare(StoreTxnRead *read)
{
	if (read->succeeded && !read->any)
		read->succeeded = txn_compare_none(read->txn->compare[read->position]);
	end_range(read);
	read->position++;
}

/* ----------------------------------------------------------------
 *	Operations
 * ----------------------------------------------------------------
 */

static Etcdserverpb__RequestOp *const *
branch(const StoreTxnRead *read, size_t *n)
{
	*n = read->succeeded ? read->txn->n_success : read->txn->n_failure;
	return read->succeeded ? read->txn->success : read->txn->failure;
}

/* All comparisons are done: check the operations that they have selected */
static StoreError
decide(StoreTxnRead *read)
{
	size_t		n;
	Etcdserverpb__RequestOp *const *ops = branch(read, &n);
	StoreView	view = {0};
	StoreError	error = STORE_OK;
	size_t		i;

	view.current = read->revision;
	view.compacted = read->compacted;
	for (i = 0; i < n && error == STORE_OK; i++)
		error = view_check_revision(&view, ops[i]->request_range->revision);
	read->decided = true;
	read->position = 0;
	return error;
}

/* StoreKvVisit */
static bool
pass_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	StoreTxnRead *read = arg;

	read->stopped = !read->visitor.kv(kv, read->visitor.arg);
	return !read->stopped;
}

static void
begin_op(StoreTxnRead *read, const Etcdserverpb__RangeRequest *request)
{
	read->request = *request;
	if (request->revision <= 0)
		read->request.revision = read->revision;
	begin_range(read, true);
	read->visitor.begin(read->visitor.arg);
}

static void
end_op(StoreTxnRead *read)
{
	read->visitor.end(store_range_info(read->range), read->visitor.arg);
	end_range(read);
	read->position++;
}

/* ----------------------------------------------------------------
 *	Slices
 * ----------------------------------------------------------------
 */

/* Read what is next, for about usec.  *done is set at the end of it all */
static StoreError
read_on(StoreTxnRead *read, Relation tree, int usec, bool *done)
{
	StoreRangeState state;
	StoreError	error;
	size_t		n;
	Etcdserverpb__RequestOp *const *ops;

	if (!read->decided)
	{
		if (!read->succeeded || read->position == read->txn->n_compare)
			return decide(read);
		if (read->range == NULL)
			begin_compare(read);
		error = store_range_slice(read->range, tree, usec, compare_kv, read,
								  &state);
		if (error == STORE_OK &&
			(state == STORE_RANGE_DONE || !read->succeeded))
			end_compare(read);
		return error;
	}

	ops = branch(read, &n);
	if (read->position == n)
	{
		*done = true;
		return STORE_OK;
	}
	if (read->range == NULL)
		begin_op(read, ops[read->position]->request_range);
	error = store_range_slice(read->range, tree, usec, pass_kv, read, &state);
	if (error == STORE_OK &&
		store_range_memory(read->range) / 2 > store_max_result_bytes)
		error = STORE_RESULT_TOO_LARGE;
	if (error == STORE_OK && state == STORE_RANGE_DONE)
		end_op(read);
	return error;
}

StoreError
store_txn_read_slice(StoreTxnRead *read, Relation tree, int usec,
					 StoreRangeState *state)
{
	ClockTime	ends = clock_now() + usec;
	bool		done = false;
	StoreError	error = STORE_OK;

	*state = STORE_RANGE_MORE;
	read->stopped = false;
	if (read->revision == 0)
		error = begin_txn(read, tree);
	while (error == STORE_OK && !done && !read->stopped)
	{
		error = read_on(read, tree, usec, &done);
		if (clock_now() >= ends)
			break;
	}
	if ((done || error != STORE_OK) && read->revision != 0 &&
		tree_generation(tree) != read->generation)
		return STORE_REPLACED;
	if (error == STORE_COMPACTED && read->decided && read->range == NULL)
		return error;			/* the request names a compacted revision */
	if (error == STORE_COMPACTED && read->agains_left > 0)
	{
		read->agains_left--;
		end_range(read);
		read->revision = 0;
		*state = STORE_RANGE_AGAIN;
		return STORE_OK;
	}
	if (done)
		*state = STORE_RANGE_DONE;
	return error;
}

void
store_txn_read_end(StoreTxnRead *read)
{
	end_range(read);
	pfree(read);
}
