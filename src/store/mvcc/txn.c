/*-------------------------------------------------------------------------
 *
 * txn.c
 *	  Transactions: compares, checks, execution.
 *
 * As in etcd a transaction has three phases.  First all compares, including
 * those of nested transactions, are evaluated on the state before the
 * transaction.  They determine which branches run.  Then the operations in
 * these branches are checked against the same state: revisions of ranges,
 * leases, keys that must exist.  Only then is anything executed, and execution
 * cannot fail.  So a refused transaction has changed nothing, and all members
 * refuse the same transactions.
 *
 * During execution an operation sees the effects of the earlier operations.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/txn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/mvcc/txn.h"

/*
 * The branches that run: one entry for each transaction that is executed,
 * first the outermost one, then those nested in its branch, in order.  Every
 * phase visits them in this order.
 */
typedef struct TxnPath
{
	bool	   *succeeded;
	int			n;
	int			max;
	int			next;			/* next entry that the current phase reads */
} TxnPath;

typedef struct TxnRun
{
	StoreView  *view;
	const TxnWriter *writer;	/* NULL for a reader */
	ResultSpace *space;
	TxnPath		path;
	/* by the compares */
	int64		keys_read;		/* in ranges */
	int64		bytes_read;		/* of values, in reads of a single key */
	bool		too_long;		/* they have read too many keys */
} TxnRun;

/* ----------------------------------------------------------------
 *	Parts of responses
 * ----------------------------------------------------------------
 */

/*
 * Create a response header with the revision.  The other fields are filled in
 * by the member layer.
 */
Etcdserverpb__ResponseHeader *
make_header(MemoryContext context, int64 revision)
{
	Etcdserverpb__ResponseHeader *header = MemoryContextAlloc(context,
															  sizeof(*header));

	etcdserverpb__response_header__init(header);
	header->revision = revision;
	return header;
}

/* Variables, so that tests can lower them */
Size		store_max_result_bytes = STORE_MAX_RESULT_BYTES;
int64		store_max_txn_keys = STORE_MAX_TXN_KEYS;
int64		store_txn_range_items = STORE_TXN_RANGE_ITEMS;

void
result_space_init(ResultSpace *space, MemoryContext context)
{
	memset(space, 0, sizeof(*space));
	space->context = context;
}

/* Allocate a part of the result; NULL if the result has become too large */
static void *
result_alloc(ResultSpace *space, Size size)
{
	void	   *part = NULL;

	if (!space->too_large && size <= store_max_result_bytes - space->bytes)
		part = MemoryContextAllocExtended(space->context, size,
										  MCXT_ALLOC_HUGE | MCXT_ALLOC_NO_OOM);
	if (part == NULL)
		space->too_large = true;
	else
		space->bytes += size;
	return part;
}

/*
 * Copy a version with its key and value, in a single allocation.  Returns NULL
 * if the result has become too large.
 */
Mvccpb__KeyValue *
result_copy_version(ResultSpace *space, const KeyVersion *version)
{
	Mvccpb__KeyValue *kv;
	uint32		value_len = version->value != NULL ? version->value_len : 0;

	kv = result_alloc(space, sizeof(*kv) + version->key_len + value_len);
	if (kv == NULL)
		return NULL;
	version_to_kv(version, kv);
	kv->key.data = (uint8 *) (kv + 1);
	memcpy(kv->key.data, version->key, version->key_len);
	if (value_len > 0)
	{
		kv->value.data = kv->key.data + version->key_len;
		memcpy(kv->value.data, version->value, value_len);
	}
	return kv;
}

bool
result_add_kv(ResultKvs *kvs, const KeyVersion *version)
{
	Mvccpb__KeyValue *kv = result_copy_version(kvs->space, version);

	if (kv == NULL)
		return false;
	if (*kvs->n == kvs->max)
	{
		size_t		max = Max(kvs->max * 2, 8);
		Mvccpb__KeyValue **larger = result_alloc(kvs->space,
												 max * sizeof(*larger));

		if (larger == NULL)
			return false;
		if (*kvs->n > 0)
		{
			memcpy(larger, *kvs->kvs, *kvs->n * sizeof(*larger));
			pfree(*kvs->kvs);
			kvs->space->bytes -= kvs->max * sizeof(*larger);
		}
		*kvs->kvs = larger;
		kvs->max = max;
	}
	(*kvs->kvs)[(*kvs->n)++] = kv;
	return true;
}

/*
 * May the compares read another range, or another single key?  See
 * STORE_MAX_TXN_KEYS.  Readers delay nobody, so they have no limit.
 */
