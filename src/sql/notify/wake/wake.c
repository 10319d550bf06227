/*-------------------------------------------------------------------------
 *
 * wake.c
 *	  A session's subscription, and the notifications that it sends.
 *
 * A poll puts the subscription into the session's mailbox.  The notifier adds
 * messages, which the backend sends to its client while the session is idle.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/wake.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "queue/keys.h"
#include "settings/prefix.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/wake/idle.h"
#include "sql/notify/wake/overflow.h"
#include "sql/notify/wake/subscription.h"
#include "sql/notify/wake/wake.h"
#include "transaction/open_commits.h"

#include "util/compat.h"

/* No process has it, so NOTIFY cannot imitate these notifications */
#define SENDER_PID				0

/* The type of the message NotificationResponse in PostgreSQL's protocol */
#define NOTIFICATION_RESPONSE	'A'

/*
 * After so many bytes the client must poll.  On a slow link, more would delay
 * the answers to its renewals.
 */
#define WINDOW_BYTES			(64 * 1024)

/* SubscriptionItem.revision of a waiter whose admission was sent */
#define REVISION_ADMITTED		PG_INT64_MAX

/*
 * The session's subscription, or NULL; in TopMemoryContext.  Unlike in the
 * notifier's copy, the revisions are those that the client was last told.
 */
static Subscription *current = NULL;

static int	bytes_since_poll = 0;

/* ----------------------------------------------------------------
 *	Notifications
 * ----------------------------------------------------------------
 */

/* Payloads are ASCII, which needs no conversion to the client's encoding. */
static void
begin_notification(StringInfo buf)
{
	initStringInfo(buf);
	pq_sendint32(buf, SENDER_PID);
	appendBinaryStringInfo(buf, WAKE_CHANNEL, sizeof(WAKE_CHANNEL));
}

static void
end_notification(StringInfo buf)
{
	/* with the zero byte that ends the payload */
	pq_putmessage_noblock(NOTIFICATION_RESPONSE, buf->data, buf->len + 1);
	bytes_since_poll += buf->len;
	pfree(buf->data);
}

static void
send_admission(SubscriptionItem *waiter)
{
	StringInfoData buf;

	begin_notification(&buf);
	appendStringInfo(&buf,
					 "{\"items\":[{\"id\":%u,\"token\":\"%lld\",\"admitted\":true}]}",
					 waiter->id, (long long) waiter->position.token);
	end_notification(&buf);
	waiter->revision = REVISION_ADMITTED;
}

/*
 * Are the rows visible that were committed with this revision?  The wait is
 * short, because the client's next statement may be a renewal.  It counts from
 * the time at which the messages were taken from the mailbox.
 */
static bool
await_rows(int64 revision, ClockTime taken_at)
{
	for (;;)
	{
		List	   *commits = open_commits(taken_at);
		bool		is_open = open_commit_of(commits, revision,
											 revision) != NULL;

		list_free_deep(commits);
		if (!is_open)
			return true;
		if (clock_exceeds(taken_at, clock_now(), OPEN_COMMIT_BRIEF_MS))
			return false;
		open_commits_pause();
	}
}

static WakeMessage
read_message(const char *next)
{
	WakeMessage message;

	memcpy(&message, next, sizeof(WakeMessage));
	return message;
}

/*
 * Send the message at "next", and those of the same watch that follow it, as one
 * notification.  Returns where they end, or NULL if they must not be sent yet.
 */
static const char *
send_events(const char *next, const char *end, ClockTime taken_at)
{
	int			index = read_message(next).item;
	SubscriptionItem *watch = &current->items[index];
	unsigned long long cluster = current->cluster;
	int64		revision = watch->revision;
	char		separator = '[';
	StringInfoData buf;

	Assert(watch->kind == SUBSCRIBED_WATCH);
	begin_notification(&buf);
	appendStringInfo(&buf,
					 "{\"items\":[{\"id\":%u,\"from\":\"" WAKE_POSITION "\",\"events\":",
					 watch->id, cluster, (long long) watch->revision);
	while (next < end)
	{
		WakeMessage message = read_message(next);

		if (message.item != index)
			break;
		if (!await_rows(message.revision, taken_at))
		{
			pfree(buf.data);
			return NULL;
		}
		next += sizeof(WakeMessage);
		appendStringInfoChar(&buf, separator);
		appendBinaryStringInfo(&buf, next, (int) message.json_len);
		next += message.json_len;
		separator = ',';
		revision = message.revision;
	}
	watch->revision = revision;
	appendStringInfo(&buf,
					 "],\"position\":\"" WAKE_POSITION "\",\"revision\":\"%lld\"}]}",
					 cluster, (long long) watch->revision,
					 (long long) watch->revision);
	end_notification(&buf);
	return next;
}

