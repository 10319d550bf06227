/*-------------------------------------------------------------------------
 *
 * parking.c
 *	  Sleeping until a word in shared memory changes.
 *
 * A backend that has sent a request to the raft worker waits for one thing
 * only: that the state of its request slot changes.  To wake it through its
 * latch, the worker would have to send a signal for every request, and the
 * backend would have to read that signal.  This would slow down the worker,
 * which limits the speed of the cluster.  A futex needs neither: the process
 * sleeps on a word in shared memory.  Each sleeper names the events that it
 * waits for, so one system call wakes many processes, and only the right ones.
 *
 * Interrupts such as a query cancel arrive as signals, which end the sleep.
 * But if a signal arrives after the caller has checked for interrupts and
 * before the system call, it does not end the sleep.  So no sleep is longer
 * than a caller allows.  In this rare case a cancel is late by that much.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shared/parking.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/wait_event.h"

#include "member/shared/parking.h"

/*
 * park() -- sleep while *word has the value seen.
 *
 * events is a set of 32 bits.  The sleep ends when unpark() is called with one
 * of them, a signal arrives, or timeout_ms has passed.  It may also end
 * earlier, so the caller must check its condition and interrupts again.  Ends
 * the process if the postmaster has died.
 */
void
park(pg_atomic_uint32 *word, uint32 seen, uint32 events, long timeout_ms,
	 uint32 wait_event)
{
	struct timespec until;

	/* this system call wants the time at which the sleep ends */
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += timeout_ms / 1000;
	until.tv_nsec += (timeout_ms % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000)
	{
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}

	pgstat_report_wait_start(wait_event);
	(void) syscall(SYS_futex, &word->value, FUTEX_WAIT_BITSET, seen, &until,
				   NULL, events);
	pgstat_report_wait_end();
	if (!PostmasterIsAlive())
		proc_exit(1);
}

/*
 * unpark() -- wake the processes that sleep on a word for one of these events.
 * The caller must have changed the word before.
 */
void
unpark(pg_atomic_uint32 *word, uint32 events)
{
	(void) syscall(SYS_futex, &word->value, FUTEX_WAKE_BITSET, INT_MAX, NULL,
				   NULL, events);
}
