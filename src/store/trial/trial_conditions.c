/*-------------------------------------------------------------------------
 *
 * trial_conditions.c
 *	  What must still hold when the writes of a trial are executed.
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
 *	  src/store/trial/trial_conditions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/trial/trial.h"
#include "store/trial/trial_conditions.h"

typedef struct Condition
{
	Etcdserverpb__Compare compare;	/* first: "compares" points to it */
	RangeNode	node;
	uint8		bytes[FLEXIBLE_ARRAY_MEMBER];	/* its key and range end */
} Condition;

static const ProtobufCBinaryData no_end = {0, (uint8 *) ""};

void
conditions_init(TrialConditions *conditions, Overlay *overlay)
{
	*conditions = (TrialConditions) {.context = CurrentMemoryContext,
	.overlay = overlay, .max = 8};
	conditions->compares = palloc(conditions->max * sizeof(void *));
}

/* ----------------------------------------------------------------
 *	Searching
 * ----------------------------------------------------------------
 */

typedef bool (*Match) (const Etcdserverpb__Compare *have,
					   const Etcdserverpb__Compare *wanted);

typedef struct Search
{
	Match		matches;
	const Etcdserverpb__Compare *wanted;
	bool		found;
} Search;

/* RangeIndexHit */
static bool
try_match(RangeNode *node, void *arg)
{
	const Condition *condition =
		(const Condition *) ((char *) node - offsetof(Condition, node));
	Search	   *search = arg;

	search->found |= search->matches(&condition->compare, search->wanted);
	return !search->found;
}

/* Does one of the conditions that concern the key match? */
static bool
has_match(const TrialConditions *conditions, ProtobufCBinaryData key,
		  Match matches, const Etcdserverpb__Compare *wanted)
{
	Search		search = {matches, wanted, false};

	range_index_search(&conditions->index, (const char *) key.data, key.len,
					   try_match, &search);
	return search.found;
}

static bool
is_any(const Etcdserverpb__Compare *have, const Etcdserverpb__Compare *wanted)
{
	return true;
}

static bool
is_for_one_key(const Etcdserverpb__Compare *have,
			   const Etcdserverpb__Compare *wanted)
{
	return have->range_end.len == 0;
}

static int64
number_of(const Etcdserverpb__Compare *compare)
{
	if (compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE)
		return compare->create_revision;
	return compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD ?
		compare->mod_revision : compare->version;
}

/*
 * An earlier condition on a range has a lower revision, so it is the stricter
 */
static bool
implies(const Etcdserverpb__Compare *have, const Etcdserverpb__Compare *wanted)
{
	return have->target == wanted->target &&
		bytes_same(have->key, wanted->key) &&
		bytes_same(have->range_end, wanted->range_end) &&
		(have->range_end.len > 0 || number_of(have) == number_of(wanted));
}

bool
conditions_concern(const TrialConditions *conditions, const KeyRange *range)
{
	if (has_match(conditions, bytes_of(range->start, range->start_len), is_any,
				  NULL))
		return true;
	for (int i = 0;
		 range->kind != KEY_RANGE_POINT && i < conditions->count; i++)
	{
		ProtobufCBinaryData key = conditions->compares[i]->key;

		if (key_range_contains(range, (const char *) key.data, key.len))
			return true;
	}
	return false;
}

/* ----------------------------------------------------------------
 *	Adding and removing
 * ----------------------------------------------------------------
 */

static void
append_copy(TrialConditions *conditions, const Etcdserverpb__Compare *compare)
{
	ProtobufCBinaryData key = compare->key;
	ProtobufCBinaryData end = compare->range_end;
	Condition  *copy = MemoryContextAlloc(conditions->context,
										  sizeof(Condition) +
										  key.len + end.len);

	copy->compare = *compare;
	copy->compare.key.data = memcpy(copy->bytes, key.data, key.len);
	copy->compare.range_end.data = memcpy(copy->bytes + key.len, end.data,
										  end.len);
	range_node_set(&copy->node, (const char *) copy->bytes, key.len,
				   (const char *) copy->bytes + key.len, end.len);
	conditions->compares = array_grow(conditions->compares, conditions->count,
									  &conditions->max, sizeof(void *));
	conditions->compares[conditions->count++] = &copy->compare;
	range_index_insert(&conditions->index, &copy->node);
}

/*
 * Add a condition, unless it is implied.  A single key must have this number;
 * all keys of a range must have smaller ones.
 */
static void
add_condition(TrialConditions *conditions, ProtobufCBinaryData key,
			  ProtobufCBinaryData range_end,
			  Etcdserverpb__Compare__CompareTarget target, int64 number)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;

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
	if (!has_match(conditions, key, implies, &compare))
		append_copy(conditions, &compare);
}

void
conditions_add_creation(TrialConditions *conditions, ProtobufCBinaryData key,
						int64 create_revision)
{
	add_condition(conditions, key, no_end,
				  ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
				  create_revision);
}

