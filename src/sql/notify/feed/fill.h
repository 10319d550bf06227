/*-------------------------------------------------------------------------
 *
 * fill.h
 *	  The notifier's work: it puts the events of the watches into the feed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/fill.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_FILL_H
#define PGQ_FEED_FILL_H

#include "utils/relcache.h"

/* Called once, when the notifier starts */
extern void fill_begin(void);

/*
 * One turn on a member, in a transaction: takes up new watches, and reads the
 * store for a short time.  Returns true if there is more to do at once.
 */
extern bool fill_from_store(Relation tree, uint64 new_id);

/*
 * One turn on a proxy, outside of a transaction: the same with one page from a
 * member, for which it may wait a short time.  Raises the member's errors.
 */
extern void fill_from_member(uint64 new_id);

/* The proxy has given up its connection, so what it knows is getting old. */
extern void fill_forget_member(void);

#endif							/* PGQ_FEED_FILL_H */