static bool
may_read(const TxnRun *run, const ProtobufCBinaryData *range_end)
{
	if (run->writer == NULL)
		return true;
	return range_end->len == 0 ? run->bytes_read < STORE_MAX_TXN_BYTES :
		run->keys_read < store_max_txn_keys;
}

/* ----------------------------------------------------------------
 *	First phase: compares
 * ----------------------------------------------------------------
 */

/*
 * txn_compare
 *		Does a key fulfil the compare?
 *
 * *version is all zero for a key that does not exist.
 */
bool
txn_compare(const Etcdserverpb__Compare *compare, const KeyVersion *version)
{
	int64		have = 0;
	int64		want = 0;
	int			cmp;

	if (compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE)
	{
		const ProtobufCBinaryData *value = NULL;

		if (compare->target_union_case ==
			ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE)
			value = &compare->value;
		cmp = bytes_compare(version->value, version->value_len,
							value != NULL &&
							value->len > 0 ? (const char *) value->data : "",
							value != NULL ? value->len : 0);
	}
	else
	{
		switch (compare->target)
		{
			case ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION:
				have = version->version;
				if (compare->target_union_case ==
					ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION)
					want = compare->version;
				break;
			case ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE:
				have = version->create_revision;
				if (compare->target_union_case ==
					ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION)
					want = compare->create_revision;
				break;
			case ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD:
				have = version->revision;
				if (compare->target_union_case ==
					ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION)
					want = compare->mod_revision;
				break;
			default:
				have = version->lease;
				if (compare->target_union_case ==
					ETCDSERVERPB__COMPARE__TARGET_UNION_LEASE)
					want = compare->lease;
				break;
		}
		cmp = have < want ? -1 : have > want ? 1 : 0;
	}

	switch (compare->result)
	{
		case ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL:
			return cmp == 0;
		case ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL:
			return cmp != 0;
		case ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER:
			return cmp > 0;
		default:
			return cmp < 0;
	}
}

/*
 * txn_compare_none
 *		Is a compare fulfilled if there are no keys in its range?
 *
 * A compare of values fails, and any other one compares with 0.
 */
bool
txn_compare_none(const Etcdserverpb__Compare *compare)
{
	KeyVersion	version = {0};

	if (compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE)
		return false;
	return txn_compare(compare, &version);
}

/* Do all keys in the range of the compare fulfil it? */
static bool
evaluate_compare(TxnRun *run, const Etcdserverpb__Compare *compare)
{
	StoreView  *view = run->view;
	bool		by_value =
		compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
	KeyRange	range;
	ViewScan   *scan;
	KeyVersion	version;
	bool		any = false;
	bool		passed = true;

	view_poll(view);
	if (!may_read(run, &compare->range_end))
	{
		run->too_long = true;
		return false;
	}
	key_range_set(&range, (const char *) compare->key.data, compare->key.len,
				  (const char *) compare->range_end.data,
				  compare->range_end.len);
	scan = view_scan_begin(view, &range, view->latest);
	while (passed && view_scan_next(scan, by_value, &version))
	{
		any = true;
		passed = txn_compare(compare, &version);
		run->keys_read++;
		if (by_value)
		{
			run->keys_read += version.value_len / STORE_TXN_KEY_BYTES;
			if (range.kind == KEY_RANGE_POINT)
				run->bytes_read += version.value_len;
		}
	}
	view_scan_end(scan);
	return any ? passed : txn_compare_none(compare);
}

static void
branch_of(const Etcdserverpb__TxnRequest *request, bool succeeded,
		  Etcdserverpb__RequestOp *const **ops, size_t *nops)
{
	*ops = succeeded ? request->success : request->failure;
	*nops = succeeded ? request->n_success : request->n_failure;
}

static void
choose_path(TxnRun *run, const Etcdserverpb__TxnRequest *request)
{
	TxnPath    *path = &run->path;
	bool		succeeded = true;
	Etcdserverpb__RequestOp *const *ops;
	size_t		nops;
	size_t		i;

	for (i = 0; succeeded && i < request->n_compare; i++)
		succeeded = evaluate_compare(run, request->compare[i]);

	path->succeeded = array_grow(path->succeeded, path->n, &path->max,
								 sizeof(bool));
	path->succeeded[path->n++] = succeeded;

	branch_of(request, succeeded, &ops, &nops);
	for (i = 0; i < nops && !run->too_long; i++)
	{
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			choose_path(run, ops[i]->request_txn);
	}
}

/* ----------------------------------------------------------------
 *	Second phase: checks
 * ----------------------------------------------------------------
 */

