/*-------------------------------------------------------------------------
 *
 * group.h
 *	  Watches that the notifier serves together, from one position.
 *
 * Private to src/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/group.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_GROUP_H
#define PGQ_NOTIFY_GROUP_H

#include "nodes/pg_list.h"

#include "notify/feed.h"
#include "store/range_index.h"

/* The notifier's copy of a watch in the registry */
typedef struct LocalWatch
{
	uint64		id;				/* key of the notifier's hash table */
	int			slot;			/* index of its slot in the registry */
	bool		present;		/* found in the last read of the registry */
	bool		ended;			/* got its last notification */
	bool		denied;			/* ended for lack of permission */
	bool		outdated;		/* was told changes that the store does not have
								 * any more, and does not know it yet */
	Oid			role;			/* role that created it */
	bool		named;
	bool		relayed;
	bool		prev_value;
	uint8		kinds;
	WatchPayload payload;
	int64		after;			/* receives only events after this revision */

	/* only with WATCH_PAYLOAD_REVISION: */
	int64		matched;		/* last revision with an event */
	int64		told;			/* last revision sent */

	WatchRange	range;			/* the bytes are palloc'd */
	RangeNode	node;			/* in the index of its group */
	char		channel[NAMEDATALEN];
} LocalWatch;

/*
 * Watches, and the position up to which all of them have received their
 * events.  A watch with a greater `after` receives none before that.
 */
typedef struct WatchGroup
{
	List	   *watches;		/* of LocalWatch */
	FeedPosition position;
	bool		outdated;		/* some watch is */
	uint64		permitted;		/* permit_state() at the last check, or 0 */
	bool		unpublished;	/* some changes are not in the registry yet */

	/* built from the watches; see group_changed() */
	MemoryContext context;
	RangeIndex	index;			/* empty: must be built */
	WatchRange	hull;			/* covers the ranges of all watches */
	bool		want_prev;		/* some watch wants previous values */
} WatchGroup;

/* Result of group_send() */
typedef enum GroupResult
{
	GROUP_QUIET,				/* nothing to send */
	GROUP_SENT,
	GROUP_ENDED,				/* sent, and some watches have ended */
	GROUP_NO_STORE,				/* the store could not be opened */
	GROUP_FULL					/* PostgreSQL's queue is too full */
} GroupResult;

extern void group_init(WatchGroup *group, const char *name);
extern void group_changed(WatchGroup *group);
extern int64 group_told(const WatchGroup *group, const LocalWatch *watch);
extern bool group_is_stranded(const WatchGroup *group);
extern void group_go_back(WatchGroup *group, int64 kept, int64 revision);
extern void group_forget_batch(WatchGroup *group);
extern GroupResult group_send(WatchGroup *group, int64 until, Oid store,
							  Outbox *outbox);

#endif							/* PGQ_NOTIFY_GROUP_H */
