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
 * What the commands read becomes a condition of the final transaction; see
 * trial_conditions.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/trial/trial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "util/bytes.h"
#include "util/fault.h"
#include "store/auth/auth.h"
#include "store/command.h"
#include "store/read/read.h"
#include "store/store_int.h"
#include "store/trial/trial.h"
#include "store/trial/trial_conditions.h"

struct StoreTrial
{
	MemoryContext context;
	Store	   *store;
	int64		revision;		/* last one that was made up */
	int64		rewind_to;		/* see overlay_of(); 0: no rewind is due */
	TrialConditions conditions;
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
	conditions_init(&trial->conditions, trial->store->overlay);
	MemoryContextSwitchTo(old_context);
	return trial;
}

/*
 * The writes of the trial.  A rewind is carried out only now, because it may
 * read a file, and the abort of a subtransaction must not fail.
 */
static Overlay *
overlay_of(StoreTrial *trial)
{
	if (trial->rewind_to != 0)
		overlay_rewind(trial->store->overlay, trial->rewind_to);
	trial->rewind_to = 0;
	return trial->store->overlay;
}

/* Let the store's view show the trial on top of a snapshot; 0: the newest */
static void
refresh(StoreTrial *trial, Relation tree, int64 snapshot)
{
	StoreView  *view = &trial->store->view;

	overlay_evict_replaced(overlay_of(trial));
	lease_edits_reset(trial->store->lease_edits);
	store_refresh_trial(trial->store, tree, trial->revision);
	if (snapshot > 0)
		view->tree_latest = Min(view->tree_latest, snapshot);
}

void
store_trial_require(StoreTrial *trial, ProtobufCBinaryData key,
					int64 create_revision)
{
	conditions_add_creation(&trial->conditions, key, create_revision);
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
has_written_in(StoreTrial *trial, const KeyRange *range)
{
	Overlay    *overlay = overlay_of(trial);
	int			i;

	if (range->kind == KEY_RANGE_POINT)
		return overlay_find(overlay, range->start, range->start_len) != NULL;
	i = overlay_seek(overlay, range->start, range->start_len);
	return i < overlay->nkeys &&
		key_range_contains(range, overlay->keys[i]->key,
						   overlay->keys[i]->key_len);
}

static bool
range_collides(StoreTrial *trial, ProtobufCBinaryData key,
			   ProtobufCBinaryData range_end)
{
	KeyRange	range = range_of(key, range_end);

	return has_written_in(trial, &range) ||
		conditions_concern(&trial->conditions, &range);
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
store_trial_has_written(StoreTrial *trial, ProtobufCBinaryData key)
{
	return overlay_find(overlay_of(trial), (const char *) key.data,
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

/* The deletions of a transaction are limited by its conditions */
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
			 const Quorum__Command *command, int64 snapshot,
			 bool must_hold, StoreView *published)
{
	Store	   *store = trial->store;
	Quorum__Result *result;
	StoreError	error;

	read_view(published, tree);
	refresh(trial, tree, snapshot);
	/* the conditions must describe the very state that the command sees */
	published->current = published->latest = store->view.tree_latest;
	published->compacted = store->view.compacted;
	published->set = store->view.set;
	FAULT_POINT("trial");
	if (trial->auth_revision == 0)
	{
		trial->auth_revision = store->meta->auth_revision;
		trial->auth_enabled = store_checks_callers(store->meta);
	}
	error = store_permissions(tree, caller, &store->trial_permissions);
	/* before any key is read: even an error tells something about them */
	if (error == STORE_OK)
		error = auth_permit_trial(store, command);
	if (error == STORE_OK && published->latest < published->compacted)
		error = STORE_COMPACTED;
	if (error == STORE_OK && must_hold)
		error = conditions_add_reads(&trial->conditions, published, command);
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
	/* nothing is carried out before the commit */
	if (result->error == STORE_DONE_RESULT_TOO_LARGE)
		result->error = STORE_RESULT_TOO_LARGE;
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
					const Quorum__Command *command, int64 snapshot,
					bool must_hold)
{
	StoreTrialMark before = store_trial_mark(trial);

	for (;;)
	{
		StoreView	published;
		Quorum__Result *result;
		StoreError	error;
		int64		lowest;
		int64		compacted;

		result = execute_once(trial, tree, caller, command, snapshot,
							  must_hold, &published);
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
				  const Etcdserverpb__RangeRequest *request, int64 snapshot,
				  bool need_count, StoreKvVisit visit, void *arg,
				  StoreRangeInfo *info)
{
	StoreView  *view = &trial->store->view;
	HidingVisit hiding = {visit, arg};
	uint32		generation = tree_generation(tree);
	KeyRange	range = range_of(request->key, request->range_end);
	StoreError	error = store_validate_range(request);

	/*
	 * only a plain read can count keys, or find the last ones, without a scan
	 */
	if (error == STORE_OK && !has_written_in(trial, &range))
	{
		Etcdserverpb__RangeRequest at = *request;

		at.revision = snapshot;
		error = store_range(tree, caller, &at, need_count, visit, arg, info);
		if (snapshot != 0)
			info->revision = snapshot;
		return error;
	}

	memset(info, 0, sizeof(*info));
	if (error == STORE_OK)
		error = store_check_access(tree, caller, STORE_READ,
								   (const char *) request->key.data,
								   request->key.len,
								   (const char *) request->range_end.data,
								   request->range_end.len);
	if (error != STORE_OK)
		return error;

	refresh(trial, tree, snapshot);
	info->revision = view->tree_latest;
	info->compacted_revision = view->compacted;
	(void) view_range(view, request, need_count, 0,
					  visit == NULL ? NULL : visit_hiding, &hiding,
					  &info->count, &info->more);
	error = read_verify(tree, generation, view->tree_latest,
						&info->compacted_revision);
	view->tree = NULL;
	return error;
}

size_t
store_trial_operations(StoreTrial *trial)
{
	size_t		changed = overlay_of(trial)->nkeys;

	return changed > 0 ? changed + trial->conditions.count : 0;
}

bool
store_trial_exceeds(StoreTrial *trial, size_t max_bytes)
{
	return overlay_of(trial)->newest_bytes > max_bytes;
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

	view.overlay = overlay_of(trial);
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
	mark.conditions = trial->conditions.count;
	return mark;
}

void
store_trial_rewind(StoreTrial *trial, StoreTrialMark mark)
{
	int64		revision = Max(mark.revision, TRIAL_FIRST_REVISION);

	if (trial->rewind_to == 0 || revision < trial->rewind_to)
		trial->rewind_to = revision;
	conditions_truncate(&trial->conditions, mark.conditions);
}

Etcdserverpb__TxnRequest *
store_trial_request(StoreTrial *trial)
{
	const Overlay *overlay = overlay_of(trial);
	Etcdserverpb__TxnRequest *txn;
	int			i;

	if (overlay->nkeys == 0 && trial->conditions.count == 0)
		return NULL;
	txn = palloc(sizeof(*txn));
	etcdserverpb__txn_request__init(txn);
	txn->compare = trial->conditions.compares;
	txn->n_compare = trial->conditions.count;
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
