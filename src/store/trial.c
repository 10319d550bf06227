/*-------------------------------------------------------------------------
 *
 * trial.c
 *	  Commands that a session tries out before it sends them.
 *
 * The writes of a SQL transaction can be collected and sent as one etcd
 * transaction when it commits.  Until then the session must see their effects,
 * and get the results that the state machine would give.  So it uses the state
 * machine itself, on a Store of its own whose overlay is never written.
 *
 * The tree below the overlay changes meanwhile.  Each command sees what is
 * published at its time.  The versions in the overlay must be newer than all
 * of that, so their revisions are made up, beginning at TRIAL_FIRST_REVISION.
 * view.tree_latest keeps the two apart.
 *
 * A result that depends on something it has read is right only if that has not
 * changed when the transaction is executed.  Therefore each key that a command
 * reads becomes a condition: it must have the same modification revision, or
 * still not exist.  For a range there is one more condition: no key in it has a
 * newer modification revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/trial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "util/bytes.h"
#include "util/fault.h"
#include "util/secret_hash.h"
#include "store/auth/auth.h"
#include "store/command.h"
#include "store/read/read.h"
#include "store/store_int.h"
#include "store/trial.h"

/* Far above all real revisions */
#define TRIAL_FIRST_REVISION	(INT64CONST(1) << 62)

struct StoreTrial
{
	MemoryContext context;
	Store	   *store;
	int64		revision;		/* last one that was made up */
	HTAB	   *distinct;		/* has the conditions; NULL before the first */
	Etcdserverpb__Compare **conditions; /* in the order of their addition */
	int			nconditions;
	int			max_conditions;
	/* when the first command was permitted; the revision is 0 before */
	uint64		auth_revision;
	bool		auth_enabled;
};

StoreTrial *
store_trial_create(Relation tree)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum trial",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	StoreTrial *trial = palloc0(sizeof(StoreTrial));

	trial->context = context;
	trial->store = store_open_trial(tree);
	trial->revision = TRIAL_FIRST_REVISION;
	trial->max_conditions = 8;
	trial->conditions = palloc(trial->max_conditions *
							   sizeof(Etcdserverpb__Compare *));
	MemoryContextSwitchTo(old_context);
	return trial;
}

/* ----------------------------------------------------------------
 *	Conditions
 * ----------------------------------------------------------------
 */

static int64
number_of(const Etcdserverpb__Compare *compare)
{
	if (compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE)
		return compare->create_revision;
	return compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD ?
		compare->mod_revision : compare->version;
}

static uint32
hash_condition(const void *key, Size size)
{
	const Etcdserverpb__Compare *compare = key;

	return secret_hash(compare->key.data, compare->key.len);
}

static int
match_conditions(const void *left, const void *right, Size size)
{
	const Etcdserverpb__Compare *a = left;
	const Etcdserverpb__Compare *b = right;

	return a->target != b->target || number_of(a) != number_of(b) ||
		!bytes_same(a->key, b->key) || !bytes_same(a->range_end, b->range_end);
}

/*
 * Add a condition, unless the trial has it.  A single key must have this
 * number; all keys of a range must have smaller ones.
 */
static void
add_condition(StoreTrial *trial, ProtobufCBinaryData key,
			  ProtobufCBinaryData range_end,
			  Etcdserverpb__Compare__CompareTarget target, int64 number)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
	MemoryContext old_context;

	compare.key = key;
	compare.range_end = range_end;
	compare.result = range_end.len > 0 ?
		ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS :
		ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	compare.target = target;
	if (target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE)
	{
		compare.target_union_case =
			ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
		compare.create_revision = number;
	}
	else if (target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD)
	{
		compare.target_union_case =
			ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
		compare.mod_revision = number;
	}
	else
	{
		compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION;
		compare.version = number;
	}

	old_context = MemoryContextSwitchTo(trial->context);
	if (trial->distinct == NULL)
	{
		HASHCTL		control = {.keysize = sizeof(compare),
			.entrysize = sizeof(compare), .hash = hash_condition,
		.match = match_conditions, .hcxt = trial->context};

		trial->distinct = hash_create("quorum trial conditions", 8, &control,
									  HASH_ELEM | HASH_FUNCTION | HASH_COMPARE |
									  HASH_CONTEXT);
	}
	if (hash_search(trial->distinct, &compare, HASH_FIND, NULL) == NULL)
	{
		compare.key = bytes_copy(key.data, key.len);
		compare.range_end = bytes_copy(range_end.data, range_end.len);
		trial->conditions = array_grow(trial->conditions, trial->nconditions,
									   &trial->max_conditions, sizeof(void *));
		trial->conditions[trial->nconditions] =
			hash_search(trial->distinct, &compare, HASH_ENTER, NULL);
		trial->nconditions++;
	}
	MemoryContextSwitchTo(old_context);
}

