/*-------------------------------------------------------------------------
 *
 * log_read.c
 *	  Reading the log, and finding its end.
 *
 * A reader copies the bounds of the log from the meta page: this copy is its
 * view.  It then visits pages one at a time.  It locks each in share mode and
 * copies it.
 *
 * The meta page names the anchor, a page that is known to be part of the log,
 * in its last segment.  A page belongs to the log of a view if it has the
 * expected page number, and if
 * - it is not after the anchor, and its epoch is not later than that of the
 *   view; or
 * - it is after the anchor, and its epoch is equal to that of the view.
 *
 * After the anchor, the pages of the log come first.  The pages behind them
 * are not part of it: those that were cut off have an earlier epoch, those
 * from an earlier use of the segment have other page numbers, and the rest
 * contains zeroes.  So the end of the log can be found by bisection within one
 * segment.
 *
 * If a page shows that the log was cut at either end since the view was taken,
 * the reader takes a new view and starts again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/log/log_read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "log_int.h"
#include "storage/metapage.h"
#include "util/compat.h"

StaticAssertDecl(sizeof(LogMeta) <= LOG_PAGE_ROOM,
				 "the meta page is too small");
StaticAssertDecl(LOG_META_BLOCK == META_BLOCK,
				 "the meta page is not the first");
StaticAssertDecl(sizeof(LogOpaque) == LOG_OPAQUE_SIZE,
				 "the page id is not last");

/* How many pages from the last position on are tried before a search */
#define FOLLOW_PAGES	4

/*
 * Where the last read of this process ended.  This is only a hint: the page
 * found there is verified.
 */
static struct
{
	PgqRelNode	node;
	uint64		number;
}			last_place;

static const MetaPageFormat log_meta_format = {
	LOG_OPAQUE_SIZE, LOG_META_ID, LOG_MAGIC, LOG_VERSION, "a log"
};

/*
 * Read and verify the meta page.  lock is the lock to take; the writer needs
 * none and passes BUFFER_LOCK_UNLOCK
 */
Buffer
log_read_meta_page(Relation rel, int lock)
{
	return metapage_read(rel, &log_meta_format, lock);
}

/*
 * reader: has the relation been formatted?  ERROR if it contains something
 * else.
 */
bool
logring_is_formatted(Relation rel)
{
	return metapage_exists(rel, &log_meta_format);
}

/* ----------------------------------------------------------------
 *		Views and pages
 * ----------------------------------------------------------------
 */

/* Take a new view.  True if it differs from the old contents of *view. */
bool
log_view(Relation rel, LogView *view)
{
	Buffer		buffer = log_read_meta_page(rel, BUFFER_LOCK_SHARE);
	LogMeta    *meta = log_meta(BufferGetPage(buffer));
	LogView		now = {0};
	bool		differs;

	now.rel = rel;
	now.epoch = meta->epoch;
	now.base_index = meta->base_index;
	now.base_term = meta->base_term;
	now.first_page = meta->first_page;
	now.anchor_page = meta->anchor_page;
	now.first_segment = meta->first_segment;
	now.end_segment = meta->end_segment;
	UnlockReleaseBuffer(buffer);
	differs = now.epoch != view->epoch || now.base_index != view->base_index ||
		now.first_page != view->first_page ||
		now.first_segment != view->first_segment ||
		now.end_segment != view->end_segment;
	*view = now;
	return differs;
}

/*
 * Take a new view, because a page did not fit the old one.  ERROR if nothing
 * has changed since
 */
static void
renew_view(LogView *view, uint64 number)
{
	CHECK_FOR_INTERRUPTS();
	if (!log_view(view->rel, view))
		ereport(ERROR,
				(errdamage(view->rel),
				 errmsg("relation \"%s\" is corrupted",
						RelationGetRelationName(view->rel)),
				 errdetail("Page %llu of the log is not where it should be.",
						   (unsigned long long) number)));
}

