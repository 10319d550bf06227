/*-------------------------------------------------------------------------
 *
 * read.c
 *	  Reads of the published state, in any process.
 *
 * A reader takes the revision from the meta and ignores everything newer.  So
 * it needs no snapshot, and it never sees a part of a batch.  What is visible
 * at a revision does not change until that revision is compacted.  So the
 * reader looks at the meta again at the end.  The result may be incomplete only
 * if the compacted revision is now higher than the one that it read at, or if
 * the whole store was replaced.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "store/command.h"
#include "util/bytes.h"
#include "store/read/read.h"
#include "store/read/meta.h"
#include "util/compat.h"
#include "util/reason.h"

/*
 * Read the parts of the published meta that every reader needs.  They are
 * decoded once for each change of the meta page.
 */
void
read_head(Relation tree, MetaHead *head)
{
	static PgqRelNode last_file;
	static XLogRecPtr last_lsn = InvalidXLogRecPtr;
	static MetaHead last_head;
	char		buffer[TREE_MAX_META_BYTES];
	XLogRecPtr	lsn = PgqRelNodeEquals(last_file, PgqRelationNode(tree)) ?
		last_lsn : InvalidXLogRecPtr;
	uint32		generation;
	uint32		len;

	if (tree_read_new_meta(tree, &lsn, buffer, sizeof(buffer), &len,
						   &generation))
	{
		last_lsn = InvalidXLogRecPtr;	/* in case of an error */
		if (len == 0)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("no_store"),
					 errmsg("the key-value store is not initialized")));
		meta_head(buffer, len, &last_head);
		last_head.generation = generation;
		last_file = PgqRelationNode(tree);
		last_lsn = lsn;
	}
	*head = last_head;
}

/* The published current revision and the compacted revision */
void
read_revisions(Relation tree, int64 *revision, int64 *compacted)
{
	MetaHead	head;

	read_head(tree, &head);
	*revision = head.revision;
	*compacted = head.compacted_revision;
}

/* Create a view of the published state */
void
read_view(StoreView *view, Relation tree)
{
	MetaHead	head;

	read_head(tree, &head);
	memset(view, 0, sizeof(*view));
	view->tree = tree;
	view->set = head.set;
	view->current = view->latest = head.revision;
	view->compacted = head.compacted_revision;
	view->corrupt = head.corrupt;
	view->head = head;
}

/*
 * May a read have missed something?  STORE_COMPACTED if a compaction has passed
 * its revision, STORE_REPLACED if the store has another generation than at its
 * beginning.  *compacted is set to the current compacted revision.
 */
StoreError
read_verify(Relation tree, uint32 generation, int64 revision, int64 *compacted)
{
	MetaHead	head;

	read_head(tree, &head);
	*compacted = head.compacted_revision;
	if (head.generation != generation)
		return STORE_REPLACED;
	return revision < head.compacted_revision ? STORE_COMPACTED : STORE_OK;
}

Quorum__StoreMeta *
store_read_meta(Relation tree)
{
	char		buffer[TREE_MAX_META_BYTES];
	uint32		len = tree_read_meta(tree, buffer, sizeof(buffer), NULL);

	return meta_decode(buffer, len);
}

/* ----------------------------------------------------------------
 *	Ranges
 * ----------------------------------------------------------------
 */

/* Passes keys to the caller's function, and notes whether there were any */
typedef struct VisitWatch
{
	StoreKvVisit visit;
	void	   *arg;
	bool		visited;
} VisitWatch;

static bool
watch_visit(const Mvccpb__KeyValue *kv, void *arg)
{
	VisitWatch *watch = arg;

	watch->visited = true;
	return watch->visit(kv, watch->arg);
}

/*
 * Check the permission for a range and its revision, and determine the revision
 * to read at.  As in etcd, any revision below 1 means the latest; in a
 * transaction this is different, see view_check_revision().
 */
