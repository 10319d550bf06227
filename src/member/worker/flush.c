/*-------------------------------------------------------------------------
 *
 * flush.c
 *	  Making the log's writes durable.
 *
 * The worker flushes by itself if it expects that to take no longer than a step
 * of its other work, which saves two switches between processes.  Otherwise
 * the flusher does it (upkeep/flusher.c), and the worker goes on.  It also
 * applies what the others have committed meanwhile, so a slow disk delays no
 * client while a majority has faster ones.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/flush.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "executor/instrument.h"

#include "member/worker/flush.h"
#include "member/membership/fence.h"
#include "member/worker/ready.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "member/state/worker_state.h"
#include "member/volume/wal_ahead.h"
#include "member/world/world.h"

/* So many flushes in a row show that the disk is slow */
#define IN_A_ROW		10

/* The moving average of the durations spans about so many flushes */
#define AVERAGE_OVER	8

/* What even a modest disk writes */
#define BYTES_PER_USEC	50

/* The flusher is woken after so many pages have left shared buffers */
#define WRITEBACK_PAGES	16

typedef struct Flush
{
	raft_seq	seq;			/* what the flusher is flushing, */
	XLogRecPtr	lsn;
	ClockTime	since;			/* and since when; 0: nothing */
	bool		hangs;
	bool		hang_is_logged;
	ClockTime	hang_logged_at;

	uint64		average_usec;	/* of recent flushes, whoever did them */
	int			slow;			/* in a row */
	ClockTime	slow_at;		/* the last one of a full row */
	ClockTime	slow_logged_at;

	/* the longest flush of the present period and of the one before, in ms */
	uint32		longest[2];
	ClockTime	period_began;

	int64		pages_written;	/* when the flusher was last woken for them */
	uint64		stretch;		/* last one reported; see WAL_STRETCH_BYTES */
} Flush;

Flush *
flush_create(void)
{
	return palloc0(sizeof(Flush));
}

bool
flush_hangs(void)
{
	return worker->flush->hangs;
}

/*
 * Does it hang, while the others commit entries?  If there are no such others,
 * a change of leader would not help.
 */
bool
flush_hangs_alone(void)
{
	struct raft_status status;

	if (!flush_hangs())
		return false;
	raft_status(worker->raft, &status);
	return status.commit > status.durable;
}

bool
flush_is_slow(void)
{
	return worker->flush->slow == IN_A_ROW &&
		!clock_exceeds(worker->flush->slow_at, clock_now(), SHOWN_MS);
}

static void
persisted(raft_seq seq)
{
	Assert(worker->seq_durable <= seq && seq <= worker->seq_written);
	worker->seq_durable = seq;
	ready_require(raft_persisted(worker->raft, seq));
}

/*
 * Note a flush that has taken so long, or has not ended after that time.  The
 * others learn of the longest recent one (membership/handover.c).
 */
static void
note_longest(Flush *flush, uint64 usec)
{
	ClockTime	now = clock_now();
	uint32		ms = (uint32) Min(usec / 1000, PG_UINT32_MAX);

	/* after a pause, such as a suspension, both periods are over */
	if (clock_exceeds(flush->period_began, now, 2 * YIELD_EVERY_MS))
		flush->longest[0] = 0;
	if (clock_exceeds(flush->period_began, now, YIELD_EVERY_MS))
	{
		flush->longest[1] = flush->longest[0];
		flush->longest[0] = 0;
		flush->period_began = now;
	}
	flush->longest[0] = Max(flush->longest[0], ms);
	worker->longest_flush_ms = Max(flush->longest[0], flush->longest[1]);
}

/*
 * Note how long a flush took, and report a disk that stays slow.
 */
static void
note_duration(Flush *flush, uint64 usec)
{
	note_longest(flush, usec);
	worker->flush_usec = usec;
	flush->average_usec =
		(flush->average_usec * (AVERAGE_OVER - 1) + usec) / AVERAGE_OVER;
	if (usec <= SLOW_DISK_MS * 1000)
		flush->slow = 0;
	else if (flush->slow < IN_A_ROW && ++flush->slow == IN_A_ROW &&
			 worker_may_log(&flush->slow_logged_at))
		ereport(LOG,
				(errmsg("disk is slow"),
				 errdetail("Each of the last %d flushes of the WAL took more than %d ms.",
						   IN_A_ROW, SLOW_DISK_MS),
				 errhint("Check the disk that holds the WAL.")));
	if (flush->slow == IN_A_ROW)
		flush->slow_at = clock_now();
}

