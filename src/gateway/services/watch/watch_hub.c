/*-------------------------------------------------------------------------
 *
 * watch_hub.c
 *	  The gateway's hub, which serves Watch, Observe and locks.
 *
 * Events are encoded as fields of a WatchResponse, with their tag, because a
 * protobuf message may be built by concatenating its fields.  The events of a
 * response are joined once, and the transport sends them by reference.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch/watch_hub.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/clock.h"
#include "gateway/call/caller.h"
#include "gateway/memory/budget.h"
#include "gateway/services/watch/watch_hub.h"
#include "member/member.h"
#include "store/auth/access.h"
#include "util/pbmem.h"

/* Field 11 of a WatchResponse, length-delimited */
#define EVENTS_TAG		(11 << 3 | 2)
#define EVENT_HEAD_MAX	11		/* tag and length */

/* Events joined for a response, kept for other watches of their batch */
typedef struct Joined
{
	dlist_node	link;			/* in all_joined */
	SharedBytes *bytes;
	MemoryContextCallback batch_ends;
	struct Joined *next;		/* another one with the same first event */
	int			n;				/* 0 if it has been given up */
	HubEvent  **events;
} Joined;

static void pack_event(HubEvent *to, const Mvccpb__Event *event, bool prev_kv);

static WatchSource source;
static const HubConfig config = {
	.source = &source,
	.encode = pack_event,
	.slice_us = 3000,
	.max_behind = 16,
	.batch_told = 4 * 1024 * 1024,
	.whole_memory = 64 * 1024 * 1024,
	.whole_told = SIZE_MAX
};
static Hub *hub;				/* NULL until the first watch */
static bool in_turn;
static int64 published;			/* the member's revision in the last turn */
static ClockTime look_at;		/* when a turn is due in any case */

/* The oldest first */
static dlist_head all_joined = DLIST_STATIC_INIT(all_joined);
static Size joined_memory;

/* ----------------------------------------------------------------
 *	Events
 * ----------------------------------------------------------------
 */

/* HubConfig.encode */
static void
pack_event(HubEvent *to, const Mvccpb__Event *event, bool prev_kv)
{
	Mvccpb__Event wanted = *event;
	size_t		size;
	uint8	   *at;

	if (!prev_kv)
		wanted.prev_kv = NULL;
	size = mvccpb__event__get_packed_size(&wanted);
	at = palloc(EVENT_HEAD_MAX + size);
	to->data = (char *) at;
	*at++ = EVENTS_TAG;
	at += varint_put(at, size);
	at += mvccpb__event__pack(&wanted, at);
	to->len = (char *) at - to->data;
}

Mvccpb__Event *
watch_event_unpack(const HubEvent *event)
{
	size_t		head = 1;
	ProtobufCMessage *message;

	while (event->data[head++] & 128)
		;
	message = pb_unpack(&mvccpb__event__descriptor,
						(const uint8 *) event->data + head, event->len - head);
	if (message == NULL)
		elog(ERROR, "could not unpack an event");
	return (Mvccpb__Event *) message;
}

static void
give_up(void *arg)
{
	Joined	   *joined = arg;

	if (joined->n == 0)
		return;
	joined_memory -= joined->bytes->len;
	dlist_delete(&joined->link);
	shared_bytes_release(joined->bytes);
	pfree(joined->events);
	joined->n = 0;
}

