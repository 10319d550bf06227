/*-------------------------------------------------------------------------
 *
 * items.h
 *	  The state of one call of quorum.poll(), and steps over its items.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/items.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_ITEMS_H
#define PGQ_POLL_ITEMS_H

#include "poll.pb-c.h"
#include "queue/polled.h"
#include "sql/notify/wake/wake.h"
#include "sql/sql.h"
#include "util/clock.h"
#include "watch/cursor.h"

/* The kinds of items */
#define ITEM_LOCK				QUORUM__POLL_ITEM__KIND_LOCK
#define ITEM_KEY				QUORUM__POLL_ITEM__KIND_KEY
#define ITEM_WATCH				QUORUM__POLL_ITEM__KIND_WATCH
#define ITEM_LEADER				QUORUM__POLL_ITEM__KIND_LEADER
#define ITEM_ERROR				QUORUM__POLL_ITEM__KIND_ERROR

typedef struct PollItem
{
	Quorum__PollItem *request;
	Quorum__PollAnswer answer;
	bool		answered;		/* the response is to include the answer */

	/* Of a lock or a key item; the names include the session's prefix */
	PolledKey	polled;
} PollItem;

typedef struct Poll
{
	Quorum__PollRequest *request;
	int			nitems;
	PollItem   *items;			/* in the order of the request */
	PolledSet	polled;			/* the keys of its lock and key items */
	ProtobufCBinaryData prefix; /* the session's quorum.prefix */
	bool		direct;			/* it has the session's pid, and so subscribes */
	bool		own_session;	/* no pool: some poll of it was direct */
	int			max_wait_ms;	/* of each step that needs the leader */
	bool		writes_are_slow;	/* one of them has timed out */
	WatchSource source;			/* the store, while it is open */
	ClockTime	deadline;		/* of the present poll_for_each() */
	Size		event_bytes;	/* in the answers so far */
	WakeRequest awaited;		/* what the client waits for afterwards */
} Poll;

typedef bool (*PollItemFilter) (const Poll *poll, const PollItem *item);
typedef void (*PollItemStep) (Poll *poll, PollItem *item);

/* A new list of the items that have no answer yet, and pass the filter */
extern List *poll_select(Poll *poll, PollItemFilter filter);

/*
 * Call a step for each item of a list, and set poll->deadline for them all.  An
 * ERROR for which poll_is_item_error() holds becomes the answer of its item.
 * Any other is raised.
 */
extern void poll_for_each(Poll *poll, const List *items, PollItemStep step);

/* Would every member raise this error for the item, so that no retry helps? */
extern bool poll_is_item_error(const ErrorData *error);

/* Answer an item with an error.  The reason may be NULL. */
extern void poll_fail_item(PollItem *item, const char *sqlstate,
						   const char *reason, const char *message);

/* ERROR 42501 unless the role has this access to the range in poll->source */
extern void poll_require_access(Poll *poll, bool write, ProtobufCBinaryData key,
								ProtobufCBinaryData end);

/*
 * Check the outcome of a read at the revision of poll->source.  Returns false
 * if the store no longer has that revision; the item then gets no answer, and
 * the client sends it again.  Raises any other refusal.
 */
extern bool poll_check_read(StoreError error);

/* A TTL of the request in s, rounded up; ERROR 22023 unless it is positive */
extern int64 poll_parse_ttl(int64 ttl_ms);

/*
 * A name of the request in the database's encoding.  ERROR, which mentions the
 * field, if it is empty, too long or not valid text.
 */
extern char *poll_parse_name(ProtobufCBinaryData name, const char *field);

/* Text of the database as UTF-8, for the response */
extern ProtobufCBinaryData poll_utf8(const char *text);

#endif							/* PGQ_POLL_ITEMS_H */
