/*-------------------------------------------------------------------------
 *
 * trim.h
 *	  How much of the log a member keeps.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/trim.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TRIM_H
#define PGQ_MEMBER_TRIM_H

#include "storage/shrink_step.h"

extern struct Trim *trim_create(void);

/* Remove old entries.  In a turn. */
extern void trim_entries(void);

/*
 * Take a short step to make the file smaller; with at_once, as small as it can
 * be.  In a turn.
 */
extern ShrinkStep trim_file(bool at_once);

#endif							/* PGQ_MEMBER_TRIM_H */
