/*-------------------------------------------------------------------------
 *
 * cursor.c
 *	  A member's store as a source of events, and one reader of it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/watch/cursor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/member.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "utils/rel.h"
#include "watch/cursor.h"

typedef struct CursorRead
{
	const WatchCursor *cursor;
	Size		room;			/* bytes left in the part */
	CursorVisit visit;
	void	   *arg;
} CursorRead;

/* WatchSource.read */
static StoreError
read_store(WatchSource *source, const RangeIndex *ranges,
		   StorePosition *position, const StoreChangeReader *reader, void *arg)
{
	RangeNode	hull;
	int64		revision;
	StoreError	error;

	range_index_hull(ranges, &hull);
	error = store_changes(source->tree, hull.key, hull.key_len, hull.end,
						  hull.end_len, position, source->revision, reader,
						  arg);
	if (error == STORE_COMPACTED)
		store_read_revisions(source->tree, &revision, &source->compacted);

	/* the position holds in the new store, unless the next look denies it */
	return error == STORE_REPLACED ? STORE_OK : error;
}

void
watch_source_look(WatchSource *source, Relation tree)
{
	memset(source, 0, sizeof(*source));
	source->read = read_store;
	source->tree = tree;
	source->history.id = RelationGetRelid(tree);
	store_read_revisions(tree, &source->revision, &source->compacted);
	if (!store_auth_enabled(tree, &source->rights))
		source->rights = 0;
	(void) member_store_went_back(&source->history.epoch, &source->kept);
}

void
cursor_start(WatchCursor *cursor, const WatchSource *source, int64 revision)
{
	cursor->next.revision = revision > 0 ? revision : source->revision + 1;
	cursor->next.sub = 0;
	cursor->history = source->history;
}

CursorStatus
cursor_check_history(WatchHistory *history, const StorePosition *next,
					 const WatchSource *source)
{
	/* the last revision of which anything was read */
	int64		begun = next->revision - (next->sub == 0);

	if (history->id != source->history.id)
		return CURSOR_DROPPED;
	if (history->epoch == source->history.epoch)
		return CURSOR_OK;

	/* what an older epoch shares with this one is not known */
	if (begun >
		(history->epoch + 1 == source->history.epoch ? source->kept : 0))
		return CURSOR_OUTDATED;
	*history = source->history;
	return CURSOR_OK;
}

/* StoreChangeReader.want */
static StoreWant
want_change(const char *key, uint32 key_len, void *arg)
{
	return ((CursorRead *) arg)->cursor->prev_kv ? STORE_EVENT_WITH_PREV :
		STORE_EVENT;
}

/* StoreChangeReader.visit */
static bool
take_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	CursorRead *read = arg;
	Size		size = mvccpb__event__get_packed_size(event);

	if ((read->cursor->kinds & watch_kind_of(event)) == 0)
		return true;
	if (read->room == 0)
		return false;
	read->room -= Min(read->room, size);
	return read->visit(event, sub, read->arg);
}

CursorStatus
cursor_read(WatchCursor *cursor, WatchSource *source, const StoreCaller *caller,
			Size max_bytes, CursorVisit visit, void *arg)
{
	static const StoreChangeReader reader = {want_change, take_event, NULL};
	const WatchRange *range = &cursor->range;
	CursorRead	read = {cursor, max_bytes > 0 ? max_bytes : SIZE_MAX, visit,
		arg};
	CursorStatus status = cursor_check_history(&cursor->history, &cursor->next,
											   source);
	RangeIndex	index = {0};
	RangeNode	node;

	if (status != CURSOR_OK)
		return status;
	if (source->rights != 0 &&
		store_check_access(source->tree, caller, STORE_READ, range->key,
						   range->key_len, range->end,
						   range->end_len) != STORE_OK)
		return CURSOR_DENIED;
	if (cursor_at_end(cursor, source))
		return CURSOR_OK;

	range_node_set(&node, range->key, range->key_len, range->end,
				   range->end_len);
	range_index_insert(&index, &node);
	return read_store(source, &index, &cursor->next, &reader,
					  &read) == STORE_OK ? CURSOR_OK : CURSOR_COMPACTED;
}