/* Tell the client to poll, and end the subscription. */
static void
send_poll_request(void)
{
	StringInfoData buf;

	begin_notification(&buf);
	appendStringInfoString(&buf, "{\"poll\":true}");
	end_notification(&buf);
	wake_unsubscribe();
}

/* IdleWork: empty the mailbox, and send what is news to the client */
static void
send_notifications(void)
{
	char		buffer[MAILBOX_BYTES];
	Size		len;
	bool		is_open = mailbox_take(buffer, &len, NULL);
	bool		must_poll = !is_open;
	ClockTime	taken_at = clock_now();
	const char *next = buffer;
	const char *end = buffer + len;

	while (next < end)
	{
		WakeMessage message = read_message(next);
		SubscriptionItem *item = &current->items[message.item];
		bool		is_news = message.revision > item->revision;

		Assert(message.item < current->nitems);
		if (item->kind == SUBSCRIBED_WAITER)
		{
			/*
			 * If a later poll has seen the key wait, an older key has raised
			 * its permits.  The notifier no longer follows this waiter.
			 */
			if (is_news)
				send_admission(item);
			else
				must_poll = true;
			next += sizeof(WakeMessage);
		}
		else if (is_news)
		{
			next = send_events(next, end, taken_at);
			if (next == NULL)
			{
				must_poll = true;
				break;
			}
		}
		else
		{
			/* a poll has returned this event */
			next += sizeof(WakeMessage) + message.json_len;
		}
	}
	if (must_poll || bytes_since_poll >= WINDOW_BYTES)
		send_poll_request();
}

/* ----------------------------------------------------------------
 *	The subscription
 * ----------------------------------------------------------------
 */

/* Append the bytes of an item's range to those of all ranges. */
static void
add_range(SubscriptionItem *item, WatchRange range, StringInfo ranges)
{
	item->key_offset = ranges->len;
	item->key_len = range.key_len;
	item->end_len = range.end_len;
	if (range.key_len > 0)
		appendBinaryStringInfo(ranges, range.key, (int) range.key_len);
	if (range.end_len > 0)
		appendBinaryStringInfo(ranges, range.end, (int) range.end_len);
}

static void
fill_watch_item(SubscriptionItem *item, const WakeWatch *watch,
				StringInfo ranges)
{
	Assert(watch->cursor.next.sub == 0);
	item->id = watch->id;
	item->kind = SUBSCRIBED_WATCH;
	item->event_kinds = watch->cursor.kinds;
	item->prev_kv = watch->cursor.prev_kv;
	item->revision = watch->cursor.next.revision - 1;
	add_range(item, watch->cursor.range, ranges);
}

static void
fill_queue_item(SubscriptionItem *item, const WakeQueue *queue, int64 revision,
				StringInfo ranges)
{
	Assert(!queue->is_waiter || queue_position_excess(&queue->position) > 0);
	item->id = queue->id;
	item->kind = queue->is_waiter ? SUBSCRIBED_WAITER : SUBSCRIBED_OBSERVER;
	item->event_kinds = WATCH_ALL;
	item->prev_kv = true;
	item->position = queue->position;
	item->revision = revision;
	add_range(item, watch_range_of(queue->prefix, queue_end(queue->prefix)),
			  ranges);
}

/* Serialize a request, with the current role and prefix; palloc'd */
static Subscription *
make_subscription(const WakeRequest *request)
{
	int			nitems = request->nwatches + request->nqueues;
	Size		ranges_offset = offsetof(Subscription, items) +
		nitems * sizeof(SubscriptionItem);
	Subscription *subscription = palloc0(ranges_offset);
	SubscriptionItem *watch_items = subscription->items;
	SubscriptionItem *queue_items = watch_items + request->nwatches;
	StringInfoData ranges;

	initStringInfo(&ranges);
	for (int i = 0; i < request->nwatches; i++)
		fill_watch_item(&watch_items[i], &request->watches[i], &ranges);
	for (int i = 0; i < request->nqueues; i++)
		fill_queue_item(&queue_items[i], &request->queues[i], request->revision,
						&ranges);
	subscription->len = ranges_offset + ranges.len;
	subscription->cluster = request->cluster;
	subscription->history = request->history;
	subscription->role = GetUserId();
	subscription->prefix_len = (int) prefix_current().len;
	subscription->nitems = nitems;
	subscription = repalloc(subscription, subscription->len);
	memcpy(subscription_ranges(subscription), ranges.data, ranges.len);
	return subscription;
}

