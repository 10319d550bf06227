/*-------------------------------------------------------------------------
 *
 * queue_txn.c
 *	  Errors, transactions and reads for the services Lock and Election.
 *
 * Both services keep their waiters in queues of keys; see contend.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/queue_txn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "bytes.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/services/contend.h"
#include "settings/settings.h"
#include "store/store.h"

/* ----------------------------------------------------------------
 *	Errors
 * ----------------------------------------------------------------
 */

void
contend_fail(Call *call, const char *text)
{
	call_finish(call, GRPC_UNKNOWN, text);
}

void
contend_fail_store(Call *call, int error)
{
	contend_fail(call, errors_of_store((StoreError) error)->text);
}

void
contend_fail_outcome(Call *call, MemberCallOutcome outcome)
{
	contend_fail(call, errors_of_outcome(outcome)->text);
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

bool
contend_name_command(Call *call, Quorum__Command *command)
{
	StoreError	error = caller_name_command(call, command);

	if (error == STORE_OK)
		error = store_validate(command, setting_max_request_bytes,
							   setting_max_txn_ops);
	if (error == STORE_OK)
		return true;
	contend_fail_store(call, error);
	return false;
}

static void
init_txn(OwnedTxn *t, ProtobufCBinaryData key,
		 Etcdserverpb__Compare__CompareResult result, int64 create_revision)
{
	quorum__command__init(&t->command);
	etcdserverpb__txn_request__init(&t->txn);
	etcdserverpb__compare__init(&t->compare);
	etcdserverpb__request_op__init(&t->op);
	t->compare.key = key;
	t->compare.result = result;
	t->compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	t->compare.target_union_case =
		ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	t->compare.create_revision = create_revision;
	t->compares[0] = &t->compare;
	t->ops[0] = &t->op;
	t->txn.n_compare = t->txn.n_success = 1;
	t->txn.compare = t->compares;
	t->txn.success = t->ops;
	t->command.op_case = QUORUM__COMMAND__OP_TXN;
	t->command.txn = &t->txn;
}

void
owned_txn_put(OwnedTxn *t, ProtobufCBinaryData key, int64 create_revision,
			  ProtobufCBinaryData value, int64 lease)
{
	init_txn(t, key, ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL,
			 create_revision);
	etcdserverpb__put_request__init(&t->put);
	t->put.key = key;
	t->put.value = value;
	t->put.lease = lease;
	t->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	t->op.request_put = &t->put;
}

void
owned_txn_delete(OwnedTxn *t, ProtobufCBinaryData key,
				 Etcdserverpb__Compare__CompareResult result,
				 int64 create_revision)
{
	init_txn(t, key, result, create_revision);
	etcdserverpb__delete_range_request__init(&t->deletion);
	t->deletion.key = key;
	t->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	t->op.request_delete_range = &t->deletion;
}

/* ----------------------------------------------------------------
 *	Reads
 * ----------------------------------------------------------------
 */

ProtobufCBinaryData
contend_prefix(ProtobufCBinaryData name)
{
	return bytes_concat(name, "/", 1);
}

ProtobufCBinaryData
contend_prefix_end(ProtobufCBinaryData prefix)
{
	ProtobufCBinaryData end;
	uint32		len;

	end.data = (uint8_t *) store_prefix_end((const char *) prefix.data,
											(uint32) prefix.len, &len);
	end.len = len;
	return end;
}
