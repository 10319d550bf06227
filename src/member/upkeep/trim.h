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

extern struct Trim *trim_create(void);

/* Remove old entries.  In a turn. */
extern void trim_entries(void);

#endif							/* PGQ_MEMBER_TRIM_H */