StoreError
read_check_range(const StoreView *view, const StoreCaller *caller,
				 ProtobufCBinaryData key, ProtobufCBinaryData end, int64 wanted,
				 int64 *revision, StoreRangeInfo *info)
{
	StoreError	error = access_check(view->tree, caller, &view->head,
									 STORE_READ, (const char *) key.data,
									 key.len, (const char *) end.data, end.len);

	info->revision = view->current;
	info->compacted_revision = view->compacted;
	if (error != STORE_OK)
		return error;
	if (unlikely(view->corrupt))
		return STORE_CORRUPT;
	if (wanted > view->current)
		return STORE_FUTURE_REVISION;
	*revision = wanted > 0 ? wanted : view->latest;
	return *revision < view->compacted ? STORE_COMPACTED : STORE_OK;
}

StoreError
store_range(Relation tree, const StoreCaller *caller,
			const Etcdserverpb__RangeRequest *request, bool need_count,
			StoreKvVisit visit, void *arg, StoreRangeInfo *info)
{
	StoreError	error = store_validate_range(request);
	VisitWatch	watch = {visit, arg, false};

	memset(info, 0, sizeof(*info));
	if (error != STORE_OK)
		return error;

	for (;;)
	{
		StoreView	view;
		int64		revision;

		read_view(&view, tree);
		error = read_check_range(&view, caller, request->key,
								 request->range_end, request->revision,
								 &revision, info);
		if (error != STORE_OK)
			return error;

		(void) view_range(&view, request, need_count, 0, watch_visit, &watch,
						  &info->count, &info->more);
		error = read_verify(tree, view.head.generation, revision,
							&info->compacted_revision);
		if (error != STORE_COMPACTED || request->revision > 0 || watch.visited)
			return error;
		CHECK_FOR_INTERRUPTS();
	}
}

StoreError
store_get(Relation tree, const StoreCaller *caller,
		  const char *key, uint32 key_len, int64 revision,
		  Mvccpb__KeyValue **kv, StoreRangeInfo *info)
{
	StoreError	error;

	memset(info, 0, sizeof(*info));
	*kv = NULL;
	if (key_len == 0)
		return STORE_EMPTY_KEY;
	for (;;)
	{
		StoreView	view;
		KeyVersion	version;
		int64		at;
		bool		exists;

		read_view(&view, tree);
		error = read_check_range(&view, caller, bytes_of(key, key_len),
								 bytes_of(NULL, 0), revision, &at, info);
		if (error != STORE_OK)
			return error;

		exists = view_lookup(&view, key, key_len, at, true, &version);
		error = read_verify(tree, view.head.generation, at,
							&info->compacted_revision);
		if (error == STORE_OK && exists)
		{
			*kv = palloc(sizeof(**kv));
			version_to_kv(&version, *kv);
			info->count = 1;
		}
		if (error != STORE_COMPACTED || revision > 0)
			return error;
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * store_estimate() -- see range.h.
 */
StoreError
store_estimate(Relation tree, const StoreCaller *caller,
			   const Etcdserverpb__RangeRequest *request, double *versions)
{
	const char *key = (const char *) request->key.data;
	const char *end = (const char *) request->range_end.data;
	MetaHead	head;
	KeyRange	range;
	TreeKey		from;
	TreeKey		to;
	StoreError	error = store_check_access(tree, caller, STORE_READ, key,
										   request->key.len, end,
										   request->range_end.len);

	if (error != STORE_OK)
		return error;
	key_range_set(&range, key, request->key.len, end, request->range_end.len);
	read_head(tree, &head);
	version_tree_key(&from, head.set, range.start, range.start_len,
					 PG_INT64_MAX, 0);
	if (range.kind == KEY_RANGE_OPEN)
		number_tree_key(&to, from.space + 1, 0, 0);
	else
		version_tree_key(&to, head.set, range.end, range.end_len,
						 PG_INT64_MAX, 0);
	*versions = tree_estimate(tree, TREE_MAIN, &from, &to);
	return STORE_OK;
}

/* ----------------------------------------------------------------
 *	Read-only transactions
 * ----------------------------------------------------------------
 */

bool
store_txn_is_read_only(const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		if (txn_nth_op(txn, i)->request_case !=
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE)
			return false;
	}
	return true;
}

/*
 * The lowest revision at which a transaction may read, in any of its branches.
 * The depth has been checked by validation.
 */
int64
read_lowest_revision(const Etcdserverpb__TxnRequest *txn, int64 latest)
{
	int64		lowest = latest;

	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			lowest = read_lowest_revision(op->request_txn, lowest);
		else if (op->request_case ==
				 ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE &&
				 op->request_range->revision > 0)
			lowest = Min(lowest, op->request_range->revision);
	}
	return lowest;
}

