/*-------------------------------------------------------------------------
 *
 * trial_conditions.h
 *	  What must still hold when the writes of a trial are executed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/trial/trial_conditions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_TRIAL_CONDITIONS_H
#define PGQ_STORE_TRIAL_CONDITIONS_H

#include "store/mvcc/range_index.h"
#include "store/mvcc/view.h"

/* Of the revisions that a trial makes up; far above all real ones */
#define TRIAL_FIRST_REVISION	(INT64CONST(1) << 62)

typedef struct TrialConditions
{
	MemoryContext context;
	Overlay    *overlay;		/* the trial's writes */
	RangeIndex	index;
	Etcdserverpb__Compare **compares;	/* in the order of their addition */
	int			count;
	int			max;
} TrialConditions;

/* They live in the current memory context */
extern void conditions_init(TrialConditions *conditions, Overlay *overlay);

/* Add what a command reads.  STORE_TOO_MANY_OPS beyond TRIAL_MAX_COLLECTED. */
extern StoreError conditions_add_reads(TrialConditions *conditions,
									   StoreView *published,
									   const Quorum__Command *command);
extern void conditions_add_creation(TrialConditions *conditions,
									ProtobufCBinaryData key,
									int64 create_revision);

/* Does a condition concern a key of this range? */
extern bool conditions_concern(const TrialConditions *conditions,
							   const KeyRange *range);

/* Keep only the first ones.  Cannot fail. */
extern void conditions_truncate(TrialConditions *conditions, int count);

#endif							/* PGQ_STORE_TRIAL_CONDITIONS_H */
