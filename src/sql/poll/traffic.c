/*-------------------------------------------------------------------------
 *
 * traffic.c
 *	  Keeps the polls of many clients from crowding out other statements.
 *
 * Clients that cannot be woken share a rate of polls.  Nobody knows them, but
 * by Little's law their number is the time that they are told to wait per unit
 * of time.  Waiters near the head of a queue share a second rate.
 *
 * While the leader is silent, as during an election or a slow flush, waiting
 * polls would fill every pool of connections.  So only a few wait then, and not
 * for long.  The others are told to come again.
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
#include "settings/settings.h"
#include "sql/poll/traffic.h"
#include "util/reason.h"
#include "util/subxact.h"

/* Between two polls of a client, in ms.  They also reveal a dead member. */
#define WAIT_HEAD_MS			20
#define WAIT_MIN_MS				100
#define WAIT_STALLED_MS			250
#define WAIT_SUBSCRIBED_MS		1500
#define WAIT_MAX_MS				2000

/* Between two polls of a crowd, in ms; and what costs as much as one poll */
#define SPACING_MS				3.0
#define ITEMS_PER_POLL			10.0
#define POLLS_PER_LOGIN			25.0

/* How long a poll waits for the leader, in ms */
#define PATIENCE_MIN_MS			300
#define PATIENCE_MAX_MS			1500

/* So many polls wait for a silent leader, and one more at this interval */
#define FIRST_PROBES			4
#define PROBE_MS				300

/* A member counts as cut off after so many election timeouts */
#define STALL_ELECTIONS			3

typedef struct Traffic
{
	slock_t		mutex;

	/* Moving averages of the number of waiting clients, by their weights */
	double		crowd;
	double		heads;
	ClockTime	counted;

	int64		round_us;		/* moving average of the waits for the leader */
	int64		unanswered;		/* polls begun since one was last served */
	ClockTime	silent_from;	/* when the first of them is overdue */
	ClockTime	last_begun;
} Traffic;

typedef struct Question
{
	Poll	   *poll;
	void		(*step) (Poll *);
	int			patience_ms;
} Question;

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

static bool
is_cut_off(void)
{
	return member_staleness() / 1000 >
		(int64) STALL_ELECTIONS * setting_election_timeout;
}

bool
traffic_admits(void)
{
	ClockTime	now = clock_now();
	bool		admits;

	SpinLockAcquire(&traffic->mutex);
	if (traffic->unanswered == 0)
		traffic->silent_from = now + 2 * traffic->round_us;
	admits = traffic->unanswered < FIRST_PROBES || now < traffic->silent_from ||
		clock_exceeds(traffic->last_begun, now, PROBE_MS);
	if (admits)
	{
		traffic->unanswered++;
		traffic->last_begun = now;
	}
	SpinLockRelease(&traffic->mutex);
	if (!admits && is_cut_off())
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("no_quorum"),
				 errmsg("no quorum of members answered in time"),
				 errhint("Check quorum.members for members that cannot be reached.")));
	return admits;
}

static void
ask(void *arg)
{
	Question   *question = arg;
	int			timeout = setting_request_timeout;

	PG_TRY();
	{
		setting_request_timeout = Min(timeout, question->patience_ms);
		question->step(question->poll);
	}
	PG_CATCH();
	{
		setting_request_timeout = timeout;
		PG_RE_THROW();
	}
	PG_END_TRY();
	setting_request_timeout = timeout;
}

static bool
is_timeout(const ErrorData *error)
{
	return error->constraint_name != NULL &&
		(strcmp(error->constraint_name, "no_leader") == 0 ||
		 strcmp(error->constraint_name, "outcome_unknown") == 0 ||
		 strcmp(error->constraint_name, "no_quorum") == 0);
}

bool
traffic_ask_leader(Poll *poll, void (*step) (Poll *), bool writes)
{
	Question	question = {poll, step, PATIENCE_MAX_MS};
	ClockTime	began = clock_now();
	ClockTime	ended;
	ErrorData  *error;

	/* a direct client is in nobody's way, and a write waits for disks too */
	SpinLockAcquire(&traffic->mutex);
	if (!poll->direct && !writes)
		question.patience_ms =
			(int) Min(PATIENCE_MIN_MS + 4 * traffic->round_us / 1000,
					  PATIENCE_MAX_MS);
	SpinLockRelease(&traffic->mutex);
	error = subxact_try(ask, &question, is_timeout);
	ended = clock_now();

	SpinLockAcquire(&traffic->mutex);
	if (!writes)
		traffic->round_us += (ended - began - traffic->round_us) / 16;
	SpinLockRelease(&traffic->mutex);
	if (error != NULL && is_cut_off())
		ReThrowError(error);
	return error == NULL;
}

void
traffic_note_answer(void)
{
	SpinLockAcquire(&traffic->mutex);
	traffic->unanswered = 0;
	SpinLockRelease(&traffic->mutex);
}

/* 1 for the next in a queue, and quickly less behind it; 0 without a waiter */
static double
urgency_of(const WakeRequest *awaited)
{
	double		urgency = 0;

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
	double		urgency = urgency_of(&poll->awaited);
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

	if (response->revision == 0)
		wait = fmax(WAIT_STALLED_MS, join_crowd(poll, 1) / 2);
	else if (response->n_items < (size_t) poll->nitems)
		return 0;
	else if (response->subscribed || awaited == 0)
		wait = WAIT_SUBSCRIBED_MS;
	else
		wait = join_crowd(poll, weight);
	return (uint32) (wait * (1 - pg_prng_double(&pg_global_prng_state) / 5));
}
