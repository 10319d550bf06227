/*-------------------------------------------------------------------------
 *
 * validate.c
 *	  Checks of a request that need no state.
 *
 * The SQL functions and the gateway call these checks before they propose a
 * command, with the configured limits of the instance.  So most invalid
 * requests cause no log entry.  store_apply() calls them again without these
 * limits, because an entry must have the same effect on every member whatever
 * its settings are.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/validate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/leases/leased_batch.h"
#include "store/sequential.h"
#include "store/upkeep/alarms.h"
#include "store/auth/application.h"
#include "store/command.h"
#include "store/mvcc/encoding.h"
#include "store/copy/import.h"
#include "store/leases/leased_key.h"
#include "store/policy.h"
#include "store/stage.h"
#include "store/mvcc/txn.h"

typedef struct TxnLimits
{
	int64		parts_left;
	int64		ranges_left;
	size_t		max_key;
	size_t		max_bound;		/* of a range */
} TxnLimits;

static StoreError validate_txn(const Etcdserverpb__TxnRequest *txn,
							   int64 budget, int depth, TxnLimits *limits);

/* ----------------------------------------------------------------
 *	Single operations
 * ----------------------------------------------------------------
 */

static StoreError
validate_key(const ProtobufCBinaryData *key, size_t max_key)
{
	if (key->len == 0)
		return STORE_EMPTY_KEY;
	return key->len > max_key ? STORE_KEY_TOO_LARGE : STORE_OK;
}

/*
 * The ends of a range may be one byte longer than a key: the string after the
 * longest key is that key and a zero byte.  The limit also bounds the memory
 * that a process holds for requests that wait.
 */
static StoreError
validate_bounds(const ProtobufCBinaryData *key,
				const ProtobufCBinaryData *range_end, size_t max_bound)
{
	if (key->len == 0)
		return STORE_EMPTY_KEY;
	if (Max(key->len, range_end->len) > max_bound)
		return STORE_KEY_TOO_LARGE;
	return STORE_OK;
}

static StoreError
validate_range(const Etcdserverpb__RangeRequest *range, size_t max_bound)
{
	StoreError	error = validate_bounds(&range->key, &range->range_end,
										max_bound);

	if (error != STORE_OK)
		return error;
	if ((int) range->sort_order < 0 ||
		range->sort_order > ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND)
		return STORE_INVALID_SORT;
	if ((int) range->sort_target < 0 ||
		range->sort_target > ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE)
		return STORE_INVALID_SORT;
	return STORE_OK;
}

StoreError
store_validate_range(const Etcdserverpb__RangeRequest *range)
{
	return validate_range(range, STORE_MAX_KEY_BYTES + 1);
}

static StoreError
validate_put(const Etcdserverpb__PutRequest *put, size_t max_key)
{
	StoreError	error = validate_key(&put->key, max_key);

	if (error != STORE_OK)
		return error;
	if (put->ignore_value && put->value.len != 0)
		return STORE_VALUE_PROVIDED;
	if (put->ignore_lease && put->lease != 0)
		return STORE_LEASE_PROVIDED;
	if (put->value.len > TREE_MAX_VALUE_BYTES - VERSION_HEADER_MAX)
		return STORE_REQUEST_TOO_LARGE;
	return STORE_OK;
}

/*
 * The id must not be 0.  If the client did not choose one, the proposing
 * member did.  Negative ids are those of keys with a lease of their own, see
 * leased.c.
 */
static StoreError
validate_lease_grant(const Etcdserverpb__LeaseGrantRequest *grant,
					 const EntryRules *rules)
{
	if (grant->id == 0 || (grant->id < 0 && !rules->allows_negative_leases))
		return STORE_INVALID_REQUEST;
	if (grant->ttl > STORE_MAX_LEASE_TTL)
		return STORE_LEASE_TTL_TOO_LARGE;
	return STORE_OK;
}

static StoreError
validate_compare(const Etcdserverpb__Compare *compare, size_t max_bound)
{
	StoreError	error = validate_bounds(&compare->key, &compare->range_end,
										max_bound);

	if (error != STORE_OK)
		return error;
	if ((int) compare->result < 0 ||
		compare->result > ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL)
		return STORE_INVALID_REQUEST;
	if ((int) compare->target < 0 ||
		compare->target > ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE)
		return STORE_INVALID_REQUEST;
	return STORE_OK;
}

