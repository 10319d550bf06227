/*-------------------------------------------------------------------------
 *
 * subscriber.c
 *	  The notifier's side of a subscription.
 *
 * Each item of the subscription is a watch of the hub.  Whatever a WakeMessage
 * cannot express closes the mailbox, and so makes the client poll.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/subscriber.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "sql/notify/news.h"
#include "sql/notify/session.h"
#include "sql/notify/wake/subscriber.h"

/* The state of one SubscriptionItem */
typedef struct ItemWatch
{
	Subscriber *subscriber;
	int			index;			/* in the subscription */
	SubscriptionItemKind kind;
	QueuePosition position;		/* after the events so far */
	HubWatch   *watch;			/* NULL if it has ended */
} ItemWatch;

struct Subscriber
{
	const WatchSource *source;
	MailboxRef	mailbox;
	Oid			role;
	int			prefix_len;
	int			nitems;
	ItemWatch	items[FLEXIBLE_ARRAY_MEMBER];
};

static void
end_watch(ItemWatch *item)
{
	if (item->watch != NULL)
		hub_unwatch(item->watch);
	item->watch = NULL;
}

/* Stop serving the subscription.  Its client will be asked to poll. */
static void
close_subscription(Subscriber *subscriber)
{
	mailbox_give_up(&subscriber->mailbox);
	for (int i = 0; i < subscriber->nitems; i++)
		end_watch(&subscriber->items[i]);
}

/* Put the events of a watch into the mailbox.  Returns false unless all fit. */
static bool
forward_events(const ItemWatch *item, const HubEvents *events)
{
	char		buffer[MAILBOX_BYTES];
	Size		len = 0;

	for (int i = 0; i < events->n; i++)
	{
		const HubEvent *event = events->items[i];
		WakeMessage message = {0};
		StringInfo	json;

		if (news_event(event) == NULL)
			return false;
		json = news_json(event, item->subscriber->prefix_len);
		if (len + sizeof(WakeMessage) + json->len > sizeof(buffer))
			return false;
		message.revision = event->position.revision;
		message.item = item->index;
		message.json_len = json->len;
		memcpy(buffer + len, &message, sizeof(WakeMessage));
		len += sizeof(WakeMessage);
		memcpy(buffer + len, json->data, json->len);
		len += json->len;
	}
	return mailbox_append(&item->subscriber->mailbox, buffer, len);
}

/*
 * Apply the events of a queue to a waiter or an observer, and put a message
 * into the mailbox if the waiter is admitted.  Returns false if the client must
 * poll: the waiter's key or the leader's may have changed.
 */
static bool
follow_queue(ItemWatch *item, const HubEvents *events)
{
	WakeMessage admission = {.revision = events->revision, .item = item->index};

	for (int i = 0; i < events->n; i++)
	{
		const Mvccpb__Event *event = news_event(events->items[i]);

		/* an election without a leader gets one by any event */
		if (event == NULL || item->position.token == 0)
			return false;
		if (!queue_position_advance(&item->position, event))
			return false;
	}
	if (item->kind == SUBSCRIBED_OBSERVER ||
		queue_position_excess(&item->position) > 0)
		return true;

	/* the revisions that are still unread may have deleted the waiter's key */
	if (events->revision < item->subscriber->source->revision)
		return false;
	end_watch(item);
	return mailbox_append(&item->subscriber->mailbox, &admission,
						  sizeof(admission));
}

/* HubListener.events */
static void
on_events(HubWatch *watch, const HubEvents *events, void *arg)
{
	ItemWatch  *item = arg;
	bool		served;

	/* a notification cannot end in the middle of a revision */
	if (events->open)
		served = false;
	else if (item->kind == SUBSCRIBED_WATCH)
		served = forward_events(item, events);
	else
		served = follow_queue(item, events);
	if (!served)
		close_subscription(item->subscriber);
}

/* HubListener.ended */
static void
on_end(HubWatch *watch, CursorStatus why, void *arg)
{
	ItemWatch  *item = arg;

	item->watch = NULL;
	close_subscription(item->subscriber);
}

/* HubListener.permitted */
static bool
is_permitted(HubWatch *watch, const WatchRange *range, void *arg)
{
	const Subscriber *subscriber = ((ItemWatch *) arg)->subscriber;

	return permit_role(subscriber->source->tree, subscriber->role, range);
}

Subscriber *
subscriber_begin(Hub *hub, const WatchSource *source, MailboxRef mailbox,
				 Subscription *subscription)
{
	static const HubListener listener = {
		.events = on_events, .ended = on_end, .permitted = is_permitted
	};
	Size		size = offsetof(Subscriber, items) +
		subscription->nitems * sizeof(ItemWatch);
	Subscriber *subscriber = MemoryContextAlloc(TopMemoryContext, size);

	subscriber->source = source;
	subscriber->mailbox = mailbox;
	subscriber->role = subscription->role;
	subscriber->prefix_len = subscription->prefix_len;
	subscriber->nitems = subscription->nitems;
	for (int i = 0; i < subscription->nitems; i++)
	{
		const SubscriptionItem *wanted = &subscription->items[i];
		ItemWatch  *item = &subscriber->items[i];
		WatchCursor cursor = {
			.range = subscription_range(subscription, wanted),
			.kinds = wanted->event_kinds,
			.prev_kv = wanted->prev_kv,
			.next = {wanted->revision + 1, 0},
			.history = subscription->history
		};

		item->subscriber = subscriber;
		item->index = i;
		item->kind = (SubscriptionItemKind) wanted->kind;
		item->position = wanted->position;
		item->watch = hub_watch(hub, &cursor, &listener, item);
	}
	return subscriber;
}

void
subscriber_end(Subscriber *subscriber)
{
	close_subscription(subscriber);
	pfree(subscriber);
}
