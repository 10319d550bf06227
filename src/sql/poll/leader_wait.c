/*-------------------------------------------------------------------------
 *
 * leader_wait.c
 *	  Limits on the time for which a poll waits for the Raft leader.
 *
 * Polls that wait for an election or a stalled disk would fill every pool of
 * connections.  So of all pooled polls on a member, only one at a time waits for
 * as long as a poll may: the probe.  Any poll becomes the probe if there is none.
 * The others wait only while the leader is not late, and else tell their clients
 * to come again.  The times of the probes define what is late, so a leader that
 * is always slow still serves all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/leader_wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/member.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "settings/settings.h"
#include "sql/poll/key_items.h"
#include "sql/poll/leader_wait.h"
#include "util/reason.h"
#include "util/subxact.h"

/* No step waits longer, since clients leave a member after two seconds */
#define MAX_WAIT_MS				1500

/*
 * Nor longer than this part of a holder's TTL, which leaves it the time to try
 * another member.  A renewal takes two steps, and a lock lasts only if two
 * renewals fit into its TTL.  So no slower step could keep it.
 */
#define STEPS_PER_TTL			4

/* The leader is late after twice its usual time, and these few time slices */
#define SLACK_MS				20

/* The weight of a new time in the moving average is one in so many */
#define AVERAGE_OVER			8

/* In shared memory */
typedef struct ProbeState
{
	slock_t		mutex;
	ClockTime	began;			/* 0, or long ago: there is no probe */
	int64		usual_us;		/* moving average of the times to an answer */
} ProbeState;

typedef struct StepCall
{
	Poll	   *poll;
	LeaderStep	step;
	int			timeout_ms;
} StepCall;

static ProbeState *probe;

/* When this session's last probe began; 0 before its first */
static ClockTime own_probe_began = 0;

Size
leader_wait_shmem_size(void)
{
	return sizeof(ProbeState);
}

void
leader_wait_shmem_init(void)
{
	bool		found;

	/* pg_shmem_allocations shows this name, so it stays as released */
	probe = ShmemInitStruct("pg_quorum scout", sizeof(ProbeState), &found);
	if (found)
		return;
	memset(probe, 0, sizeof(ProbeState));
	SpinLockInit(&probe->mutex);
}

int
leader_wait_limit_ms(const Quorum__PollRequest *request)
{
	int64		min_ttl_ms = member_min_lease_ttl() * 1000;
	int64		limit_ms = MAX_WAIT_MS;

	for (size_t i = 0; i < request->n_items; i++)
	{
		const Quorum__PollItem *item = request->items[i];
		int64		ttl_ms = Max(key_item_ttl_ms(item), min_ttl_ms);

		if (item->admitted && !item->leave)
			limit_ms = Min(limit_ms, ttl_ms / STEPS_PER_TTL);
	}
	return (int) limit_ms;
}

bool
leader_was_heard(const Poll *poll)
{
	return member_staleness() / 1000 < poll->max_wait_ms;
}

static bool
is_timeout(const ErrorData *error)
{
	/* errreason() puts the reason into this field */
	const char *reason = error->constraint_name;

	if (reason == NULL)
		return false;
	return strcmp(reason, "no_leader") == 0 ||
		strcmp(reason, "outcome_unknown") == 0 ||
		strcmp(reason, "no_quorum") == 0;
}

static void
call_step(void *arg)
{
	StepCall   *call = arg;

	setting_request_timeout = Min(setting_request_timeout, call->timeout_ms);
	call->step(call->poll);
}

/* Run a step with this request timeout.  Returns its error, or NULL. */
static ErrorData *
try_step(Poll *poll, LeaderStep step, int timeout_ms)
{
	StepCall	call = {.poll = poll, .step = step, .timeout_ms = timeout_ms};
	int			saved_timeout = setting_request_timeout;
	ErrorData  *error = subxact_try(call_step, &call, NULL);

	setting_request_timeout = saved_timeout;
	return error;
}

/*
 * Let another poll become the probe.  This is also an on_shmem_exit callback:
 * the probe of a terminated session would make the leader look late.
 */
static void
end_probe(int code, Datum arg)
{
	SpinLockAcquire(&probe->mutex);
	/* if it took too long, another poll is the probe by now */
	if (probe->began == own_probe_began)
		probe->began = 0;
	SpinLockRelease(&probe->mutex);
}

/* try_step() for the probe that began at this time; it ends with the step. */
static ErrorData *
try_step_as_probe(Poll *poll, LeaderStep step, ClockTime began)
{
	ErrorData  *error;
	int64		took_us;

	if (own_probe_began == 0)
		on_shmem_exit(end_probe, (Datum) 0);
	own_probe_began = began;
	error = try_step(poll, step, poll->max_wait_ms);
	end_probe(0, (Datum) 0);
	if (error != NULL)
		return error;

	took_us = clock_now() - began;
	SpinLockAcquire(&probe->mutex);
	probe->usual_us += (took_us - probe->usual_us) / AVERAGE_OVER;
	SpinLockRelease(&probe->mutex);
	return NULL;
}

/*
 * Returns true without an error, and false for a timeout that may pass soon.
 * Raises any other error again, so that the client tries another member.
 */
static bool
check_outcome(ErrorData *error)
{
	if (error == NULL)
		return true;
	if (!is_timeout(error) || serving_is_lapse(member_serving()))
		ReThrowError(error);
	return false;
}

bool
leader_wait_long(Poll *poll, LeaderStep step)
{
	return check_outcome(try_step(poll, step, poll->max_wait_ms));
}

bool
leader_wait_short(Poll *poll, LeaderStep step)
{
	ClockTime	now = clock_now();
	int64		probe_age_ms;
	int			late_ms;
	bool		is_probe;

	/* a session that is the client's own keeps nobody else waiting */
	if (poll->own_session)
		return leader_wait_long(poll, step);

	SpinLockAcquire(&probe->mutex);
	late_ms = (int) Min(2 * probe->usual_us / 1000 + SLACK_MS,
						poll->max_wait_ms);
	probe_age_ms = (now - probe->began) / 1000;
	is_probe = probe_age_ms > MAX_WAIT_MS;
	if (is_probe)
		probe->began = now;
	SpinLockRelease(&probe->mutex);

	if (is_probe)
		return check_outcome(try_step_as_probe(poll, step, now));
	if (probe_age_ms < late_ms)
		return check_outcome(try_step(poll, step, late_ms));
	if (serving_is_lapse(member_serving()))
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("no_quorum"),
				 errmsg("no quorum of members answered in time"),
				 errhint("Check quorum.members for members that cannot be reached.")));
	return false;
}
