/*-------------------------------------------------------------------------
 *
 * start.h
 *	  Where a new watch begins, and whether it can.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/start.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_START_H
#define PGQ_NOTIFY_START_H

#include "sql/notify/spec.h"

/*
 * Sets told_revision, history and prefix_len of a new watch.
 *
 * start_revision is the first revision that the watch wants.  If it is 0, the
 * watch starts now.  "Now" is after a read barrier, so that the watch receives
 * no event of a write that had already returned, on any member.
 *
 * Raises an error if the member is not ready, and ERROR 42501 if the current
 * role may not watch the range.
 */
extern void session_watch_start(int64 start_revision, WatchSpec *spec);

/*
 * Waits until the notifier runs.  It may be starting, or starting again after
 * an error.  ERROR 57P03 if it does not run in time, since no event would come.
 */
extern void require_notifier(void);

#endif							/* PGQ_NOTIFY_START_H */
