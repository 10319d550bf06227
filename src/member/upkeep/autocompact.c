/*-------------------------------------------------------------------------
 *
 * autocompact.c
 *	  Automatic compaction, by time or by number of revisions.
 *
 * By time (etcd's periodic mode).  The leader compacts once per period to the
 * revision of one retention time ago.  The period is the retention time, but
 * at most an hour.  Every member, not only the leader, records its revision
 * ten times per period, so a new leader knows the past revisions.  The records
 * are in memory: after a restart of all members, the first compaction happens
 * after one retention time.
 *
 * By number.  Every five minutes the leader compacts all but the last N
 * revisions.  Unlike etcd, it compacts earlier if there are at least N, and at
 * least a thousand, new revisions to compact.
 *
 * If nothing was written, nothing is compacted.
 *
 * A member whose settings name no retention follows that of the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/autocompact.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/requests/requests.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/upkeep/autocompact.h"
#include "store/policy.h"
#include "store/read/meta.h"

#define SAMPLES_A_PERIOD		10

/* By number: so many new revisions at least are compacted early */
#define REVISION_EARLY_COUNT	1000

typedef struct AutoCompaction
{
	int			mode;			/* the settings that the other fields are for */
	int64		keep_revisions;
	int64		keep_ms;
	/* when the last compaction was proposed, or the settings were read */
	ClockTime	done_at;
	ClockTime	next_sample;
	int64		nsamples;		/* recorded so far */
	int64		max_samples;
	int64		samples[FLEXIBLE_ARRAY_MEMBER]; /* a ring of revisions */
} AutoCompaction;

static int64
period_ms(int64 keep_ms)
{
	return Min(keep_ms, COMPACT_BY_TIME_MS);
}

static int64
sample_ms(int64 keep_ms)
{
	return Max(period_ms(keep_ms) / SAMPLES_A_PERIOD, 1);
}

/*
 * The state for the present settings.  It begins anew when they change.
 */
static AutoCompaction *
follow_settings(ClockTime now)
{
	AutoCompaction *state = worker->autocompaction;
	int			mode = setting_auto_compaction_mode;
	int64		max_samples = 0;
	int64		number;
	int64		ms;
	Retention	common;

	if (!settings_parse_retention(setting_auto_compaction_retention, &number,
								  &ms))
		number = ms = 0;
	if (ms == 0 &&
		policy_parse_retention(store_meta(worker->store)->retention, &common))
	{
		number = common.revisions;
		ms = common.ms;
		mode = ms > 0 ? AUTO_COMPACTION_PERIODIC : AUTO_COMPACTION_REVISION;
	}
	if (state != NULL && state->mode == mode && state->keep_ms == ms &&
		state->keep_revisions == number)
		return state;

	if (ms > 0 && mode == AUTO_COMPACTION_PERIODIC)
		max_samples = (ms - 1) / sample_ms(ms) + 2;
	else if (ms > 0 && number < 0)
		ereport(LOG,
				(errmsg("automatic compaction is off: \"%s\" is no number of revisions",
						setting_auto_compaction_retention),
				 errhint("With pg_quorum.auto_compaction_mode = revision, set pg_quorum.auto_compaction_retention to a plain number.")));
	if (state != NULL)
		pfree(state);
	state = MemoryContextAllocZero(worker->context, sizeof(AutoCompaction) +
								   max_samples * sizeof(int64));
	state->mode = mode;
	state->keep_revisions = number;
	state->keep_ms = ms;
	state->max_samples = max_samples;
	state->done_at = now;
	return worker->autocompaction = state;
}

/*
 * Compact to a revision, if this member leads and has not done so for a time.
 */
static void
compact(AutoCompaction *state, int64 revision, int64 after_ms, ClockTime now)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__CompactionRequest request =
		ETCDSERVERPB__COMPACTION_REQUEST__INIT;

	if (worker->role != MEMBER_LEADER ||
		revision <= Max(meta->compacted_revision, 0) ||
		!clock_exceeds(state->done_at, now, after_ms) ||
		store_alarm_active(meta, ETCDSERVERPB__ALARM_TYPE__CORRUPT))
		return;
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_COMPACTION;
	command.compaction = &request;
	request.revision = revision;
	if (requests_propose(&command))
		state->done_at = now;
}

/*
 * autocompact_tick() -- record the revision and compact, as the settings say.
 * In a turn.
 */
void
autocompact_tick(void)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	ClockTime	now = clock_now();
	AutoCompaction *state = follow_settings(now);

	if (state->mode == AUTO_COMPACTION_REVISION && state->keep_revisions > 0)
	{
		int64		revision = meta->revision - state->keep_revisions;
		bool		early = revision - Max(meta->compacted_revision, 0) >=
			Max(state->keep_revisions, REVISION_EARLY_COUNT);

		compact(state, revision, early ? RECHECK_MS : COMPACT_BY_NUMBER_MS,
				now);
	}
	else if (state->max_samples > 0 && now >= state->next_sample)
	{
		state->next_sample = clock_plus_ms(now, sample_ms(state->keep_ms));
		state->samples[state->nsamples++ % state->max_samples] = meta->revision;

		/* the oldest is from one retention time ago; 0 until then */
		compact(state, state->samples[state->nsamples % state->max_samples],
				period_ms(state->keep_ms), now);
	}
}
