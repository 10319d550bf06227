/*-------------------------------------------------------------------------
 *
 * released.c
 *	  The holds that quorum.release() has ended lately.
 *
 * A caller whose reply was lost repeats release(), and must get the same
 * answer.  The store cannot give it, because a key that was released looks like
 * one that has expired.  But every member applies the release, so every member
 * can remember it.
 *
 * A ring in shared memory has a hash of the lock's name and the token for each
 * of the last releases.  It is not part of the replicated state, so it costs no
 * log entry and no page.  A member that has forgotten a release answers that
 * the lock was lost.  That answer does no harm.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/released.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "storage/shmem.h"

#include "member/leases/released.h"
#include "member/shmem/shared.h"

/* docs/reference/leases.md names this number */
#define REMEMBERED				50000

typedef struct Released
{
	int			next;			/* only the raft worker uses it */
	Gauge		holds[REMEMBERED];	/* hash_hold(), or 0 */
} Released;

Size
released_shmem_size(void)
{
	return sizeof(Released);
}

void
released_shmem_init(void)
{
	Released   *released;
	bool		found;
	int			i;

	released = ShmemInitStruct("pg_quorum releases", sizeof(Released), &found);
	member_shared->released = released;
	if (found)
		return;
	released->next = 0;
	for (i = 0; i < REMEMBERED; i++)
		gauge_init(&released->holds[i], 0);
}

static uint64
hash_hold(ProtobufCBinaryData prefix, int64 token)
{
	return hash_bytes_extended(prefix.data, (int) prefix.len, token) | 1;
}

bool
member_was_released(ProtobufCBinaryData prefix, int64 token)
{
	uint64		hold = hash_hold(prefix, token);
	int			i;

	for (i = 0; i < REMEMBERED; i++)
	{
		if (gauge_get(&member_shared->released->holds[i]) == hold)
			return true;
	}
	return false;
}

static void
remember(const Quorum__LeasedDeleteRequest *request)
{
	Released   *released = member_shared->released;
	ProtobufCBinaryData prefix = request->key;

	while (prefix.len > 0 && prefix.data[prefix.len - 1] != '/')
		prefix.len--;
	gauge_set(&released->holds[released->next],
			  hash_hold(prefix, request->create_revision));
	released->next = (released->next + 1) % REMEMBERED;
}

void
released_applied(const Quorum__Command *command, StoreError error)
{
	if (command == NULL || error != STORE_OK)
		return;
	/* with a capacity or as a leave, it gives up a place that holds nothing */
	if (command->op_case == QUORUM__COMMAND__OP_LEASED_DELETE &&
		command->leased_delete->capacity == 0 &&
		command->leased_delete->leave == NULL)
		remember(command->leased_delete);
	else if (command->op_case == QUORUM__COMMAND__OP_LEASED_BATCH)
	{
		for (size_t i = 0; i < command->leased_batch->n_deletions; i++)
			remember(command->leased_batch->deletions[i]);
	}
	else if (command->op_case == QUORUM__COMMAND__OP_IMPORT &&
			 command->import->last)
		released_forget();
}

void
released_forget(void)
{
	int			i;

	for (i = 0; i < REMEMBERED; i++)
		gauge_set(&member_shared->released->holds[i], 0);
}