void
conditions_truncate(TrialConditions *conditions, int count)
{
	while (conditions->count > count)
	{
		Condition  *last =
			(Condition *) conditions->compares[--conditions->count];

		range_index_delete(&conditions->index, &last->node);
		pfree(last);
	}
}

/* ----------------------------------------------------------------
 *	The reads of commands
 * ----------------------------------------------------------------
 */

/*
 * A command reads a key that this transaction has written.  If it was written
 * without being read, there is no condition yet.  What the command sees of the
 * key depends on the version that the first write has found: its create
 * revision, and the number of versions.  A key that was deleted first depends
 * on nothing.
 */
static void
require_own_key(TrialConditions *conditions, const OverlayKey *own)
{
	ProtobufCBinaryData key = bytes_of(own->key, own->key_len);
	bool		is_new = own->first_create_revision >= TRIAL_FIRST_REVISION;

	if (own->first_version == 0 ||
		has_match(conditions, key, is_for_one_key, NULL))
		return;
	conditions_add_creation(conditions, key,
							is_new ? 0 : own->first_create_revision);
	if (!is_new)
		add_condition(conditions, key, no_end,
					  ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION,
					  own->first_version - 1);
}

/* The key must have this modification revision; 0: it must not exist */
static void
require_key(TrialConditions *conditions, ProtobufCBinaryData key,
			int64 mod_revision)
{
	const OverlayKey *own = overlay_find(conditions->overlay,
										 (const char *) key.data, key.len);

	if (own != NULL)
		require_own_key(conditions, own);
	else
		add_condition(conditions, key, no_end,
					  ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD, mod_revision);
}

/* Add the conditions for a range that a command reads */
static void
require_range(TrialConditions *conditions, StoreView *published,
			  ProtobufCBinaryData key, ProtobufCBinaryData range_end)
{
	KeyRange	range;
	KeyVersion	version;
	ViewScan   *scan;

	if (range_end.len == 0)
	{
		bool		exists = view_lookup(published, (const char *) key.data,
										 key.len, published->latest, false,
										 &version);

		require_key(conditions, key, exists ? version.revision : 0);
		return;
	}

	key_range_set(&range, (const char *) key.data, key.len,
				  (const char *) range_end.data, range_end.len);
	scan = view_scan_begin(published, &range, published->latest);
	while (conditions->count <= TRIAL_MAX_COLLECTED &&
		   view_scan_next(scan, false, &version))
		require_key(conditions, bytes_of(version.key, version.key_len),
					version.revision);
	view_scan_end(scan);
	add_condition(conditions, key, range_end,
				  ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
				  published->latest + 1);
}

static bool
put_reads(const Etcdserverpb__PutRequest *put)
{
	return put->prev_kv || put->ignore_value || put->ignore_lease;
}

static void require_txn(TrialConditions *conditions, StoreView *published,
						const Etcdserverpb__TxnRequest *txn);

static void
require_op(TrialConditions *conditions, StoreView *published,
		   const Etcdserverpb__RequestOp *op)
{
	switch (op->request_case)
	{
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
			/* an old revision does not change */
			if (op->request_range->revision <= 0)
				require_range(conditions, published, op->request_range->key,
							  op->request_range->range_end);
			break;
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
			if (put_reads(op->request_put))
				require_range(conditions, published, op->request_put->key,
							  no_end);
			break;
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
			/* the response says how many keys there were */
			require_range(conditions, published, op->request_delete_range->key,
						  op->request_delete_range->range_end);
			break;
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
			require_txn(conditions, published, op->request_txn);
			break;
		default:
			break;
	}
}

/*
 * Both branches count, also the one that is not executed.  That can only cause
 * a needless conflict.  The depth has been checked by validation.
 */
static void
require_txn(TrialConditions *conditions, StoreView *published,
			const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn->n_compare; i++)
		require_range(conditions, published, txn->compare[i]->key,
					  txn->compare[i]->range_end);
	for (size_t i = 0; i < txn->n_success; i++)
		require_op(conditions, published, txn->success[i]);
	for (size_t i = 0; i < txn->n_failure; i++)
		require_op(conditions, published, txn->failure[i]);
}

bool
store_trial_depends(const Quorum__Command *command)
{
	/* the lease must exist */
	return command->op_case != QUORUM__COMMAND__OP_PUT ||
		put_reads(command->put) || command->put->lease != 0;
}

StoreError
conditions_add_reads(TrialConditions *conditions, StoreView *published,
					 const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_TXN:
			require_txn(conditions, published, command->txn);
			break;
		case QUORUM__COMMAND__OP_INCREMENT:
			require_range(conditions, published, command->increment->key,
						  no_end);
			break;
		case QUORUM__COMMAND__OP_PUT:
			if (put_reads(command->put))
				require_range(conditions, published, command->put->key, no_end);
			break;
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			if (command->delete_range->prev_kv)
				require_range(conditions, published, command->delete_range->key,
							  command->delete_range->range_end);
			break;
		default:
			return STORE_INVALID_REQUEST;
	}
	return conditions->count > TRIAL_MAX_COLLECTED ? STORE_TOO_MANY_OPS :
		STORE_OK;
}
