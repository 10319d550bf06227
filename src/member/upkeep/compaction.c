/*-------------------------------------------------------------------------
 *
 * compaction.c
 *	  The pace of the physical compaction, and of the upkeep of the index.
 *
 * store/upkeep/compact.c removes the superseded revisions.  Nobody waits for that,
 * and it can take minutes, on all members at the same time.  But the worker
 * that does it also serves clients, and the disk is the one that their writes
 * are flushed to.  Therefore:
 *
 * - The worker compacts in short slices.  While clients are served, compaction
 *   pauses after each slice for a multiple of the time that the slice took.
 * - The pause is also at least a multiple of the time that the last flush
 *   took.  A put waits for the disks of two members.  If these disks are slow,
 *   compaction leaves them to the puts.
 * - When it has asked for pages to be prefetched, it pauses instead of waiting
 *   for them.
 * - The pages that it changes are written out steadily (flusher.c) and
 *   slowly.  A slice makes room in shared buffers by writing out older pages.
 *   They are scattered over the file, and a disk writes them one by one.  So
 *   the pause grows with their number.
 *
 * This holds as long as compaction keeps up.  If the writes outrun it, the
 * store could grow without limit.  Then the worker spends half of its time on
 * compaction, as it also does when no client is served.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/compaction.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/instrument.h"

#include "member/membership/catchup.h"
#include "member/reports/disk_meter.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/upkeep/compaction.h"
#include "store/copy/export_lock.h"
#include "store/upkeep/census.h"
#include "util/fault.h"

/* Number of keys or items between two looks at the clock */
#define REVISIONS_AT_ONCE		8

#define VERSIONS_AT_ONCE		256

/* The pause is this many times as long as the slice or the last flush */
#define REST_FACTOR				4

/* The pause with which a test keeps a compaction under way */
#define TEST_REST_USEC			2000000

typedef struct CompactionPace
{
	Timer		rest;			/* set if there is more to remove */
	Timer		index_rest;		/* likewise, for the index */
	Timer		census_rest;	/* and for the census */
	ClockTime	looked_at;		/* when nothing could be removed */
	uint64		applied;
	ClockTime	applied_at;		/* when that last changed */
} CompactionPace;

CompactionPace *
compaction_create(void)
{
	return palloc0(sizeof(CompactionPace));
}

/*
 * May revisions be removed now?  Not while the state is being exported.  If the
 * result is true, no export can begin until store_unblock_exports().
 */
static bool
may_remove(void)
{
	if (!store_block_exports(worker->tree_rel))
		return false;

	/*
	 * The counter must be read after taking the lock: an export of the gateway
	 * first increments the counter and then tests that the lock is free.
	 */
	if (gauge_get(&member_shared->history_holds) == 0)
		return true;
	store_unblock_exports(worker->tree_rel);
	return false;
}

/* Has no client written for a while? */
bool
compaction_is_alone(void)
{
	return clock_exceeds(worker->compaction->applied_at, clock_now(),
						 COMPACT_ALONE_MS);
}

/*
 * compaction_rest() -- the pause after a slice that has worked for so many
 * microseconds, and has written so many pages out of shared buffers.
 */
int64
compaction_rest(int64 work, int64 written, bool hurry)
{
	if (compaction_is_alone())
		return Min(work, STEP_USEC);
	if (hurry)
		return work;
	work = Max(work, Min((int64) disk_last_flush_usec(), COMPACT_FLUSH_USEC));
	return Max(REST_FACTOR * work, COMPACT_PAGE_USEC * written);
}

static void
run_slice(CompactionPace *pace, ClockTime now)
{
	bool		hurry = store_compaction_overtaken(worker->store);
	int64		written = -pgBufferUsage.shared_blks_written;
	int64		records = pgWalUsage.wal_records;
	StoreCompaction state;
	int64		rest;

	do
	{
		state = store_compact_slice(worker->store, worker->tree_rel,
									REVISIONS_AT_ONCE);
		rest = clock_work_usec(now, clock_now());
	} while (state == COMPACTION_GOES_ON && rest < STEP_USEC);

	written += pgBufferUsage.shared_blks_written;

	rest = compaction_rest(rest, written, hurry);
	if (pgWalUsage.wal_records > records && FAULT_WANTED("slow_compaction"))
		rest = TEST_REST_USEC;
	worker->history_held = state == COMPACTION_BLOCKED;
	if (state == COMPACTION_DONE || state == COMPACTION_BLOCKED)
		pace->looked_at = now;
	else
		worker_wake_at(&pace->rest, clock_now() + rest);
}

/*
 * Reads get slower while the index lags.  So it may take half of the worker's
 * time, and does not wait for exports, from which it takes nothing away.
 */
static void
run_index(CompactionPace *pace, ClockTime now)
{
	if (timer_is_set(&pace->index_rest))
		return;
	store_index_spare(worker->store, catchup_spares());
	while (store_index_step(worker->store, worker->tree_rel))
	{
		if (clock_work_usec(now, clock_now()) >= STEP_USEC)
		{
			worker_wake_at(&pace->index_rest, clock_now() + STEP_USEC);
			break;
		}
	}
}

/* Only quotas wait for the census, so it rests like a compaction */
static void
run_census(CompactionPace *pace)
{
	Census	   *census = store_census(worker->store);
	ClockTime	began;
	StoreCompaction state;
	int64		work;

	if (census_is_complete(census) || timer_is_set(&pace->census_rest))
		return;
	began = clock_now();
	do
	{
		state = census_step(census, worker->tree_rel, VERSIONS_AT_ONCE);
		work = clock_work_usec(began, clock_now());
	} while (state == COMPACTION_GOES_ON && work < STEP_USEC);
	if (state != COMPACTION_DONE)
		worker_wake_at(&pace->census_rest,
					   clock_now() + compaction_rest(work, 0, false));
}

/*
 * compaction_run() -- run a slice if one is due.  In a turn, but not while a
 * batch is half applied.
 */
void
compaction_run(void)
{
	CompactionPace *pace = worker->compaction;
	ClockTime	now;

	run_index(pace, clock_now());
	run_census(pace);
	now = clock_now();
	if (worker->applied != pace->applied)
	{
		pace->applied = worker->applied;
		pace->applied_at = now;
	}
	if (timer_is_set(&pace->rest) ||
		!clock_exceeds(pace->looked_at, now, UPKEEP_MS))
		return;
	worker->history_held = !catchup_active() && !may_remove();
	if (catchup_active() || worker->history_held)
	{
		pace->looked_at = now;
		return;
	}
	run_slice(pace, now);
	store_unblock_exports(worker->tree_rel);
}

/*
 * member_hold_history() -- see compaction.h.
 */
void
member_hold_history(void)
{
	(void) gauge_add(&member_shared->history_holds, 1);
}

void
member_release_history(void)
{
	Assert(gauge_get(&member_shared->history_holds) > 0);
	gauge_add(&member_shared->history_holds, -1);
}
