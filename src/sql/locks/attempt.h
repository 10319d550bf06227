/*-------------------------------------------------------------------------
 *
 * attempt.h
 *	  What tells a repeated call of acquire() from the call of another holder.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/attempt.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKS_ATTEMPT_H
#define PGQ_LOCKS_ATTEMPT_H

#include "fmgr.h"

typedef struct Attempt
{
	char	   *holder;			/* the label that others see */
	char	   *name;			/* the label, "#" and a UUID */
	bool		repeatable;		/* the caller has chosen the UUID */
} Attempt;

/* Read the argument "holder".  If it ends in no UUID, a new one is drawn. */
extern Attempt attempt_from_arg(FunctionCallInfo fcinfo, int argno);

#endif							/* PGQ_LOCKS_ATTEMPT_H */
