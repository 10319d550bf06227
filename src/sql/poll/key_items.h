/*-------------------------------------------------------------------------
 *
 * key_items.h
 *	  The items of a poll that have a key of their own: "lock" and "key".
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/key_items.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_KEY_ITEMS_H
#define PGQ_POLL_KEY_ITEMS_H

#include "sql/poll/items.h"

/* PollItemFilter: is it a lock or a key item? */
extern bool key_item_matches(const Poll *poll, const PollItem *item);

/* The TTL that such an item asks for, unchecked */
extern int64 key_item_ttl_ms(const Quorum__PollItem *request);

/*
 * PollItemStep: check the item's fields and the role's permissions, and add its
 * key to poll->polled.  poll->source must be open.
 */
extern void key_item_prepare(Poll *poll, PollItem *item);

/*
 * Carry out the present phase of poll->polled for all items: POLLED_LEAVE or
 * POLLED_PUT, and POLLED_RENEW.  They wait for the leader, so the store must be
 * closed.  They raise the errors that concern no single item.
 */
extern void key_items_write(Poll *poll);
extern void key_items_renew(Poll *poll);

/*
 * Are all items renewals, of keys whose present versions this member has?  Waits
 * for the leader, but not for other changes.
 */
extern bool key_items_need_no_barrier(const Poll *poll);

/*
 * PollItemStep: answer the item from poll->source, and add a waiter to
 * poll->awaited.  To be called in the order of queue, capacity and token.
 */
extern void key_item_answer(Poll *poll, PollItem *item);

/*
 * Delete the lock keys that this poll has created for items that then failed.
 * Their client learns no token.  The store must be closed.
 */
extern bool key_items_need_undo(const Poll *poll);
extern void key_items_undo_failed(Poll *poll);

#endif							/* PGQ_POLL_KEY_ITEMS_H */
