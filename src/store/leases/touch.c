/*-------------------------------------------------------------------------
 *
 * touch.c
 *	  Whether a command can change a key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/touch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/leases/leased_batch.h"
#include "store/mvcc/encoding.h"
#include "store/leases/touch.h"
#include "util/bytes.h"

static bool
deletion_touches(const Etcdserverpb__DeleteRangeRequest *request,
				 ProtobufCBinaryData key)
{
	KeyRange	range;

	key_range_set(&range, (const char *) request->key.data, request->key.len,
				  (const char *) request->range_end.data, request->range_end.len);
	return key_range_contains(&range, (const char *) key.data, key.len);
}

static bool
txn_touches(const Etcdserverpb__TxnRequest *txn, ProtobufCBinaryData key)
{
	for (size_t i = 0; i < txn->n_success + txn->n_failure; i++)
	{
		const Etcdserverpb__RequestOp *op = i < txn->n_success ?
			txn->success[i] : txn->failure[i - txn->n_success];

		switch (op->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				if (bytes_same(op->request_put->key, key))
					return true;
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				if (deletion_touches(op->request_delete_range, key))
					return true;
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				if (txn_touches(op->request_txn, key))
					return true;
				break;
			default:
				break;
		}
	}
	return false;
}

static bool
sequential_touches(const Quorum__PutSequentialRequest *request,
				   ProtobufCBinaryData key)
{
	return bytes_have_prefix(key, request->prefix);
}

static bool
batch_touches(const Quorum__LeasedBatch *batch, ProtobufCBinaryData key,
			  int64 lease)
{
	for (int i = 0; i < leased_batch_size(batch); i++)
	{
		LeasedKey	item = leased_batch_key(batch, i);

		if (bytes_same(item.key, key) || item.lease == lease)
			return true;
	}
	return false;
}

bool
store_command_may_touch(const Quorum__Command *command, ProtobufCBinaryData key,
						int64 lease)
{
	for (size_t i = 0; i < command->n_sequential; i++)
		if (sequential_touches(command->sequential[i], key))
			return true;
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			return bytes_same(command->put->key, key);
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			return deletion_touches(command->delete_range, key);
		case QUORUM__COMMAND__OP_TXN:
			return txn_touches(command->txn, key);
		case QUORUM__COMMAND__OP_INCREMENT:
			return bytes_same(command->increment->key, key);
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
			return sequential_touches(command->put_sequential, key);
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			return command->lease_revoke->id == lease;
		case QUORUM__COMMAND__OP_LEASED_PUT:
			return bytes_same(command->leased_put->key, key);
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			return bytes_same(command->leased_delete->key, key) ||
				command->leased_delete->lease == lease;
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			return batch_touches(command->leased_batch, key, lease);
		case QUORUM__COMMAND__OP__NOT_SET:
		case QUORUM__COMMAND__OP_LEASE_GRANT:
		case QUORUM__COMMAND__OP_LEASE_CHECKPOINT:
		case QUORUM__COMMAND__OP_COMPACTION:
			return false;
		default:
			return true;
	}
}
