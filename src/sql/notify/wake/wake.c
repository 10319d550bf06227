/*-------------------------------------------------------------------------
 *
 * wake.c
 *	  A session's subscription, and the notifications that it sends.
 *
 * Each item of the subscription is a watch of a reader.  Whatever a
 * notification cannot express ends the subscription, and makes the client poll.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/wake.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "declarations/privilege.h"
#include "json/pbjson.h"
#include "member/member.h"
#include "queue/keys.h"
#include "settings/prefix.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/reader.h"
#include "sql/notify/idle.h"
#include "sql/notify/payload.h"
#include "sql/notify/permit.h"
#include "sql/notify/wake/wake.h"
#include "transaction/open_commits.h"

/* No process has it, so NOTIFY cannot imitate these notifications */
#define SENDER_PID				0

/*
 * After so many bytes the client must poll.  On a slow link, more would delay
 * the answers to its renewals.
 */
#define WINDOW_BYTES			(64 * 1024)

typedef enum ItemKind
{
	ITEM_WATCH,
	ITEM_WAITER,				/* a key that waits for a lock */
	ITEM_OBSERVER				/* of the leader of an election */
} ItemKind;

/* An item of a poll */
typedef struct Subscribed
{
	Watch		watch;			/* must be first; not in the reader once
								 * admitted */
	uint32		id;
	ItemKind	kind;
	WatchSpec	spec;			/* the client knows all up to told_revision */
	QueuePosition position;		/* as in WakeQueue; zero for a watch */

	/* While notifications are made: the JSON of its events, and their end */
	StringInfo	events;
	int64		revision;
} Subscribed;

typedef struct Subscription
{
	MemoryContext context;		/* of all of it */
	uint64		cluster;
	WatchHistory history;
	Oid			role;			/* whose permissions count */
	int			prefix_len;		/* bytes that the client's keys lack */
	int			nitems;
	Subscribed *items;

	uint64		definitions;	/* of the registry, when the role was checked */
	int			bytes_since_poll;
	bool		must_poll;
	List	   *changed;		/* the watches with events */
	List	   *candidates;		/* the waiters that may have been admitted */
} Subscription;

static bool tell_event(Watch *watch, const Change *change);
static void tell_alert(Watch *watch, CursorStatus why, int64 compacted);

static const ReaderListener listener = {tell_event, tell_alert, false};
static Reader reader = {.kind = FOLLOWER_POLL, .listener = &listener};

/* The session's subscription, or NULL */
static Subscription *current = NULL;

/* ----------------------------------------------------------------
 *	Events
 * ----------------------------------------------------------------
 */

static void
append_event(StringInfo json, const Change *change, bool prev_kv)
{
	Mvccpb__Event event = change->event;
	Mvccpb__KeyValue kv = change->kv;
	Mvccpb__KeyValue prev = change->prev_kv;

	kv.key = prev.key = bytes_of(kv.key.data + current->prefix_len,
								 kv.key.len - current->prefix_len);
	event.kv = &kv;
	event.prev_kv = prev_kv && event.prev_kv != NULL ? &prev : NULL;
	pbjson_append(json, &event.base, PBJSON_WIRE);
}

/* ReaderListener.event */
static bool
tell_event(Watch *watch, const Change *change)
{
	Subscribed *item = (Subscribed *) watch;
	int			before;

	current->must_poll |= current->bytes_since_poll >= WINDOW_BYTES ||
		change_lacks_value(change, item->spec.prev_value);
	if (current->must_poll)
		return false;
	if (item->events == NULL)
	{
		item->events = makeStringInfo();
		current->changed = lappend(current->changed, item);
	}
	before = item->events->len;
	appendStringInfoChar(item->events, before == 0 ? '[' : ',');
	append_event(item->events, change, item->spec.prev_value);
	item->revision = change->position.revision;
	current->bytes_since_poll += item->events->len - before;
	return true;
}

/* ReaderListener.alert */
static void
tell_alert(Watch *watch, CursorStatus why, int64 compacted)
{
	MemoryContext old = MemoryContextSwitchTo(current->context);

	if (why == CURSOR_OK && ((Subscribed *) watch)->kind == ITEM_WAITER)
		current->candidates = lappend(current->candidates, watch);
	else
		current->must_poll = true;
	MemoryContextSwitchTo(old);
}

/* A client that never polls again must not outlast a REVOKE. */
static void
check_privilege(void)
{
	MemoryContext context = CurrentMemoryContext;
	uint64		definitions = registry_definitions(NULL);

	if (current->definitions == definitions)
		return;
	current->definitions = definitions;
	StartTransactionCommand();
	current->must_poll |= !function_is_granted("poll", current->role);
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
}

