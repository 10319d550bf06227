/*-------------------------------------------------------------------------
 *
 * subscriber.c
 *	  The notifier's side of a subscription.
 *
 * Each interest is a watch of the hub.  Whatever cannot be told in a letter
 * closes the mailbox, and so makes the client poll.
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

#include "queue/scan.h"
#include "sql/notify/news.h"
#include "sql/notify/session.h"
#include "sql/notify/wake/subscriber.h"
#include "transaction/local_commit.h"

typedef struct WakeItem
{
	Subscriber *subscriber;
	HubWatch   *watch;			/* NULL if it has ended */
	Interest	interest;
} WakeItem;

struct Subscriber
{
	const WatchSource *source;
	MailboxRef	mailbox;
	Oid			role;
	int			prefix_len;
	int			n;
	WakeItem	items[FLEXIBLE_ARRAY_MEMBER];
};

static void
end_item(WakeItem *item)
{
	if (item->watch != NULL)
		hub_unwatch(item->watch);
	item->watch = NULL;
}

static void
give_up(Subscriber *subscriber)
{
	mailbox_give_up(&subscriber->mailbox);
	for (int i = 0; i < subscriber->n; i++)
		end_item(&subscriber->items[i]);
}

static Letter
letter_for(const WakeItem *item, int64 revision)
{
	return (Letter) {
		.revision = revision,
		.interest = (int) (item - item->subscriber->items)
	};
}

/* Asked once a batch, so that the sessions usually need not ask at all */
static bool
is_early(uint64 batch)
{
	static uint64 asked = 0;
	static bool early = false;

	if (asked != batch)
		early = local_commit_in_progress();
	asked = batch;
	return early;
}

/* Returns false unless all events are in the mailbox. */
static bool
mail_events(const WakeItem *item, const HubEvents *events)
{
	char		mail[MAILBOX_BYTES];
	Size		len = 0;

	for (int i = 0; i < events->n; i++)
	{
		const HubEvent *event = events->items[i];
		Letter		letter = letter_for(item, event->position.revision);
		StringInfo	json;

		if (news_event(event) == NULL)
			return false;
		json = news_json(event, item->subscriber->prefix_len);
		if (len + sizeof(Letter) + json->len > sizeof(mail))
			return false;
		letter.len = json->len;
		letter.early = is_early(events->batch);
		memcpy(mail + len, &letter, sizeof(Letter));
		memcpy(mail + len + sizeof(Letter), json->data, json->len);
		len += sizeof(Letter) + json->len;
	}
	return mailbox_append(&item->subscriber->mailbox, mail, len);
}

/* What a version of a key takes of the room before a waiter; see scan.c */
static int64
permits_before(const Interest *waiter, const Mvccpb__KeyValue *kv)
{
	if (kv == NULL || kv->create_revision >= waiter->token)
		return 0;
	return waiter->capacity == 1 ? 1 :
		store_queue_permits((char *) kv->value.data, kv->value.len);
}

/*
 * Counts an event of a queue.  Returns false if it may concern the key with the
 * token, or begins a queue that was empty.
 */
static bool
follow_queue(Interest *interest, const Mvccpb__Event *event)
{
	const Mvccpb__KeyValue *before;
	const Mvccpb__KeyValue *after;

	if (event == NULL || interest->token == 0)
		return false;
	before = event->prev_kv;
	after = watch_kind_of(event) == WATCH_PUT ? event->kv : NULL;

	/* unless the key is new, its former version was compacted */
	if (before == NULL)
		return after != NULL && after->create_revision > interest->token;
	interest->excess += permits_before(interest, after) -
		permits_before(interest, before);
	return before->create_revision != interest->token;
}

/* Returns false if the client must look at the queue. */
static bool
mail_admission(WakeItem *item, const HubEvents *events)
{
	Letter		letter = letter_for(item, events->revision);

	for (int i = 0; i < events->n; i++)
	{
		if (!follow_queue(&item->interest, news_event(events->items[i])))
			return false;
	}
	if (item->interest.kind != INTEREST_WAITER || item->interest.excess > 0)
		return true;

	/* the revisions that are still unread may have deleted its key */
	if (events->revision < item->subscriber->source->revision)
		return false;
	end_item(item);
	return mailbox_append(&item->subscriber->mailbox, &letter, sizeof(letter));
}

/* HubListener.events */
static void
tell_events(HubWatch *watch, const HubEvents *events, void *arg)
{
	WakeItem   *item = arg;

	if (events->open ||
		!(item->interest.kind == INTEREST_WATCH ? mail_events(item, events) :
		  mail_admission(item, events)))
		give_up(item->subscriber);
}

/* HubListener.ended */
static void
tell_end(HubWatch *watch, CursorStatus why, void *arg)
{
	WakeItem   *item = arg;

	item->watch = NULL;
	give_up(item->subscriber);
}

/* HubListener.permitted */
static bool
is_permitted(HubWatch *watch, const WatchRange *range, void *arg)
{
	const Subscriber *subscriber = ((WakeItem *) arg)->subscriber;

	return permit_role(subscriber->source->tree, subscriber->role, range);
}

Subscriber *
subscriber_begin(Hub *hub, const WatchSource *source, MailboxRef mailbox,
				 Subscription *subscription)
{
	static const HubListener listener = {
		.events = tell_events, .ended = tell_end, .permitted = is_permitted
	};
	Subscriber *subscriber = MemoryContextAlloc(TopMemoryContext,
												offsetof(Subscriber, items) +
												subscription->n *
												sizeof(WakeItem));

	subscriber->source = source;
	subscriber->mailbox = mailbox;
	subscriber->role = subscription->role;
	subscriber->prefix_len = subscription->prefix_len;
	subscriber->n = subscription->n;
	for (int i = 0; i < subscription->n; i++)
	{
		const Interest *interest = &subscription->interests[i];
		WakeItem   *item = &subscriber->items[i];
		WatchCursor cursor = {
			.range = subscription_range(subscription, interest),
			.kinds = interest->events,
			.prev_kv = interest->prev_kv,
			.next = {interest->revision + 1, 0},
			.history = subscription->history
		};

		item->subscriber = subscriber;
		item->interest = *interest;
		item->watch = hub_watch(hub, &cursor, &listener, item);
	}
	return subscriber;
}

void
subscriber_end(Subscriber *subscriber)
{
	give_up(subscriber);
	pfree(subscriber);
}
