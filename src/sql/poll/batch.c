/*-------------------------------------------------------------------------
 *
 * batch.c
 *	  Many places that enter or leave with one log entry.
 *
 * A backend has one command in progress at a time, and each waits for the disks
 * of a majority.  A batch is all or nothing.  If it is refused, kept.c serves
 * its items one by one, and so finds the one that is to blame.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql/locks/queue.h"
#include "sql/poll/items.h"
#include "store/leases/leased_batch.h"
#include "util/subxact.h"

typedef struct Batch
{
	Quorum__LeasedBatch request;
	Quorum__Guard *guard;
	int			nitems;
	PollItem   *items[LEASED_BATCH_MAX];
	int64		revision;		/* of its last item; 0 if it was refused */
} Batch;

static bool
is_possible(const Poll *poll, const List *items)
{
	return list_length(items) > 1 &&
		poll->cluster_version >= CLUSTER_VERSION_BATCH;
}

static void
send_command(void *arg)
{
	Batch	   *batch = arg;
	Quorum__Command *command = sql_command(&batch->request.base);
	Quorum__Result *result;

	command->guard = batch->guard;
	result = sql_try_execute(command);
	if (result->error == STORE_OK)
		batch->revision = result->revision;
}

static bool
execute(Poll *poll, Batch *batch)
{
	if (batch->nitems > 1)
		(void) subxact_try(send_command, batch, poll_is_refusal);
	if (batch->revision != 0)
		poll->current = poll->wrote = true;
	return batch->revision != 0;
}

void
batch_leave(Poll *poll, const List *items)
{
	Batch		batch = {.request = QUORUM__LEASED_BATCH__INIT};
	Quorum__LeasedDeleteRequest *deletions[LEASED_BATCH_MAX];
	ListCell   *lc;

	if (!is_possible(poll, items))
		return;
	foreach(lc, items)
	{
		PollItem   *item = lfirst(lc);
		Quorum__LeasedDeleteRequest *deletion;

		if (batch.nitems == LEASED_BATCH_MAX)
			break;
		if (item->token == 0 || item->token != queue_known_token(item->key))
			continue;
		deletion = deletions[batch.nitems] = palloc(sizeof(*deletion));
		quorum__leased_delete_request__init(deletion);
		deletion->key = item->key;
		deletion->lease = item->lease;
		deletion->create_revision = item->token;
		batch.items[batch.nitems++] = item;
	}
	batch.request.deletions = deletions;
	batch.request.n_deletions = batch.nitems;
	if (!execute(poll, &batch))
		return;
	for (int i = 0; i < batch.nitems; i++)
		batch.items[i]->answered = true;
}

void
batch_enter(Poll *poll, const List *items)
{
	Batch		batch = {.request = QUORUM__LEASED_BATCH__INIT};
	Quorum__LeasedPutRequest *puts[LEASED_BATCH_MAX];
	int64		unchanged = PG_INT64_MAX;
	ListCell   *lc;

	if (!is_possible(poll, items))
		return;
	foreach(lc, items)
	{
		PollItem   *item = lfirst(lc);
		int64		until;

		/* a try depends on those before it, and none may overtake it */
		if (batch.nitems == LEASED_BATCH_MAX || item->asked->try_)
			break;
		if (item->asked->kind_case != ITEM_LOCK ||
			kept_changed(poll, item, &until))
			continue;
		unchanged = Min(unchanged, until);
		puts[batch.nitems] = kept_put(item);
		batch.items[batch.nitems++] = item;
	}
	batch.request.puts = puts;
	batch.request.n_puts = batch.nitems;
	batch.guard = kept_guard(batch.items, batch.nitems, unchanged);
	if (!execute(poll, &batch))
		return;
	for (int i = 0; i < batch.nitems; i++)
	{
		batch.items[i]->token = batch.revision - (batch.nitems - 1 - i);
		batch.items[i]->granted = batch.items[i]->ttl;
	}
}
