/*-------------------------------------------------------------------------
 *
 * wake.c
 *	  A session's subscription, and the notifications that it sends.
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
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/timeout.h"

#include "member/member.h"
#include "queue/scan.h"
#include "settings/prefix.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/wake/annex.h"
#include "sql/notify/wake/idle.h"
#include "sql/notify/wake/subscription.h"
#include "sql/notify/wake/wake.h"
#include "transaction/local_commit.h"

#include "util/compat.h"

/* No process has it, so NOTIFY cannot imitate these notifications */
#define SENDER_PID				0

/*
 * After so many bytes the client must poll.  On a slow link, more would delay
 * the answers to its renewals.
 */
#define WINDOW_BYTES			(64 * 1024)

/* Interest.revision of a waiter that was admitted */
#define TOLD_ALL				PG_INT64_MAX

/* In TopMemoryContext.  Its revisions are those that the client was told. */
static Subscription *current = NULL;
static int	sent_since_poll = 0;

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
	pq_putmessage_noblock('A', buf->data, buf->len + 1);
	sent_since_poll += buf->len;
	pfree(buf->data);
}

static void
send_admission(Interest *waiter)
{
	StringInfoData buf;

	begin_notification(&buf);
	appendStringInfo(&buf,
					 "{\"items\":[{\"id\":%u,\"token\":\"%lld\",\"admitted\":true}]}",
					 waiter->id, (long long) waiter->token);
	end_notification(&buf);
	waiter->revision = TOLD_ALL;
}

static void
await_local_commits(void)
{
	MemoryContext context = CurrentMemoryContext;

	StartTransactionCommand();
	pgq_stop_transaction_timeout();
	local_commit_await();
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
	SetLatch(MyLatch);			/* that wait may have reset it */
}

static Letter
letter_at(const char *at)
{
	Letter		letter;

	memcpy(&letter, at, sizeof(Letter));
	return letter;
}

/* Sends the consecutive events of one watch, and returns where they end. */
static const char *
send_events(const char *at, const char *end)
{
	int			index = letter_at(at).interest;
	Interest   *watch = &current->interests[index];
	unsigned long long cluster = current->cluster;
	bool		early = false;
	StringInfoData buf;

	begin_notification(&buf);
	appendStringInfo(&buf,
					 "{\"items\":[{\"id\":%u,\"from\":\"" WAKE_POSITION "\",\"events\":",
					 watch->id, cluster, (long long) watch->revision);
	for (int n = 0; at < end && letter_at(at).interest == index; n++)
	{
		Letter		letter = letter_at(at);

		appendStringInfoChar(&buf, n == 0 ? '[' : ',');
		appendBinaryStringInfo(&buf, at + sizeof(Letter), (int) letter.len);
		at += sizeof(Letter) + letter.len;
		watch->revision = letter.revision;
		early |= letter.early;
	}
	appendStringInfo(&buf,
					 "],\"position\":\"" WAKE_POSITION "\",\"revision\":\"%lld\"}]}",
					 cluster, (long long) watch->revision,
					 (long long) watch->revision);
	if (early)
		await_local_commits();
	end_notification(&buf);
	return at;
}

static void
ask_for_poll(void)
{
	StringInfoData buf;

	begin_notification(&buf);
	appendStringInfoString(&buf, "{\"poll\":true}");
	end_notification(&buf);
	wake_unsubscribe();
}

/* IdleWork */
static void
send_mail(void)
{
	char		mail[MAILBOX_BYTES];
	Size		len;
	bool		more = mailbox_take(mail, &len, NULL);

	for (const char *at = mail; at < mail + len;)
	{
		Letter		letter = letter_at(at);
		Interest   *interest = &current->interests[letter.interest];

		if (interest->kind == INTEREST_WAITER)
		{
			/* a later poll has seen it wait: an older key has more permits */
			if (letter.revision <= interest->revision)
				more = false;
			else
				send_admission(interest);
			at += sizeof(Letter);
		}
		else if (letter.revision > interest->revision)
			at = send_events(at, mail + len);
		else
			at += sizeof(Letter) + letter.len;	/* a poll has returned it */
	}
	if (!more || sent_since_poll >= WINDOW_BYTES)
		ask_for_poll();
}

/* ----------------------------------------------------------------
 *	The subscription
 * ----------------------------------------------------------------
 */

static void
add_range(Interest *interest, WatchRange range, StringInfo ranges)
{
	interest->key_at = ranges->len;
	interest->key_len = range.key_len;
	interest->end_len = range.end_len;
	if (range.key_len > 0)
		appendBinaryStringInfo(ranges, range.key, (int) range.key_len);
	if (range.end_len > 0)
		appendBinaryStringInfo(ranges, range.end, (int) range.end_len);
}

