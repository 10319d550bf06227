/*-------------------------------------------------------------------------
 *
 * hub_int.h
 *	  Declarations shared by the files of the hub.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/hub/hub_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HUB_INT_H
#define PGQ_GATEWAY_HUB_INT_H

#include "lib/ilist.h"
#include "lib/pairingheap.h"

#include "clock.h"
#include "gateway/hub/hub.h"
#include "store/range_index.h"
#include "store/store.h"

/* How many watches may change their group in one turn */
#define HUB_MOVES_PER_TURN		2000

typedef enum HubState
{
	HUB_IN_GROUP,
	HUB_FUTURE,					/* waits for its first revision */
	HUB_PARKED,					/* its listener is not ready */
	/* its next revision was compacted; to be told so */
	HUB_OVER
} HubState;

/*
 * A watch.  It has been told all changes before "next"; if it is in a group,
 * also those before the group's "next".
 *
 * There may be very many watches, so the structure is kept small, and the
 * bounds of the range are in the same allocation.
 */
struct HubWatch
{
	RangeNode	node;			/* in the index of its group */
	dlist_node	link;			/* in its group, or in hub.parked or hub.over */
	pairingheap_node future;
	struct HubGroup *group;		/* NULL unless HUB_IN_GROUP */
	const HubListener *listener;
	void	   *arg;
	StorePosition next;
	/* index in the group's batch.targets; -1 if not there */
	int32		target;
	uint8		state;			/* a HubState */
	bool		puts;
	bool		deletes;
	bool		prev_kv;
	bool		synced;			/* last value told to the listener */
	bool		skipped;		/* over: a revision before next is too large */
	char		bytes[FLEXIBLE_ARRAY_MEMBER];	/* key and end of the range */
};

/* Batches and copies of events with more bytes are kept few */
#define HUB_MUCH_MEMORY			(4 * 1024 * 1024)

/* An event, packed at most once without prev_kv and once with it. */
typedef struct HubPacked
{
	int64		revision;
	SharedBytes *packed[2];		/* both the same if the event has no prev_kv */
} HubPacked;

/* Consecutive events of a batch that concern the same watch */
typedef struct HubRun
{
	int32		first;
	int32		n;
	int32		next;			/* the watch's next run; -1 if none */
} HubRun;

typedef struct HubTarget
{
	HubWatch   *watch;			/* NULL if it has left the group */
	int32		first_run;
	int32		last_run;
	int32		n;				/* number of events */
	int64		revision;		/* of the last one */
	Size		bytes;			/* of the events of that revision */
} HubTarget;

/*
 * Several packed events in one allocation, kept for the next watch that gets
 * exactly the same events.  A live watch gets the events of each revision
 * separately, so there are places for several revisions.
 */
#define HUB_COMPOSED_PLACES		16

typedef struct HubComposed
{
	SharedBytes *bytes;
	/* first of consecutive events; -1: see events[] */
	int32		first;
	int32		n;
	int32	   *events;
} HubComposed;

/*
 * Changes that have been read for a group.  A batch is read in one or more
 * turns, then told in one or more turns.  After that the group's position is
 * set to "cursor".
 */
typedef struct HubBatch
{
	MemoryContext context;
	uint64		number;
	uint32		generation;		/* of the store that it is read from */
	bool		begun;			/* if false, the fields below are not valid */
	/* store_changes() is running, or ended by an ERROR */
	bool		reading;
	uint64		ticket;			/* its place among large batches; or 0 */
	bool		complete;		/* everything is read; tell it now */
	StorePosition cursor;		/* position up to which it was read */
	int64		current;		/* revision of the last event */
	Size		bytes;			/* memory that the batch uses */
	Size		told_bytes;		/* sum over all watches of what each is told */

	HubPacked  *events;
	int32		nevents;
	int32		max_events;
	HubRun	   *runs;
	int32		nruns;
	int32		max_runs;
	HubTarget  *targets;
	int32		ntargets;
	int32		max_targets;

	int32		told;			/* number of targets that are done */
	/* without and with prev_kv; the place depends on the first event */
	HubComposed composed[2][HUB_COMPOSED_PLACES];
} HubBatch;

/* Watches that are served together, from one position on */
typedef struct HubGroup
{
	dlist_node	link;			/* in hub.behind */
	dlist_head	watches;
	int			nwatches;
	int			nprev;			/* number of watches with prev_kv */
	RangeIndex	index;
	StorePosition next;
	StorePosition floor;		/* no watch joins before it */
	HubBatch	batch;
} HubGroup;

typedef struct Hub
{
	/* of the whole hub; NULL until the first watch */
	MemoryContext context;
	HubGroup	synced;
	/* groups that catch up, the next to be served first */
	dlist_head	behind;
	int			nbehind;
	pairingheap *future;
	dlist_head	parked;
	dlist_head	over;
	dlist_head	moments;
	int			nwatches;
	Oid			store_id;		/* the relation that the watches belong to */
	Relation	store;			/* set during hub_turn() */
	int64		revision;		/* of the store, when it was last read */
	int64		compacted;
	int64		published;		/* last revision that the member announced */
	uint32		went_back;		/* for member_store_went_back() */
	bool		more;			/* the last turn left something to do */
} Hub;

extern Hub hub;

static inline int
position_compare(const StorePosition *a, const StorePosition *b)
{
	if (a->revision != b->revision)
		return a->revision < b->revision ? -1 : 1;
	return a->sub < b->sub ? -1 : a->sub > b->sub ? 1 : 0;
}

static inline void
position_raise(StorePosition *position, const StorePosition *to)
{
	if (position_compare(position, to) < 0)
		*position = *to;
}

/* batch.c: the changes read for a group */
extern void hub_batch_init(HubBatch *batch);
extern void hub_batch_begin(HubBatch *batch, const StorePosition *from,
							uint32 generation);
extern void hub_batch_reset(HubBatch *batch);
extern int32 hub_batch_add_event(HubBatch *batch, const Mvccpb__Event *event);
extern void hub_batch_pack(HubBatch *batch, int32 number,
						   const Mvccpb__Event *event, bool prev_kv);
extern void hub_batch_add_hit(HubBatch *batch, HubWatch *watch, int32 event);
extern void hub_batch_forget(HubBatch *batch, HubWatch *watch);
extern void hub_batch_tell(HubBatch *batch, HubTarget *target);

/* group.c: watches that are served together */
extern void hub_group_init(HubGroup *group);
extern void hub_group_add(HubGroup *group, HubWatch *watch);
extern void hub_group_remove(HubWatch *watch);
extern const StorePosition *hub_group_join(const HubGroup *group);
extern bool hub_group_serve(HubGroup *group, ClockTime deadline);

/* behind.c: groups that catch up */
extern void hub_behind_add(HubWatch *watch);
extern bool hub_behind_turn(void);

/* hub.c */
extern void hub_place(HubWatch *watch);
extern void hub_set_synced(HubWatch *watch);
extern void hub_park(HubWatch *watch);
extern void hub_end(HubWatch *watch);

#endif							/* PGQ_GATEWAY_HUB_INT_H */