static void
flusher_is_done(Flush *flush, uint64 usec)
{
	note_duration(flush, usec);
	if (flush->hangs && flush->hang_is_logged)
		ereport(LOG,
				(errmsg("flush of the WAL has ended after %ld ms",
						clock_ms_between(flush->since, clock_now()))));
	flush->hangs = false;
	flush->since = 0;
	persisted(flush->seq);
}

/*
 * The flusher has not finished yet.  If its disk takes nothing at all, the WAL
 * buffers fill up and this worker stops too.  So a leader hands over before
 * that (turn.c).
 */
static void
watch_flusher(Flush *flush)
{
	ClockTime	now = clock_now();

	note_longest(flush, now - flush->since);
	if (flush->hangs || !clock_exceeds(flush->since, now, HAND_OVER_AFTER_MS))
		return;
	flush->hangs = true;
	flush->hang_is_logged = worker_may_log(&flush->hang_logged_at);
	if (flush->hang_is_logged)
		ereport(LOG,
				(errmsg("flush of the WAL takes too long"),
				 errdetail("It has not ended after half an election timeout (%d ms).",
						   HAND_OVER_AFTER_MS),
				 errhint("Check the disk that holds the WAL.")));
}

/* Will the next flush be short?  A disk that has just hung may do so again. */
static bool
expects_short_flush(const Flush *flush)
{
	uint64		usec = flush->average_usec +
		world_bytes_to_flush() / BYTES_PER_USEC;

	return usec <= STEP_USEC &&
		worker->longest_flush_ms < (uint32) HAND_OVER_AFTER_MS;
}

static void
flush_here(Flush *flush)
{
	ClockTime	began = clock_now();
	uint64		usec;

	world_flush(worker->lsn_written);
	usec = clock_now() - began;
	stats_add(STAT_FSYNCS, 1);
	stats_add(STAT_FSYNC_USEC, usec);
	stats_observe(HISTOGRAM_FSYNC, usec);
	note_duration(flush, usec);
}

static void
delegate(Flush *flush)
{
	flush->seq = worker->seq_written;
	flush->lsn = worker->lsn_written;
	flush->since = clock_now();
	flusher_ask(flush->lsn);
}

/*
 * Pages that the worker has evicted would lie in the kernel until a checkpoint
 * syncs them all at once, and flushes of the WAL would wait behind that.
 */
void
flush_write_back(void)
{
	int64		written = pgBufferUsage.shared_blks_written;

	if (written - worker->flush->pages_written < WRITEBACK_PAGES)
		return;
	worker->flush->pages_written = written;
	gauge_add(&member_shared->writeback_asked, 1);
	wake_procno(member_shared->flusher_procno);
}

/* The flusher follows the WAL, to have its next file ready */
void
flush_report_stretch(void)
{
	uint64		stretch = world_wal_end() / WAL_STRETCH_BYTES;

	if (stretch == worker->flush->stretch)
		return;
	worker->flush->stretch = stretch;
	wake_procno(member_shared->flusher_procno);
}

/*
 * Must the apply wait for a flush?  It goes ahead of the durable log only while
 * the WAL buffers have room.  When they are full, the worker waits for the disk
 * with pages of the store locked, and so stops the readers too.
 */
bool
flush_delays_apply(void)
{
	uint64		room = (uint64) XLOGbuffers * XLOG_BLCKSZ / 2;
	struct raft_status status;

	if (worker->flush->since == 0)
		return false;
	raft_status(worker->raft, &status);
	return worker->applied >= status.durable &&
		world_wal_end() > world_flushed() + room;
}

/* Is something written that nobody has begun to flush? */
bool
flush_is_due(void)
{
	return worker->flush->since == 0 &&
		worker->seq_written != worker->seq_durable;
}

void
flush_run(void)
{
	Flush	   *flush = worker->flush;

	if (flush->since != 0)
	{
		XLogRecPtr	done;
		uint64		usec;

		SpinLockAcquire(&member_shared->mutex);
		done = member_shared->flush_done;
		usec = member_shared->flush_usec;
		SpinLockRelease(&member_shared->mutex);
		if (done < flush->lsn)
		{
			watch_flusher(flush);
			return;
		}
		flusher_is_done(flush, usec);
	}
	if (worker->seq_written == worker->seq_durable)
	{
		note_longest(flush, 0);
		return;
	}
	if (worker->lsn_written > world_flushed())
	{
		if (member_shared->flusher_procno >= 0 && !expects_short_flush(flush))
		{
			delegate(flush);
			return;
		}
		flush_here(flush);
	}
	fence_advance(worker->lsn_written);
	persisted(worker->seq_written);
}
