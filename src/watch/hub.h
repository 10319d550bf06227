/*-------------------------------------------------------------------------
 *
 * hub.h
 *	  A hub reads and encodes each event once for any number of watches.
 *
 * All its state is in the Hub, which its user owns.  The README explains it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/hub.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WATCH_HUB_H
#define PGQ_WATCH_HUB_H

#include "watch/cursor.h"

typedef struct Hub Hub;
typedef struct HubWatch HubWatch;

/* An event, as all watches with the same form get it */
typedef struct HubEvent
{
	StorePosition position;
	char	   *data;			/* from HubConfig.encode */
	Size		len;
	void	   *shared;			/* NULL at first; for the listeners */
} HubEvent;

/* The events of one watch, in order.  They live as long as their batch. */
typedef struct HubEvents
{
	HubEvent  **items;			/* the array is valid only during the call */
	int			n;				/* 0 if they only end a revision in parts */
	int64		revision;		/* the watch has everything up to it now */
	bool		open;			/* the last revision is not complete yet */
	uint64		batch;			/* the number of the batch, from 1 */
	MemoryContext context;		/* of the batch */
} HubEvents;

/*
 * The functions that hub_turn() calls for a watch.  They may begin and end
 * watches.
 */
typedef struct HubListener
{
	void		(*events) (HubWatch *watch, const HubEvents *events, void *arg);

	/* The watch is over; the hub frees it when this function returns. */
	void		(*ended) (HubWatch *watch, CursorStatus why, void *arg);

	/*
	 * Can the watch take events of this batch now, or its end (batch 0)?  If
	 * not, it rests until hub_resume().  NULL means always.
	 */
	bool		(*ready) (HubWatch *watch, uint64 batch, void *arg);

	/*
	 * May it read its range?  Asked while authentication is on, after each
	 * change of permissions.  NULL means always.
	 */
	bool		(*permitted) (HubWatch *watch, const WatchRange *range,
							  void *arg);
} HubListener;

typedef struct HubConfig
{
	WatchSource *source;

	/* Sets data and len, in the current memory context */
	void		(*encode) (HubEvent *to, const Mvccpb__Event *event,
						   bool prev_kv);

	/*
	 * The time of the synced group in a turn, in microseconds.  With 0, each
	 * group gets one batch, and the clock is not read.
	 */
	int			slice_us;
	int			max_behind;		/* groups that catch up at the same time */

	/* A batch is full when all watches together get this many bytes of it */
	Size		batch_told;

	/* A revision comes in parts if it takes more memory, or if more is told */
	Size		whole_memory;
	Size		whole_told;
} HubConfig;

/*
 * Makes a hub in the current memory context, with which it ends.  The
 * configuration must live as long, and may change between turns.  After an
 * ERROR in any of these functions the hub must not be used again.
 */
extern Hub *hub_create(const HubConfig *config);

/*
 * Begins a watch at a cursor, of which it makes a copy.  The cursor must not
 * be newer than the last look at the source.  Does not call the listener.
 */
extern HubWatch *hub_watch(Hub *hub, const WatchCursor *cursor,
						   const HubListener *listener, void *arg);
extern void hub_unwatch(HubWatch *watch);

/*
 * Ends a watch for a reason that only the hub's user knows; a turn will tell
 * the listener.  With CURSOR_OK the watch only takes the place that fits.
 */
extern void hub_move(HubWatch *watch, CursorStatus status);

/* Continues a watch whose listener was not ready */
extern void hub_resume(HubWatch *watch);

/* How far a watch has been told; the bytes of the range belong to the watch */
extern WatchCursor hub_cursor(const HubWatch *watch);

/* Is the watch in the synced group?  That has been told up to hub_revision() */
extern bool hub_is_synced(const HubWatch *watch);
extern int64 hub_revision(const Hub *hub);
extern int	hub_watch_count(const Hub *hub);

/* The watches that catch up, or wait for their listener.  Counts them */
extern int	hub_slow_count(Hub *hub);

/* Reads from the source, as it was last seen, and tells the watches */
extern void hub_turn(Hub *hub);

/* Has a turn anything to do, unless the source has changed unseen? */
extern bool hub_has_work(Hub *hub);

#endif							/* PGQ_WATCH_HUB_H */
