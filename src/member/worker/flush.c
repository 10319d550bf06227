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
#include "member/reports/disk_meter.h"
#include "member/worker/ready.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "member/state/worker_state.h"
#include "member/volume/wal_ahead.h"
#include "member/world/world.h"

/* What even a modest disk writes */
#define BYTES_PER_USEC	50

/* The flusher is woken after so many pages have left shared buffers */
#define WRITEBACK_PAGES	16

typedef struct Flush
{
	raft_seq	seq;			/* what the flusher is flushing, */
	XLogRecPtr	lsn;
	ClockTime	since;			/* and since when; 0: nothing */
	bool		hang_is_logged;
	ClockTime	hang_logged_at;

	int64		pages_written;	/* when the flusher was last woken for them */
	uint64		stretch;		/* last one reported; see WAL_STRETCH_BYTES */
} Flush;

Flush *
flush_create(void)
{
	return palloc0(sizeof(Flush));
}

/*
 * Does a flush hang, while the others commit entries?  If there are no such
 * others, a change of leader would not help.
 */
bool
flush_hangs_alone(void)
{
	struct raft_status status;

	if (!disk_hangs())
		return false;
	raft_status(worker->raft, &status);
	return status.commit > status.durable;
}

static void
persisted(raft_seq seq)
{
	Assert(worker->seq_durable <= seq && seq <= worker->seq_written);
	worker->seq_durable = seq;
	ready_require(raft_persisted(worker->raft, seq));
}

static void
flusher_is_done(Flush *flush, uint64 usec)
{
	if (disk_hangs() && flush->hang_is_logged)
		ereport(LOG,
				(errmsg("flush of the WAL has ended after %ld ms",
						clock_ms_between(flush->since, clock_now()))));
	disk_meter_note_flush(usec);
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
	bool		has_hung = disk_hangs();

	disk_meter_note_wait(clock_now() - flush->since);
	if (has_hung || !disk_hangs())
		return;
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
expects_short_flush(void)
{
	int64		writing = (int64) (world_bytes_to_flush() / BYTES_PER_USEC);

	return disk_flushes_within(STEP_USEC - writing) &&
		flush_grade(worker->longest_flush_ms) != FLUSH_HUNG;
}

static void
flush_here(void)
{
	ClockTime	began = clock_now();
	uint64		usec;

	world_flush(worker->lsn_written);
	usec = clock_now() - began;
	stats_add(STAT_FSYNCS, 1);
	stats_add(STAT_FSYNC_USEC, usec);
	stats_observe(HISTOGRAM_FSYNC, usec);
	disk_meter_note_flush(usec);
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

	/* the core can stop while the flusher is busy */
	if (worker->flush->since == 0 || worker->raft == NULL)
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
		disk_meter_note_wait(0);
		return;
	}
	if (worker->lsn_written > world_flushed())
	{
		if (member_shared->flusher_procno >= 0 && !expects_short_flush())
		{
			delegate(flush);
			return;
		}
		flush_here();
	}
	fence_advance(worker->lsn_written);
	persisted(worker->seq_written);
}