static void
add_key_condition(StoreTrial *trial, const void *key, size_t len,
				  Etcdserverpb__Compare__CompareTarget target, int64 number)
{
	add_condition(trial, bytes_of(key, len), bytes_of("", 0), target, number);
}

static bool
has_condition(const StoreTrial *trial, const void *key, size_t len)
{
	int			i;

	for (i = 0; i < trial->nconditions; i++)
	{
		const Etcdserverpb__Compare *compare = trial->conditions[i];

		if (compare->range_end.len == 0 &&
			bytes_same(compare->key, bytes_of(key, len)))
			return true;
	}
	return false;
}

/*
 * A command reads a key that this transaction has written.  If it was written
 * without being read, there is no condition yet.  What the command sees of the
 * key depends on the version that the first write has found: its create
 * revision, and the number of versions.  A key that was deleted first depends
 * on nothing.
 */
static void
require_own_key(StoreTrial *trial, const OverlayKey *own)
{
	const OverlayVersion *first = own->newest;
	bool		is_new;

	while (first->older != NULL)
		first = first->older;
	if (first->version.tombstone ||
		has_condition(trial, own->key, own->key_len))
		return;
	is_new = first->version.create_revision >= TRIAL_FIRST_REVISION;
	add_key_condition(trial, own->key, own->key_len,
					  ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
					  is_new ? 0 : first->version.create_revision);
	if (!is_new)
		add_key_condition(trial, own->key, own->key_len,
						  ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION,
						  first->version.version - 1);
}

/* The key must have this modification revision; 0: it must not exist */
static void
require_key(StoreTrial *trial, const void *key, size_t len, int64 mod_revision)
{
	const OverlayKey *own = overlay_find(trial->store->overlay, key, len);

	if (own != NULL)
		require_own_key(trial, own);
	else
		add_key_condition(trial, key, len,
						  ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
						  mod_revision);
}

void
store_trial_require(StoreTrial *trial, ProtobufCBinaryData key,
					int64 create_revision)
{
	add_key_condition(trial, key.data, key.len,
					  ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
					  create_revision);
}

/* Add the conditions for a range that a command reads */
static StoreError
require_range(StoreTrial *trial, StoreView *published,
			  const ProtobufCBinaryData *key,
			  const ProtobufCBinaryData *range_end)
{
	KeyRange	range;
	KeyVersion	version;
	ViewScan   *scan;
	int			n = 0;

	if (range_end == NULL || range_end->len == 0)
	{
		bool		exists = view_lookup(published, (const char *) key->data,
										 key->len, published->latest, false,
										 &version);

		require_key(trial, key->data, key->len, exists ? version.revision : 0);
		return STORE_OK;
	}

	key_range_set(&range, (const char *) key->data, key->len,
				  (const char *) range_end->data, range_end->len);
	scan = view_scan_begin(published, &range, published->latest);
	while (n <= TRIAL_MAX_KEYS_OF_RANGE &&
		   view_scan_next(scan, false, &version))
	{
		require_key(trial, version.key, version.key_len, version.revision);
		n++;
	}
	view_scan_end(scan);
	if (n > TRIAL_MAX_KEYS_OF_RANGE)
		return STORE_TXN_TOO_LONG;

	add_condition(trial, *key, *range_end,
				  ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
				  published->latest + 1);
	return STORE_OK;
}

static bool
put_reads(const Etcdserverpb__PutRequest *put)
{
	return put->prev_kv || put->ignore_value || put->ignore_lease;
}

static StoreError require_txn(StoreTrial *trial, StoreView *published,
							  const Etcdserverpb__TxnRequest *txn);