SharedBytes *
watch_events_joined(const HubEvents *events, int first, int n)
{
	HubEvent  **items = events->items + first;
	Size		size = n * sizeof(HubEvent *);
	Joined	   *joined;
	size_t		len = 0;

	for (joined = items[0]->shared; joined != NULL; joined = joined->next)
	{
		if (joined->n == n && memcmp(joined->events, items, size) == 0)
			return joined->bytes;
	}

	while (joined_memory > budget_of_events())
		give_up(dlist_head_element(Joined, link, &all_joined));
	for (int i = 0; i < n; i++)
		len += items[i]->len;
	joined = MemoryContextAlloc(events->context, sizeof(Joined));
	joined->bytes = shared_bytes_new(len);
	if (joined->bytes == NULL)
		return NULL;
	len = 0;
	for (int i = 0; i < n; len += items[i++]->len)
		memcpy(joined->bytes->data + len, items[i]->data, items[i]->len);

	joined->n = n;
	joined->events = MemoryContextAlloc(events->context, size);
	memcpy(joined->events, items, size);
	joined->next = items[0]->shared;
	items[0]->shared = joined;
	joined_memory += len;
	dlist_push_tail(&all_joined, &joined->link);
	joined->batch_ends.func = give_up;
	joined->batch_ends.arg = joined;
	MemoryContextRegisterResetCallback(events->context, &joined->batch_ends);
	return joined->bytes;
}

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 */

int64
watch_hub_look(void)
{
	/* the source must not change under the hub's feet */
	if (!in_turn)
		watch_source_look(&source, call_store());
	return source.revision;
}

HubWatch *
watch_hub_add(WatchCursor *cursor, int64 revision, const HubListener *listener,
			  void *arg)
{
	if (hub == NULL)
	{
		MemoryContext old = CurrentMemoryContext;

		MemoryContextSwitchTo(AllocSetContextCreate(TopMemoryContext,
													"pg_quorum watches of clients",
													ALLOCSET_DEFAULT_SIZES));
		hub = hub_create(&config);
		MemoryContextSwitchTo(old);
	}
	(void) watch_hub_look();
	cursor_start(cursor, &source, revision);
	return hub_watch(hub, cursor, listener, arg);
}

int
watch_hub_count(void)
{
	return hub != NULL ? hub_watch_count(hub) : 0;
}

int
watch_hub_slow_count(void)
{
	return hub != NULL ? hub_slow_count(hub) : 0;
}

int64
watch_hub_revision(void)
{
	return hub_revision(hub);
}

int64
watch_hub_compacted(void)
{
	return Max(source.compacted, 1);
}

StoreError
watch_check_access(Call *call, WatchUser *user, bool by_token,
				   const WatchRange *range)
{
	StoreCaller caller = {0};
	StoreError	error = STORE_OK;
	uint64		auth_revision;

	if (!store_auth_enabled(call_store(), &auth_revision))
		return STORE_OK;
	if (by_token || user->name == NULL)
		error = caller_of_call(call, &caller);
	else
		caller.user = user->name;
	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_READ,
								   range->key, range->key_len, range->end,
								   range->end_len);

	if (error != STORE_OK)
		return error;

	/* not earlier: only that check refuses a JWT of an old auth revision */
	if (user->name == NULL)
	{
		user->name = MemoryContextStrdup(call->context, caller.user);
		user->admission = store_admission(call_store(), &caller);
	}
	return user->admission == store_admission(call_store(), &caller) ?
		STORE_OK : STORE_INVALID_AUTH_TOKEN;
}

/* ----------------------------------------------------------------
 *	Turns
 * ----------------------------------------------------------------
 */

bool
watch_hub_has_work(void)
{
	if (hub == NULL)
		return false;

	/* the revision can also go back, when the store is replaced */
	return hub_has_work(hub) ||
		(hub_watch_count(hub) > 0 &&
		 (published != member_published_revision() || gateway_now >= look_at));
}

bool
watch_hub_turn(void)
{
	published = member_published_revision();
	look_at = clock_plus_ms(gateway_now, WATCH_LOOK_MS);
	(void) watch_hub_look();
	in_turn = true;
	hub_turn(hub);
	in_turn = false;
	return hub_has_work(hub);
}

bool
watch_hub_prepare_wait(void)
{
	if (watch_hub_count() > 0)
		member_listen(LISTENER_GATEWAY);
	return !watch_hub_has_work();
}