/* The block of a page.  Its segment must be one of the view's */
BlockNumber
log_page_block(const LogView *view, uint64 number)
{
	uint64		segment = number / LOG_SEGMENT_PAGES;
	Buffer		buffer = storage_read(view->rel, log_table_block(segment));
	Page		page = BufferGetPage(buffer);
	BlockNumber block;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	if (PageIsNew(page) || log_opaque(page)->page_id != LOG_TABLE_ID)
		pagelog_corrupted(view->rel, log_table_block(segment),
					  "this is not a page of the segment table");
	block = log_block(log_table(page)[log_table_slot(segment)], number);
	UnlockReleaseBuffer(buffer);
	return block;
}

/*
 * Pin the block of a page.  The lock on the meta page keeps its segment from
 * being moved and cut off the file before that.
 */
static LogPageState
pin_page(const LogView *view, uint64 number, Buffer *buffer)
{
	Buffer		meta_buffer = log_read_meta_page(view->rel, BUFFER_LOCK_SHARE);
	const LogMeta *meta = log_meta(BufferGetPage(meta_buffer));
	LogPageState state = LOG_PAGE_CHANGED;

	if (meta->epoch == view->epoch &&
		meta->first_segment <= number / LOG_SEGMENT_PAGES)
	{
		BlockNumber block = log_page_block(view, number);

		/* an open file of the relation counts even if replay has cut it off */
		if (number > view->anchor_page && RecoveryInProgress())
			smgrrelease(RelationGetSmgr(view->rel));

		state = LOG_PAGE_NONE;
		if (number <= view->anchor_page ||
			block < RelationGetNumberOfBlocks(view->rel))
		{
			*buffer = storage_read_ring(view->rel, block, view->ring);
			state = LOG_PAGE_LIVE;
		}
	}
	UnlockReleaseBuffer(meta_buffer);
	return state;
}

/*
 * Visit a page: copy its special space, and the whole page if page is not
 * NULL.
 */
LogPageState
log_load_page(const LogView *view, uint64 number, LogOpaque *opaque, char *page)
{
	uint64		segment = number / LOG_SEGMENT_PAGES;
	bool		after = number > view->anchor_page;
	LogPageState other = after ? LOG_PAGE_NONE : LOG_PAGE_CHANGED;
	LogPageState state;
	Buffer		buffer = InvalidBuffer;
	Page		source;

	if (segment < view->first_segment || segment >= view->end_segment)
		return other;
	state = pin_page(view, number, &buffer);
	if (state != LOG_PAGE_LIVE)
		return state;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	source = BufferGetPage(buffer);
	if (PageIsNew(source) ||
		((PageHeader) source)->pd_special != BLCKSZ - LOG_OPAQUE_SIZE ||
		log_opaque(source)->page_id != LOG_PAGE_ID ||
		log_opaque(source)->number != number)
		state = other;
	else if (log_opaque(source)->epoch > view->epoch)
		state = LOG_PAGE_CHANGED;
	else if (after && log_opaque(source)->epoch < view->epoch)
		state = LOG_PAGE_NONE;
	else
	{
		*opaque = *log_opaque(source);
		if (page != NULL)
			memcpy(page, source, BLCKSZ);
	}
	UnlockReleaseBuffer(buffer);
	return state;
}

/*
 * Find the last page of the log.  False if the view is out of date.
 */
bool
log_find_tail(const LogView *view, uint64 *number, LogOpaque *opaque)
{
	uint64		low = view->anchor_page;
	uint64		high = (low / LOG_SEGMENT_PAGES + 1) * LOG_SEGMENT_PAGES;

	if (log_load_page(view, low, opaque, NULL) != LOG_PAGE_LIVE)
		return false;

	/* low is always a page of the log, high never */
	while (high - low > 1)
	{
		uint64		middle = low + (high - low) / 2;
		LogOpaque	found;

		switch (log_load_page(view, middle, &found, NULL))
		{
			case LOG_PAGE_LIVE:
				low = middle;
				*opaque = found;
				break;
			case LOG_PAGE_NONE:
				high = middle;
				break;
			case LOG_PAGE_CHANGED:
				return false;
		}
	}
	*number = low;
	return true;
}

