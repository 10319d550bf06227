/*-------------------------------------------------------------------------
 *
 * traffic.c
 *	  Keeps the polls of many clients from crowding out other statements.
 *
 * Clients that cannot be woken share a rate of polls.  Nobody knows them, but
 * by Little's law their number is the time that they are told to wait per unit
 * of time.  Waiters near the head of a queue share a second rate.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/traffic.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "common/pg_prng.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/reports/staleness.h"
#include "sql/poll/traffic.h"

/* Between two polls of a client, in ms.  They also reveal a dead member. */
#define WAIT_HEAD_MS			20
#define WAIT_MIN_MS				100
#define WAIT_MAX_MS				2000

/* Between two polls of a crowd, in ms; and what costs as much as one poll */
#define SPACING_MS				3.0
#define ITEMS_PER_POLL			10.0
#define POLLS_PER_LOGIN			25.0

/* A client without an answer waits so many times the leader's silence */
#define BACKOFF					10

typedef struct Traffic
{
	slock_t		mutex;

	/* Moving averages of the number of waiting clients, by their weights */
	double		crowd;
	double		heads;
	ClockTime	counted;
} Traffic;

static Traffic *traffic;

Size
traffic_shmem_size(void)
{
	return sizeof(Traffic);
}

void
traffic_shmem_init(void)
{
	bool		found;

	traffic = ShmemInitStruct("pg_quorum polls", sizeof(Traffic), &found);
	if (found)
		return;
	memset(traffic, 0, sizeof(Traffic));
	SpinLockInit(&traffic->mutex);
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

		if (!item->answered && (item->asked->admitted || item->asked->leave))
			return 1;
	}
	for (int i = 0; i < awaited->nqueues; i++)
	{
		double		excess = (double) awaited->queues[i].excess;

		if (excess > 0)
			urgency = Max(urgency, 1 / (excess * excess));
	}
	return urgency;
}

/* The wait of a client that is not woken; it counts for that time */
static double
join_crowd(const Poll *poll, double weight)
{
	double		urgency = urgency_of(poll);
	ClockTime	now = clock_now();
	double		decay;
	double		wait;

	SpinLockAcquire(&traffic->mutex);
	now = Max(now, traffic->counted);
	decay = 1 + (double) (now - traffic->counted) / 1000 / WAIT_MAX_MS;
	traffic->counted = now;
	traffic->crowd /= decay;
	traffic->heads /= decay;
	wait = Max(WAIT_MIN_MS, Max(traffic->crowd, weight) * SPACING_MS);
	if (urgency > 0)
		wait = fmin(wait, Max(WAIT_HEAD_MS, Max(traffic->heads, weight) *
							  SPACING_MS) / urgency);
	wait = Min(wait, WAIT_MAX_MS);
	/* such a poll has not come because its wait was over */
	if (!poll->wrote)
	{
		traffic->crowd += weight * wait / WAIT_MAX_MS;
		traffic->heads += weight * urgency * wait / WAIT_MAX_MS;
	}
	SpinLockRelease(&traffic->mutex);
	return wait;
}

uint32
traffic_wait(const Poll *poll, const Quorum__PollResponse *response)
{
	int			awaited = poll->awaited.nwatches + poll->awaited.nqueues;
	double		weight = 1 + (awaited - 1) / ITEMS_PER_POLL +
		(response->hang_up ? POLLS_PER_LOGIN : 0);
	double		wait;

	/*
	 * A short stall need not cost a whole wait.  But a long one must not
	 * speed the crowd up, which would then overrun the new leader.
	 */
	if (response->revision == 0)
		wait = fmin(join_crowd(poll, weight), WAIT_MIN_MS +
					BACKOFF * (double) member_staleness() / 1000);
	else if (response->n_items < (size_t) poll->nitems)
		return 0;
	else if (response->subscribed || awaited == 0)
		wait = WAIT_MAX_MS;
	else
		wait = join_crowd(poll, weight);
	return (uint32) (wait * (1 - pg_prng_double(&pg_global_prng_state) / 5));
}
