/*-------------------------------------------------------------------------
 *
 * wakeup.c
 *	  Waking the raft worker.
 *
 * Any process can give the raft worker something to do.  The worker sleeps in
 * WaitEventSetWait().  Setting its latch would wake it, but costs a signal for
 * every request.  Writing to an event descriptor (eventfd) is cheaper.  The
 * postmaster creates the descriptor, and all processes inherit it.
 *
 * MemberShared.worker_sleeps is a SleepState.  A process that
 * finds it awake only sets WORKER_PENDING, which needs no system call.  A
 * process that finds it asleep also writes to the descriptor.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/wakeup.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "storage/latch.h"
#include "storage/proc.h"

#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"

typedef enum SleepState
{
	WORKER_AWAKE,
	WORKER_ASLEEP,
	WORKER_PENDING				/* awake, and must look for work again before
								 * it sleeps */
} SleepState;

static int	event_fd = -1;

/* Returns the state before.  The worker cannot fall asleep with work pending */
static SleepState
enter(SleepState state)
{
	SleepState	before;

	SpinLockAcquire(&member_shared->sleep_mutex);
	before = member_shared->worker_sleeps;
	if (state != WORKER_ASLEEP || before != WORKER_PENDING)
		member_shared->worker_sleeps = state;
	SpinLockRelease(&member_shared->sleep_mutex);
	return before;
}

/*
 * wakeup_preload() -- create the event descriptor that all processes inherit.
 *
 * Called in the postmaster.  If this fails, wake_worker() sets the worker's
 * latch instead.
 */
void
wakeup_preload(void)
{
	event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (event_fd < 0)
		ereport(LOG,
				(errmsg("could not create an event descriptor: %m")));
}

/*
 * wake_worker() -- wake the raft worker to look for work.
 *
 * May be called by any process.  The caller must have written the work to
 * shared memory before.
 */
void
wake_worker(void)
{
	uint64		one = 1;

	if (event_fd < 0)
	{
		wake_procno(member_shared->worker_procno);
		return;
	}
	if (enter(WORKER_PENDING) == WORKER_ASLEEP &&
		write(event_fd, &one, sizeof(one)) < 0)
		wake_procno(member_shared->worker_procno);
}

void
wake_procno(int procno)
{
	if (procno >= 0)
		SetLatch(&ProcGlobal->allProcs[procno].procLatch);
}

/* ---------- the worker ---------- */

/*
 * wakeup_descriptor() -- the descriptor that becomes readable when another
 * process wakes the worker; -1 if there is none.
 */
int
wakeup_descriptor(void)
{
	return event_fd;
}

/*
 * wakeup_begin_sleep() -- the worker is about to sleep.
 *
 * Returns false if another process has called wake_worker() since the last
 * wakeup_end_sleep().  The worker must then look for work instead.
 */
bool
wakeup_begin_sleep(void)
{
	return enter(WORKER_ASLEEP) != WORKER_PENDING;
}

/*
 * wakeup_end_sleep() -- the worker is awake.
 *
 * Called after the worker has slept, or when it decided not to sleep, but
 * always before it looks for work.  Returns whether there is some.
 */
bool
wakeup_end_sleep(void)
{
	return enter(WORKER_AWAKE) == WORKER_PENDING;
}

/*
 * wakeup_consume() -- read the descriptor, so that it is not readable any
 * more.
 */
void
wakeup_consume(void)
{
	uint64		count;

	/* it does not matter if there is nothing to read */
	if (read(event_fd, &count, sizeof(count)) < 0)
		return;
}
