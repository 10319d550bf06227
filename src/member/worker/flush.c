/*-------------------------------------------------------------------------
 *
 * flush.c
 *	  Making the log's writes durable.
 *
 * The worker flushes by itself if it expects that to take no longer than a step
 * of its other work, which saves two switches between processes.  Otherwise
 * the flusher does it (upkeep/flusher.c), and the worker goes on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/flush.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/instrument.h"

#include "member/worker/flush.h"
#include "member/membership/fence.h"
#include "member/worker/ready.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "member/state/worker_state.h"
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

	int64		pages_written;	/* when the flusher was last woken for them */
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
 * Does it hang, while the others commit entries?  If their disks are as slow,
 * or if there are no others, a change of leader would not help.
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
 * Note how long a flush took, and report a disk that stays slow.
 */
static void
note_duration(Flush *flush, uint64 usec)
{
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
 * The flusher does not finish.  If this member leads, another one must lead in
 * its place.
 *
 * Heartbeats go on while the flusher waits for the disk, so the followers would
 * not notice.  They commit new entries without this member, but it can apply
 * nothing: its clients wait, and it answers no renewal of a lease.
 *
 * After half an election timeout leadership is handed over (turn.c); after
 * another quarter the leader steps down if nobody has taken over.
 */
static void
watch_flusher(Flush *flush)
{
	ClockTime	now = clock_now();

	if (!clock_exceeds(flush->since, now, HAND_OVER_AFTER_MS))
		return;
	if (!flush->hangs)
	{
		flush->hangs = true;
		flush->hang_is_logged = worker_may_log(&flush->hang_logged_at);
		if (flush->hang_is_logged)
			ereport(LOG,
					(errmsg("flush of the WAL takes too long"),
					 errdetail("It has not ended after half an election timeout (%d ms).",
							   HAND_OVER_AFTER_MS),
					 errhint("Check the disk that holds the WAL.")));
	}
	if (worker->role == MEMBER_LEADER && flush_hangs_alone() &&
		clock_exceeds(flush->since, now, STEP_DOWN_AFTER_MS))
		ready_require(raft_persist_failed(worker->raft, flush->seq));
}

static uint64
expected_usec(const Flush *flush)
{
	return flush->average_usec + world_bytes_to_flush() / BYTES_PER_USEC;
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
	gauge_set(&member_shared->flush_wanted, flush->lsn);
	wake_procno(member_shared->flusher_procno);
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
		return;
	if (worker->lsn_written > world_flushed())
	{
		if (member_shared->flusher_procno >= 0 &&
			expected_usec(flush) > STEP_USEC)
		{
			delegate(flush);
			return;
		}
		flush_here(flush);
	}
	fence_advance(worker->lsn_written);
	persisted(worker->seq_written);
}
