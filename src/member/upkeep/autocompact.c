/*-------------------------------------------------------------------------
 *
 * autocompact.c
 *	  Automatic compaction, by time or by number of revisions.
 *
 * By time (etcd's periodic mode).  The leader compacts once per period to the
 * revision of one retention time ago.  The period is the retention time, but
 * at most an hour.  reports/ages.c knows that revision.
 *
 * By number.  Every five minutes the leader compacts all but the last N
 * revisions.  Unlike etcd, it compacts earlier if there are at least N, and at
 * least a thousand, new revisions to compact.
 *
 * A new leader does not wait for a period, since it may not lead for so long.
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

#include "member/reports/ages.h"
#include "member/requests/requests.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/upkeep/autocompact.h"
#include "store/policy.h"
#include "store/read/meta.h"

/* By number: so many new revisions at least are compacted early */
#define REVISION_EARLY_COUNT	1000

typedef struct AutoCompaction
{
	int			mode;			/* the settings that the other fields are for */
	int64		keep_revisions;
	int64		keep_ms;
	/* when the last compaction was proposed, or the settings were read */
	ClockTime	done_at;
	uint64		term;			/* in which this member last looked as leader */
} AutoCompaction;

/*
 * The state for the present settings.  A period begins when they change.
 */
static AutoCompaction *
follow_settings(ClockTime now)
{
	AutoCompaction *state = worker->autocompaction;
	int			mode = setting_auto_compaction_mode;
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

	if (ms > 0 && mode == AUTO_COMPACTION_REVISION && number < 0)
		ereport(LOG,
				(errmsg("automatic compaction is off: \"%s\" is no number of revisions",
						setting_auto_compaction_retention),
				 errhint("With pg_quorum.auto_compaction_mode = revision, set pg_quorum.auto_compaction_retention to a plain number.")));
	if (state == NULL)
		state = MemoryContextAllocZero(worker->context, sizeof(AutoCompaction));
	state->mode = mode;
	state->keep_revisions = number;
	state->keep_ms = ms;
	state->done_at = now;
	return worker->autocompaction = state;
}

/*
 * Propose a compaction to a revision, if that removes anything.
 */
static void
compact(AutoCompaction *state, int64 revision, ClockTime now)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__CompactionRequest request =
		ETCDSERVERPB__COMPACTION_REQUEST__INIT;

	if (revision <= Max(meta->compacted_revision, 0) ||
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
	bool		by_time = state->mode == AUTO_COMPACTION_PERIODIC;
	int64		revision = ages_tick(by_time ? state->keep_ms : 0);
	int64		period_ms = Min(state->keep_ms, COMPACT_BY_TIME_MS);

	if (worker->role != MEMBER_LEADER ||
		worker->applied_term != worker->meta.term)
		return;
	if (!by_time && state->keep_revisions > 0)
	{
		revision = meta->revision - state->keep_revisions;
		period_ms = revision - Max(meta->compacted_revision, 0) >=
			Max(state->keep_revisions, REVISION_EARLY_COUNT) ?
			RECHECK_MS : COMPACT_BY_NUMBER_MS;
	}
	if (state->term != worker->meta.term ||
		clock_exceeds(state->done_at, now, period_ms))
		compact(state, revision, now);
	state->term = worker->meta.term;
}