static StoreError
require_op(StoreTrial *trial, StoreView *published,
		   const Etcdserverpb__RequestOp *op)
{
	switch (op->request_case)
	{
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
			/* an old revision does not change */
			if (op->request_range->revision > 0)
				return STORE_OK;
			return require_range(trial, published, &op->request_range->key,
								 &op->request_range->range_end);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
			if (!put_reads(op->request_put))
				return STORE_OK;
			return require_range(trial, published, &op->request_put->key, NULL);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
			/* the response says how many keys there were */
			return require_range(trial, published,
								 &op->request_delete_range->key,
								 &op->request_delete_range->range_end);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
			return require_txn(trial, published, op->request_txn);
		default:
			return STORE_OK;
	}
}

/*
 * Both branches count, also the one that is not executed.  That can only cause
 * a needless conflict.  The depth has been checked by validation.
 */
static StoreError
require_txn(StoreTrial *trial, StoreView *published,
			const Etcdserverpb__TxnRequest *txn)
{
	StoreError	error = STORE_OK;
	size_t		i;

	for (i = 0; i < txn->n_compare && error == STORE_OK; i++)
		error = require_range(trial, published, &txn->compare[i]->key,
							  &txn->compare[i]->range_end);
	for (i = 0; i < txn->n_success && error == STORE_OK; i++)
		error = require_op(trial, published, txn->success[i]);
	for (i = 0; i < txn->n_failure && error == STORE_OK; i++)
		error = require_op(trial, published, txn->failure[i]);
	return error;
}

bool
store_trial_depends(const Quorum__Command *command)
{
	/* the lease must exist */
	return command->op_case != QUORUM__COMMAND__OP_PUT ||
		put_reads(command->put) || command->put->lease != 0;
}

static StoreError
require_reads(StoreTrial *trial, StoreView *published,
			  const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_TXN:
			return require_txn(trial, published, command->txn);
		case QUORUM__COMMAND__OP_INCREMENT:
			return require_range(trial, published, &command->increment->key,
								 NULL);
		case QUORUM__COMMAND__OP_PUT:
			return !put_reads(command->put) ? STORE_OK :
				require_range(trial, published, &command->put->key, NULL);
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			return !command->delete_range->prev_kv ? STORE_OK :
				require_range(trial, published, &command->delete_range->key,
							  &command->delete_range->range_end);
		default:
			return STORE_INVALID_REQUEST;
	}
}

/* ----------------------------------------------------------------
 *	Commands that do not fit the trial
 * ----------------------------------------------------------------
 */

static KeyRange
range_of(ProtobufCBinaryData key, ProtobufCBinaryData range_end)
{
	KeyRange	range;

	key_range_set(&range, (const char *) key.data, key.len,
				  (const char *) range_end.data, range_end.len);
	return range;
}

static bool
has_written_in(const StoreTrial *trial, const KeyRange *range)
{
	Overlay    *overlay = trial->store->overlay;
	int			i = overlay_seek(overlay, range->start, range->start_len);

	return i < overlay->nkeys &&
		key_range_contains(range, overlay->keys[i]->key,
						   overlay->keys[i]->key_len);
}

static bool
has_condition_in(const StoreTrial *trial, const KeyRange *range)
{
	int			i;

	for (i = 0; i < trial->nconditions; i++)
	{
		KeyRange	required = range_of(trial->conditions[i]->key,
										trial->conditions[i]->range_end);

		if (key_range_contains(range, required.start, required.start_len) ||
			key_range_contains(&required, range->start, range->start_len))
			return true;
	}
	return false;
}

static bool
range_collides(StoreTrial *trial, ProtobufCBinaryData key,
			   ProtobufCBinaryData range_end)
{
	KeyRange	range = range_of(key, range_end);

	return has_written_in(trial, &range) || has_condition_in(trial, &range);
}

static bool
key_collides(StoreTrial *trial, ProtobufCBinaryData key)
{
	ProtobufCBinaryData no_end = {0};

	return range_collides(trial, key, no_end);
}

/* Is the test true for an operation in either branch? */
static bool
any_op(StoreTrial *trial, const Etcdserverpb__TxnRequest *txn,
	   bool (*test) (StoreTrial *trial, const Etcdserverpb__RequestOp *op))
{
	bool		found = false;
	size_t		i;

	check_stack_depth();
	for (i = 0; i < txn->n_success && !found; i++)
		found = test(trial, txn->success[i]);
	for (i = 0; i < txn->n_failure && !found; i++)
		found = test(trial, txn->failure[i]);
	return found;
}