/* Count a range that has more than one key */
static void
count_range(TxnLimits *limits, const ProtobufCBinaryData *range_end)
{
	if (range_end->len > 0)
		limits->ranges_left--;
}

static StoreError
validate_op(const Etcdserverpb__RequestOp *op, int64 budget, int depth,
			TxnLimits *limits)
{
	switch (op->request_case)
	{
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
			count_range(limits, &op->request_range->range_end);
			return validate_range(op->request_range, limits->max_bound);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
			return validate_put(op->request_put, limits->max_key);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
			count_range(limits, &op->request_delete_range->range_end);
			return validate_bounds(&op->request_delete_range->key,
								   &op->request_delete_range->range_end,
								   limits->max_bound);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
			return validate_txn(op->request_txn, budget, depth + 1, limits);
		default:
			/* etcd's error for an empty operation */
			return STORE_KEY_NOT_FOUND;
	}
}

/*
 * The number of compares, and that of operations in each branch, must not
 * exceed the budget.  A nested transaction gets the budget minus the greatest
 * of the three numbers, as in etcd.
 *
 * By this rule, transactions that are nested side by side can have any number
 * of operations together.  The raft worker of each member carries them out in
 * one piece, and a range can be slow, however few keys are left in it.  So
 * *limits says what all of them may have together.
 */