/*
 * Reads all that is published.  The wait for a commit is short, because the
 * client's next statement may be a renewal.
 */
static void
read_news(void)
{
	ClockTime	began = clock_now();

	while (!current->must_poll)
	{
		long		wait_ms = reader_read(&reader);

		check_privilege();
		if (wait_ms == READ_WHEN_WOKEN)
			break;
		if (wait_ms == READ_AGAIN)
			continue;
		if (clock_exceeds(began, clock_now(), OPEN_COMMIT_BRIEF_MS))
			current->must_poll = true;
		else
			open_commits_pause();
	}
}

/* ----------------------------------------------------------------
 *	Notifications
 * ----------------------------------------------------------------
 */

static void
send_events(Subscribed *item)
{
	unsigned long long cluster = current->cluster;
	StringInfoData buf;

	initStringInfo(&buf);
	appendStringInfo(&buf,
					 "{\"items\":[{\"id\":%u,\"from\":\"" WAKE_POSITION "\",\"events\":",
					 item->id, cluster, (long long) item->spec.told_revision);
	appendBinaryStringInfo(&buf, item->events->data, item->events->len);
	appendStringInfo(&buf,
					 "],\"position\":\"" WAKE_POSITION "\",\"revision\":\"%lld\"}]}",
					 cluster, (long long) item->revision,
					 (long long) item->revision);
	current->bytes_since_poll +=
		payload_send(SENDER_PID, WAKE_CHANNEL, buf.data) - item->events->len;
	item->spec.told_revision = item->revision;
	item->events = NULL;
}

/*
 * The count must be of all revisions that the member has, and of no part of
 * one.  The rest may delete the waiter's own key.
 */
static void
send_admission(Subscribed *waiter)
{
	SharedWatch counted = registry_copy(waiter->watch.shared);
	FeedHead	head = feed_head();

	if (counted.is_miscounted || head.end.position.revision <= head.revision ||
		head.revision < waiter->spec.told_revision ||
		position_precedes(head.end.position, counted.quiet_from))
		current->must_poll = true;
	else if (queue_position_excess(&counted.queue) == 0)
	{
		(void) payload_send(SENDER_PID, WAKE_CHANNEL,
							psprintf("{\"items\":[{\"id\":%u,\"token\":\"%lld\",\"admitted\":true}]}",
									 waiter->id,
									 (long long) waiter->position.token));
		reader_remove(&reader, &waiter->watch);
	}
}

static void
send_news(void)
{
	ListCell   *lc;

	/* a notification cannot end in the middle of a revision */
	foreach(lc, current->changed)
	{
		Subscribed *item = lfirst(lc);

		if (item->revision < reader.next.revision)
			send_events(item);
		else
			current->must_poll = true;
	}
	current->changed = NIL;
	if (!reader_is_current(&reader))
		return;
	foreach(lc, current->candidates)
	{
		Subscribed *waiter = lfirst(lc);

		if (waiter->watch.shared != NULL && !current->must_poll)
			send_admission(waiter);
	}
	list_free(current->candidates);
	current->candidates = NIL;
}

/* IdleWork */
static long
send_notifications(void)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum news",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);

	read_news();
	send_news();
	if (current->must_poll || current->bytes_since_poll >= WINDOW_BYTES)
	{
		(void) payload_send(SENDER_PID, WAKE_CHANNEL, "{\"poll\":true}");
		wake_unsubscribe();
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return READ_WHEN_WOKEN;
}

/* ----------------------------------------------------------------
 *	The subscription
 * ----------------------------------------------------------------
 */

static Subscribed
watch_item(const WakeWatch *watch)
{
	const WatchCursor *cursor = &watch->cursor;

	Assert(cursor->next.sub == 0);
	return (Subscribed) {
		.id = watch->id,
		.kind = ITEM_WATCH,
		.spec = {.range = cursor->range, .kinds = cursor->kinds,
			.prev_value = cursor->prev_kv,
		.told_revision = cursor->next.revision - 1}
	};
}

static Subscribed
queue_item(const WakeQueue *queue, int64 revision)
{
	WatchRange	range = watch_range_of(queue->prefix, queue_end(queue->prefix));
	Subscribed	item = {
		.id = queue->id,
		.kind = queue->is_waiter ? ITEM_WAITER : ITEM_OBSERVER,
		.spec = {.range = range, .kinds = WATCH_ALL, .prev_value = true,
		.told_revision = revision},
		.position = queue->position
	};

	Assert(!queue->is_waiter || queue_position_excess(&queue->position) > 0);
	if (!queue->is_waiter)
		item.position.limit = 0;
	return item;
}

