/*-------------------------------------------------------------------------
 *
 * news.c
 *	  The events of the hub that fills the mailboxes.
 *
 * Streams and subscriptions want different texts, and waiters none.  Each is
 * made once, when the first watch asks for it, and lasts as long as the batch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/news.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "json/pbjson.h"
#include "sql/notify/news.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/payload.h"

/* What a text has beside its key and values, roughly */
#define FRAME_BYTES				128

/* HubEvent.shared */
typedef struct Change
{
	Mvccpb__Event event;
	Mvccpb__KeyValue kv;
	Mvccpb__KeyValue prev;
	bool		prev_kv;		/* was that wanted? */
	StringInfo	json;			/* or NULL */
	int			prefix_len;		/* that it omits */
} Change;

static Mvccpb__KeyValue *
copy_kv(Mvccpb__KeyValue *to, const Mvccpb__KeyValue *kv)
{
	*to = *kv;
	to->key = bytes_copy(kv->key.data, kv->key.len);
	to->value = bytes_copy(kv->value.data, kv->value.len);
	return to;
}

void
news_encode(HubEvent *to, const Mvccpb__Event *event, bool prev_kv)
{
	const Mvccpb__KeyValue *prev = prev_kv ? event->prev_kv : NULL;
	Change	   *change;

	to->len = FRAME_BYTES + event->kv->key.len + event->kv->value.len +
		(prev != NULL ? prev->value.len : 0);
	if (to->len > MAILBOX_BYTES)
		return;
	to->shared = change = palloc0(sizeof(Change));
	change->prev_kv = prev_kv;
	change->event = *event;
	change->event.kv = copy_kv(&change->kv, event->kv);
	change->event.prev_kv = prev != NULL ? copy_kv(&change->prev, prev) : NULL;
}

const Mvccpb__Event *
news_event(const HubEvent *event)
{
	const Change *change = event->shared;

	return change != NULL ? &change->event : NULL;
}

void
news_make_payload(HubEvent *event)
{
	Change	   *change = event->shared;
	MemoryContext old;

	if (change == NULL || event->data != NULL)
		return;
	old = MemoryContextSwitchTo(GetMemoryChunkContext(change));
	event->data = payload_event(&change->event, change->prev_kv, 0);
	event->len = strlen(event->data) + 1;
	MemoryContextSwitchTo(old);
}

static void
write_json(Change *change)
{
	Mvccpb__Event event = change->event;
	Mvccpb__KeyValue kv = change->kv;
	Mvccpb__KeyValue prev = change->prev;

	kv.key = prev.key = bytes_of(kv.key.data + change->prefix_len,
								 kv.key.len - change->prefix_len);
	event.kv = &kv;
	event.prev_kv = event.prev_kv != NULL ? &prev : NULL;
	resetStringInfo(change->json);
	pbjson_append(change->json, &event.base, PBJSON_WIRE);
}

StringInfo
news_json(const HubEvent *event, int prefix_len)
{
	Change	   *change = event->shared;

	if (change->json == NULL)
	{
		MemoryContext old;

		old = MemoryContextSwitchTo(GetMemoryChunkContext(change));
		change->json = makeStringInfo();
		MemoryContextSwitchTo(old);
	}
	else if (change->prefix_len == prefix_len)
		return change->json;
	change->prefix_len = prefix_len;
	write_json(change);
	return change->json;
}
