/*-------------------------------------------------------------------------
 *
 * bookmarks.c
 *	  How many keys were left after the last pages that this process read.
 *
 * A client reads all pages of a list at one revision.  To count the rest again
 * for each would cost more and more, as that revision grows old.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/bookmarks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/rel.h"

#include "store/read/bookmarks.h"

#define BOOKMARKS		64

typedef struct Bookmark
{
	PgqRelNode	file;
	uint32		generation;
	int64		revision;		/* 0: unused */
	int64		count;
	uint32		start_len;
	uint32		end_len;
	char	   *bytes;			/* of the start, and then of the end */
} Bookmark;

static Bookmark bookmarks[BOOKMARKS];

void
bookmark_set(const StoreView *view, int64 revision, const KeyRange *rest,
			 int64 count)
{
	static unsigned next;
	Bookmark   *mark = &bookmarks[next++ % BOOKMARKS];
	char	   *bytes = MemoryContextAlloc(TopMemoryContext,
										   rest->start_len + rest->end_len);

	memcpy(bytes, rest->start, rest->start_len);
	if (rest->end_len > 0)
		memcpy(bytes + rest->start_len, rest->end, rest->end_len);
	if (mark->bytes != NULL)
		pfree(mark->bytes);
	*mark = (Bookmark) {PgqRelationNode(view->tree), view->head.generation,
		revision, count, rest->start_len, rest->end_len, bytes};
}

int64
bookmark_take(const StoreView *view, int64 revision, const KeyRange *rest)
{
	for (Bookmark *mark = bookmarks; mark < bookmarks + BOOKMARKS; mark++)
	{
		if (mark->revision == revision &&
			bytes_equal(mark->bytes, mark->start_len, rest->start,
						rest->start_len) &&
			bytes_equal(mark->bytes + mark->start_len, mark->end_len,
						rest->end_len > 0 ? rest->end : "", rest->end_len) &&
			mark->generation == view->head.generation &&
			PgqRelNodeEquals(mark->file, PgqRelationNode(view->tree)))
		{
			mark->revision = 0;
			return mark->count;
		}
	}
	return -1;
}
