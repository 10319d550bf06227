/*-------------------------------------------------------------------------
 *
 * leader_items.h
 *	  The items of a poll that ask who leads an election.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/leader_items.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_LEADER_ITEMS_H
#define PGQ_POLL_LEADER_ITEMS_H

#include "sql/poll/items.h"

/*
 * PollItemStep: answer the item from poll->source, and add an observer to
 * poll->awaited.  ERROR if the name is invalid or the role may not read it.
 */
extern void leader_item_answer(Poll *poll, PollItem *item);

#endif							/* PGQ_POLL_LEADER_ITEMS_H */
