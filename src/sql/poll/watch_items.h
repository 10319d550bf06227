/*-------------------------------------------------------------------------
 *
 * watch_items.h
 *	  The items of a poll that watch a range of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/watch_items.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_WATCH_ITEMS_H
#define PGQ_POLL_WATCH_ITEMS_H

#include "sql/poll/items.h"

/*
 * PollItemStep: answer the item with a page of events from poll->source.  If
 * that is the last page, add the watch to poll->awaited.  ERROR if the range or
 * the position is invalid, or the role may not read the range.
 */
extern void watch_item_answer(Poll *poll, PollItem *item);

#endif							/* PGQ_POLL_WATCH_ITEMS_H */