/*
 * Find the page on which an entry starts, or will start if it is the next one.
 * This is the last page whose first_index is not after the entry.  False if
 * the view is out of date.
 */
bool
log_find_index(const LogView *view, uint64 tail, uint64 index, uint64 *number)
{
	uint64		low = view->first_page;
	uint64		high = tail + 1;

	while (high - low > 1)
	{
		uint64		middle = low + (high - low) / 2;
		LogOpaque	opaque;

		if (log_load_page(view, middle, &opaque, NULL) != LOG_PAGE_LIVE)
			return false;
		if (opaque.first_index <= index)
			low = middle;
		else
			high = middle;
	}
	*number = low;
	return true;
}

/*
 * The last complete entry of a log that ends with this page.  *torn is set if
 * an incomplete entry follows: either the writer was interrupted by a crash,
 * or it is still writing.
 */
uint64
log_last_index(Page page, bool *torn)
{
	LogOpaque  *opaque = log_opaque(page);
	char	   *p = PageGetContents(page) + log_carried(opaque);
	char	   *end = (char *) page + ((PageHeader) page)->pd_lower;
	uint64		last = opaque->first_index - 1;

	*torn = false;
	if (opaque->carry > LOG_PAGE_ROOM)
	{
		*torn = true;
		return last - 1;
	}
	for (int i = 0; i < opaque->starts; i++)
	{
		LogEntry	entry;

		log_header_get(p, &entry);
		p += LOG_HEADER_SIZE;
		if (entry.size > (Size) (end - p))
		{
			*torn = true;
			return last;
		}
		p += entry.size;
		last++;
	}
	return last;
}

/*
 * Offset at which an entry starts on the page, or will start if it is the next
 * one
 */
uint16
log_entry_offset(Relation rel, Page page, uint64 index)
{
	LogOpaque  *opaque = log_opaque(page);
	char	   *p = PageGetContents(page) + log_carried(opaque);
	char	   *end = (char *) page + ((PageHeader) page)->pd_lower;

	for (uint64 i = opaque->first_index; i < index; i++)
	{
		LogEntry	entry;

		if (p + LOG_HEADER_SIZE > end)
			break;
		log_header_get(p, &entry);
		p += LOG_HEADER_SIZE + entry.size;
	}
	if (p > end || index < opaque->first_index ||
		index > opaque->first_index + opaque->starts)
		ereport(ERROR,
				(errdamage(rel),
				 errmsg("relation \"%s\" is corrupted",
						RelationGetRelationName(rel)),
				 errdetail("Page %llu of the log does not have entry %llu.",
						   (unsigned long long) opaque->number,
						   (unsigned long long) index)));
	return (uint16) (p - (char *) page);
}

/* ----------------------------------------------------------------
 *		Reading one entry after the other
 * ----------------------------------------------------------------
 */

typedef struct LogCursor
{
	LogView		view;
	uint64		number;			/* number of the current page */
	uint64		index;			/* index of the next entry */
	char	   *p;				/* header of the next entry, if it starts on
								 * this page */
	LogOpaque	opaque;
	PGAlignedBlock page;
} LogCursor;

static LogPageState
cursor_load(LogCursor *cursor, uint64 number)
{
	LogPageState state = log_load_page(&cursor->view, number, &cursor->opaque,
									   cursor->page.data);

	if (state == LOG_PAGE_LIVE)
		cursor->number = number;
	return state;
}

/* Does the entry start on the current page? */
static bool
cursor_has(LogCursor *cursor, uint64 index)
{
	return index >= cursor->opaque.first_index &&
		index - cursor->opaque.first_index < cursor->opaque.starts;
}

/*
 * Look for the entry near the place where the last read of this process ended
 */
static bool
cursor_follow(LogCursor *cursor, uint64 index)
{
	if (!PgqRelNodeEquals(last_place.node, PgqRelationNode(cursor->view.rel)) ||
		last_place.number < cursor->view.first_page)
		return false;
	for (int i = 0; i < FOLLOW_PAGES; i++)
	{
		if (cursor_load(cursor, last_place.number + i) != LOG_PAGE_LIVE ||
			cursor->opaque.first_index > index)
			return false;
		if (cursor_has(cursor, index))
			return true;
	}
	return false;
}