/* The watches of a request come first, and then its queues. */
static Subscribed
item_of(const WakeRequest *request, int i)
{
	return i < request->nwatches ? watch_item(&request->watches[i]) :
		queue_item(&request->queues[i - request->nwatches], request->revision);
}

/* Is an item the same as before, at the same or at a later revision? */
static bool
continues_item(const Subscribed *old, const Subscribed *new)
{
	return old->watch.shared != NULL && old->id == new->id &&
		old->kind == new->kind && old->spec.kinds == new->spec.kinds &&
		old->spec.prev_value == new->spec.prev_value &&
		old->position.token == new->position.token &&
		old->position.capacity == new->position.capacity &&
		old->spec.told_revision <= new->spec.told_revision &&
		watch_range_is_same(&old->spec.range, &new->spec.range);
}

/* Moves the subscription on, or returns false if the request is another one. */
static bool
continue_subscription(const WakeRequest *request)
{
	if (current == NULL ||
		current->nitems != request->nwatches + request->nqueues ||
		current->role != GetUserId() ||
		current->prefix_len != (int) prefix_current().len ||
		!history_is_same(current->history, request->history))
		return false;
	for (int i = 0; i < current->nitems; i++)
	{
		Subscribed *item = &current->items[i];
		Subscribed	wanted = item_of(request, i);

		if (!continues_item(item, &wanted))
			return false;
		item->spec.told_revision = wanted.spec.told_revision;

		/* the poll has returned the events up to there */
		if (item->kind == ITEM_WATCH)
			item->watch.next = request->watches[i].cursor.next;
	}
	current->cluster = request->cluster;
	current->bytes_since_poll = 0;
	return true;
}

static void
unsubscribe_at_exit(int code, Datum arg)
{
	LWLockReleaseAll();
	wake_unsubscribe();
}

/* Returns false if there is no room. */
static bool
begin_subscription(const WakeRequest *request)
{
	static bool exit_callback_registered = false;
	int			nitems = request->nwatches + request->nqueues;
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum subscription",
												  ALLOCSET_SMALL_SIZES);

	if (!exit_callback_registered)
		before_shmem_exit(unsubscribe_at_exit, (Datum) 0);
	exit_callback_registered = true;

	current = MemoryContextAlloc(context, sizeof(Subscription));
	*current = (Subscription) {
		.context = context,
		.cluster = request->cluster,
		.history = request->history,
		.role = GetUserId(),
		.definitions = registry_definitions(NULL),
		.prefix_len = (int) prefix_current().len
	};
	current->items = MemoryContextAlloc(context, nitems * sizeof(Subscribed));
	for (; current->nitems < nitems; current->nitems++)
	{
		Subscribed *item = &current->items[current->nitems];
		WatchOrder	order = {.role = current->role};

		*item = item_of(request, current->nitems);
		item->spec.history = request->history;
		if (item->kind != ITEM_WATCH)
			order.queue = &item->position;
		if (!reader_add(&reader, &item->watch, &item->spec, &order))
			return false;
		item->spec.range = watch_node_range(&item->watch.node);
	}
	idle_set_work(IDLE_POLL, send_notifications);
	return true;
}

static bool
can_notify(void)
{
	return idle_is_possible() && registry_has_notifier() &&
		!member_is_quarantined() && !damage_ends_watches();
}

bool
wake_subscribe(const WakeRequest *request)
{
	bool		is_wanted = request->nwatches + request->nqueues > 0 &&
		can_notify();

	/* the usual case, which costs the notifier nothing */
	if (is_wanted && continue_subscription(request))
		return true;
	wake_unsubscribe();
	if (is_wanted && begin_subscription(request))
		return true;
	wake_unsubscribe();
	return false;
}

void
wake_unsubscribe(void)
{
	if (current == NULL)
		return;
	idle_set_work(IDLE_POLL, NULL);
	reader_remove_all(&reader);
	MemoryContextDelete(current->context);
	current = NULL;
}

int64
wake_skip_unchanged(uint32 id, WatchRange range, int64 after)
{
	/* polls tend to name their watches in the same order, so search from here */
	static int	last_index = 0;
	StorePosition from = {after + 1, 0};

	if (current == NULL)
		return after;
	for (int tries = 0; tries < current->nitems; tries++)
	{
		const Subscribed *item;

		last_index = (last_index + 1) % current->nitems;
		item = &current->items[last_index];
		if (item->id == id && item->kind == ITEM_WATCH &&
			watch_range_is_same(&range, &item->spec.range))
			return reader_skip_quiet(&item->watch, from).revision - 1;
	}
	return after;
}
