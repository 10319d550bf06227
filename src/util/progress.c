/*-------------------------------------------------------------------------
 *
 * progress.c
 *	  The signs of life of the workers, for the watchdog.
 *
 * member/upkeep/watchdog.c reads them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/shmem.h"
#include "tcop/tcopprot.h"

#include "progress.h"
#include "compat.h"

/* A worker that sleeps no longer needs no excuse, and so gets none */
#define SHORT_SLEEP_MS			1000

Progress   *all_progress;

static Progress unwatched;
static Progress *own = &unwatched;

Size
progress_shmem_size(void)
{
	return mul_size(MaxBackends, sizeof(Progress));
}

void
progress_shmem_init(void)
{
	bool		found;

	all_progress = ShmemInitStruct("pg_quorum progress", progress_shmem_size(),
								   &found);
	if (!found)
		memset(all_progress, 0, progress_shmem_size());
}

static void
progress_end(int code, Datum arg)
{
	own->pid = 0;
}

void
progress_begin(void)
{
	/* SIGTERM ends a worker only in its main loop, which it may never reach */
	pqsignal(SIGUSR2, die);

	own = &all_progress[pgq_my_procno()];
	on_shmem_exit(progress_end, (Datum) 0);
	strlcpy(own->name, MyBgworkerEntry->bgw_type, sizeof(own->name));
	progress_note();
	own->pid = MyProcPid;
}

void
progress_note(void)
{
	progress_sleep(0);
}

void
progress_sleep(long timeout_ms)
{
	own->idle = timeout_ms < 0 || timeout_ms > SHORT_SLEEP_MS;
	own->steps++;
}

void
progress_interrupt(int pid)
{
	(void) kill(pid, SIGUSR2);
	(void) kill(pid, SIGCONT);
}