/* Go to an entry.  LOG_PAGE_NONE if there is no entry with this index. */
static LogPageState
cursor_seek(LogCursor *cursor, uint64 index)
{
	uint64		tail;
	uint64		number;
	LogPageState state;
	LogOpaque	opaque;

	if (index <= cursor->view.base_index)
		return LOG_PAGE_NONE;
	if (!cursor_follow(cursor, index))
	{
		if (!log_find_tail(&cursor->view, &tail, &opaque) ||
			!log_find_index(&cursor->view, tail, index, &number))
			return LOG_PAGE_CHANGED;
		state = cursor_load(cursor, number);
		if (state != LOG_PAGE_LIVE)
			return LOG_PAGE_CHANGED;
		if (!cursor_has(cursor, index))
			return LOG_PAGE_NONE;
	}
	cursor->index = index;
	cursor->p = cursor->page.data +
		log_entry_offset(cursor->view.rel, cursor->page.data, index);
	return LOG_PAGE_LIVE;
}

/* Read the header of the next entry.  LOG_PAGE_NONE at the end of the log. */
static LogPageState
cursor_header(LogCursor *cursor, LogEntry *entry)
{
	while (!cursor_has(cursor, cursor->index))
	{
		LogPageState state = cursor_load(cursor, cursor->number + 1);

		if (state != LOG_PAGE_LIVE)
			return state;
		if (cursor->opaque.first_index > cursor->index)
		{
			/* entries were added to the previous page after it was copied */
			state = cursor_load(cursor, cursor->number - 1);
			if (state != LOG_PAGE_LIVE || !cursor_has(cursor, cursor->index))
				return LOG_PAGE_CHANGED;
			cursor->p = cursor->page.data +
				log_entry_offset(cursor->view.rel, cursor->page.data,
								 cursor->index);
			break;
		}
		cursor->p = PageGetContents(cursor->page.data) +
			log_carried(&cursor->opaque);
	}
	log_header_get(cursor->p, entry);
	entry->index = cursor->index;
	entry->data = NULL;
	return LOG_PAGE_LIVE;
}

/*
 * Step over the entry whose header has been read.  Its data is copied to data,
 * if that is not NULL.  LOG_PAGE_NONE if the entry is incomplete.
 */
static LogPageState
cursor_data(LogCursor *cursor, const LogEntry *entry, char *data)
{
	char	   *end = cursor->page.data +
		((PageHeader) cursor->page.data)->pd_lower;
	char	   *p = cursor->p + LOG_HEADER_SIZE;
	uint32		bytes = Min(entry->size, (Size) (end - p));
	uint32		left = entry->size - bytes;

	if (data != NULL)
		memcpy(data, p, bytes);
	cursor->p = p + bytes;
	cursor->index++;
	if (left > 0 && data == NULL && left > LOG_PAGE_ROOM)
	{
		/* skip the pages that contain nothing but data of this entry */
		cursor->number += (left - 1) / LOG_PAGE_ROOM;
		left -= (left - 1) / LOG_PAGE_ROOM * LOG_PAGE_ROOM;
	}
	while (left > 0)
	{
		LogPageState state;

		CHECK_FOR_INTERRUPTS();
		state = cursor_load(cursor, cursor->number + 1);
		if (state != LOG_PAGE_LIVE)
			return state;
		if (cursor->opaque.carry != left ||
			cursor->opaque.first_index != cursor->index)
			return LOG_PAGE_CHANGED;
		bytes = log_carried(&cursor->opaque);
		if (data != NULL)
			memcpy(data + (entry->size - left),
				   PageGetContents(cursor->page.data), bytes);
		left -= bytes;
		cursor->p = PageGetContents(cursor->page.data) + bytes;
	}
	return LOG_PAGE_LIVE;
}

