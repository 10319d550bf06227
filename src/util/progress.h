/*-------------------------------------------------------------------------
 *
 * progress.h
 *	  The signs of life of the workers, for the watchdog.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/progress.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PROGRESS_H
#define PGQ_PROGRESS_H

#include "postmaster/bgworker.h"

/* What a worker does that shows no progress */
typedef enum Stall
{
	/* excuses */
	STALL_NONE,					/* any but the disk */
	STALL_DISK,

	/* faults */
	STALL_STOPPED,
	STALL_SPINS,
	STALL_LWLOCK,
	STALL_SLEEPS
} Stall;

/*
 * There is no lock, since a stopped process could hold it.  Each field has one
 * writer.  Readers act only on what has not changed for seconds, so the order
 * in which they see the writes does not matter.
 */
typedef struct Progress
{
	/* written by the worker */
	volatile int pid;			/* 0: no worker has this process number */
	volatile uint32 steps;
	volatile bool idle;			/* sleeps until its latch is set */
	char		name[BGW_MAXLEN];

	/* written by the process that watches it */
	uint32		seen_steps;
	uint64		seen_ticks;		/* of processor time */
	int			stalled_for;	/* seconds */
	int			told_at;		/* stalled_for when it was told to end, or 0 */
	bool		stays;			/* and has not ended */
	Stall		stall;
} Progress;

/* MaxBackends of them, by process number */
extern Progress *all_progress;

extern Size progress_shmem_size(void);
extern void progress_shmem_init(void);

/* Have this background worker watched until it ends */
extern void progress_begin(void);

/*
 * Call this in each turn, and in each loop that may rightly go on for seconds.
 * It does nothing in a process that is not watched.
 */
extern void progress_note(void);

/* The same before a wait for the latch; timeout_ms -1: no timeout */
extern void progress_sleep(long timeout_ms);

/* Ask a worker to end at its next check for interrupts */
extern void progress_interrupt(int pid);

#endif							/* PGQ_PROGRESS_H */
