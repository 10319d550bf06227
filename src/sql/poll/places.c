/*-------------------------------------------------------------------------
 *
 * places.c
 *	  Answers about queues: is a place admitted, and who leads?
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/places.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "json/pbjson.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/items.h"
#include "sql/poll/mirror.h"

/* Of the client's waiters for one lock, only the first can be the next */
static void
await_queue(Poll *poll, const PollItem *item, const Mirror *mirror,
			int64 excess)
{
	WakeRequest *awaited = &poll->awaited;
	WakeQueue  *next = &awaited->queues[awaited->nqueues];
	const MirrorKey *first = mirror_first(mirror);

	if (excess > 0 && awaited->nqueues > 0 &&
		next[-1].capacity == item->capacity &&
		bytes_same(next[-1].prefix, item->queue))
		return;
	*next = (WakeQueue) {.id = item->asked->id, .prefix = item->queue,
		.token = item->token, .capacity = item->capacity,
		.excess = excess, .first_token = first != NULL ? first->token : 0};
	awaited->nqueues++;
}

/* Read a key at the source's revision.  Returns false if that is gone. */
static bool
read_key(const Poll *poll, ProtobufCBinaryData key, Mvccpb__KeyValue **kv)
{
	StoreRangeInfo info = {0};

	return poll_read_holds(store_get(poll->source.tree, NULL, (char *) key.data,
									 key.len, poll->source.revision, kv,
									 &info));
}

void
places_answer_lock(Poll *poll, PollItem *item)
{
	const Mirror *mirror = NULL;
	Mvccpb__KeyValue *own = NULL;
	int64		excess = 0;

	if (item->token == 0 || !read_key(poll, item->key, &own))
		return;
	if (own == NULL || own->create_revision != item->token)
	{
		/* a client that never knew of this place just gets another */
		item->answer.lost = item->answered = item->asked->token != 0;
		return;
	}
	if (own->lease != item->lease)
		leased_report_overwritten(item->token);
	if (item->granted <= 0 && kept_is_renewed(item))
		return;
	/* no key can come before an admitted one */
	if (!item->asked->admitted || item->asked->token == 0)
	{
		mirror = mirror_of(item->queue, &poll->source);
		if (mirror == NULL)
			return;
		excess = mirror_excess(mirror, item->token, item->capacity);
	}
	item->answer.token = item->token;
	item->answer.ttl_ms = item->granted * 1000;
	item->answer.admitted = excess == 0;
	item->answered = true;
	if (excess > 0)
		await_queue(poll, item, mirror, excess);
}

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
	Jsonb	   *named = NULL;

	if (kv->lease < 0 && leased_is_value(kv->value))
		named = json_try_parse((char *) kv->value.data, kv->value.len);
	answer->token = kv->create_revision;
	answer->address = kv->value;
	if (named != NULL)
	{
		answer->holder = string_field(named, "holder");
		answer->address = string_field(named, "address");
	}
}

void
places_answer_leader(Poll *poll, PollItem *item)
{
	const Mirror *mirror;
	const MirrorKey *first;

	item->queue = queue_prefix(prefix_add(poll->prefix, item->asked->leader));
	poll_require_access(poll, false, item->queue, queue_end(item->queue));
	mirror = mirror_of(item->queue, &poll->source);
	if (mirror == NULL)
		return;
	first = mirror_first(mirror);
	if (first != NULL)
	{
		Mvccpb__KeyValue *kv = NULL;

		if (!read_key(poll, first->key, &kv) || kv == NULL)
			return;
		describe_leader(&item->answer, kv);
	}
	item->answered = true;
	await_queue(poll, item, mirror, 0);
}