static bool
op_collides(StoreTrial *trial, const Etcdserverpb__RequestOp *op)
{
	switch (op->request_case)
	{
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
			return key_collides(trial, op->request_put->key);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
			return range_collides(trial, op->request_delete_range->key,
								  op->request_delete_range->range_end);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
			return any_op(trial, op->request_txn, op_collides);
		default:
			return false;
	}
}

bool
store_trial_collides(StoreTrial *trial, const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_TXN:
			return any_op(trial, command->txn, op_collides);
		case QUORUM__COMMAND__OP_INCREMENT:
			return key_collides(trial, command->increment->key);
		case QUORUM__COMMAND__OP_PUT:
			return key_collides(trial, command->put->key);
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			return range_collides(trial, command->delete_range->key,
								  command->delete_range->range_end);
		default:
			return false;		/* a sequential key has no name yet */
	}
}

bool
store_trial_has_written(const StoreTrial *trial, ProtobufCBinaryData key)
{
	return overlay_find(trial->store->overlay, (const char *) key.data,
						key.len) != NULL;
}

/* ----------------------------------------------------------------
 *	Execution
 * ----------------------------------------------------------------
 */

/* Set the revisions to 0 that are not real */
static void
hide_revisions(Mvccpb__KeyValue *kv)
{
	if (kv == NULL)
		return;
	if (kv->mod_revision >= TRIAL_FIRST_REVISION)
		kv->mod_revision = 0;
	if (kv->create_revision >= TRIAL_FIRST_REVISION)
		kv->create_revision = 0;
}

static void
hide_revisions_of(Mvccpb__KeyValue **kvs, size_t n)
{
	size_t		i;

	for (i = 0; i < n; i++)
		hide_revisions(kvs[i]);
}

