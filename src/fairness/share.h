/*-------------------------------------------------------------------------
 *
 * share.h
 *	  How much of a limited thing one application may hold.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/fairness/share.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FAIRNESS_SHARE_H
#define PGQ_FAIRNESS_SHARE_H

/*
 * May an application that holds "held" take "wanted" more, if all together hold
 * "used" of "total"?  It may hold seven times what stays free.  So one alone
 * gets seven eighths, and room is left for a newcomer however many are greedy.
 * Whoever holds nothing may take what is free.
 */
static inline bool
share_has_room(uint64 held, uint64 used, uint64 wanted, uint64 total)
{
	return used + wanted <= total &&
		(held == 0 || held + wanted <= 7 * (total - used - wanted));
}

#endif							/* PGQ_FAIRNESS_SHARE_H */
