/*-------------------------------------------------------------------------
 *
 * cursor.h
 *	  A cursor: a position in the history of a range of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/cursor.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WATCH_CURSOR_H
#define PGQ_WATCH_CURSOR_H

#include "util/bytes.h"
#include "store/mvcc/range_index.h"
#include "store/read/events.h"

/* Changes of permissions have no revision, so readers look this often */
#define WATCH_LOOK_MS			1000

/* The kinds of events that a watch wants; a bit mask */
#define WATCH_PUT				0x01
#define WATCH_DELETE			0x02
#define WATCH_ALL				(WATCH_PUT | WATCH_DELETE)

/*
 * A range of keys, as in etcd.  If end is empty, the range is the single key.
 * If end is "\0", the range is all keys from key on.  Otherwise it is [key,
 * end).
 */
typedef struct WatchRange
{
	const char *key;
	uint32		key_len;
	const char *end;
	uint32		end_len;
} WatchRange;

/* The history to which revisions belong */
typedef struct WatchHistory
{
	uint64		id;				/* on a member, the relation of the store */
	uint32		epoch;			/* how often the store has gone back */
} WatchHistory;

typedef struct WatchCursor
{
	WatchRange	range;			/* the cursor does not own the bytes */
	int			kinds;
	bool		prev_kv;

	/*
	 * The first change that has not been read.  All members of a cluster
	 * number their changes alike.
	 */
	StorePosition next;
	WatchHistory history;
} WatchCursor;

/* Can a cursor go on, and if not, why? */
typedef enum CursorStatus
{
	CURSOR_OK,
	CURSOR_COMPACTED,			/* its next revision was compacted */
	CURSOR_OUTDATED,			/* the store went back behind its position */
	CURSOR_DROPPED,				/* the history has another id */
	CURSOR_DENIED,				/* its user may not read the range */
	CURSOR_STRANDED,			/* the member will get no more events */
	CURSOR_LAPSED,				/* it gets none at present */
	CURSOR_UNREADABLE			/* the history could not be read for long */
} CursorStatus;

/* Where events come from, as its owner has last seen it */
typedef struct WatchSource
{
	WatchHistory history;
	int64		kept;			/* last revision shared with the epoch before */
	int64		revision;		/* nothing newer is read */
	int64		compacted;

	/*
	 * Changes whenever permissions may have changed; 0 while authentication
	 * is off.  It must not be older than revision.  So no event is read that
	 * happened after the permission was revoked.
	 */
	uint64		rights;

	/*
	 * Does what store_changes() does, up to revision, for at least the keys
	 * of these ranges.  It may return early.  With STORE_COMPACTED it has
	 * updated compacted.
	 */
	StoreError	(*read) (struct WatchSource *source, const RangeIndex *ranges,
						 StorePosition *position,
						 const StoreChangeReader *reader, void *arg);
	Relation	tree;			/* of a member; valid while it is open */
} WatchSource;

/* Makes the source show this member's store as it is now */
extern void watch_source_look(WatchSource *source, Relation tree);

/*
 * Puts the cursor before a revision of the source's history.  0 means the one
 * after the source's revision.
 */
extern void cursor_start(WatchCursor *cursor, const WatchSource *source,
						 int64 revision);

/*
 * Has the position a meaning in the source's history?  If so, *history becomes
 * that history.
 */
extern CursorStatus cursor_check_history(WatchHistory *history,
										 const StorePosition *next,
										 const WatchSource *source);

/* Receives an event and its number in its revision; false: stop before it */
typedef bool (*CursorVisit) (const Mvccpb__Event *event, int64 sub, void *arg);

/*
 * Reads the next part from a member's store, and moves the cursor behind it.
 * The part ends once its events have max_bytes (0: no limit), also within a
 * revision.  There is more unless cursor_at_end().  Events can have been
 * visited before the result is CURSOR_COMPACTED.
 */
extern CursorStatus cursor_read(WatchCursor *cursor, WatchSource *source,
								const StoreCaller *caller, Size max_bytes,
								CursorVisit visit, void *arg);

static inline bool
cursor_at_end(const WatchCursor *cursor, const WatchSource *source)
{
	return cursor->next.revision > source->revision;
}

static inline WatchRange
watch_range_of(ProtobufCBinaryData key, ProtobufCBinaryData end)
{
	return (WatchRange) {(const char *) key.data, (uint32) key.len,
	(const char *) end.data, (uint32) end.len};
}

/* Can no key be in this range? */
static inline bool
watch_range_is_empty(const WatchRange *range)
{
	if (range->end_len == 0 || (range->end_len == 1 && range->end[0] == '\0'))
		return false;
	return bytes_compare(range->key, range->key_len, range->end,
						 range->end_len) >= 0;
}

static inline bool
watch_range_is_same(const WatchRange *a, const WatchRange *b)
{
	return bytes_equal(a->key, a->key_len, b->key, b->key_len) &&
		bytes_equal(a->end, a->end_len, b->end, b->end_len);
}

static inline int
watch_kind_of(const Mvccpb__Event *event)
{
	return event->type == MVCCPB__EVENT__EVENT_TYPE__PUT ? WATCH_PUT :
		WATCH_DELETE;
}

static inline int
position_compare(const StorePosition *a, const StorePosition *b)
{
	if (a->revision != b->revision)
		return a->revision < b->revision ? -1 : 1;
	return a->sub < b->sub ? -1 : a->sub > b->sub ? 1 : 0;
}

static inline bool
position_precedes(StorePosition a, StorePosition b)
{
	return position_compare(&a, &b) < 0;
}

static inline StorePosition
position_max(StorePosition a, StorePosition b)
{
	return position_precedes(a, b) ? b : a;
}

static inline StorePosition
position_min(StorePosition a, StorePosition b)
{
	return position_precedes(a, b) ? a : b;
}

static inline StorePosition
position_after(StorePosition change)
{
	return (StorePosition) {change.revision, change.sub + 1};
}

static inline bool
history_is_same(WatchHistory a, WatchHistory b)
{
	return a.id == b.id && a.epoch == b.epoch;
}

#endif							/* PGQ_WATCH_CURSOR_H */
