/*-------------------------------------------------------------------------
 *
 * leader_items.c
 *	  The items of a poll that ask who leads an election.
 *
 * The leader of an election is the oldest key in its queue.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/leader_items.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "json/pbjson.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/leader_items.h"

/* A string field of a JSON object as UTF-8; empty if there is none */
static ProtobufCBinaryData
string_field(Jsonb *object, const char *name)
{
	JsonbValue *field = getKeyJsonValueFromContainer(&object->root, name,
													 (int) strlen(name), NULL);

	if (field == NULL || field->type != jbvString)
		return bytes_of(NULL, 0);
	return poll_utf8(pnstrdup(field->val.string.val, field->val.string.len));
}

static void
describe_leader(Quorum__PollAnswer *answer, const Mvccpb__KeyValue *kv)
{
	Jsonb	   *fields = NULL;

	/* a key of acquire() or of a poll names its holder and address in JSON */
	if (kv->lease < 0 && leased_is_value(kv->value))
		fields = json_try_parse((char *) kv->value.data, kv->value.len);
	answer->token = kv->create_revision;
	if (fields == NULL)
		answer->address = kv->value;
	else
	{
		answer->holder = string_field(fields, "holder");
		answer->address = string_field(fields, "address");
	}
}

/* Read the oldest key of a queue; *leader is NULL if the queue is empty. */
static StoreError
read_leader(const Poll *poll, ProtobufCBinaryData prefix,
			Mvccpb__KeyValue **leader)
{
	const WatchSource *source = &poll->source;
	const CachedQueue *queue;
	ProtobufCBinaryData first;
	StoreRangeInfo info = {0};
	StoreError	error;

	*leader = NULL;
	error = queue_cache_read(poll->polled.cache, source->tree, prefix,
							 source->revision, &queue);
	if (error != STORE_OK)
		return error;
	first = cached_queue_first(queue);
	if (first.len == 0)
		return STORE_OK;
	error = store_get(source->tree, NULL, (char *) first.data, first.len,
					  source->revision, leader, &info);

	/* only a store that was replaced meanwhile can lack the key */
	if (error == STORE_OK && *leader == NULL)
		return STORE_COMPACTED;
	return error;
}

/* Have the client notified when the leader of its answer may have changed. */
static void
await_change(Poll *poll, const PollItem *item, ProtobufCBinaryData prefix)
{
	WakeQueue  *observer = &poll->awaited.queues[poll->awaited.nqueues++];

	observer->id = item->request->id;
	observer->prefix = prefix;
	observer->is_waiter = false;
	observer->position.token = item->answer.token;
	observer->position.capacity = 1;
	observer->position.permits_ahead = 0;
}

void
leader_item_answer(Poll *poll, PollItem *item)
{
	ProtobufCBinaryData name = prefix_add(poll->prefix, item->request->leader);
	ProtobufCBinaryData prefix = queue_prefix(name);
	Mvccpb__KeyValue *leader;

	poll_require_access(poll, false, prefix, queue_end(prefix));
	if (!poll_check_read(read_leader(poll, prefix, &leader)))
		return;
	if (leader != NULL)
	{
		queue_require_leader(prefix, leader);
		describe_leader(&item->answer, leader);
	}
	item->answered = true;
	await_change(poll, item, prefix);
}
