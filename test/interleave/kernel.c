/*-------------------------------------------------------------------------
 *
 * kernel.c
 *	  Clocks, futexes, latches and the event descriptor.
 *
 * Each process has its own clock, so that it can time out at any moment.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/kernel.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <linux/futex.h>
#include <time.h>
#include <unistd.h>

#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/proc.h"

#include "interleave.h"
#include "member/shmem/wakeup.h"

/* Longer than any timeout */
#define LONG_MS					60000

static struct
{
	int64		ms;
	const void *futex;
	uint32		events;
	bool		woken;
	bool		latch;
}			tasks[MAX_PROCESSES];

static bool readable;

void
kernel_advance_clock(int64 ms)
{
	tasks[me].ms += ms;
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	now->tv_sec = tasks[me].ms / 1000;
	now->tv_nsec = tasks[me].ms % 1000 * 1000000;
	return 0;
}

void
pg_usleep(long microseconds)
{
	if (crashed && proc_exit_inprogress)
		restart();				/* the postmaster ends it */
	kernel_advance_clock(one_in(50) ? LONG_MS : 1);
	step();
	yield();
}

static void
sleep_until(const bool *condition)
{
	if (!wait_or_time_out(condition))
		kernel_advance_clock(LONG_MS);
}

static void
futex(const void *word, int operation, uint32 value, uint32 events)
{
	step();
	barrier_full();
	if (operation == FUTEX_WAKE_BITSET)
	{
		for (int i = 0; i < MAX_PROCESSES; i++)
			if (tasks[i].futex == word && (tasks[i].events & events) != 0)
				tasks[i].woken = true;
	}
	else if (atomic_latest(word) == value)
	{
		tasks[me].futex = word;
		tasks[me].events = events;
		tasks[me].woken = false;
		sleep_until(&tasks[me].woken);
	}
}

long
syscall(long number, ...)
{
	va_list		args;
	const void *word;
	int			operation;
	uint32		value;

	va_start(args, number);
	word = va_arg(args, void *);
	operation = va_arg(args, int);
	value = va_arg(args, uint32);
	(void) va_arg(args, void *);
	(void) va_arg(args, void *);
	futex(word, operation, value, va_arg(args, uint32));
	va_end(args);
	return 0;
}

void
SetLatch(Latch *latch)
{
	step();
	barrier_full();
	tasks[latch->owner_pid].latch = true;
}

void
ResetLatch(Latch *latch)
{
	step();
	tasks[me].latch = false;
	barrier_full();
}

int
WaitLatch(Latch *latch, int events, long timeout, uint32 wait_event)
{
	if (events & WL_TIMEOUT)
		sleep_until(&tasks[me].latch);
	else
		wait_until(&tasks[me].latch);
	return tasks[me].latch ? WL_LATCH_SET : WL_TIMEOUT;
}

/* Only wakeup.c calls this */
ssize_t
write(int fd, const void *data, size_t len)
{
	check(fd == wakeup_descriptor());
	step();
	readable = true;
	return (ssize_t) len;
}

void
kernel_worker_waits(bool has_work)
{
	bool		was_readable;

	if (has_work)
		yield();
	else if (wakeup_begin_sleep())
		wait_until(&readable);
	was_readable = readable;
	(void) wakeup_end_sleep();
	step();
	if (was_readable)
		readable = false;
}
