/*-------------------------------------------------------------------------
 *
 * report.h
 *	  What a run tells the process that has started it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/report.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_REPORT_H
#define PGQ_SIM_REPORT_H

#include "nodes/pg_list.h"

#include "util/clock.h"

#define REPORT_MAX_COUNTS	256

typedef struct Count
{
	const char *literal;
	uint64		times;
} Count;

/* In memory that both share, so it is there even if the run has crashed */
typedef struct Report
{
	uint64		hash;
	ClockTime	duration;		/* simulated */
	bool		lacks_trait;	/* one of wanted_traits */
	char		failure[1024];	/* empty if no check has failed */
	Count		counts[REPORT_MAX_COUNTS];	/* of all runs so far */
} Report;

extern Report *report;

/* The names after --with.  A run removes those that it has from its copy. */
extern List *wanted_traits;

#define IS_ADMINISTERED(seed)	((seed) % 4 == 3)
#define HAS_FORKS(seed)			((seed) % 8 == 1)
#define HAS_TAKEOVER(seed)		((seed) % 16 == 2)
#define HAS_DAMAGE(seed)		((seed) % 16 == 10)
#define IS_SLOW(seed)			((seed) % 8 == 6)
#define SLOW_STORIES			11
#define SLOW_STORY(seed)		((int) ((seed) / 8 % SLOW_STORIES))

/* One run, in a process of its own (run.c) */
extern void sim_run(uint64 seed, bool tracing);

/* Put the messages of the members into the trace, if there is one (trace.c) */
extern void sim_trace_messages(void);

#endif							/* PGQ_SIM_REPORT_H */
