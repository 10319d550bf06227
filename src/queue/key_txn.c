/*-------------------------------------------------------------------------
 *
 * key_txn.c
 *	  Transactions with a condition on the create revision of a key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/key_txn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "queue/key_txn.h"

/* A transaction with the comparison, and one empty operation on success */
static void
init_txn(KeyTxn *t, ProtobufCBinaryData key, int64 token)
{
	quorum__command__init(&t->command);
	etcdserverpb__txn_request__init(&t->txn);
	etcdserverpb__compare__init(&t->compare);
	etcdserverpb__request_op__init(&t->success);
	etcdserverpb__request_op__init(&t->failure);
	t->compare.key = key;
	t->compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	t->compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	t->compare.target_union_case =
		ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	t->compare.create_revision = token;
	t->compares[0] = &t->compare;
	t->ops[0] = &t->success;
	t->ops[1] = &t->failure;
	t->txn.n_compare = 1;
	t->txn.n_success = 1;
	t->txn.compare = t->compares;
	t->txn.success = &t->ops[0];
	t->txn.failure = &t->ops[1];
	t->command.op_case = QUORUM__COMMAND__OP_TXN;
	t->command.txn = &t->txn;
}

void
key_txn_put(KeyTxn *t, ProtobufCBinaryData key, int64 token,
			ProtobufCBinaryData value, int64 lease)
{
	init_txn(t, key, token);
	etcdserverpb__put_request__init(&t->put);
	t->put.key = key;
	t->put.value = value;
	t->put.lease = lease;
	t->success.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	t->success.request_put = &t->put;
}

void
key_txn_delete(KeyTxn *t, ProtobufCBinaryData key, int64 token)
{
	init_txn(t, key, token);
	etcdserverpb__delete_range_request__init(&t->deletion);
	t->deletion.key = key;
	t->success.request_case =
		ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	t->success.request_delete_range = &t->deletion;
}

void
key_txn_nest(KeyTxn *t, ProtobufCBinaryData key, int64 token, KeyTxn *first,
			 KeyTxn *second)
{
	init_txn(t, key, token);

	/* both elements of ops serve as operations on success */
	t->txn.n_success = 2;
	t->ops[0]->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	t->ops[0]->request_txn = &first->txn;
	t->ops[1]->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	t->ops[1]->request_txn = &second->txn;
}
