/*-------------------------------------------------------------------------
 *
 * processors.h
 *	  How many processors this process may use.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/fairness/processors.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FAIRNESS_PROCESSORS_H
#define PGQ_FAIRNESS_PROCESSORS_H

#include <sched.h>

static inline int
count_processors(void)
{
	cpu_set_t	allowed;

	return sched_getaffinity(0, sizeof(allowed), &allowed) == 0 ?
		CPU_COUNT(&allowed) : 1;
}

#endif							/* PGQ_FAIRNESS_PROCESSORS_H */
