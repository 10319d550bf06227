/*-------------------------------------------------------------------------
 *
 * dispatch.c
 *	  The notifier's work for streams and idle sessions: it fills mailboxes.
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
#include "sql/notify/news.h"
#include "sql/notify/dispatch.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/session.h"
#include "sql/notify/wake/subscriber.h"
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
	HubWatch   *watch;			/* of a stream, or NULL */
	Subscriber *subscriber;		/* of an idle session, or NULL */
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

static void
forget_watch(Recipient *recipient)
{
	if (recipient->watch != NULL)
		hub_unwatch(recipient->watch);
	if (recipient->subscriber != NULL)
		subscriber_end(recipient->subscriber);
	recipient->watch = NULL;
	recipient->subscriber = NULL;
}

/* HubListener.events; without events, it only notes the position */
static void
tell_events(HubWatch *watch, const HubEvents *events, void *arg)
{
	Recipient  *recipient = arg;
	WatchCursor cursor = hub_cursor(watch);

	for (int i = 0; events != NULL && i < events->n; i++)
		news_make_payload(events->items[i]);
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
		.events = tell_events, .ended = tell_end, .permitted = is_permitted
	};

	for (int i = 0; i < MaxBackends; i++)
	{
		Recipient  *recipient = &dispatcher.recipients[i];
		MailboxOrder order;

		if (!mailbox_has_changed(&recipient->mailbox))
			continue;
		forget_watch(recipient);
		if (!mailbox_renew(&recipient->mailbox, &order))
			continue;

		/* the cursor must not be newer than the source */
		permit_look(&dispatcher.source, tree);
		if (order.subscription != NULL)
		{
			recipient->subscriber =
				subscriber_begin(dispatcher.hub, &dispatcher.source,
								 recipient->mailbox, order.subscription);
			continue;
		}
		recipient->role = order.role;
		recipient->watch = hub_watch(dispatcher.hub, &order.cursor, &listener,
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

/* No events can be read.  The backends wait for the store, or say why. */
static void
give_up_all(void)
{
	note_positions();
	for (int i = 0; i < MaxBackends; i++)
	{
		Recipient  *recipient = &dispatcher.recipients[i];
		MailboxOrder order;

		forget_watch(recipient);
		if (mailbox_renew(&recipient->mailbox, &order))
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
		.encode = news_encode,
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
	if (tree != NULL && !damage_ends_watches() && !member_is_quarantined() &&
		member_store_is_formatted(tree))
	{
		permit_look(&dispatcher.source, tree);
		if (generation != dispatcher.generation)
			read_mailboxes(tree);
		hub_turn(dispatcher.hub);
		mailbox_note_progress(dispatcher.published);
		if (!hub_has_work(dispatcher.hub))
			mailbox_note_complete(generation, dispatcher.source.revision);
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
