/*-------------------------------------------------------------------------
 *
 * recent_use.h
 *	  What applications have used in the last minute, on each member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/recent_use.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_RECENT_USE_H
#define PGQ_RECENT_USE_H

#include "nodes/pg_list.h"

#include "peer.pb-c.h"
#include "util/clock.h"

typedef struct Use
{
	uint64		calls;
	uint64		usec;
	uint64		refusals;		/* of any kind */
	uint64		overloads;		/* those that were not for lack of space */
} Use;

typedef struct RecentUse
{
	uint64		member;
	char		name[NAMEDATALEN];	/* "": no name, or none of the busiest */
	Use			use;
} RecentUse;

static inline void
use_add(Use *to, const Use *use)
{
	to->calls += use->calls;
	to->usec += use->usec;
	to->refusals += use->refusals;
	to->overloads += use->overloads;
}

/* A list of RecentUse, of this member and of those that are heard of */
extern List *recent_use_list(void);

/* For the raft worker */
extern void recent_use_sample(uint64 self, ClockTime now);
extern void recent_use_attach(Quorum__Report *report);
extern void recent_use_take(const Quorum__Report *report);

extern Size recent_use_shmem_size(void);
extern void recent_use_shmem_init(void);

#endif							/* PGQ_RECENT_USE_H */
