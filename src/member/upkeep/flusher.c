/*-------------------------------------------------------------------------
 *
 * flusher.c
 *	  The flusher, a background worker for slow disk operations.
 *
 * XLogFlush() waits for all WAL of the instance before its LSN.  During a bulk
 * load by somebody else that can take seconds.  While flushes are fast the
 * raft worker does them itself.  When they are slow or large it leaves them to
 * the flusher, so that heartbeats, elections and the apply continue.
 *
 * The flusher also
 *
 * - starts writing the store's changed pages to disk (writeback.c);
 * - measures the disks, and keeps the WAL within them (volume/);
 * - makes the next file of the WAL (volume/wal_ahead.c);
 * - ensures that the postmaster restarts each worker after an error, and logs
 *   when the raft worker does not respond;
 * - warns of timeouts that do not fit together (settings/settings.c);
 * - saves the note of damage (damage_file.c);
 * - watches the watchdog (watchdog.c);
 * - notices that the server is being shut down (shmem/shutdown.c);
 * - answers whether the configured database exists (process/database.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/flusher.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "tcop/tcopprot.h"
#include "utils/ps_status.h"
#include "utils/wait_event.h"

#include "member/reports/naming.h"
#include "member/membership/fence.h"
#include "member/shmem/wakeup.h"
#include "member/process/database.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/damage/damage_file.h"
#include "member/upkeep/flusher.h"
#include "member/upkeep/watchdog.h"
#include "member/upkeep/writeback.h"
#include "member/usage/slow_calls.h"
#include "member/volume/disks.h"
#include "member/volume/notify_queue.h"
#include "member/volume/wal_ahead.h"
#include "member/world/world.h"
#include "settings/settings.h"
#include "util/progress.h"
#include "util/compat.h"

/* Does the raft worker wait for a flush of WAL? */
static bool
flusher_wanted(void)
{
	return gauge_get(&member_shared->flush_wanted) > member_shared->flush_done;
}

static void
flusher_leaves(int code, Datum arg)
{
	member_shared->flusher_procno = -1;
}

/*
 * Log when the raft worker does not respond, and when it does again.  It cannot
 * do that itself.
 */
static void
watch_worker(void)
{
	static bool hung = false;
	long		hangs = member_worker_hangs();

	if (hangs > 0 && !hung)
		ereport(LOG,
				(errmsg("raft worker does not respond"),
				 errdetail("It has done nothing for %ld ms.", hangs),
				 errhint("Check whether the process with the title \"pg_quorum raft\" is stopped, or waits for the disk.")));
	else if (hangs == 0 && hung)
		ereport(LOG, (errmsg("raft worker responds again")));
	hung = hangs > 0;
}

static void
get_store_path(char *path)
{
	SpinLockAcquire(&member_shared->mutex);
	strlcpy(path, member_shared->store_path, MAXPGPATH);
	SpinLockRelease(&member_shared->mutex);
}

static void
watch_disks(void)
{
	char		store[MAXPGPATH];

	gauge_set(&member_shared->disks_asked, false);
	get_store_path(store);
	get_parent_directory(store);
	disks_measure(store);
}

/* Pass on the raft worker's requests, as one */
static void
write_back(void)
{
	static uint64 begun = 0;
	uint64		asked = gauge_get(&member_shared->writeback_asked);
	char		path[MAXPGPATH];

	if (asked == begun)
		return;
	get_store_path(path);
	if (writeback_start(path))
		begun = asked;
}

void
member_flusher_main(Datum arg)
{
	ClockTime	looked_at = 0;

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	BackgroundWorkerUnblockSignals();
	worker_begin();
	/*
	 * Connected to no database; needed to appear in pg_stat_activity and to
	 * handle interrupts.
	 */
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	naming_note_server_prefix();
	settings_warn_of_timeouts();
	wal_ahead_init();

	before_shmem_exit(flusher_leaves, (Datum) 0);
	member_shared->flusher_procno = pgq_my_procno();
	wake_worker();

	for (;;)
	{
		static uint32 wait_event = 0;
		bool		polls;

		CHECK_FOR_INTERRUPTS();
		damage_file_update();
		if (ShutdownRequestPending && !shutdown_must_stay())
			worker_exit();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
			naming_note_server_prefix();
			settings_warn_of_timeouts();
			watch_disks();
		}

		database_answer();
		if (clock_exceeds(looked_at, clock_now(), RECHECK_MS))
		{
			looked_at = clock_now();
			watch_disks();
			notify_queue_trim();
			/* these two have something to do when the server is told to stop */
			if (!shutdown_is_known() && shutdown_has_begun())
			{
				wake_worker();
				wake_procno(member_shared->caller_procno);
			}
		}
		if (gauge_get(&member_shared->disks_asked))
			watch_disks();
		watch_worker();
		watchdog_watch();
		slow_calls_write();
		progress_note();
		write_back();
		polls = wal_ahead_run() || ShutdownRequestPending;
		if (flusher_wanted())
		{
			uint64		wanted = gauge_get(&member_shared->flush_wanted);
			ClockTime	began = clock_now();
			int64		usec;

			world_flush((XLogRecPtr) wanted);
			fence_advance((XLogRecPtr) wanted);
			usec = clock_now() - began;
			stats_add(STAT_FLUSHER_FSYNCS, 1);
			stats_add(STAT_FLUSHER_FSYNC_USEC, usec);
			stats_observe(HISTOGRAM_FLUSHER_FSYNC, usec);
			SpinLockAcquire(&member_shared->mutex);
			member_shared->flush_done = wanted;
			member_shared->flush_usec = usec;
			SpinLockRelease(&member_shared->mutex);
			wake_worker();
			continue;
		}

		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 polls ? POLL_MS : RECHECK_MS,
						 pgq_wait_event(&wait_event, "QuorumFlusher"));
		ResetLatch(MyLatch);

		for (int i = 0; i < MEMBER_WORKERS; i++)
			if (member_shared->workers_due[i])
				pgq_remind_postmaster();
	}
}