static bool
is_same_range(WatchRange a, WatchRange b)
{
	return bytes_equal(a.key, a.key_len, b.key, b.key_len) &&
		bytes_equal(a.end, a.end_len, b.end, b.end_len);
}

/* Are two items equal, but for the range and for what moves with the store? */
static bool
is_same_item(const SubscriptionItem *a, const SubscriptionItem *b)
{
	return a->id == b->id &&
		a->kind == b->kind &&
		a->event_kinds == b->event_kinds &&
		a->prev_kv == b->prev_kv &&
		a->position.token == b->position.token &&
		a->position.capacity == b->position.capacity;
}

/* Is a subscription the current one, at the same or at later revisions? */
static bool
continues_current(Subscription *wanted)
{
	if (current == NULL || current->nitems != wanted->nitems ||
		current->role != wanted->role ||
		current->prefix_len != wanted->prefix_len ||
		current->history.id != wanted->history.id ||
		current->history.epoch != wanted->history.epoch)
		return false;
	for (int i = 0; i < wanted->nitems; i++)
	{
		const SubscriptionItem *old_item = &current->items[i];
		const SubscriptionItem *new_item = &wanted->items[i];

		if (!is_same_item(old_item, new_item) ||
			new_item->revision < old_item->revision)
			return false;
		if (!is_same_range(subscription_range(current, old_item),
						   subscription_range(wanted, new_item)))
			return false;
	}
	return true;
}

static void
unsubscribe_at_exit(int code, Datum arg)
{
	wake_unsubscribe();
}

/* Hand a subscription to the notifier.  Returns false if there is no room. */
static bool
begin_subscription(const Subscription *wanted)
{
	static bool exit_callback_registered = false;
	char	   *overflow = NULL;

	Assert(current == NULL);
	if (!exit_callback_registered)
	{
		on_shmem_exit(unsubscribe_at_exit, (Datum) 0);
		exit_callback_registered = true;
	}

	current = MemoryContextAlloc(TopMemoryContext, wanted->len);
	memcpy(current, wanted, wanted->len);
	if (wanted->len > MAILBOX_SUBSCRIPTION_BYTES)
	{
		overflow = overflow_allocate(wanted->len);
		if (overflow == NULL)
		{
			wake_unsubscribe();
			return false;
		}
	}
	mailbox_subscribe(wanted, wanted->len, overflow);
	idle_set_work(send_notifications);
	return true;
}

static bool
can_notify(void)
{
	return idle_is_possible() && mailbox_is_served() &&
		!member_is_quarantined() && !damage_ends_watches();
}

bool
wake_subscribe(const WakeRequest *request)
{
	Subscription *wanted;

	if (request->nwatches + request->nqueues == 0 || !can_notify())
	{
		wake_unsubscribe();
		return false;
	}
	wanted = make_subscription(request);
	bytes_since_poll = 0;

	/* the usual case, which costs the notifier nothing */
	if (continues_current(wanted) && mailbox_is_open())
	{
		Assert(current->len == wanted->len);
		memcpy(current, wanted, wanted->len);
		return true;
	}
	wake_unsubscribe();
	return begin_subscription(wanted);
}

void
wake_unsubscribe(void)
{
	if (current == NULL)
		return;
	idle_set_work(NULL);
	mailbox_close();
	overflow_free();
	pfree(current);
	current = NULL;
}

int64
wake_skip_unchanged(uint32 id, WatchRange range, int64 after)
{
	/* polls tend to name their watches in the same order, so search from here */
	static int	last_index = 0;

	if (current == NULL)
		return after;
	for (int tries = 0; tries < current->nitems; tries++)
	{
		const SubscriptionItem *item;

		last_index = (last_index + 1) % current->nitems;
		item = &current->items[last_index];
		if (item->id == id && item->kind == SUBSCRIBED_WATCH &&
			item->revision <= after &&
			is_same_range(range, subscription_range(current, item)))
		{
			int64		taken_until = mailbox_taken_until();

			return Max(after, taken_until);
		}
	}
	return after;
}
