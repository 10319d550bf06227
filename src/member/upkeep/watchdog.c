/*-------------------------------------------------------------------------
 *
 * watchdog.c
 *	  The watchdog, which replaces workers that make no progress.
 *
 * Once a second it looks whether each worker has made a step (progress.c), and
 * if not, whether it has an excuse (stall.c).  It counts these looks and not
 * the time, so a pause of the machine counts as one second at most.
 *
 * After pg_quorum.stall_timeout the worker is told to end, and the postmaster
 * starts another.  One that does not end can only be killed.  It may leave
 * shared memory in any state, so PostgreSQL then restarts all its processes.
 *
 * The watchdog is a process of its own, because every other worker takes locks
 * that the stalled one may hold.  It connects to no database.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/watchdog.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "postmaster/postmaster.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "authority/authority.h"
#include "util/clock.h"
#include "member/courier/courier.h"
#include "member/logins/logins_sessions.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "member/process/server_log.h"
#include "member/process/workers.h"
#include "member/upkeep/lapse_sessions.h"
#include "member/upkeep/priority.h"
#include "member/upkeep/stall.h"
#include "member/upkeep/watchdog.h"
#include "settings/tool.h"
#include "util/compat.h"

#define WATCHDOG_NAME			"pg_quorum watchdog"
#define LOOK_MS					1000

/* The looks for which a worker may stay after it was told to end */
#define GRACE_LOOKS				5

void
watchdog_register(void)
{
	member_register_worker(WATCHDOG_NAME, "watchdog_main");
}

bool
watchdog_may_restart(void)
{
	if (setting_restart_after_stall == STALL_RESTART_AUTO)
		return restart_after_crash && tool_owns_instance();
	return setting_restart_after_stall == STALL_RESTART_ON;
}

bool
watchdog_raft_worker_is_overdue(void)
{
	int			procno = member_shared->worker_procno;

	return procno >= 0 && stall_is_evident(&all_progress[procno]) &&
		all_progress[procno].stalled_for >= setting_stall_timeout;
}

/* Writing to the log can take long, so this is asked again before a signal */
static bool
stands_still(const Progress *worker, int pid)
{
	return pid != 0 && worker->pid == pid &&
		worker->steps == worker->seen_steps;
}

static void
tell_to_end(Progress *worker, int pid)
{
	ereport(LOG,
			(errmsg("replacing worker \"%s\" (PID %d), which has made no progress for %d s",
					worker->name, pid, worker->stalled_for),
			 errdetail("%s", stall_describe(worker->stall))));
	worker->told_at = worker->stalled_for;
	if (stands_still(worker, pid))
		progress_interrupt(pid);
}

static void
force_to_end(Progress *worker, int pid)
{
	if (watchdog_may_restart())
	{
		ereport(LOG,
				(errmsg("restarting the server, because worker \"%s\" (PID %d) does not end",
						worker->name, pid),
				 errdetail("%s", stall_describe(worker->stall))));
		if (stands_still(worker, pid))
			(void) kill(pid, SIGKILL);
	}
	else if (!worker->stays)
		ereport(LOG,
				(errmsg("worker \"%s\" (PID %d) does not end",
						worker->name, pid),
				 errdetail("%s", stall_describe(worker->stall)),
				 errhint("Restart the server with \"pg_ctl restart -m immediate\", or turn \"pg_quorum.restart_after_stall\" on.")));
	worker->stays = true;
}

static void
look_at(int procno)
{
	Progress   *worker = &all_progress[procno];
	int			pid = worker->pid;

	if (!stands_still(worker, pid))
	{
		if (worker->told_at != 0)
			pgq_remind_postmaster();
		worker->stalled_for = worker->told_at = 0;
		worker->stays = false;
		worker->stall = STALL_NONE;
		worker->seen_steps = worker->steps;
		return;
	}
	worker->stall = stall_examine(procno, &worker->seen_ticks);
	if (stall_is_excused(worker->stall))
		return;
	worker->stalled_for++;
	if (setting_stall_timeout == 0 ||
		worker->stalled_for < setting_stall_timeout)
		return;
	if (worker->told_at == 0)
		tell_to_end(worker, pid);
	else if (worker->stalled_for >= worker->told_at + GRACE_LOOKS)
		force_to_end(worker, pid);
}

/* Look at the watchdog or at the others, if due.  Returns the ms to wait. */
static long
look(bool at_watchdog)
{
	static ClockTime due = 0;
	ClockTime	now = clock_now();
	int			stalled = 0;

	if (now < due)
		return clock_ms_between(now, due);
	due = clock_plus_ms(now, LOOK_MS);
	for (int i = 0; i < MaxBackends; i++)
	{
		if ((strcmp(all_progress[i].name, WATCHDOG_NAME) == 0) == at_watchdog)
			look_at(i);
		stalled += stall_is_evident(&all_progress[i]);
	}
	gauge_set(&member_shared->stalled_workers, stalled);
	return LOOK_MS;
}

void
watchdog_watch(void)
{
	(void) look(true);
}

/* A stalled worker would keep the server from shutting down */
static bool
must_stay(void)
{
	for (int i = 0; i < MaxBackends; i++)
		if (all_progress[i].pid != 0 && all_progress[i].pid != MyProcPid)
			return shutdown_has_begun();
	return false;
}

void
watchdog_main(Datum arg)
{
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	pqsignal(SIGINT, PG_SIG_IGN);	/* there is no statement to cancel */
	BackgroundWorkerUnblockSignals();
	worker_begin();

	while (!ShutdownRequestPending || must_stay())
	{
		long		until_launch = courier_launch();
		long		timeout = look(false);

		timeout = Min(timeout, until_launch);
		/* here, because this worker runs in every state of the member */
		lapse_sessions_end();
		logins_sessions_end_if_outside();
		authority_renew();
		server_log_rotate();
		priority_look();
		progress_note();
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 ShutdownRequestPending ? POLL_MS : timeout,
						 PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
	}
	worker_exit();
}
