/*-------------------------------------------------------------------------
 *
 * flusher.c
 *	  The flusher, a background worker for slow disk operations.
 *
 * XLogFlush() waits for all WAL of the instance before its LSN.  During a bulk
 * load by somebody else that can take seconds.  While flushes are fast the
 * raft worker does them itself.  When they are slow it leaves them to the
 * flusher, so that heartbeats and elections continue.
 *
 * The flusher also
 *
 * - starts writing the store's changed pages to disk, when it is asked to
 *   (writeback.c);
 * - measures the free space on the disks (space.c);
 * - ensures that the postmaster restarts the raft worker after an error, and
 *   logs when it does not respond;
 * - notices that the server is being shut down (shared/shutdown.c);
 * - answers whether the configured database exists (shared/database.c).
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
#include "portability/instr_time.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "tcop/tcopprot.h"
#include "utils/ps_status.h"
#include "utils/wait_event.h"

#include "member/membership/fence.h"
#include "member/shared/wakeup.h"
#include "member/shared/database.h"
#include "member/shared/shared.h"
#include "member/shared/shutdown.h"
#include "member/shared/stats.h"
#include "member/upkeep/flusher.h"
#include "member/upkeep/space.h"
#include "member/upkeep/writeback.h"
#include "compat.h"

/*
 * How often to check whether the raft worker is running, and whether the server
 * stops, in ms
 */
#define WATCH_WORKER_MS			1000

/* The same after SIGTERM */
#define WATCH_LEAVING_MS		10

/*
 * flusher_wanted() -- does the raft worker wait for a flush of WAL?
 */
bool
flusher_wanted(void)
{
	return pg_atomic_read_u64(&member_shared->flush_wanted) >
		pg_atomic_read_u64(&member_shared->flush_done);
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

/*
 * Look once a second whether the server has been told to stop, and tell the
 * workers that have something to do then.
 */
static void
watch_for_shutdown(void)
{
	static ClockTime looked_at;
	ClockTime	now = clock_now();

	if (shutdown_is_known() ||
		!clock_exceeds(looked_at, now, WATCH_WORKER_MS))
		return;
	looked_at = now;
	if (shutdown_has_begun())
	{
		wake_worker();
		wake_procno(member_shared->caller_procno);
	}
}

void
member_flusher_main(Datum arg)
{
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	BackgroundWorkerUnblockSignals();
	worker_begin();
	/*
	 * Connected to no database; needed to appear in pg_stat_activity and to
	 * handle interrupts.
	 */
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);

	before_shmem_exit(flusher_leaves, (Datum) 0);
	member_shared->flusher_procno = pgq_my_procno();
	wake_worker();

	for (;;)
	{
		static uint32 wait_event = 0;

		CHECK_FOR_INTERRUPTS();
		if (ShutdownRequestPending && !shutdown_must_stay())
			proc_exit(1);
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}

		database_answer();
		space_watch_disks();
		watch_worker();
		if (flusher_wanted())
		{
			uint64		wanted =
				pg_atomic_read_u64(&member_shared->flush_wanted);
			instr_time	start;
			instr_time	end;

			INSTR_TIME_SET_CURRENT(start);
			XLogFlush((XLogRecPtr) wanted);
			fence_advance((XLogRecPtr) wanted);
			INSTR_TIME_SET_CURRENT(end);
			INSTR_TIME_SUBTRACT(end, start);
			pg_atomic_write_u64(&member_shared->flush_usec,
								INSTR_TIME_GET_MICROSEC(end));
			stats_add(STAT_FLUSHER_FSYNCS, 1);
			stats_add(STAT_FLUSHER_FSYNC_USEC, INSTR_TIME_GET_MICROSEC(end));
			stats_observe(HISTOGRAM_FLUSHER_FSYNC,
						  INSTR_TIME_GET_MICROSEC(end));
			pg_write_barrier();
			pg_atomic_write_u64(&member_shared->flush_done, wanted);
			wake_worker();
			continue;
		}
		writeback_run();

		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 ShutdownRequestPending ? WATCH_LEAVING_MS :
						 WATCH_WORKER_MS,
						 pgq_wait_event(&wait_event, "QuorumFlusher"));
		ResetLatch(MyLatch);
		watch_for_shutdown();

		/*
		 * Before version 16 the postmaster can overlook for up to a minute that
		 * a worker is due to be restarted, if the child dies between the
		 * postmaster's look at the time and its sleep.
		 */
		if (member_shared->worker_procno < 0)
			SendPostmasterSignal(PMSIGNAL_BACKGROUND_WORKER_CHANGE);
	}
}
