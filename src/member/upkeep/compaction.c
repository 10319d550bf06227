/*-------------------------------------------------------------------------
 *
 * compaction.c
 *	  The pace of the physical compaction.
 *
 * store/compact.c removes the superseded revisions.  Nobody waits for that,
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
 * - The pages that it changes are written out steadily (writeback.c) and
 *   slowly.  A slice makes room in shared buffers by writing out older pages.
 *   They are scattered over the file, and a disk writes them one by one.  So
 *   the pause grows with their number.
 *
 * This holds as long as compaction keeps up.  If the next compaction is
 * requested before this one is done, the store could grow without limit.  Then
 * the worker spends half of its time on compaction, as it also does when no
 * client is served.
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
#include "member/shared/shared.h"
#include "member/upkeep/compaction.h"
#include "member/upkeep/writeback.h"
#include "store/copy.h"

/* Number of keys or items between two looks at the clock; length of a slice */
#define REVISIONS_AT_ONCE		8
#define SLICE_USEC				1500

/* The pause is this many times as long as the slice or the last flush */
#define REST_FACTOR				4
#define MAX_FLUSH_USEC			50000	/* longer flushes count as this */

/* If nothing was applied for this time in ms, no client is being served */
#define ALONE_MS				200

/* Time in ms after which a blocked compaction is tried again */
#define BLOCKED_MS				20

/* Minimum pause for each page that was written out of shared buffers */
#define REST_PER_PAGE_USEC		800

static bool compacting;			/* there are more revisions to remove */
static ClockTime resume_at;	/* earliest time of the next slice */

/*
 * compaction_delay_left() -- time in ms until the next slice is due; -1 if
 * there is nothing to remove, as far as is known.
 */
long
compaction_delay_left(void)
{
	if (!compacting)
		return -1;
	return clock_ms_between(clock_now(), resume_at);
}

/*
 * May revisions be removed now?  Not while the state is being sent to another
 * member, or exported.  If the result is true, no export can begin until
 * store_unblock_exports().
 */
static bool
may_remove(void)
{
	if (catchup_active() || !store_block_exports(worker->tree_rel))
		return false;

	/*
	 * The counter must be read after taking the lock: an export of the gateway
	 * first increments the counter and then tests that the lock is free.
	 */
	if (pg_atomic_read_u32(&member_shared->history_holds) == 0)
		return true;
	store_unblock_exports(worker->tree_rel);
	return false;
}

static void
run_slice(ClockTime now, bool hurry)
{
	StoreCompaction state;
	ClockTime	ended;
	int64		took;
	int64		rest = 0;
	int64		written_before = pgBufferUsage.shared_blks_written;
	int64		written;

	do
	{
		state = store_compact_slice(worker->store, worker->tree_rel,
									REVISIONS_AT_ONCE);
		ended = clock_now();
		took = clock_work_usec(now, ended);
	} while (state == COMPACTION_GOES_ON && took < SLICE_USEC);
	written = pgBufferUsage.shared_blks_written - written_before;
	writeback_ask(written);
	compacting = state != COMPACTION_DONE;
	if (compacting && hurry)
		rest = took;
	else if (compacting)
	{
		rest = REST_FACTOR *
			Max(took, Min((int64) worker->flush_usec, MAX_FLUSH_USEC));
		rest = Max(rest, REST_PER_PAGE_USEC * written);
	}
	if (state == COMPACTION_BLOCKED)
		rest = BLOCKED_MS * 1000;
	resume_at = ended + rest;
}

/*
 * compaction_run() -- run a slice if one is due.  In a turn, but not while a
 * batch is applied.
 *
 * If look is true, check whether there is anything to remove, even if nothing
 * is known.
 */
void
compaction_run(bool look)
{
	static uint64 applied_before;
	static ClockTime served_at;
	ClockTime	now = clock_now();

	if (worker->applied != applied_before)
	{
		applied_before = worker->applied;
		served_at = now;
	}
	if ((!compacting && !look) || now < resume_at)
		return;
	if (!may_remove())
	{
		resume_at = clock_plus_ms(now, BLOCKED_MS);
		return;
	}
	run_slice(now, clock_exceeds(served_at, now, ALONE_MS) ||
			  store_compaction_overtaken(worker->store));
	store_unblock_exports(worker->tree_rel);
}

/*
 * member_hold_history() -- see compaction.h.
 */
void
member_hold_history(void)
{
	(void) pg_atomic_fetch_add_u32(&member_shared->history_holds, 1);
}

void
member_release_history(void)
{
	uint32		before = pg_atomic_fetch_sub_u32(&member_shared->history_holds,
												 1);

	Assert(before > 0);
	(void) before;
}
