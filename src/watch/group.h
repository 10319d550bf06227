/*-------------------------------------------------------------------------
 *
 * group.h
 *	  Watches that are served together; private to src/watch/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/group.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WATCH_GROUP_H
#define PGQ_WATCH_GROUP_H

#include "lib/ilist.h"
#include "nodes/pg_list.h"

#include "util/clock.h"
#include "watch/hub.h"

/* An event is encoded once for each form that a watch wants */
typedef enum HubForm
{
	FORM_PLAIN,
	FORM_PREV_KV,
	NUM_FORMS
} HubForm;

/*
 * What was read for a group.  A batch is read in one or more turns, and then
 * told in one or more turns.
 */
typedef struct HubBatch
{
	uint64		number;			/* 0: there is no batch */
	bool		complete;
	StorePosition end;			/* it was read up to here */
	List	   *events[NUM_FORMS];	/* of HubEvent */
	List	   *targets;		/* of HubTarget */
	int			ntold;			/* targets that are done */
	Size		memory;
	Size		told;			/* bytes that all watches get together */

	/* About the revision of the last event */
	int64		revision;
	bool		whole;			/* some watch expects it in one piece */
	Size		memory_before;
	Size		told_before;
	Size		most;			/* the most bytes that one watch gets of it */
} HubBatch;

/* Its watches have been told everything before next. */
typedef struct HubGroup
{
	Hub		   *hub;
	dlist_node	link;			/* in Hub.behind */
	dlist_head	watches;
	RangeIndex	index;
	int			nprev;			/* watches with prev_kv */
	int			nopen;			/* watches that have a part of a revision */
	StorePosition next;
	MemoryContext context;		/* of the batch */
	HubBatch	batch;
} HubGroup;

/* There may be very many watches, so this is kept small. */
struct HubWatch
{
	RangeNode	node;			/* in the index of its group; must be first */
	dlist_node	link;			/* in its group, Hub.parked or Hub.over */
	dlist_node	all;			/* in Hub.watches */
	Hub		   *hub;
	HubGroup   *group;			/* or NULL */
	struct HubTarget *target;	/* its events in the group's batch, or NULL */
	const HubListener *listener;
	void	   *arg;
	StorePosition next;			/* told up to here, or to its group's next */
	WatchHistory history;
	uint64		permitted;		/* WatchSource.rights at the last check */
	uint8		kinds;
	uint8		form;
	uint8		status;			/* a CursorStatus */
	bool		parked;
	bool		open;			/* was told a part of revision next.revision */
	char		bytes[FLEXIBLE_ARRAY_MEMBER];	/* key and end of the range */
};

struct Hub
{
	const HubConfig *config;
	MemoryContext context;
	dlist_head	watches;		/* all; the unchecked ones come first */
	int			nwatches;
	int			unchecked;		/* at most so many need hub_check_rights() */
	HubGroup   *synced;
	dlist_head	behind;			/* the groups that catch up */
	int			nbehind;
	HubGroup   *waiting;		/* the next of them, or NULL */
	HubGroup   *large;			/* the one that may use much memory, or NULL */
	dlist_head	parked;
	dlist_head	over;			/* their listeners do not know it yet */
	uint64		batches;
	WatchHistory history;		/* of the source, in the last turn */
	uint64		rights;			/* likewise */
};

/* The earliest position at which a watch can join the group */
static inline const StorePosition *
group_front(const HubGroup *group)
{
	return group->batch.number != 0 ? &group->batch.end : &group->next;
}

/* group.c */
extern HubGroup *group_create(Hub *hub);
extern void group_add(HubGroup *group, HubWatch *watch);
extern void group_remove(HubWatch *watch);
extern void group_drop_batch(HubGroup *group);
extern void group_serve(HubGroup *group, int slice_us);

/* hub.c */
extern bool hub_check_rights(HubWatch *watch);
extern bool hub_check_ready(HubWatch *watch, uint64 batch);

#endif							/* PGQ_WATCH_GROUP_H */