/* Entries and their data, collected by logring_read() */
typedef struct Gathered
{
	LogEntry   *entries;
	int			count;
	int			max_count;
	char	   *bytes;
	Size		used;
	Size		size;
} Gathered;

static void *
allocate(Size size)
{
	return palloc_extended(size, size > MaxAllocSize ? MCXT_ALLOC_HUGE : 0);
}

static void
gather_begin(Gathered *gathered)
{
	gathered->count = 0;
	gathered->max_count = 64;
	gathered->entries = palloc(gathered->max_count * sizeof(LogEntry));
	gathered->used = 0;
	gathered->size = 16 * 1024;
	gathered->bytes = palloc(gathered->size);
}

static void
gather_end(Gathered *gathered)
{
	pfree(gathered->entries);
	pfree(gathered->bytes);
}

/*
 * Make room for one more entry with size bytes of data; returns where the data
 * goes
 */
static char *
gather_room(Gathered *gathered, Size size)
{
	if (gathered->count == gathered->max_count)
	{
		gathered->max_count *= 2;
		gathered->entries = repalloc_huge(gathered->entries,
										  gathered->max_count *
										  sizeof(LogEntry));
	}
	if (gathered->size - gathered->used < size)
	{
		gathered->size = Max(gathered->size * 2, gathered->used + size);
		gathered->bytes = repalloc_huge(gathered->bytes, gathered->size);
	}
	return gathered->bytes + gathered->used;
}

/* Copy the collected entries and their data into one palloc'd chunk */
static LogEntry *
gather_result(const Gathered *gathered)
{
	Size		array = MAXALIGN(gathered->count * sizeof(LogEntry));
	char	   *chunk = allocate(array + gathered->used + 1);
	LogEntry   *entries = (LogEntry *) chunk;
	char	   *bytes = chunk + array;

	memcpy(entries, gathered->entries, gathered->count * sizeof(LogEntry));
	memcpy(bytes, gathered->bytes, gathered->used);
	for (int i = 0; i < gathered->count; i++)
	{
		entries[i].data = bytes;
		bytes += entries[i].size;
	}
	return entries;
}

/* One attempt of logring_read().  LOG_PAGE_CHANGED if it must be repeated */
static LogPageState
gather(LogCursor *cursor, uint64 first, uint64 last, uint64 max_bytes,
	   Gathered *gathered)
{
	LogPageState state = cursor_seek(cursor, first);

	while (state == LOG_PAGE_LIVE && cursor->index <= last)
	{
		LogEntry	entry;
		char	   *room;

		state = cursor_header(cursor, &entry);
		if (state != LOG_PAGE_LIVE ||
			(gathered->count > 0 && gathered->used + entry.size > max_bytes))
			break;
		room = gather_room(gathered, entry.size);
		state = cursor_data(cursor, &entry, room);
		if (state != LOG_PAGE_LIVE)
			break;
		gathered->entries[gathered->count++] = entry;
		gathered->used += entry.size;
	}
	return state;
}

/*
 * reader / writer: return the entries from first to at most last; see
 * logring.h.
 */
int
logring_read(Relation rel, uint64 first, uint64 last, uint64 max_bytes,
			 LogEntry **entries)
{
	LogCursor  *cursor = palloc(sizeof(LogCursor));
	Gathered	gathered;
	LogView		now = {0};

	*entries = NULL;
	gather_begin(&gathered);
	memset(&cursor->view, 0, sizeof(LogView));
	log_view(rel, &cursor->view);
	for (;;)
	{
		gathered.count = 0;
		gathered.used = 0;
		if (gather(cursor, first, last, max_bytes,
				   &gathered) == LOG_PAGE_CHANGED)
		{
			renew_view(&cursor->view, cursor->number);
			continue;
		}

		/* was the end of the log cut off while we were reading? */
		now = cursor->view;
		log_view(rel, &now);
		if (now.epoch == cursor->view.epoch)
			break;
		cursor->view = now;
	}
	if (gathered.count > 0)
	{
		*entries = gather_result(&gathered);
		last_place.node = PgqRelationNode(rel);
		last_place.number = cursor->number;
	}
	gather_end(&gathered);
	pfree(cursor);
	return gathered.count;
}

