/*-------------------------------------------------------------------------
 *
 * dispatch.c
 *	  The notifier's work for streams: it fills their mailboxes.
 *
 * The open mailboxes are the watches of a hub.  It is not the hub of the
 * watches by NOTIFY, because its turns need no pace and cannot be rolled back.
 *
 * Only the usual case is handled here.  Whatever else happens to a stream, its
 * mailbox is closed, and its backend finds the cause when it reads the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/dispatch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "util/clock.h"
#include "member/member.h"
#include "sql/notify/dispatch.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/payload.h"
#include "sql/notify/session.h"
#include "storage/storage.h"

#include "storage/open.h"
#include "util/compat.h"

/* A turn ends when all mailboxes together have got this much */
#define TURN_BYTES				(4 * 1024 * 1024)

/* A larger revision comes in parts */
#define WHOLE_BYTES				(1024 * 1024)

typedef struct Recipient
{
	MailboxRef	mailbox;
	Oid			role;
	HubWatch   *watch;			/* NULL if the mailbox is closed */
} Recipient;

typedef struct Dispatcher
{
	WatchSource source;
	HubConfig	config;
	Hub		   *hub;			/* NULL on a proxy */
	Recipient  *recipients;		/* by process number */

	/* at the last turn */
	uint64		generation;		/* of the mailboxes */
	int64		published;		/* the member's revision */

	ClockTime	look_at;		/* when a turn is due in any case */
} Dispatcher;

static Dispatcher dispatcher;

/* HubConfig.encode.  What fits in no mailbox is left to the backend. */
static void
encode_event(HubEvent *to, const Mvccpb__Event *event, bool prev_kv)
{
	to->len = event->kv->value.len;
	if (prev_kv && event->prev_kv != NULL)
		to->len += event->prev_kv->value.len;
	if (to->len > MAILBOX_BYTES)
		return;
	to->data = payload_event(event, prev_kv, 0);
	to->len = strlen(to->data) + 1;
}

static void
forget_watch(Recipient *recipient)
{
	if (recipient->watch != NULL)
		hub_unwatch(recipient->watch);
	recipient->watch = NULL;
}

/* HubListener.events; without events, it only notes the position */
static void
tell_events(HubWatch *watch, const HubEvents *events, void *arg)
{
	Recipient  *recipient = arg;
	WatchCursor cursor = hub_cursor(watch);

	if (!mailbox_put(&recipient->mailbox, events, &cursor))
		forget_watch(recipient);
}

/* HubListener.ended */
static void
tell_end(HubWatch *watch, CursorStatus why, void *arg)
{
	Recipient  *recipient = arg;
	WatchCursor cursor = hub_cursor(watch);

	(void) mailbox_put(&recipient->mailbox, NULL, &cursor);
	mailbox_give_up(&recipient->mailbox);
	recipient->watch = NULL;
}

/* HubListener.permitted */
static bool
is_permitted(HubWatch *watch, const WatchRange *range, void *arg)
{
	return permit_role(dispatcher.source.tree, ((Recipient *) arg)->role,
					   range);
}

/* Make the hub agree with the mailboxes. */
static void
read_mailboxes(Relation tree)
{
	static const HubListener listener = {
		.events = tell_events,.ended = tell_end,.permitted = is_permitted
	};

	for (int i = 0; i < MaxBackends; i++)
	{
		Recipient  *recipient = &dispatcher.recipients[i];
		WatchCursor cursor;

		if (!mailbox_has_changed(&recipient->mailbox))
			continue;
		forget_watch(recipient);
		if (!mailbox_renew(&recipient->mailbox, &cursor, &recipient->role))
			continue;

		/* the cursor must not be newer than the source */
		permit_look(&dispatcher.source, tree);
		recipient->watch = hub_watch(dispatcher.hub, &cursor, &listener,
									 recipient);
	}
}

/*
 * Whoever goes on from a mailbox without events, be it its backend or the next
 * notifier, must not begin at a revision that has long been compacted.
 */
static void
note_positions(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		Recipient  *recipient = &dispatcher.recipients[i];

		if (recipient->watch != NULL)
			tell_events(recipient->watch, NULL, recipient);
	}
}

/* The store is locked or gone.  The backends wait for it, or say so. */
static void
give_up_all(void)
{
	note_positions();
	for (int i = 0; i < MaxBackends; i++)
	{
		Recipient  *recipient = &dispatcher.recipients[i];
		WatchCursor cursor;

		forget_watch(recipient);
		if (mailbox_renew(&recipient->mailbox, &cursor, &recipient->role))
			mailbox_give_up(&recipient->mailbox);
	}
}

static bool
has_work(void)
{
	if (dispatcher.hub == NULL || member_published_revision() <= 0)
		return false;
	if (dispatcher.generation != mailbox_generation())
		return true;
	return hub_watch_count(dispatcher.hub) > 0 &&
		(dispatcher.published != member_published_revision() ||
		 hub_has_work(dispatcher.hub) || clock_now() >= dispatcher.look_at);
}

void
dispatch_start(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	dispatcher.config = (HubConfig) {
		.source = &dispatcher.source,
		.encode = encode_event,
		.max_behind = 4,
		.batch_told = TURN_BYTES,
		.whole_memory = WHOLE_BYTES,
		.whole_told = TURN_BYTES
	};
	dispatcher.hub = hub_create(&dispatcher.config);
	dispatcher.recipients = palloc0(MaxBackends * sizeof(Recipient));
	for (int i = 0; i < MaxBackends; i++)
		dispatcher.recipients[i].mailbox.procno = i;
	MemoryContextSwitchTo(old);
}

void
dispatch_run(void)
{
	uint64		generation;
	Relation	tree;

	if (!has_work())
		return;
	generation = mailbox_generation();
	dispatcher.published = member_published_revision();

	StartTransactionCommand();
	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (tree != NULL && !damage_ends_watches() &&
		member_store_is_formatted(tree))
	{
		permit_look(&dispatcher.source, tree);
		if (generation != dispatcher.generation)
			read_mailboxes(tree);
		hub_turn(dispatcher.hub);
		mailbox_note_progress(dispatcher.published);
	}
	else
		give_up_all();
	if (tree != NULL)
		relation_close(tree, AccessShareLock);
	CommitTransactionCommand();

	dispatcher.generation = generation;
	if (clock_now() >= dispatcher.look_at)
	{
		note_positions();
		dispatcher.look_at = clock_plus_ms(clock_now(), WATCH_LOOK_MS);
	}
}

long
dispatch_before_sleep(long timeout_ms)
{
	long		look_ms;

	if (dispatcher.hub == NULL || member_published_revision() <= 0)
		return timeout_ms;
	if (hub_watch_count(dispatcher.hub) == 0)
		return has_work() ? 0 : timeout_ms;
	member_listen(LISTENER_NOTIFIER);
	look_ms = has_work() ? 0 :
		clock_ms_between(clock_now(), dispatcher.look_at);
	return timeout_ms < 0 ? look_ms : Min(timeout_ms, look_ms);
}
