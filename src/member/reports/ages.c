/*-------------------------------------------------------------------------
 *
 * ages.c
 *	  How old the revisions are.
 *
 * A member notes its revision at equal steps of the monotonic clock.  All that
 * it knows has the form "this revision is at least so old", which stays true
 * for ever and on all members.  So it needs no consensus: a member takes the
 * best of its own notes, its file, and what the others tell it.
 *
 * The time of day is never asked, because a clock that was set forward cannot
 * be told from a long stop.  So nothing ages while all members are stopped.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/ages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "datatype/timestamp.h"

#include "member/reports/ages.h"
#include "member/reports/ages_file.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* Longer times in a message are nonsense, and might overflow */
#define LONGEST_TIME	(1000 * USECS_PER_DAY)

/* A short run of the member loses at most one part in so many of its time */
#define SAVES_A_RUN		8

typedef struct AgeKeeper
{
	Ages		ages;
	ClockTime	as_of;			/* the time at which these were the ages, */
	int64		revision;		/* and the revision then */
	ClockTime	began_at;
	ClockTime	saved_at;
	int64		saved_oldest;	/* the last revision in the file */
} AgeKeeper;

/* The newest revision that is known to have this age, or 0 */
static int64
revision_of_age(const Ages *ages, int64 age)
{
	int64		i = (Max(age - ages->youngest, 0) + ages->step - 1) /
		ages->step;

	return i <= AGE_STEPS ? ages->revisions[i] : 0;
}

/* How much of the length of the history do the notes cover? */
static int64
reach_of(const Ages *ages)
{
	for (int i = AGE_STEPS; i >= 0; i--)
		if (ages->revisions[i] != 0)
			return Min(ages->youngest + i * ages->step, AGE_STEPS * ages->step);
	return 0;
}

/*
 * Add what other notes say, and go on with this step.  Ages are rounded down to
 * the steps, so the notes that reach further back say where these lie.  Else a
 * history would never end whose members are all replaced within each step.
 */
static void
merge(AgeKeeper *keeper, const Ages *other, int64 step)
{
	Ages		own = keeper->ages;
	Ages	   *ages = &keeper->ages;

	if (other->step == step && reach_of(other) > reach_of(&own))
		ages->youngest = other->youngest;
	ages->youngest %= step;
	ages->step = step;
	for (int i = 0; i <= AGE_STEPS; i++)
	{
		int64		age = ages->youngest + i * step;
		int64		ours = revision_of_age(&own, age);
		int64		theirs = revision_of_age(other, age);

		/* a recovery might give out again the revisions that we lack */
		ages->revisions[i] = Max(ours, Min(theirs, keeper->revision));
	}
}

/* Bring the ages up to the present */
static void
advance(AgeKeeper *keeper)
{
	int64		revision = store_meta(worker->store)->revision;
	ClockTime	now = clock_now();
	Ages	   *ages = &keeper->ages;
	int64		passed = ages->youngest + now - keeper->as_of;
	int64		steps = passed / ages->step;

	for (int i = AGE_STEPS; i >= 0; i--)
		ages->revisions[i] = i >= steps ? ages->revisions[i - steps] :
			keeper->revision;
	ages->youngest = passed % ages->step;
	keeper->as_of = now;
	keeper->revision = revision;
}

static AgeKeeper *
create_keeper(int64 step)
{
	AgeKeeper  *keeper = MemoryContextAllocZero(worker->context,
												sizeof(AgeKeeper));
	Ages		saved;

	keeper->ages.instance = worker->meta.instance;
	keeper->ages.step = step;
	keeper->ages.revisions[0] = keeper->revision =
		store_meta(worker->store)->revision;
	keeper->as_of = keeper->began_at = keeper->saved_at = clock_now();
	if (ages_file_read(&saved) && saved.instance == worker->meta.instance)
		merge(keeper, &saved, step);
	return keeper;
}

/* A member at rest stops writing when no revision is left to age */
static void
save_if_due(AgeKeeper *keeper)
{
	int64		pause = Min((keeper->saved_at - keeper->began_at) / SAVES_A_RUN,
							keeper->ages.step) / 1000;

	if (keeper->saved_oldest == keeper->revision ||
		store_meta(worker->store)->compacted_revision == keeper->revision ||
		!clock_exceeds(keeper->saved_at, keeper->as_of,
					   Max(RECHECK_MS, Min(pause, RESTART_SETBACK_MS))))
		return;
	ages_file_write(&keeper->ages);
	keeper->saved_at = keeper->as_of;
	keeper->saved_oldest = keeper->ages.revisions[AGE_STEPS];
}

int64
ages_tick(int64 keep_ms)
{
	int64		step = (keep_ms * 1000 + AGE_STEPS - 1) / AGE_STEPS;
	AgeKeeper  *keeper = worker->ages;

	if (keep_ms == 0 || worker->phase != PHASE_RUNNING)
	{
		if (keeper != NULL)
			pfree(keeper);
		worker->ages = NULL;
		return 0;
	}
	if (keeper == NULL)
		keeper = worker->ages = create_keeper(step);
	advance(keeper);
	if (keeper->ages.step != step)
	{
		merge(keeper, &(Ages) {.step = step}, step);
		keeper->saved_oldest = 0;
	}
	save_if_due(keeper);
	return keeper->ages.revisions[AGE_STEPS];
}

void
ages_attach(Quorum__PeerBatch *batch)
{
	Ages	   *ages;

	if (worker->ages == NULL)
		return;
	ages = &worker->ages->ages;
	batch->ages = palloc(sizeof(Quorum__Ages));
	quorum__ages__init(batch->ages);
	batch->ages->youngest = ages->youngest;
	batch->ages->step = ages->step;
	batch->ages->revisions = ages->revisions;
	batch->ages->n_revisions = lengthof(ages->revisions);
}

void
ages_receive(const Quorum__PeerBatch *batch)
{
	const Quorum__Ages *told = batch->ages;
	AgeKeeper  *keeper = worker->ages;
	Ages		other = {0};

	if (told == NULL || keeper == NULL || worker->phase != PHASE_RUNNING ||
		told->youngest < 0 || told->youngest >= told->step ||
		told->step > LONGEST_TIME)
		return;
	other.youngest = told->youngest;
	other.step = told->step;
	for (size_t i = 0; i < told->n_revisions && i <= AGE_STEPS; i++)
		other.revisions[i] = told->revisions[i];
	advance(keeper);
	merge(keeper, &other, keeper->ages.step);
}
