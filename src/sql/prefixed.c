/*-------------------------------------------------------------------------
 *
 * prefixed.c
 *	  Transactions and leases of a session with quorum.prefix.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/prefixed.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "sql/prefixed.h"
#include "store/leases/lease_read.h"
#include "util/reason.h"

static void
add_to_ops(ProtobufCBinaryData prefix, Etcdserverpb__RequestOp **ops, size_t n)
{
	for (size_t i = 0; i < n; i++)
	{
		Etcdserverpb__RequestOp *op = ops[i];

		switch (op->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
				prefix_add_to_range(prefix, &op->request_range->key,
									&op->request_range->range_end);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				op->request_put->key = prefix_add(prefix, op->request_put->key);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				prefix_add_to_range(prefix, &op->request_delete_range->key,
									&op->request_delete_range->range_end);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				prefix_add_to_txn(prefix, op->request_txn);
				break;
			default:
				break;			/* the store refuses it */
		}
	}
}

void
prefix_add_to_txn(ProtobufCBinaryData prefix, Etcdserverpb__TxnRequest *txn)
{
	check_stack_depth();
	for (size_t i = 0; i < txn->n_compare; i++)
		prefix_add_to_range(prefix, &txn->compare[i]->key,
							&txn->compare[i]->range_end);
	add_to_ops(prefix, txn->success, txn->n_success);
	add_to_ops(prefix, txn->failure, txn->n_failure);
}

/* Makes copies, because responses can share a key */
static void
remove_from_kvs(ProtobufCBinaryData prefix, Mvccpb__KeyValue **kvs, size_t n)
{
	for (size_t i = 0; i < n; i++)
	{
		Mvccpb__KeyValue *copy = palloc(sizeof(*copy));

		*copy = *kvs[i];
		copy->key = prefix_remove(prefix, copy->key);
		kvs[i] = copy;
	}
}

void
prefix_remove_from_txn(ProtobufCBinaryData prefix,
					   Etcdserverpb__TxnResponse *txn)
{
	check_stack_depth();
	for (size_t i = 0; i < txn->n_responses; i++)
	{
		Etcdserverpb__ResponseOp *op = txn->responses[i];

		switch (op->response_case)
		{
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE:
				remove_from_kvs(prefix, op->response_range->kvs,
								op->response_range->n_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT:
				remove_from_kvs(prefix, &op->response_put->prev_kv,
								op->response_put->prev_kv != NULL);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE:
				remove_from_kvs(prefix, op->response_delete_range->prev_kvs,
								op->response_delete_range->n_prev_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN:
				prefix_remove_from_txn(prefix, op->response_txn);
				break;
			default:
				break;
		}
	}
}

/* Where the keys of a lease are */
typedef struct LeaseKeys
{
	ProtobufCBinaryData prefix;
	bool		all;			/* look on after the first key inside */
	bool		inside;
	bool		outside;
} LeaseKeys;

/* StoreKeyVisit */
static bool
note_key(const char *key, uint32 key_len, void *arg)
{
	LeaseKeys  *keys = arg;

	if (prefix_covers(keys->prefix, bytes_of(key, key_len)))
		keys->inside = true;
	else
		keys->outside = true;
	return keys->all || !keys->inside;
}

static LeaseKeys
find_keys(int64 id, bool all)
{
	LeaseKeys	keys = {prefix_current(), all, false, false};
	Relation	store = sql_begin_read(!all);

	/* a lease that does not exist has no keys */
	(void) store_lease_keys(store, NULL, id, note_key, &keys);
	sql_end_read(store);
	return keys;
}

bool
prefix_hides_lease(int64 id)
{
	LeaseKeys	keys;

	if (!prefix_is_set())
		return false;
	keys = find_keys(id, false);
	return keys.outside && !keys.inside;
}

void
prefix_require_whole_lease(int64 id)
{
	LeaseKeys	keys;

	if (!prefix_is_set())
		return;
	keys = find_keys(id, true);
	if (keys.outside && !keys.inside)
		sql_raise(STORE_LEASE_NOT_FOUND, 0, 0);
	if (keys.outside)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("lease also has keys outside of \"%s\"", PREFIX_SETTING),
				 errhint("Revoke it in a session without a prefix.")));
}