static void
describe_watch(Interest *interest, const WakeWatch *watch, StringInfo ranges)
{
	Assert(watch->cursor.next.sub == 0);
	interest->id = watch->id;
	interest->kind = INTEREST_WATCH;
	interest->events = watch->cursor.kinds;
	interest->prev_kv = watch->cursor.prev_kv;
	interest->revision = watch->cursor.next.revision - 1;
	add_range(interest, watch->cursor.range, ranges);
}

static void
describe_queue(Interest *interest, const WakeQueue *queue, int64 revision,
			   StringInfo ranges)
{
	bool		waits = queue->token != 0;

	Assert(!waits || queue->excess > 0);
	interest->id = queue->id;
	interest->kind = waits ? INTEREST_WAITER : INTEREST_OBSERVER;
	interest->events = WATCH_ALL;
	interest->prev_kv = true;
	interest->capacity = queue->capacity;
	interest->token = waits ? queue->token : queue->first_token;
	interest->revision = revision;
	interest->excess = queue->excess;
	add_range(interest, watch_range_of(queue->prefix, queue_end(queue->prefix)),
			  ranges);
}

static Subscription *
make_subscription(const WakeRequest *request)
{
	int			n = request->nwatches + request->nqueues;
	Size		head = offsetof(Subscription, interests) + n * sizeof(Interest);
	Subscription *made = palloc0(head);
	Interest   *next = made->interests;
	StringInfoData ranges;

	initStringInfo(&ranges);
	for (int i = 0; i < request->nwatches; i++)
		describe_watch(next++, &request->watches[i], &ranges);
	for (int i = 0; i < request->nqueues; i++)
		describe_queue(next++, &request->queues[i], request->revision, &ranges);
	made->len = head + ranges.len;
	made->cluster = request->cluster;
	made->history = request->history;
	made->role = GetUserId();
	made->prefix_len = (int) prefix_current().len;
	made->n = n;
	made = repalloc(made, made->len);
	memcpy(subscription_ranges(made), ranges.data, ranges.len);
	return made;
}

/* Is it the current one, at the same or a later revision? */
static bool
continues_current(Subscription *wanted)
{
	const char *ranges = subscription_ranges(wanted);

	if (current == NULL || current->n != wanted->n ||
		current->role != wanted->role ||
		current->prefix_len != wanted->prefix_len ||
		current->history.id != wanted->history.id ||
		current->history.epoch != wanted->history.epoch)
		return false;
	for (int i = 0; i < wanted->n; i++)
	{
		const Interest *old = &current->interests[i];
		const Interest *interest = &wanted->interests[i];

		if (memcmp(old, interest, offsetof(Interest, revision)) != 0 ||
			interest->revision < old->revision)
			return false;
	}
	return memcmp(subscription_ranges(current), ranges,
				  (char *) wanted + wanted->len - ranges) == 0;
}

static void
end_at_exit(int code, Datum arg)
{
	wake_unsubscribe();
}

/* Returns false if there is no room. */
static bool
begin_subscription(const Subscription *wanted)
{
	static bool registered = false;
	char	   *annex = NULL;

	if (!registered)
		on_shmem_exit(end_at_exit, (Datum) 0);
	registered = true;

	current = memcpy(MemoryContextAlloc(TopMemoryContext, wanted->len), wanted,
					 wanted->len);
	if (wanted->len > MAILBOX_SUBSCRIPTION_BYTES)
	{
		annex = annex_allocate(wanted->len);
		if (annex == NULL)
		{
			wake_unsubscribe();
			return false;
		}
	}
	mailbox_subscribe(wanted, wanted->len, annex);
	idle_set_work(send_mail);
	return true;
}

bool
wake_subscribe(const WakeRequest *request)
{
	Subscription *wanted;

	if (request->nwatches + request->nqueues == 0 || !idle_is_possible() ||
		!mailbox_is_served() || member_is_quarantined() ||
		damage_ends_watches())
	{
		wake_unsubscribe();
		return false;
	}
	wanted = make_subscription(request);
	sent_since_poll = 0;

	/* the usual case, which costs the notifier nothing */
	if (continues_current(wanted) && mailbox_is_open())
	{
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
	annex_free();
	pfree(current);
	current = NULL;
}

static bool
is_same_range(WatchRange a, WatchRange b)
{
	return bytes_same(bytes_of(a.key, a.key_len), bytes_of(b.key, b.key_len)) &&
		bytes_same(bytes_of(a.end, a.end_len), bytes_of(b.end, b.end_len));
}

int64
wake_quiet_until(uint32 id, WatchRange range, int64 revision)
{
	/* polls tend to name their watches in the same order */
	static int	at = 0;

	for (int i = 0; current != NULL && i < current->n; i++)
	{
		const Interest *interest;

		at = (at + 1) % current->n;
		interest = &current->interests[at];
		if (interest->id == id && interest->kind == INTEREST_WATCH &&
			interest->revision <= revision &&
			is_same_range(range, subscription_range(current, interest)))
		{
			int64		taken = mailbox_taken_until();

			return Max(revision, taken);
		}
	}
	return revision;
}
