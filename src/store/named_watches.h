/*-------------------------------------------------------------------------
 *
 * named_watches.h
 *	  The definitions of the cluster's named watches, for readers and senders.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/named_watches.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_NAMED_WATCHES_H
#define PGQ_STORE_NAMED_WATCHES_H

#include "store/store.h"

/* From this cluster version on, a WatchChange may be proposed */
#define NAMED_WATCHES_CLUSTER_VERSION	4

#define NAMED_WATCHES_MAX				10000

extern bool named_watch_is_valid(const Quorum__NamedWatch *watch);

/* Do listeners hear the same?  Start revision and creator do not count. */
extern bool named_watch_is_alike(const Quorum__NamedWatch *a,
								 const Quorum__NamedWatch *b);

/* The watch of a channel in a list of Quorum__NamedWatch *, or NULL */
extern Quorum__NamedWatch *named_watch_in(List *watches, const char *channel);

/* reader: may a WatchChange be proposed to this cluster? */
extern bool named_watches_are_known(Relation tree);

/* reader: the watch of a channel, palloc'd; NULL if there is none */
extern Quorum__NamedWatch *named_watches_find(Relation tree,
											  const char *channel);

/* reader: all, as a list of Quorum__NamedWatch * ordered by channel */
extern List *named_watches_read(Relation tree);

/* reader: changes whenever the watches may have; cheap */
extern uint64 named_watches_version(Relation tree);

/* A command in the making, and what it rests on */
typedef struct WatchPlan
{
	Relation	tree;
	Quorum__WatchChange change;
	int			count;			/* of the cluster's watches, after the change */
} WatchPlan;

typedef enum WatchVerdict
{
	WATCH_PLANNED,
	WATCH_EXISTS_ALIKE,
	WATCH_EXISTS_UNLIKE,
	WATCH_NO_ROOM
} WatchVerdict;

/*
 * reader: begin a plan, add all drops, then the creations, one for a channel.
 * The plan points to the watches that are added.
 */
extern void watch_plan_begin(WatchPlan *plan, Relation tree);

/* A watch that has been given another definition meanwhile stays */
extern void watch_plan_drop(WatchPlan *plan, const Quorum__NamedWatch *watch);
extern WatchVerdict watch_plan_create(WatchPlan *plan,
									  Quorum__NamedWatch *watch);

/*
 * The command; NULL if there is nothing to do.  If the cluster refuses it with
 * STORE_GUARD_FAILED, the watches have changed, and a new plan is needed.
 */
extern Quorum__Command *watch_plan_command(WatchPlan *plan);

#endif							/* PGQ_STORE_NAMED_WATCHES_H */