/*
 * May the caller read everything in a read-only transaction, in both branches?
 */
StoreError
read_check_txn_access(Relation tree, const StoreCaller *caller,
					  const MetaHead *head, const Etcdserverpb__TxnRequest *txn)
{
	StoreError	error = STORE_OK;
	size_t		i;

	if (!head->auth_enabled)
		return STORE_OK;
	for (i = 0; i < txn->n_compare && error == STORE_OK; i++)
	{
		const Etcdserverpb__Compare *compare = txn->compare[i];

		error = access_check(tree, caller, head, STORE_READ,
							 (const char *) compare->key.data, compare->key.len,
							 (const char *) compare->range_end.data,
							 compare->range_end.len);
	}
	for (i = 0; i < txn_count_ops(txn) && error == STORE_OK; i++)
	{
		const Etcdserverpb__RangeRequest *range =
			txn_nth_op(txn, i)->request_range;

		error = access_check(tree, caller, head, STORE_READ,
							 (const char *) range->key.data, range->key.len,
							 (const char *) range->range_end.data,
							 range->range_end.len);
	}
	return error;
}

/*
 * store_read_txn_at
 *		Run a transaction that consists of ranges on the published state.
 *
 * The request must have been validated.  The result has the same form as that
 * of store_apply() and is in the current memory context.
 */
StoreError
store_read_txn_at(Relation tree, const StoreCaller *caller,
				  const Etcdserverpb__TxnRequest *txn, int64 revision,
				  Quorum__Result **result)
{
	Quorum__Result *answer = palloc(sizeof(*answer));
	ResultSpace space;
	StoreView	view;
	StoreError	error;

	Assert(store_txn_is_read_only(txn));
	for (;;)
	{
		Etcdserverpb__TxnResponse *response = palloc(sizeof(*response));
		StoreError	verified;
		int64		compacted;

		etcdserverpb__txn_response__init(response);
		result_space_init(&space, CurrentMemoryContext);
		read_view(&view, tree);
		if (revision > 0)
			view.latest = Min(view.latest, revision);
		error = read_check_txn_access(tree, caller, &view.head, txn);
		if (error == STORE_OK && view.latest < view.compacted)
			error = STORE_COMPACTED;
		if (error == STORE_OK)
			error = view.corrupt ? STORE_CORRUPT :
				txn_run(&view, NULL, txn, &space, response);
		if (error == STORE_OK && space.too_large)
			error = STORE_RESULT_TOO_LARGE;
		verified = read_verify(tree, view.head.generation,
							   read_lowest_revision(txn, view.latest),
							   &compacted);
		if (verified == STORE_REPLACED)
			error = verified;

		quorum__result__init(answer);
		answer->error = error;
		answer->revision = view.latest;
		answer->compacted_revision = view.compacted;
		if (error != STORE_OK)
			break;
		if (verified == STORE_OK || compacted == view.compacted)
		{
			response->header = make_header(CurrentMemoryContext, view.latest);
			answer->response_case = QUORUM__RESULT__RESPONSE_TXN;
			answer->txn = response;
			break;
		}

		/*
		 * A compaction has passed a revision that may have been read, so the
		 * result may be incomplete.  Try again.  Reads of the latest revision
		 * then use a newer one, and a read of an older revision fails because
		 * it is compacted.  The memory of this attempt is left to the context.
		 */
		CHECK_FOR_INTERRUPTS();
	}
	*result = answer;
	return error;
}

StoreError
store_read_txn(Relation tree, const StoreCaller *caller,
			   const Etcdserverpb__TxnRequest *txn, Quorum__Result **result)
{
	return store_read_txn_at(tree, caller, txn, 0, result);
}
