/*-------------------------------------------------------------------------
 *
 * import_requests.c
 *	  Applies the writes that etcd's WAL has and its database lacks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/import_requests.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/auth/auth.h"
#include "store/command.h"
#include "store/copy/import.h"
#include "store/copy/import_requests.h"
#include "store/copy/portions.h"
#include "store/mvcc/txn.h"
#include "util/fault.h"
#include "util/pbmem.h"

/* Raise a revision that a request names.  0 and less name none. */
static void
raise_revision(int64_t *revision, int64 shift)
{
	if (*revision > 0 && *revision <= MAX_REVISION)
		*revision += shift;
}

/*
 * Raise the revisions in a transaction.  Nobody gets the previous values of its
 * puts, for which earlier releases of etcd ask no permission.
 */
static void
adapt_txn(Etcdserverpb__TxnRequest *txn, int64 shift)
{
	for (size_t i = 0; i < txn->n_compare; i++)
	{
		Etcdserverpb__Compare *compare = txn->compare[i];

		if (compare->target_union_case ==
			ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION)
			raise_revision(&compare->create_revision, shift);
		else if (compare->target_union_case ==
				 ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION)
			raise_revision(&compare->mod_revision, shift);
	}
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE)
			raise_revision(&op->request_range->revision, shift);
		else if (op->request_case ==
				 ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			op->request_put->prev_kv = false;
		else if (op->request_case ==
				 ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			adapt_txn(op->request_txn, shift);
	}
}

/*
 * Apply a request of the copy, whose users have this auth revision here.  What
 * etcd's WAL cannot have is skipped, as a copy can contain anything.
 */
static void
apply_request(Store *store, ProtobufCBinaryData packed, uint64 auth_revision)
{
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack_known(&quorum__command__descriptor, packed.data, packed.len);
	int64		shift = store->meta->import->shift;
	uint64		before = store->meta->auth_revision;

	if (command == NULL)
		return;
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_TXN:
			adapt_txn(command->txn, shift);
			break;
		case QUORUM__COMMAND__OP_COMPACTION:
			raise_revision(&command->compaction->revision, shift);
			break;
		case QUORUM__COMMAND__OP_PUT:
		case QUORUM__COMMAND__OP_DELETE_RANGE:
		case QUORUM__COMMAND__OP_LEASE_GRANT:
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			break;
		default:
			if (command->op_case < QUORUM__COMMAND__OP_AUTH_ENABLE ||
				command->op_case > QUORUM__COMMAND__OP_AUTH_ROLE_REVOKE_PERMISSION)
				return;
			break;
	}
	if (command->auth_revision != 0)
		command->auth_revision += auth_revision - 1;
	/* etcd also counts the grant of a permission that the role has already */
	if (store_apply_next(store, command) == STORE_OK &&
		command->op_case == QUORUM__COMMAND__OP_AUTH_ROLE_GRANT_PERMISSION &&
		store->meta->auth_revision == before)
		auth_revise(store);
}

/* Apply the requests of the copy, which is in the store now */
void
import_apply_requests(Store *store)
{
	MemoryContext context = AllocSetContextCreate(store->scratch,
												  "quorum import",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	uint64		auth_revision = store->meta->auth_revision;
	bool		is_closed = store->meta->is_closed;

	/* only etcd's own authentication has decided on these requests */
	store->meta->is_closed = false;
	for (uint64 number = 1; number < store->meta->import->next; number++)
	{
		const Quorum__CopyChunk *chunk = portion_read(store, number);

		if (chunk->n_keys > 0)
			break;
		for (size_t i = 0; i < chunk->n_requests; i++)
		{
			apply_request(store, chunk->requests[i], auth_revision);
			view_poll(&store->view);
		}
		MemoryContextReset(context);
	}
	store->meta->is_closed = is_closed;
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	FAULT_POINT("import_requests");
}
