/*-------------------------------------------------------------------------
 *
 * workers.c
 *	  Registering and starting background workers.
 *
 * All workers are crash-only: they end after any error, and the postmaster
 * starts them again.  Clients wait meanwhile, and a restart must be so short
 * that leases of 2 s survive it.  But the shortest restart delay that the
 * postmaster offers, other than none, is a whole second.  So the workers are
 * registered with no delay.  A worker that fails repeatedly delays itself: it
 * waits until a second has passed since its last start.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/workers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "util/blocking.h"
#include "member/process/database.h"
#include "member/process/failure.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "member/process/workers.h"
#include "util/progress.h"
#include "settings/settings.h"
#include "util/compat.h"

BackgroundWorker
worker_describe(const char *name, const char *function)
{
	BackgroundWorker w = {0};

	w.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	w.bgw_start_time = BgWorkerStart_RecoveryFinished;
	w.bgw_restart_time = BGW_NEVER_RESTART;
	strlcpy(w.bgw_library_name, "pg_quorum", sizeof(w.bgw_library_name));
	strlcpy(w.bgw_function_name, function, sizeof(w.bgw_function_name));
	strlcpy(w.bgw_name, name, sizeof(w.bgw_name));
	strlcpy(w.bgw_type, name, sizeof(w.bgw_type));
	return w;
}

/*
 * member_register_worker() -- register a background worker.
 *
 * The postmaster starts it when recovery has finished, and again whenever it
 * ends.  Must be called in _PG_init() of a preloaded library, at most
 * MEMBER_WORKERS times.
 */
void
member_register_worker(const char *name, const char *function)
{
	static int	registered = 0;
	BackgroundWorker w = worker_describe(name, function);

	Assert(registered < MEMBER_WORKERS);
	w.bgw_restart_time = 0;
	w.bgw_main_arg = Int32GetDatum(registered++);
	RegisterBackgroundWorker(&w);
}

/*
 * worker_exit() -- end the process after SIGTERM.
 *
 * The postmaster starts a worker again only after status 1, which it logs like
 * a failure.
 */
void
worker_exit(void)
{
	proc_exit(shutdown_has_begun() ? 0 : 1);
}

/*
 * worker_pause() -- sleep for at most ms.
 *
 * For workers that are still starting.  Ends the process if a shutdown was
 * requested.
 */
void
worker_pause(long ms)
{
	static uint32 wait_event = 0;

	progress_sleep(ms);
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
					 ms, pgq_wait_event(&wait_event, "QuorumWorkerStart"));
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	if (ShutdownRequestPending)
		worker_exit();
}

/*
 * worker_begin() -- wait until RECHECK_MS have passed since the last start
 * of this worker, and for memory if it had none.
 *
 * The worker must have set up its signal handlers before.
 */
void
worker_begin(void)
{
	int			number = DatumGetInt32(MyBgworkerEntry->bgw_main_arg);
	ClockTime  *began = &member_shared->workers_began[number];
	ClockTime	now = clock_now();

	member_shared->workers_due[number] = false;
	progress_begin();
	while (!clock_exceeds(*began, now, RECHECK_MS))
	{
		worker_pause(clock_ms_between(now,
									  clock_plus_ms(*began, RECHECK_MS)));
		now = clock_now();
	}
	*began = now;
	if (member_shared->first_began == 0)
		member_shared->first_began = now;
	failure_watch(number);
	blocking_forbid();
}

/*
 * worker_connect() -- connect to the database pg_quorum.database.
 *
 * Settings in postgresql.conf and those made with ALTER DATABASE are meant for
 * users and could stop a worker from doing its work.  So the critical ones are
 * overridden here.
 */
void
worker_connect(void)
{
	BackgroundWorkerInitializeConnection(setting_database, NULL, 0);

	SetConfigOption("lock_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("statement_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("idle_in_transaction_session_timeout", "0", PGC_SUSET,
					PGC_S_OVERRIDE);
#if PG_VERSION_NUM >= 170000
	SetConfigOption("transaction_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
#endif
	SetConfigOption("default_transaction_read_only", "off", PGC_SUSET,
					PGC_S_OVERRIDE);
	SetConfigOption("default_transaction_isolation", "read committed",
					PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("search_path", "pg_catalog", PGC_SUSET, PGC_S_OVERRIDE);
}

/*
 * member_connect_worker() -- wait until the database pg_quorum.database
 * exists, and connect to it.
 *
 * The worker must have set up its signal handlers before.
 */
void
member_connect_worker(void)
{
	worker_begin();
	database_await();
	worker_connect();
}
