/*-------------------------------------------------------------------------
 *
 * interval.c
 *	  The time after which a client is told to poll again.
 *
 * The polls of many clients must not crowd out other statements.  So the clients
 * that get no notifications share a limited rate of polls, and the waiters near
 * the head of a queue share a second one.  The interval of a client grows with
 * the number of those that share its rate.
 *
 * A member keeps no list of its clients.  But by Little's law their number is
 * the sum of the intervals that it hands out per unit of time.
 *
 * Changes come in bursts, and most watches are idle.  So a client that waits for
 * no lock polls the less often, the longer its ranges have had no news.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/interval.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "common/hashfn.h"
#include "common/pg_prng.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "lockfree/gauge.h"
#include "member/reports/staleness.h"
#include "sql/poll/interval.h"

/* Bounds of the interval.  Polls also reveal a dead member, hence the last. */
#define MIN_URGENT_INTERVAL_MS	20
#define MIN_INTERVAL_MS			100
#define MAX_INTERVAL_MS			2000

/* The shared rate: one poll of weight 1 in so many ms */
#define MS_PER_POLL				3.0

/* What adds to the weight of a poll: further items, and a new connection */
#define ITEMS_PER_POLL			10.0
#define POLLS_PER_LOGIN			25.0

/* A client without an answer waits so many times the leader's silence */
#define BACKOFF_FACTOR			10

/* The interval of a watcher is at least this part of its time without news */
#define QUIET_SHARE				0.5

/* Ranges that share a slot are polled more often, which is harmless */
#define NEWS_SLOTS				1024

/* When a poll on this member last had news of a range */
typedef struct NewsSlot
{
	Gauge		heard_at;
	Gauge		token;			/* of the leader, if the range is a queue */
} NewsSlot;

/* In shared memory */
typedef struct PollLoad
{
	slock_t		mutex;

	/* Moving averages of the number of clients between two polls */
	double		clients;		/* each counted by its weight */
	double		urgent_clients; /* each by its weight times its urgency */
	ClockTime	updated;

	NewsSlot	news[NEWS_SLOTS];	/* not under the mutex */
} PollLoad;

static PollLoad *load;

Size
poll_interval_shmem_size(void)
{
	return sizeof(PollLoad);
}

void
poll_interval_shmem_init(void)
{
	bool		found;

	load = ShmemInitStruct("pg_quorum polls", sizeof(PollLoad), &found);
	if (found)
		return;
	memset(load, 0, sizeof(PollLoad));
	SpinLockInit(&load->mutex);
	for (int i = 0; i < NEWS_SLOTS; i++)
	{
		gauge_init(&load->news[i].heard_at, 0);
		gauge_init(&load->news[i].token, 0);
	}
}

/* The cost of the client's next poll, in polls of one item */
static double
weight_of(const Poll *poll, const Quorum__PollResponse *response)
{
	int			nawaited = poll->awaited.nwatches + poll->awaited.nqueues;
	double		weight = 1 + (nawaited - 1) / ITEMS_PER_POLL;

	if (response->hang_up)
		weight += POLLS_PER_LOGIN;
	return weight;
}

/*
 * 1 for the next in a queue, and quickly less behind it; 0 without a waiter.
 * A holder that could not renew or leave is as urgent as the next.
 */
static double
urgency_of(const Poll *poll)
{
	const WakeRequest *awaited = &poll->awaited;
	double		urgency = 0;

	for (int i = 0; i < poll->nitems; i++)
	{
		const PollItem *item = &poll->items[i];

		if (!item->answered && (item->request->admitted || item->request->leave))
			return 1;
	}
	for (int i = 0; i < awaited->nqueues; i++)
	{
		const WakeQueue *queue = &awaited->queues[i];
		double		excess;

		if (!queue->is_waiter)
			continue;
		excess = (double) queue_position_excess(&queue->position);
		Assert(excess > 0);
		urgency = Max(urgency, 1 / (excess * excess));
	}
	return urgency;
}

static NewsSlot *
news_slot_of(const Poll *poll, ProtobufCBinaryData key)
{
	uint64		hash = hash_bytes_extended(poll->prefix.data,
										   (int) poll->prefix.len, 0);

	hash = hash_bytes_extended(key.data, (int) key.len, hash);
	return &load->news[hash % NEWS_SLOTS];
}

