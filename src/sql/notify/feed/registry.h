/*-------------------------------------------------------------------------
 *
 * registry.h
 *	  The registry: all watches of this server, in shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/registry.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_REGISTRY_H
#define PGQ_FEED_REGISTRY_H

#include "lib/ilist.h"

#include "queue/position.h"
#include "sql/notify/feed/follower.h"
#include "sql/notify/feed/record.h"
#include "sql/notify/spec.h"
#include "util/clock.h"

/* The keys of a watch and what it needs of their events, in an index */
typedef struct WatchNode
{
	RangeNode	range;			/* must be first */
	uint8		kinds;
	bool		value;
	bool		prev_value;
} WatchNode;

/* RangeIndexHit: sets a StoreWant to what the watches of a key need */
extern bool watch_node_wants(RangeNode *node, void *want);

static inline WatchRange
watch_node_range(const WatchNode *node)
{
	return (WatchRange) {node->range.key, node->range.key_len, node->range.end,
	node->range.end_len};
}

typedef enum WatchStage
{
	WATCH_FRESH,				/* the notifier has not taken it up yet */
	WATCH_FOLLOWED,				/* it is in the index */
	WATCH_ENDED					/* its reader has yet to remove it */
} WatchStage;

/* What a new watch is, beside its spec */
typedef struct WatchOrder
{
	Oid			role;			/* whose permissions count, if any */

	/* Of a watch that takes one of the max_watches places; otherwise NULL */
	const char *channel;

	/*
	 * Of a key in a queue, whose events are counted and not fed; or NULL.
	 * With the limit 0, the key is only observed.
	 */
	const QueuePosition *queue;
} WatchOrder;

/* The registry's lock protects all fields that change. */
typedef struct SharedWatch
{
	WatchNode	node;			/* must be first */
	dlist_node	all;
	dlist_node	unchecked;		/* while is_unchecked */
	dlist_node	alerted;		/* while is_alerted */
	uint64		pointer;		/* to itself, as a dsa_pointer */
	uint64		id;				/* unique until the server restarts */
	void	   *own;			/* means something only in its process */
	int			follower;
	Oid			role;
	uint8		stage;			/* WatchStage */
	uint8		alert;			/* CursorStatus */
	bool		is_unchecked;
	bool		is_alerted;
	bool		is_pending;		/* its transaction has not committed yet */
	bool		is_shared;		/* see registry_share() */
	bool		is_counted;
	bool		is_miscounted;	/* the queue must be read again */
	uint16		prefix_len;
	WatchHistory history;
	StorePosition start;		/* it wants the events from here on, */
	StorePosition since;		/* the notifier has seen them from here on, */
	StorePosition quiet_from;	/* and has seen none from here on */
	ClockTime	began_at;
	ClockTime	halted_at;		/* see registry_halt() */
	QueuePosition queue;
	const char *channel;		/* as in its order */
	char		bytes[FLEXIBLE_ARRAY_MEMBER];	/* key, end and channel */
} SharedWatch;

/* A watch that has a place, as others see it */
typedef struct PlacedWatch
{
	uint64		id;
	char	   *channel;
	WatchSpec	spec;
	Oid			role;
	Oid			database;
	int			pid;
	bool		is_pending;
	bool		is_behind;		/* it has to read the history */
} PlacedWatch;

extern Size registry_shmem_size(void);
extern void registry_shmem_init(void);

/* ERROR 55000 if the library was not preloaded */
extern void registry_attach(void);

/* ---------- for sessions ---------- */

/*
 * Adds a watch, and calls the notifier.  ERROR 53400 if there is no room for
 * it, but NULL for the watch of a poll.
 */
extern SharedWatch *registry_add(FollowerKind kind, const WatchSpec *spec,
								 const WatchOrder *order, void *own);
extern void registry_remove(SharedWatch *watch);
extern void registry_commit(SharedWatch *watch);

/* A copy of all but its bytes */
extern SharedWatch registry_copy(const SharedWatch *watch);

/* Counts an event of its queue, unless the notifier has seen that */
extern void registry_count(SharedWatch *watch, const Change *change);

/*
 * Returns "own" of a watch that needs its reader's attention, or NULL.  With
 * CURSOR_OK that is a key in a queue, which may have been admitted.
 */
extern void *registry_take_alert(int follower, CursorStatus *why);

/* All PlacedWatches.  The spec says how far each has been told. */
extern List *registry_placed(void);

/* That of a channel, or NULL.  Its end will be a change of the definitions. */
extern PlacedWatch *registry_share(const char *channel);

/*
 * This session has channels, or no longer has; if so, the next function wakes
 * it
 */
extern void registry_set_listening(bool listens);

/* What a channel stands for may have changed, or who may listen to it */
extern void registry_note_definitions(void);

/* The same for a change that was made when the store had this revision */
extern void registry_note_definitions_at(int64 revision);

/* Counts these changes; *revision is about that of the store at the last one */
extern uint64 registry_definitions(int64 *revision);

extern bool registry_has_notifier(void);

/* ---------- for the notifier ---------- */

/* It has started, or is ending */
extern void registry_set_notifier(bool runs);

typedef struct RegistryCounts
{
	int			watches;
	int			followed;
	int			unchecked;
	int			listeners;
	uint64		next_id;
	uint64		version;		/* changes with the index */
} RegistryCounts;

extern RegistryCounts registry_counts(void);

/* These call a function for followed watches, with the lock held. */
typedef void (*WatchVisit) (SharedWatch *watch, void *arg);

/* For all, in the same order while the version is the same; returns that */
extern uint64 registry_visit(WatchVisit visit, void *arg);

/* The same if the version is this one; otherwise it returns false */
extern bool registry_visit_version(uint64 version, WatchVisit visit, void *arg);

/* For those whose range has a key */
extern void registry_search(const void *key, Size key_len, RangeIndexHit hit,
							void *arg);

/* And such a function can call these: */
extern void registry_visit_uncheck(SharedWatch *watch, void *arg);
extern void registry_visit_end(SharedWatch *watch, CursorStatus why);
extern void registry_visit_count(SharedWatch *watch,
								 const Mvccpb__Event *event);

/* May the watch go on?  It is a copy, and the lock is not held. */
typedef CursorStatus (*WatchCheck) (SharedWatch *watch, void *arg);

/*
 * Checks the unchecked watches whose ids are below new_id.  Fresh ones that
 * pass are followed from this position on.
 */
extern void registry_check(uint64 new_id, StorePosition position,
						   WatchCheck check, void *arg);

/*
 * No events have come since a time.  Alerts each watch that has waited for
 * patience_ms of that, once.  The watches stay.
 */
extern void registry_halt(CursorStatus why, ClockTime since, int patience_ms);

#endif							/* PGQ_FEED_REGISTRY_H */
