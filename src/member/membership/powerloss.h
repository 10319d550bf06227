/*-------------------------------------------------------------------------
 *
 * powerloss.h
 *	  Noticing that a loss of power may have undone what this member promised.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/powerloss.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_POWERLOSS_H
#define PGQ_MEMBER_POWERLOSS_H

/* The setting that is off now; NULL if writes survive a loss of power */
extern const char *powerloss_unsafe_setting(void);

/* In the postmaster, before recovery */
extern void powerloss_preload(void);

/* If such a setting is off, record it */
extern void powerloss_note(void);

/* May writes have been lost?  Returns NULL if not, else the reason */
extern const char *powerloss_check(void);

/* The member does not depend any more on what it wrote before */
extern void powerloss_forgive(void);

#endif							/* PGQ_MEMBER_POWERLOSS_H */