static StoreError
check_path(TxnRun *run, const Etcdserverpb__TxnRequest *request)
{
	bool		succeeded = run->path.succeeded[run->path.next++];
	StoreError	error = STORE_OK;
	Etcdserverpb__RequestOp *const *ops;
	size_t		nops;
	size_t		i;

	branch_of(request, succeeded, &ops, &nops);
	for (i = 0; error == STORE_OK && i < nops; i++)
	{
		view_poll(run->view);
		switch (ops[i]->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
				error = view_check_revision(run->view,
											ops[i]->request_range->revision);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				error = run->writer->check_put(run->writer->arg,
											   ops[i]->request_put);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				error = check_path(run, ops[i]->request_txn);
				break;
			default:
				break;
		}
	}
	return error;
}

/* ----------------------------------------------------------------
 *	Third phase: execution
 * ----------------------------------------------------------------
 */

/* The reverse of version_to_kv(), for keys that exist */
void
version_of_kv(const Mvccpb__KeyValue *kv, KeyVersion *version)
{
	memset(version, 0, sizeof(*version));
	version->key = (const char *) kv->key.data;
	version->key_len = kv->key.len;
	version->revision = kv->mod_revision;
	version->create_revision = kv->create_revision;
	version->version = kv->version;
	version->lease = kv->lease;
	version->value = (const char *) kv->value.data;
	version->value_len = kv->value.len;
}

/* StoreKvVisit */
static bool
collect_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	KeyVersion	version;

	version_of_kv(kv, &version);
	return result_add_kv((ResultKvs *) arg, &version);
}

/* The response to an operation, in a single allocation */
typedef struct OpResponse
{
	Etcdserverpb__ResponseOp op;
	union
	{
		Etcdserverpb__RangeResponse range;
		Etcdserverpb__PutResponse put;
		Etcdserverpb__DeleteRangeResponse delete_range;
		Etcdserverpb__TxnResponse txn;
	}			response;
} OpResponse;

/*
 * Leave a range to the client's process, with the revision to read at and the
 * number of changes that the transaction has made before it
 */
static void
defer_range(TxnRun *run, const Etcdserverpb__RangeRequest *request)
{
	ResultSpace *space = run->space;
	bool		is_past = request->revision > 0;
	int64		history;
	struct
	{
		Quorum__DeferredRange deferred;
		Etcdserverpb__RangeRequest range;
	}		   *part;
	uint8	   *bytes;

	part = result_alloc(space, sizeof(*part) + request->key.len +
						request->range_end.len);
	if (part == NULL)
		return;
	quorum__deferred_range__init(&part->deferred);
	part->deferred.range = &part->range;
	part->deferred.key_set = run->view->set;
	part->deferred.header_revision = run->view->latest;
	part->deferred.changes = is_past ? 0 : *run->writer->changes;
	part->range = *request;
	part->range.base.n_unknown_fields = 0;
	part->range.base.unknown_fields = NULL;
	part->range.revision = is_past ? request->revision : run->view->latest;
	bytes = (uint8 *) (part + 1);
	if (request->key.len > 0)
		part->range.key.data = memcpy(bytes, request->key.data,
									  request->key.len);
	if (request->range_end.len > 0)
		part->range.range_end.data = memcpy(bytes + request->key.len,
											request->range_end.data,
											request->range_end.len);

	if (space->ndeferred == space->max_deferred)
	{
		size_t		max = Max(space->max_deferred * 2, 8);
		Quorum__DeferredRange **larger = result_alloc(space,
													  max * sizeof(*larger));

		if (larger == NULL)
			return;
		if (space->ndeferred > 0)
			memcpy(larger, space->deferred,
				   space->ndeferred * sizeof(*larger));
		space->deferred = larger;
		space->max_deferred = max;
	}
	/* the state between two changes of a revision is lost if it is compacted */
	history = part->range.revision - (part->deferred.changes > 0 ? 1 : 0);
	if (space->ndeferred == 0 || history < space->deferred_history)
		space->deferred_history = history;
	space->deferred[space->ndeferred++] = &part->deferred;
}

/*
 * txn_read_range
 *		Read a range into a response.  Returns false if the view's limit was
 *		exceeded.
 */
bool
txn_read_range(StoreView *view, const Etcdserverpb__RangeRequest *request,
			   ResultSpace *space, Etcdserverpb__RangeResponse *response)
{
	ResultKvs	kvs;
	Size		bytes = space->bytes;
	int64		count = 0;
	bool		more = false;
	bool		fits;

	kvs.space = space;
	kvs.n = &response->n_kvs;
	kvs.kvs = &response->kvs;
	kvs.max = 0;
	fits = view_range(view, request, true, store_max_result_bytes, collect_kv,
					  &kvs, &count, &more);
	if (view->exceeded)
	{
		etcdserverpb__range_response__init(response);
		space->bytes = bytes;
		return false;
	}
	if (!fits)
		space->too_large = true;
	response->count = count;
	response->more = more;
	return true;
}