/* When a watch or a leader item last had news, which may be now */
static ClockTime
note_news(const Poll *poll, const PollItem *item, ClockTime now)
{
	const Quorum__PollAnswer *answer = &item->answer;
	NewsSlot   *slot;
	bool		is_news;

	if (item->request->kind_case == ITEM_WATCH)
	{
		slot = news_slot_of(poll, item->request->watch->key);
		is_news = answer->n_events > 0 || item->request->position[0] == '\0';
	}
	else
	{
		/* 0 stands for a slot that was never used */
		uint64		token = (uint64) answer->token + 1;

		slot = news_slot_of(poll, item->request->leader);
		is_news = gauge_get(&slot->token) != token;
		if (is_news)
			gauge_set(&slot->token, token);
	}
	if (is_news)
		gauge_set(&slot->heard_at, (uint64) now);
	return (ClockTime) gauge_get(&slot->heard_at);
}

/* For how many ms the poll's items have had no news; 0 if one is a waiter */
static double
time_without_news(const Poll *poll)
{
	ClockTime	now = clock_now();
	ClockTime	heard_at = 0;

	for (int i = 0; i < poll->nitems; i++)
	{
		const PollItem *item = &poll->items[i];
		bool		is_watcher = item->request->kind_case == ITEM_WATCH ||
			item->request->kind_case == ITEM_LEADER;

		if (item->polled.answer == POLLED_WAITING)
			heard_at = now;
		else if (is_watcher && item->answered)
		{
			ClockTime	item_heard_at = note_news(poll, item, now);

			heard_at = Max(heard_at, item_heard_at);
		}
	}
	return (double) clock_ms_between(heard_at, now);
}

/* Let the averages fade with time.  The caller holds the mutex. */
static void
decay_load(ClockTime now)
{
	double		elapsed_ms;
	double		decay;

	now = Max(now, load->updated);
	elapsed_ms = (double) (now - load->updated) / 1000;
	decay = 1 + elapsed_ms / MAX_INTERVAL_MS;
	load->updated = now;
	load->clients /= decay;
	load->urgent_clients /= decay;
}

/*
 * The interval of a client that gets no notifications, in ms; at least
 * least_ms, up to the greatest.  The client is added to the load for that time.
 */
static double
share_rate(const Poll *poll, const Quorum__PollResponse *response,
		   double least_ms)
{
	double		weight = weight_of(poll, response);
	double		urgency = urgency_of(poll);
	ClockTime	now = clock_now();
	double		interval;

	SpinLockAcquire(&load->mutex);
	decay_load(now);
	interval = Max(load->clients, weight) * MS_PER_POLL;
	interval = Max(interval, MIN_INTERVAL_MS);
	if (urgency > 0)
	{
		double		urgent = Max(load->urgent_clients, weight) * MS_PER_POLL;

		urgent = Max(urgent, MIN_URGENT_INTERVAL_MS);
		interval = fmin(interval, urgent / urgency);
	}
	interval = Max(interval, least_ms);
	interval = Min(interval, MAX_INTERVAL_MS);

	/* a poll that writes has come for that, while its client still counted */
	if (!poll->polled.wrote)
	{
		load->clients += weight * interval / MAX_INTERVAL_MS;
		load->urgent_clients += weight * urgency * interval / MAX_INTERVAL_MS;
	}
	SpinLockRelease(&load->mutex);
	return interval;
}

uint32
poll_interval_ms(const Poll *poll, const Quorum__PollResponse *response)
{
	bool		leader_is_silent = response->revision == 0;
	bool		awaits_news = poll->awaited.nwatches + poll->awaited.nqueues > 0;
	double		interval;
	double		jitter;

	if (leader_is_silent)
	{
		double		silence_ms = (double) member_staleness() / 1000;

		/*
		 * A short stall need not cost a whole interval.  But a long one must
		 * not speed the clients up, which would then overrun the new leader.
		 */
		interval = fmin(share_rate(poll, response, 0),
						MIN_INTERVAL_MS + BACKOFF_FACTOR * silence_ms);
	}
	else if (response->n_items < (size_t) poll->nitems)
		return 0;				/* the next poll goes on with the other items */
	else if (response->subscribed || !awaits_news)
		interval = MAX_INTERVAL_MS;
	else
		interval = share_rate(poll, response,
							  QUIET_SHARE * time_without_news(poll));

	/* up to a fifth less, so that clients that came together drift apart */
	jitter = pg_prng_double(&pg_global_prng_state) / 5;
	return (uint32) (interval * (1 - jitter));
}
