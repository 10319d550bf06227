/*-------------------------------------------------------------------------
 *
 * patience.c
 *	  For how long a poll waits for the leader.
 *
 * Polls that wait for an election or a stalled disk would fill every pool of
 * connections.  So of all pooled polls on a member, only one waits for a leader
 * that is late: the scout, which is any that asks while there is none.  The
 * others are told to come again.  The scouts' times say what is late, so a
 * leader that is always slow still serves all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/patience.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/reports/staleness.h"
#include "settings/settings.h"
#include "sql/poll/patience.h"
#include "util/reason.h"
#include "util/subxact.h"

/* No step waits longer, since clients leave a member after two seconds */
#define PATIENCE_MS				1500

/* An answer is late after twice the usual time, and a few time slices */
#define SLACK_MS				20

/* A member counts as cut off after so many election timeouts */
#define STALL_ELECTIONS			3

typedef struct Scout
{
	slock_t		mutex;
	ClockTime	began;			/* 0, or long ago: there is none */
	int64		usual_us;		/* moving average of the times to an answer */
} Scout;

typedef struct Attempt
{
	Poll	   *poll;
	void		(*step) (Poll *);
	int			ms;
} Attempt;

static Scout *scout;

Size
patience_shmem_size(void)
{
	return sizeof(Scout);
}

void
patience_shmem_init(void)
{
	bool		found;

	scout = ShmemInitStruct("pg_quorum scout", sizeof(Scout), &found);
	if (found)
		return;
	memset(scout, 0, sizeof(Scout));
	SpinLockInit(&scout->mutex);
}

static bool
is_cut_off(void)
{
	return member_staleness() / 1000 >
		(int64) STALL_ELECTIONS * setting_election_timeout;
}

static bool
is_timeout(const ErrorData *error)
{
	return error->constraint_name != NULL &&
		(strcmp(error->constraint_name, "no_leader") == 0 ||
		 strcmp(error->constraint_name, "outcome_unknown") == 0 ||
		 strcmp(error->constraint_name, "no_quorum") == 0);
}

static void
take_step(void *arg)
{
	Attempt    *attempt = arg;

	setting_request_timeout = Min(setting_request_timeout, attempt->ms);
	attempt->step(attempt->poll);
}

/* Returns the step's error, or NULL */
static ErrorData *
try_for(Poll *poll, void (*step) (Poll *), int ms)
{
	Attempt		attempt = {poll, step, ms};
	int			timeout = setting_request_timeout;
	ErrorData  *error = subxact_try(take_step, &attempt, NULL);

	setting_request_timeout = timeout;
	return error;
}

static ErrorData *
try_as_scout(Poll *poll, void (*step) (Poll *), ClockTime began)
{
	ErrorData  *error = try_for(poll, step, PATIENCE_MS);
	int64		took = clock_now() - began;

	SpinLockAcquire(&scout->mutex);
	if (scout->began == began)
		scout->began = 0;
	if (error == NULL)
		scout->usual_us += (took - scout->usual_us) / 8;
	SpinLockRelease(&scout->mutex);
	return error;
}

static bool
was_answered(ErrorData *error)
{
	if (error != NULL && (!is_timeout(error) || is_cut_off()))
		ReThrowError(error);
	return error == NULL;
}

bool
patience_finish(Poll *poll, void (*step) (Poll *))
{
	return was_answered(try_for(poll, step, PATIENCE_MS));
}

bool
patience_ask(Poll *poll, void (*step) (Poll *))
{
	ClockTime	now = clock_now();
	int64		waited_ms;
	int			late_ms;

	if (poll->direct)
		return patience_finish(poll, step);
	SpinLockAcquire(&scout->mutex);
	late_ms = (int) Min(2 * scout->usual_us / 1000 + SLACK_MS, PATIENCE_MS);
	waited_ms = (now - scout->began) / 1000;
	if (waited_ms > PATIENCE_MS)
		scout->began = now;
	SpinLockRelease(&scout->mutex);

	if (waited_ms > PATIENCE_MS)
		return was_answered(try_as_scout(poll, step, now));
	if (waited_ms < late_ms)
		return was_answered(try_for(poll, step, late_ms));
	if (is_cut_off())
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("no_quorum"),
				 errmsg("no quorum of members answered in time"),
				 errhint("Check quorum.members for members that cannot be reached.")));
	return false;
}