/*
 * reader / writer: call visit for each entry with its term, type and size; the
 * data is not read.
 */
void
logring_visit(Relation rel, uint64 first, uint64 last, LogVisit visit,
			  void *arg)
{
	LogCursor  *cursor = palloc(sizeof(LogCursor));
	uint64		index = first;

	memset(&cursor->view, 0, sizeof(LogView));
	log_view(rel, &cursor->view);
	while (index <= last)
	{
		LogPageState state = cursor_seek(cursor, index);
		bool		stop = false;

		while (state == LOG_PAGE_LIVE && index <= last)
		{
			LogEntry	entry;

			state = cursor_header(cursor, &entry);
			if (state == LOG_PAGE_LIVE)
				state = cursor_data(cursor, &entry, NULL);
			if (state != LOG_PAGE_LIVE)
				break;
			index++;
			if (!visit(&entry, arg))
			{
				stop = true;
				break;
			}
		}
		if (stop || state != LOG_PAGE_CHANGED)
			break;
		renew_view(&cursor->view, cursor->number);
	}
	pfree(cursor);
}

/* reader: the bounds of the log */
void
logring_read_bounds(Relation rel, LogBounds *bounds)
{
	LogView		view = {0};
	uint64		tail = 0;
	LogOpaque	opaque;
	PGAlignedBlock page;
	bool		torn;

	log_view(rel, &view);
	while (!log_find_tail(&view, &tail, &opaque) ||
		   log_load_page(&view, tail, &opaque, page.data) != LOG_PAGE_LIVE)
		renew_view(&view, tail);
	bounds->base_index = view.base_index;
	bounds->base_term = view.base_term;
	bounds->first_index = view.base_index + 1;
	bounds->last_index = Max(log_last_index(page.data, &torn), view.base_index);
}

static bool
note_last(const LogEntry *entry, void *arg)
{
	*(LogEntry *) arg = *entry;
	return false;
}

/*
 * reader: index and term of the last entry, or of the base of an empty log.
 *
 * The writer may remove the entry that was the last one a moment ago.  Then
 * there is another one.
 */
void
logring_read_last(Relation rel, uint64 *index, uint64 *term)
{
	uint64		missing = 0;

	for (;;)
	{
		LogBounds	bounds;
		LogEntry	last = {0};

		logring_read_bounds(rel, &bounds);
		last.index = bounds.base_index;
		last.term = bounds.base_term;
		if (bounds.last_index > bounds.base_index)
			logring_visit(rel, bounds.last_index, bounds.last_index, note_last,
						  &last);
		if (last.index == bounds.last_index)
		{
			*index = last.index;
			*term = last.term;
			return;
		}
		if (missing == bounds.last_index)
			pagelog_corrupted(rel, LOG_META_BLOCK,
							  "the last entry of the log is not where it should be");
		missing = bounds.last_index;
	}
}

/*
 * reader / writer: copy the host's state from the meta page; returns its
 * length
 */
uint32
logring_read_meta(Relation rel, void *host, uint32 max)
{
	Buffer		buffer = log_read_meta_page(rel, BUFFER_LOCK_SHARE);
	LogMeta    *meta = log_meta(BufferGetPage(buffer));
	uint32		len = meta->host_len;

	memcpy(host, meta->host, Min(len, max));
	UnlockReleaseBuffer(buffer);
	return len;
}

/* reader: size of the file, and how much of it is in use */
void
logring_sizes(Relation rel, uint64 *file_bytes, uint64 *used_bytes)
{
	LogView		view = {0};
	uint64		tail = 0;
	LogOpaque	opaque;

	log_view(rel, &view);
	while (!log_find_tail(&view, &tail, &opaque))
		renew_view(&view, tail);
	*file_bytes = (uint64) RelationGetNumberOfBlocks(rel) * BLCKSZ;
	*used_bytes = (LOG_FIRST_BLOCK + tail - view.first_page + 1) * BLCKSZ;
}
