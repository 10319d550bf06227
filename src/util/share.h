/*-------------------------------------------------------------------------
 *
 * share.h
 *	  Shares of a limited number of places.
 *
 * Some places are limited in number and can be held for any time, such as
 * those for connections and watches.  A low limit for each user would waste
 * places while there are few users.  So what a user may hold depends on how
 * many places are free: a multiple of that number.  One user alone can then
 * take most places, the next one most of the others, and so on.  Only several
 * users together can take all.
 *
 * This is the rule of "dynamic thresholds", by which the ports of a network
 * switch share its memory (Choudhury and Hahne, 1998).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/share.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SHARE_H
#define PGQ_SHARE_H

/* With this multiple, one user alone gets three quarters of the places */
#define SHARE_MULTIPLE		3

/*
 * May a user who holds "held" places have one more, while "unused" are free?
 * One user alone gets multiple / (multiple + 1) of all places.
 */
static inline bool
share_allows(int64 held, int64 unused, int multiple)
{
	return held < unused * multiple;
}

#endif							/* PGQ_SHARE_H */
