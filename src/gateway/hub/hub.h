/*-------------------------------------------------------------------------
 *
 * hub.h
 *	  The hub: reads the store's changes once for all watches of the gateway.
 *
 * Watches that have been told all changes form one group, which reads each
 * new revision once and finds the watches concerned through an index of
 * ranges. Watches that begin in the past are served in slices of time until
 * they have caught up.  These are etcd's synced and unsynced watchers.
 *
 * All functions must be called by the gateway worker.  Those that take the
 * store need the turn's transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/hub/hub.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HUB_H
#define PGQ_GATEWAY_HUB_H

#include "lib/ilist.h"
#include "utils/relcache.h"

#include "gateway/call/call.h"
#include "mvccpb.pb-c.h"

typedef struct HubWatch HubWatch;

/*
 * Some events of one watch, in the order of their revisions.  They are valid
 * until the listener's function that gets them returns.
 *
 * The events of a revision come together.
 */
typedef struct HubEvents
{
	int			n;
	/* The watch has now been told everything up to this revision. */
	int64		revision;
	uint64		batch;			/* number of the batch that they were read in */
} HubEvents;

/*
 * Returns the size of the i-th event, packed as a field of a WatchResponse:
 * tag, length and mvccpb.Event.
 */
extern size_t hub_event_size(const HubEvents *events, int i);

/* Returns the revision of the i-th event */
extern int64 hub_event_revision(const HubEvents *events, int i);

/*
 * Returns n events, beginning with number "first", packed as fields of a
 * WatchResponse.  The hub owns the reference.  Watches that get the same
 * events usually get the same bytes.  Returns NULL if there is not enough
 * memory.
 */
extern SharedBytes *hub_events_packed(const HubEvents *events, int first,
									  int n);

/* Returns the i-th event, allocated in the current memory context */
extern Mvccpb__Event *hub_event_unpack(const HubEvents *events, int i);

/*
 * The functions that the hub calls for a watch.  They run in hub_turn(),
 * inside its transaction; hub_store() returns the store.  They may begin and
 * end watches, including the one that they are called for unless it is over.
 */
typedef struct HubListener
{
	void		(*events) (HubWatch *watch, const HubEvents *events, void *arg);

	/*
	 * The next revision of the watch has been compacted.  The watch is over;
	 * the hub frees it when this function returns.
	 */
	void		(*compacted) (HubWatch *watch, int64 compact_revision,
							  void *arg);

	/*
	 * Can the watch take events of this batch now?  If not, the hub reads
	 * nothing for it until hub_resume() is called.  NULL means always.
	 */
	bool		(*ready) (HubWatch *watch, uint64 batch, void *arg);

	/* The result of hub_is_synced() has changed; may be NULL */
	void		(*synced) (HubWatch *watch, bool synced, void *arg);
} HubListener;

typedef struct HubRange
{
	const char *key;			/* the hub makes a copy */
	uint32		key_len;
	const char *end;			/* as range_end in etcd */
	uint32		end_len;
	bool		puts;
	bool		deletes;
	bool		prev_kv;
} HubRange;

/*
 * Begins a watch of a range, from start_revision on; 0 means from the
 * revision after the current one.  *next is set to the first revision that
 * will be told. Does not call the listener.  hub_unwatch() ends the watch and
 * frees it.
 */
extern HubWatch *hub_watch(Relation store, const HubRange *range,
						   int64 start_revision,
						   const HubListener *listener, void *arg, int64 *next);
extern void hub_unwatch(HubWatch *watch);

/* Memory that the watch takes, with its keys */
extern Size hub_watch_space(const HubWatch *watch);

/* Continues a watch whose listener was not ready */
extern void hub_resume(HubWatch *watch);

/*
 * Has the watch been told everything that the hub has read?  False as long as
 * the first revision of the watch is in the future.
 */
extern bool hub_is_synced(const HubWatch *watch);

/*
 * The revision up to which this watch, or all synced watches, have been told
 * everything.
 */
extern int64 hub_watch_told(const HubWatch *watch);
extern int64 hub_revision(void);

/*
 * Returns the range of a watch.  Bounds longer than any key are cut off.  The
 * bytes are valid as long as the watch.
 */
extern void hub_watch_range(const HubWatch *watch, HubRange *range);

/*
 * A request to be called once, at the end of the hub_turn() in which
 * hub_revision() reaches a revision.  It is embedded in the caller's
 * structure, which must be zeroed at first.
 */
typedef struct HubMoment
{
	dlist_node	link;
	int64		revision;		/* 0 if not waiting */
	void		(*reached) (struct HubMoment *moment);
} HubMoment;

extern void hub_await(HubMoment *moment, int64 revision,
					  void (*reached) (HubMoment *moment));
extern void hub_await_no_more(HubMoment *moment);

/* Number of watches */
extern int	hub_watch_count(void);

/* The store; valid only while listeners are called */
extern Relation hub_store(void);

/*
 * Reads new changes, tells the watches, and lets those behind catch up, each
 * within a limit of time.  Must be called inside the turn's transaction.
 * Returns whether there is more to do at once.
 */
extern bool hub_turn(Relation store);

/*
 * Does hub_turn() have anything to do?  Reads only memory, so that a turn
 * without work needs no transaction.
 */
extern bool hub_has_work(void);

/*
 * Called before the event loop waits.  If there are watches, the latch will be
 * set when the store has a new revision.  Returns false if there is something
 * to do already; then the loop must not wait.
 */
extern bool hub_prepare_wait(long *timeout_ms);

#endif							/* PGQ_GATEWAY_HUB_H */
