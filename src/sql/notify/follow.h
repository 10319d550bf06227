/*-------------------------------------------------------------------------
 *
 * follow.h
 *	  The watch of a call that waits for events: watch_stream() and wait().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/follow.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_FOLLOW_H
#define PGQ_NOTIFY_FOLLOW_H

#include "sql/notify/feed/reader.h"

typedef struct Follow Follow;

/* As ReaderListener.event; it may set is_done */
typedef bool (*FollowEvent) (Follow *follow, const Change *change);

/* Users embed it in a struct of their own, and set the first four fields. */
struct Follow
{
	FollowEvent event;

	/* The function that the role must go on being allowed to execute */
	const char *function;

	/*
	 * Called after each part of the events, and so before each sleep; or NULL
	 */
	void		(*flush) (Follow *follow);
	ClockTime	deadline;

	bool		is_done;
	StorePosition next;			/* at the end: all before it has been told */
	CursorStatus status;		/* and why the watch cannot go on, */
	int64		compacted;		/* with the compacted revision */
};

/*
 * Tells the events of a watch until it is done, cannot go on, or has reached
 * the deadline.  ERROR 57P03 if the member does not serve.  Notices a lost
 * client within a second.  Holds no lock and no snapshot of its own meanwhile.
 */
extern void follow_watch(Follow *follow, const WatchSpec *spec);

/* Raises that error.  For a call that would otherwise report no change. */
extern void follow_require_service(void);

#endif							/* PGQ_NOTIFY_FOLLOW_H */