static void
execute_range(TxnRun *run, const Etcdserverpb__RangeRequest *request,
			  OpResponse *op)
{
	StoreView  *view = run->view;
	Etcdserverpb__RangeResponse *response = &op->response.range;
	bool		done;

	etcdserverpb__range_response__init(response);
	op->op.response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
	op->op.response_range = response;

	/* a trial is run by the client's process itself */
	view->limited = run->writer != NULL && view->tree_latest == 0;
	done = !view->exceeded &&
		txn_read_range(view, request, run->space, response);
	view->limited = false;
	if (done)
		response->header = make_header(run->space->context, view->latest);
	else
		defer_range(run, request);
}

static void
execute_put(TxnRun *run, const Etcdserverpb__PutRequest *request,
			OpResponse *op)
{
	Etcdserverpb__PutResponse *response = NULL;

	if (op != NULL)
	{
		response = &op->response.put;
		etcdserverpb__put_response__init(response);
		op->op.response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT;
		op->op.response_put = response;
	}
	run->writer->put(run->writer->arg, request, response);
}

static void
execute_delete_range(TxnRun *run,
					 const Etcdserverpb__DeleteRangeRequest *request,
					 OpResponse *op)
{
	Etcdserverpb__DeleteRangeResponse *response = NULL;

	if (op != NULL)
	{
		response = &op->response.delete_range;
		etcdserverpb__delete_range_response__init(response);
		op->op.response_case =
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
		op->op.response_delete_range = response;
	}
	run->writer->delete_range(run->writer->arg, request, response);
}

/*
 * Execute the branch of a transaction that was chosen.  If response is NULL,
 * no response is wanted, and ranges are not read at all.  This is also so for
 * the operations that are left when the result has become too large.
 */
static void
execute_path(TxnRun *run, const Etcdserverpb__TxnRequest *request,
			 Etcdserverpb__TxnResponse *response)
{
	bool		succeeded = run->path.succeeded[run->path.next++];
	Etcdserverpb__RequestOp *const *ops;
	size_t		nops;
	size_t		i;

	branch_of(request, succeeded, &ops, &nops);
	if (response != NULL)
	{
		response->succeeded = succeeded;
		response->responses = result_alloc(run->space,
										   Max(nops, 1) *
										   sizeof(*response->responses));
	}

	for (i = 0; i < nops; i++)
	{
		OpResponse *op = NULL;

		view_poll(run->view);
		if (response != NULL)
			op = result_alloc(run->space, sizeof(*op));
		if (op != NULL)
		{
			etcdserverpb__response_op__init(&op->op);
			response->responses[response->n_responses++] = &op->op;
		}

		switch (ops[i]->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
				if (op != NULL)
					execute_range(run, ops[i]->request_range, op);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				execute_put(run, ops[i]->request_put, op);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				execute_delete_range(run, ops[i]->request_delete_range, op);
				break;
			default:
				{
					Etcdserverpb__TxnResponse *nested = NULL;

					if (op != NULL)
					{
						nested = &op->response.txn;
						etcdserverpb__txn_response__init(nested);
						nested->header = make_header(run->space->context, 0);
						op->op.response_case =
							ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN;
						op->op.response_txn = nested;
					}
					execute_path(run, ops[i]->request_txn, nested);
					break;
				}
		}
	}
}

/*
 * txn_run
 *		Run a transaction on a view.  It must have passed store_validate().
 *
 * writer is NULL for a reader, whose transactions contain only ranges.
 * response is an initialized message that is filled with memory from the
 * space, or NULL.  The caller must set its header.  If space->too_large is set
 * afterwards, the transaction was executed, but the response is incomplete and
 * must not be used.  If the result is not STORE_OK, nothing was changed.
 */
StoreError
txn_run(StoreView *view, const TxnWriter *writer,
		const Etcdserverpb__TxnRequest *request,
		ResultSpace *space, Etcdserverpb__TxnResponse *response)
{
	TxnRun		run;
	StoreError	error;

	run.view = view;
	run.writer = writer;
	run.space = space;
	run.path.max = 16;
	run.path.n = 0;
	run.path.next = 0;
	run.path.succeeded = palloc(run.path.max * sizeof(bool));
	run.keys_read = 0;
	run.bytes_read = 0;
	run.too_long = false;

	choose_path(&run, request);
	error = run.too_long ? STORE_TXN_TOO_LONG : check_path(&run, request);
	if (error == STORE_OK)
	{
		view->items_left = store_txn_range_items;
		view->bytes_left = STORE_TXN_RANGE_BYTES;
		run.path.next = 0;
		execute_path(&run, request, response);
		view->exceeded = false;
	}
	pfree(run.path.succeeded);
	return error;
}
