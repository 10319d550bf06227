/*-------------------------------------------------------------------------
 *
 * items.h
 *	  One call of quorum.poll(), and what it does for each kind of item.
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
#include "sql/notify/wake/wake.h"
#include "sql/sql.h"
#include "util/clock.h"
#include "watch/cursor.h"

#define ITEM_LOCK				QUORUM__POLL_ITEM__KIND_LOCK
#define ITEM_KEY				QUORUM__POLL_ITEM__KIND_KEY
#define ITEM_WATCH				QUORUM__POLL_ITEM__KIND_WATCH
#define ITEM_LEADER				QUORUM__POLL_ITEM__KIND_LEADER
#define ITEM_ERROR				QUORUM__POLL_ITEM__KIND_ERROR

/* Its keys are those of the store */
typedef struct PollItem
{
	Quorum__PollItem *asked;
	Quorum__PollAnswer answer;
	bool		answered;

	ProtobufCBinaryData queue;	/* of a lock or a leader: name and slash */
	int64		capacity;

	/* Of a lock or a key */
	ProtobufCBinaryData key;
	ProtobufCBinaryData value;
	int64		lease;
	int64		ttl;			/* wanted, in s */
	int64		token;			/* from before the renewal; 0: no key yet */
	int64		granted;		/* TTL that this call has begun, or 0 */
} PollItem;

typedef struct Poll
{
	Quorum__PollRequest *request;
	int			nitems;
	PollItem   *items;			/* in the order of the request */
	ProtobufCBinaryData prefix; /* of the session */
	bool		direct;			/* the session belongs to this client */
	uint32		cluster_version;
	WatchSource source;			/* the store, while it is open */
	ClockTime	deadline;		/* of the present step */

	/*
	 * This member has all that was committed before the call, and before its
	 * renewals.  A command proves that as well as a read barrier does.
	 */
	bool		current;
	bool		wrote;
	Size		event_bytes;	/* in the answers so far */
	WakeRequest awaited;		/* what the client waits for afterwards */
} Poll;

/* ---------- items.c ---------- */

typedef void (*PollStep) (Poll *poll, PollItem *item);

/* Those of the items without an answer that are wanted */
extern List *poll_select(Poll *poll, bool (*wanted) (const PollItem *));

/* Take a step for each item.  An ERROR that is its own becomes its answer. */
extern void poll_each(Poll *poll, const List *items, PollStep step);

/* Would every member refuse an item in this way? */
extern bool poll_is_refusal(const ErrorData *error);

/* ERROR 42501 unless the caller has this access to the range in poll->source */
extern void poll_require_access(Poll *poll, bool write, ProtobufCBinaryData key,
								ProtobufCBinaryData end);

/* Answer an item with an error; code is its SQLSTATE */
extern void poll_refuse(PollItem *item, const char *code, const char *reason,
						const char *message);

/*
 * Check the outcome of a read at the source's revision.  Returns false if that
 * revision is gone, which the next poll mends.
 */
extern bool poll_read_holds(StoreError error);

/* Text of the database as UTF-8 */
extern ProtobufCBinaryData poll_utf8(const char *text);

/* ---------- kept.c: locks and keys, in the order of the steps ---------- */

extern void kept_prepare(Poll *poll, PollItem *item);
extern void kept_leave(Poll *poll, PollItem *item);
extern bool kept_is_renewed(const PollItem *item);
extern void kept_renew(Poll *poll);
extern bool kept_is_missing(const PollItem *item);
extern void kept_write(Poll *poll, PollItem *item);
extern void kept_answer_key(Poll *poll, PollItem *item);

/* Checked arguments: a TTL in s, and a name in the database's encoding */
extern int64 kept_ttl(int64 ttl_ms);
extern char *kept_name(ProtobufCBinaryData name, const char *field);

/*
 * Has the key changed after the revision that the client has seen?  If not,
 * that holds up to *until.
 */
extern bool kept_changed(const Poll *poll, const PollItem *item, int64 *until);

/* Parts of a command that writes keys unless they change after the revision */
extern Quorum__LeasedPutRequest *kept_put(const PollItem *item);
extern Quorum__Guard *kept_guard(PollItem *const *items, int n, int64 revision);

/* ---------- batch.c ---------- */

/*
 * Try kept_leave() or kept_write() for several of these items with one command.
 * Those that it does not serve stay as they are.
 */
extern void batch_leave(Poll *poll, const List *items);
extern void batch_enter(Poll *poll, const List *items);

/* ---------- places.c, watches.c: they read poll->source ---------- */

/* To be called in the order of queue, capacity and token */
extern void places_answer_lock(Poll *poll, PollItem *item);
extern void places_answer_leader(Poll *poll, PollItem *item);
extern void watches_answer(Poll *poll, PollItem *item);

#endif							/* PGQ_POLL_ITEMS_H */
