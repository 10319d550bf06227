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
 *	  src/lockfree/parking.c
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

#include "lockfree/parking.h"

void
parking_init(Parking *parking)
{
	pg_atomic_init_u32(&parking->wakeups, 0);
}

uint32
parking_ticket(Parking *parking)
{
	uint32		ticket = pg_atomic_read_u32(&parking->wakeups);

	/* the condition must not be older than the ticket; pairs with unpark() */
	pg_read_barrier();
	return ticket;
}

/*
 * park() -- sleep, unless unpark() was called since the ticket was taken.
 *
 * events is a set of 32 bits.  The sleep ends when unpark() is called with one
 * of them, a signal arrives, or timeout_ms has passed.  It may also end
 * earlier, so the caller must check its condition and interrupts again.  Ends
 * the process if the postmaster has died.
 */
void
park(Parking *parking, uint32 ticket, uint32 events, long timeout_ms,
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
	(void) syscall(SYS_futex, &parking->wakeups.value, FUTEX_WAIT_BITSET,
				   ticket, &until, NULL, events);
	pgstat_report_wait_end();
	if (!PostmasterIsAlive())
		proc_exit(1);
}

/*
 * unpark() -- wake the processes that sleep here for one of these events.
 */
void
unpark(Parking *parking, uint32 events)
{
	/* a full barrier: who gets the new ticket sees what the caller wrote */
	pg_atomic_fetch_add_u32(&parking->wakeups, 1);
	(void) syscall(SYS_futex, &parking->wakeups.value, FUTEX_WAKE_BITSET,
				   INT_MAX, NULL, NULL, events);
}
