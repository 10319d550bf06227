/*-------------------------------------------------------------------------
 *
 * fences.c
 *	  The tokens that a transaction has asserted.
 *
 * The transaction can write keys and commit only while it has these locks.  A
 * rollback to a savepoint keeps them, since the program still believes that it
 * is fenced.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/fences.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "sql/commit/fences.h"
#include "sql/sql.h"
#include "store/read/meta.h"
#include "transaction/spans.h"
#include "util/bytes.h"
#include "util/reason.h"

typedef struct Fence
{
	ProtobufCBinaryData key;
	int64		token;
	Oid			role;			/* that has asserted it */
} Fence;

/* Lives in TopTransactionContext */
static List *fences = NIL;

void
fences_add(ProtobufCBinaryData key, int64 token)
{
	MemoryContext old;
	Fence	   *fence;

	/* a loop may assert its token for each row */
	if (fences != NIL && ((Fence *) llast(fences))->token == token)
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	fence = palloc(sizeof(Fence));
	*fence = (Fence) {bytes_copy(key.data, key.len), token, GetUserId()};
	fences = lappend(fences, fence);
	MemoryContextSwitchTo(old);
}

bool
fences_exist(void)
{
	return fences != NIL;
}

void
fences_forget(void)
{
	fences = NIL;
}

void
fences_require_in(StoreTrial *trial)
{
	for (int i = 0; i < list_length(fences); i++)
	{
		const Fence *fence = list_nth(fences, i);

		store_trial_require(trial, fence->key, fence->token);
	}
}

/* The revision of this member's store if the lock is held there, otherwise 0 */
static int64
held_at(const Fence *fence)
{
	Relation	store = sql_begin_read(true);
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreError	error = store_get(store, NULL, (const char *) fence->key.data,
								  (uint32) fence->key.len, 0, &kv, &info);

	sql_end_read(store);
	sql_check(error, &info);
	return kv != NULL && kv->create_revision == fence->token ?
		info.revision : 0;
}

List *
fences_as_reads(void)
{
	List	   *reads = NIL;

	for (int i = 0; i < list_length(fences); i++)
	{
		const Fence *fence = list_nth(fences, i);
		Read		read = {
			.span = span_of_range(fence->key, bytes_of("", 0)),
			.revision = held_at(fence),
			.role = fence->role
		};

		if (read.revision == 0)
			ereport(ERROR,
					(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					 errreason("stale_token"),
					 errmsg("token %lld is not that of the present holder",
							(long long) fence->token),
					 errdetail("The lock was lost after the transaction had asserted it.")));
		reads = lappend(reads, read_copy(CurrentMemoryContext, &read));
	}
	return reads;
}

int64
fences_find_lost(void)
{
	for (int i = 0; i < list_length(fences); i++)
	{
		const Fence *fence = list_nth(fences, i);

		if (held_at(fence) == 0)
			return fence->token;
	}
	return 0;
}
