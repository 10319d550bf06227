/*-------------------------------------------------------------------------
 *
 * retention.c
 *	  The automatic compaction ends the history on time, and never before.
 *
 * "Never before" is checked throughout the run.  For "on time", the run ends
 * with days that are shorter than the history.  Each night members crash, and
 * the time of day is set.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/retention.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "clocks.h"
#include "disk.h"
#include "server.h"
#include "settings/settings.h"
#include "store/read/meta.h"
#include "workload.h"

/* What a crash may lose of a day: the time since the ages were saved */
#define LOST_A_NIGHT	(3 * SECOND / 2)

static ClockTime keep_time;
static int64 keep_revisions;
static int64 waived;
static StringInfoData births;	/* a ClockTime for each revision */

/* Do the members crash in turn, and lose their notes as if they were new? */
static bool members_forget;

static void
set_time_of_day(void *arg)
{
	clocks_set_all(sim_between(-100, 100) * USECS_PER_DAY);
}

static bool
retention_begin(void)
{
	int			number = (int) sim_between(sim.seed % 2 == 1 ? 15 : 3, 20);

	/* in turns, so that a few seeds have all kinds */
	if (!sim_trait("retention", sim.seed % 3 == 2))
		return false;
	if (sim.seed % 5 == 3)
	{
		keep_revisions = number;
		setting_auto_compaction_mode = AUTO_COMPACTION_REVISION;
	}
	else
		keep_time = number * SECOND;
	setting_auto_compaction_retention =
		psprintf("%d%s", number, keep_time > 0 ? "s" : "");
	members_forget = sim_trait("lost_ages", sim.seed % 2 == 1);
	sim_trait("kept_ages", !members_forget);
	sim_trait("long_period", keep_time >= 10 * SECOND);
	initStringInfo(&births);
	sim_after(sim_between(1, 20 * SECOND), set_time_of_day, NULL);
	return true;
}

void
retention_waive(int64 revision)
{
	waived = Max(waived, revision);
}

static void
retention_changed(const Change *change)
{
	while (births.len <= change->revision * (int) sizeof(ClockTime))
		appendBinaryStringInfo(&births, (char *) &sim.now, sizeof(ClockTime));
}

static void
retention_applied(void)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	int64		compacted = meta->compacted_revision;

	if (compacted <= Max(waived, 1))
		return;
	sim_check(compacted <= meta->revision - keep_revisions &&
			  ((ClockTime *) births.data)[compacted] + keep_time <= sim.now,
			  "the history is too short: it begins at revision " INT64_FORMAT,
			  compacted);
}

/* ---------- days and nights ---------- */

static bool
all_follow(const SimServer *leader)
{
	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
		if (s->in_service &&
			(leader == NULL || s->worker == NULL ||
			 s->worker->applied_term != leader->worker->meta.term))
			return false;
	return true;
}

static SimServer *
await_leader(void)
{
	ClockTime	deadline = sim.now + 60 * SECOND;

	while (!all_follow(server_leader()))
	{
		sim_check(sim.now < deadline, "no leader comes after a night");
		sim_sleep(100 * MS);
	}
	return server_leader();
}

static void
restart(void *arg)
{
	SimServer  *server = arg;

	sim_server_crash(server);
	if (members_forget)
		server->disk->ages = (Ages) {0};
	set_time_of_day(NULL);
	sim_server_start(server);
}

static void
pass_night(void)
{
	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
	{
		if (!s->up)
			continue;
		sim_after(0, restart, s);
		if (!members_forget)
			continue;
		sim_sleep(MS);
		(void) await_leader();
		sim_sleep(SECOND);
	}
	sim_sleep(MS);
	(void) await_leader();
	sim_count("nights");
}

static uint64
count_file_writes(void)
{
	uint64		writes = 0;

	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++)
		writes += s->disk->ages_writes;
	return writes;
}

static void
check_end(int64 revision)
{
	int64		present;
	int64		compacted;

	sim_enter(await_leader());
	sim.checking = true;
	store_read_revisions(SIM_TREE, &present, &compacted);
	sim.checking = false;
	sim_enter(NULL);
	sim_check(Max(compacted, 0) >= revision - keep_revisions,
			  "the history does not end: it has the revisions " INT64_FORMAT
			  " to " INT64_FORMAT, compacted, present);
}

void
retention_play_nights(void)
{
	int64		revision = history_revision();
	ClockTime	aged = 0;
	uint64		writes;

	/* no client's server may crash in a calm run */
	if (births.data == NULL || sim.calm)
		return;
	do
	{
		ClockTime	day = sim_between(3 * SECOND, 7 * SECOND);

		sim_sleep(day);
		aged += day - LOST_A_NIGHT;
		pass_night();
	} while (aged < keep_time + keep_time / 10);
	sim_sleep(2 * SECOND);
	check_end(revision);

	writes = count_file_writes();
	sim_sleep(2 * SECOND);
	sim_check(count_file_writes() == writes || history_revision() > revision,
			  "a member writes after the history has ended");
}

const Workload retention_workload = {
	.begin = retention_begin,
	.changed = retention_changed,
	.applied = retention_applied
};
