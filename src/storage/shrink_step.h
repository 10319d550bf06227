/*-------------------------------------------------------------------------
 *
 * shrink_step.h
 *	  The outcome of one step towards a shorter file.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/shrink_step.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SHRINK_STEP_H
#define PGQ_SHRINK_STEP_H

typedef enum ShrinkStep
{
	SHRINK_STEP_DONE,			/* there is nothing more to do */
	SHRINK_STEP_MORE,
	SHRINK_STEP_WAITS,			/* for readers; try again in a moment */
	SHRINK_STEP_DENIED			/* the same for seconds; try now and then */
} ShrinkStep;

#endif							/* PGQ_SHRINK_STEP_H */