static StoreError
validate_txn(const Etcdserverpb__TxnRequest *txn, int64 budget, int depth,
			 TxnLimits *limits)
{
	int64		ops = Max(txn->n_compare, Max(txn->n_success, txn->n_failure));
	StoreError	error;
	size_t		i;

	limits->parts_left -= txn->n_compare + txn->n_success + txn->n_failure;
	if (ops > budget || depth > STORE_MAX_TXN_DEPTH || limits->parts_left < 0)
		return STORE_TOO_MANY_OPS;

	for (i = 0; i < txn->n_compare; i++)
	{
		count_range(limits, &txn->compare[i]->range_end);
		error = validate_compare(txn->compare[i], limits->max_bound);
		if (error != STORE_OK)
			return error;
	}
	for (i = 0; i < txn->n_success; i++)
	{
		error = validate_op(txn->success[i], budget - ops, depth, limits);
		if (error != STORE_OK)
			return error;
	}
	for (i = 0; i < txn->n_failure; i++)
	{
		error = validate_op(txn->failure[i], budget - ops, depth, limits);
		if (error != STORE_OK)
			return error;
	}
	return limits->ranges_left < 0 ? STORE_TOO_MANY_OPS : STORE_OK;
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

/* view is polled if a check takes long; it may be NULL */
static StoreError
validate(StoreView *view, const Quorum__Command *command, uint64 max_bytes,
		 int max_ops, const EntryRules *rules)
{
	StoreError	error = STORE_OK;
	size_t		max_key = store_key_limit(rules);
	TxnLimits	limits = {PG_INT64_MAX, PG_INT64_MAX, max_key,
	rules->allows_long_range_ends ? SIZE_MAX : max_key + 1};

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			error = validate_put(command->put, max_key);
			break;
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			error = validate_bounds(&command->delete_range->key,
									&command->delete_range->range_end,
									limits.max_bound);
			break;
		case QUORUM__COMMAND__OP_TXN:
			/* the sender has cut the parts, and a part may have the longest value */
			if (command->part != NULL)
				max_bytes = max_ops = 0;
			if (max_ops > 0)
			{
				limits.parts_left = MAX_TXN_PARTS(max_ops);
				limits.ranges_left = MAX_TXN_RANGES(max_ops);
			}
			error = validate_txn(command->txn, max_ops > 0 ? max_ops :
								 PG_INT64_MAX, 1, &limits);
			if (error == STORE_OK && txn_writes_overlap(view, command->txn))
				error = STORE_DUPLICATE_KEY;
			if (error == STORE_OK && command->n_sequential > 0 &&
				!rules->ignores_sequential)
				error = validate_sequential_txn(command, rules);
			if (error == STORE_OK && command->part != NULL)
				error = validate_txn_part(command);
			break;
		case QUORUM__COMMAND__OP_INCREMENT:
			error = validate_key(&command->increment->key, max_key);
			break;
		case QUORUM__COMMAND__OP_IMPORT:
			error = validate_import(command->import);
			break;
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
			error = validate_put_sequential(command->put_sequential, rules);
			break;
		case QUORUM__COMMAND__OP_LEASED_PUT:
			error = validate_key(&command->leased_put->key, max_key);
			if (error == STORE_OK)
				error = validate_leased_put(command->leased_put);
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			error = validate_leased_delete(command->leased_delete);
			if (error == STORE_OK)
				error = validate_key(&command->leased_delete->key, max_key);
			break;
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			error = leased_batch_validate(command->leased_batch);
			break;
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			error = validate_lease_grant(command->lease_grant, rules);
			break;
		case QUORUM__COMMAND__OP_COMPACTION:
		case QUORUM__COMMAND__OP_MEMBER_CHANGE:
		case QUORUM__COMMAND__OP_CLUSTER_VERSION:
		case QUORUM__COMMAND__OP_REVISION_JUMP:
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
		case QUORUM__COMMAND__OP_LEASE_CHECKPOINT:
			break;
		case QUORUM__COMMAND__OP_RETENTION:
		case QUORUM__COMMAND__OP_LOGIN:
		case QUORUM__COMMAND__OP_ROLE_PREFIX:
		case QUORUM__COMMAND__OP_REVOCATION:
		case QUORUM__COMMAND__OP_CERTIFICATE:
			error = policy_is_valid(command) &&
				application_command_is_valid(command) ?
				STORE_OK : STORE_INVALID_REQUEST;
			break;
		case QUORUM__COMMAND__OP_WATCH_CHANGE:
			error = validate_watch_change(command->watch_change);
			break;
		case QUORUM__COMMAND__OP_ALARM:
			error = alarms_validate(command->alarm);
			break;
		case QUORUM__COMMAND__OP_AUTH_ENABLE:
		case QUORUM__COMMAND__OP_AUTH_CLOSE:
		case QUORUM__COMMAND__OP_AUTH_DISABLE:
		case QUORUM__COMMAND__OP_AUTH_USER_ADD:
		case QUORUM__COMMAND__OP_AUTH_USER_DELETE:
		case QUORUM__COMMAND__OP_AUTH_USER_CHANGE_PASSWORD:
		case QUORUM__COMMAND__OP_AUTH_USER_GRANT_ROLE:
		case QUORUM__COMMAND__OP_AUTH_USER_REVOKE_ROLE:
		case QUORUM__COMMAND__OP_AUTH_ROLE_ADD:
		case QUORUM__COMMAND__OP_AUTH_ROLE_DELETE:
		case QUORUM__COMMAND__OP_AUTH_ROLE_GRANT_PERMISSION:
		case QUORUM__COMMAND__OP_AUTH_ROLE_REVOKE_PERMISSION:
		case QUORUM__COMMAND__OP_USER_MAP:
			error = auth_validate(command, max_key);
			break;
		default:
			error = STORE_INVALID_REQUEST;
			break;
	}
	if (error != STORE_OK)
		return error;

	/*
	 * A portion of an import can contain a key of the maximum size and
	 * additional data, so this limit does not apply to it.
	 */
	if (max_bytes > 0 && command->op_case != QUORUM__COMMAND__OP_IMPORT &&
		quorum__command__get_packed_size(command) > max_bytes)
		return STORE_REQUEST_TOO_LARGE;
	return STORE_OK;
}

StoreError
store_validate(const Quorum__Command *command, uint64 max_bytes, int max_ops)
{
	return validate(NULL, command, max_bytes, max_ops, &present_entry_rules);
}

/*
 * validate_entry
 *		The checks that every member makes when it applies a command.
 */
StoreError
validate_entry(Store *store, const Quorum__Command *command)
{
	return validate(&store->view, command, 0, 0, entry_rules(store->meta));
}