static void
hide_in_txn(Etcdserverpb__TxnResponse *response)
{
	size_t		i;

	for (i = 0; i < response->n_responses; i++)
	{
		Etcdserverpb__ResponseOp *op = response->responses[i];

		switch (op->response_case)
		{
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE:
				hide_revisions_of(op->response_range->kvs,
								  op->response_range->n_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT:
				hide_revisions(op->response_put->prev_kv);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE:
				hide_revisions_of(op->response_delete_range->prev_kvs,
								  op->response_delete_range->n_prev_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN:
				hide_in_txn(op->response_txn);
				break;
			default:
				break;
		}
	}
}

static void
hide_in_result(Quorum__Result *result)
{
	if (result->response_case == QUORUM__RESULT__RESPONSE_PUT)
		hide_revisions(result->put->prev_kv);
	else if (result->response_case == QUORUM__RESULT__RESPONSE_DELETE_RANGE)
		hide_revisions_of(result->delete_range->prev_kvs,
						  result->delete_range->n_prev_kvs);
	else if (result->response_case == QUORUM__RESULT__RESPONSE_TXN)
		hide_in_txn(result->txn);
}

static Quorum__Result *
refusal(StoreError error, const StoreView *published)
{
	Quorum__Result *result = palloc(sizeof(*result));

	quorum__result__init(result);
	result->error = error;
	result->revision = published->latest;
	result->compacted_revision = published->compacted;
	return result;
}

/* The deletions of a transaction are limited by require_range() */
static bool
deletes_too_many(StoreView *published, const Quorum__Command *command)
{
	KeyRange	range;
	KeyVersion	version;
	ViewScan   *scan;
	int			n = 0;

	if (command->op_case != QUORUM__COMMAND__OP_DELETE_RANGE ||
		command->delete_range->range_end.len == 0)
		return false;
	range = range_of(command->delete_range->key,
					 command->delete_range->range_end);
	scan = view_scan_begin(published, &range, published->latest);
	while (n <= TRIAL_MAX_OPERATIONS && view_scan_next(scan, false, &version))
		n++;
	view_scan_end(scan);
	return n > TRIAL_MAX_OPERATIONS;
}

/* Execute a command on what is published now, and set *published to that */
static Quorum__Result *
execute_once(StoreTrial *trial, Relation tree, const StoreCaller *caller,
			 const Quorum__Command *command, bool must_hold,
			 StoreView *published)
{
	Store	   *store = trial->store;
	Quorum__Result *result;
	StoreError	error;

	read_view(published, tree);
	store_refresh_trial(store, tree, trial->revision);
	/* the conditions must describe the very state that the command sees */
	published->current = published->latest = store->view.current;
	published->compacted = store->view.compacted;
	published->set = store->view.set;
	FAULT_POINT("trial");
	if (trial->auth_revision == 0)
	{
		trial->auth_revision = store->meta->auth_revision;
		trial->auth_enabled = store->meta->auth_enabled;
	}
	error = store_permissions(tree, caller, &store->trial_permissions);
	/* before any key is read: even an error tells something about them */
	if (error == STORE_OK)
		error = auth_permit_trial(store, command);
	if (error == STORE_OK && must_hold)
		error = require_reads(trial, published, command);
	if (error == STORE_OK && deletes_too_many(published, command))
		error = STORE_TOO_MANY_OPS;
	if (error != STORE_OK)
	{
		store->view.tree = NULL;
		return refusal(error, published);
	}
	(void) store_apply(store, store->meta->applied_index + 1,
					   store->meta->applied_term, command, true, &result);
	result->revision = store->meta->revision == trial->revision ?
		published->latest : 0;
	trial->revision = store->meta->revision;
	store->view.tree = NULL;
	hide_in_result(result);
	return result;
}

/*
 * store_trial_execute() -- see trial.h.
 *
 * Unlike the raft worker, a session reads while versions are being removed.
 * If the command may have missed some, it is undone and executed again.
 */
Quorum__Result *
store_trial_execute(StoreTrial *trial, Relation tree, const StoreCaller *caller,
					const Quorum__Command *command, bool must_hold)
{
	StoreTrialMark before = store_trial_mark(trial);

	for (;;)
	{
		StoreView	published;
		Quorum__Result *result;
		StoreError	error;
		int64		lowest;
		int64		compacted;

		result = execute_once(trial, tree, caller, command, must_hold,
							  &published);
		lowest = published.latest;
		if (command->op_case == QUORUM__COMMAND__OP_TXN)
			lowest = read_lowest_revision(command->txn, lowest);
		error = read_verify(tree, published.head.generation, lowest,
							&compacted);
		/* the command has taken an earlier compaction into account */
		if (error == STORE_OK ||
			(error == STORE_COMPACTED && compacted == published.compacted))
			return result;
		store_trial_rewind(trial, before);
		if (error == STORE_REPLACED)
			return refusal(error, &published);
		CHECK_FOR_INTERRUPTS();
	}
}

typedef struct HidingVisit
{
	StoreKvVisit visit;
	void	   *arg;
} HidingVisit;

static bool
visit_hiding(const Mvccpb__KeyValue *kv, void *arg)
{
	HidingVisit *hiding = arg;
	Mvccpb__KeyValue copy = *kv;

	hide_revisions(&copy);
	return hiding->visit(&copy, hiding->arg);
}

StoreError
store_trial_range(StoreTrial *trial, Relation tree, const StoreCaller *caller,
				  const Etcdserverpb__RangeRequest *request, bool need_count,
				  StoreKvVisit visit, void *arg, StoreRangeInfo *info)
{
	StoreView  *view = &trial->store->view;
	HidingVisit hiding = {visit, arg};
	uint32		generation = tree_generation(tree);
	StoreError	error = store_validate_range(request);

	memset(info, 0, sizeof(*info));
	if (error == STORE_OK)
		error = store_check_access(tree, caller, STORE_READ,
								   (const char *) request->key.data,
								   request->key.len,
								   (const char *) request->range_end.data,
								   request->range_end.len);
	if (error != STORE_OK)
		return error;

	store_refresh_trial(trial->store, tree, trial->revision);
	info->revision = view->current;
	info->compacted_revision = view->compacted;
	(void) view_range(view, request, need_count, 0,
					  visit == NULL ? NULL : visit_hiding, &hiding,
					  &info->count, &info->more);
	error = read_verify(tree, generation, view->current,
						&info->compacted_revision);
	view->tree = NULL;
	return error;
}

size_t
store_trial_operations(const StoreTrial *trial)
{
	size_t		changed = trial->store->overlay->nkeys;

	return changed > 0 ? changed + trial->nconditions : 0;
}

bool
store_trial_exceeds(const StoreTrial *trial, size_t max_bytes)
{
	const Overlay *overlay = trial->store->overlay;
	size_t		bytes = 0;

	/* overlay->bytes also counts the values that were overwritten */
	if (overlay->bytes <= max_bytes)
		return false;
	for (int i = 0; i < overlay->nkeys; i++)
	{
		const KeyVersion *last = &overlay->keys[i]->newest->version;

		bytes += last->key_len + last->value_len;
	}
	return bytes > max_bytes;
}

int64
store_trial_writes(const StoreTrial *trial)
{
	return trial->revision - TRIAL_FIRST_REVISION;
}

StoreError
store_trial_range_at(StoreTrial *trial, Relation tree,
					 const Etcdserverpb__RangeRequest *request, int64 writes,
					 StoreKvVisit visit, void *arg, StoreRangeInfo *info)
{
	Etcdserverpb__RangeRequest at = *request;
	HidingVisit hiding = {visit, arg};
	StoreView	view;
	StoreError	error;

	read_view(&view, tree);
	memset(info, 0, sizeof(*info));
	error = read_check_range(&view, NULL, request->key, request->range_end,
							 request->revision, &view.tree_latest, info);
	if (error != STORE_OK)
		return error;

	view.overlay = trial->store->overlay;
	at.revision = TRIAL_FIRST_REVISION + writes;
	(void) view_range(&view, &at, false, 0, visit_hiding, &hiding,
					  &info->count, &info->more);
	return read_verify(tree, view.head.generation, view.tree_latest,
					   &info->compacted_revision);
}

/* ----------------------------------------------------------------
 *	Savepoints, and the end
 * ----------------------------------------------------------------
 */

StoreTrialMark
store_trial_mark(const StoreTrial *trial)
{
	StoreTrialMark mark;

	mark.revision = trial->revision;
	mark.conditions = trial->nconditions;
	return mark;
}

void
store_trial_rewind(StoreTrial *trial, StoreTrialMark mark)
{
	Store	   *store = trial->store;
	MemoryContext old_context = MemoryContextSwitchTo(store->context);
	Overlay    *old = store->overlay;
	int			i;

	store->overlay = overlay_create();
	for (i = 0; i < old->nversions; i++)
	{
		if (old->versions[i]->version.revision <= mark.revision)
			overlay_add(store->overlay, &old->versions[i]->version);
	}
	overlay_destroy(old);
	lease_edits_reset(store->lease_edits);
	while (trial->nconditions > mark.conditions)
		(void) hash_search(trial->distinct,
						   trial->conditions[--trial->nconditions], HASH_REMOVE,
						   NULL);
	MemoryContextSwitchTo(old_context);
}

Etcdserverpb__TxnRequest *
store_trial_request(StoreTrial *trial)
{
	const Overlay *overlay = trial->store->overlay;
	Etcdserverpb__TxnRequest *txn;
	int			i;

	if (overlay->nkeys == 0 && trial->nconditions == 0)
		return NULL;
	txn = palloc(sizeof(*txn));
	etcdserverpb__txn_request__init(txn);
	txn->compare = trial->conditions;
	txn->n_compare = trial->nconditions;
	txn->success = palloc((overlay->nkeys + 1) * sizeof(*txn->success));
	for (i = 0; i < overlay->nkeys; i++)
	{
		const KeyVersion *version = &overlay->keys[i]->newest->version;
		Etcdserverpb__RequestOp *op = palloc(sizeof(*op));

		etcdserverpb__request_op__init(op);
		if (version->tombstone)
		{
			Etcdserverpb__DeleteRangeRequest *delete_range =
				palloc(sizeof(*delete_range));

			etcdserverpb__delete_range_request__init(delete_range);
			delete_range->key.data = (uint8_t *) version->key;
			delete_range->key.len = version->key_len;
			op->request_case =
				ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
			op->request_delete_range = delete_range;
		}
		else
		{
			Etcdserverpb__PutRequest *put = palloc(sizeof(*put));

			etcdserverpb__put_request__init(put);
			put->key.data = (uint8_t *) version->key;
			put->key.len = version->key_len;
			put->value.data = (uint8_t *) version->value;
			put->value.len = version->value_len;
			/*
			 * clients cannot attach a key to a lease of the key alone, but keep
			 * the one that it has
			 */
			if (version->lease < 0)
				put->ignore_lease = true;
			else
				put->lease = version->lease;
			op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
			op->request_put = put;
		}
		txn->success[txn->n_success++] = op;
	}
	return txn;
}

void
store_trial_name_auth(const StoreTrial *trial, Quorum__Command *command)
{
	command->internal = true;
	command->auth_revision = trial->auth_revision;
	command->auth_enabled = trial->auth_enabled;
}
