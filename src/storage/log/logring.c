/*-------------------------------------------------------------------------
 *
 * logring.c
 *	  Writing the log.
 *
 * An append takes one WAL record for each page that it changes.  The meta page
 * changes only when a new segment is started, when the end of the log is cut
 * off, and when entries are removed from its start.  All other pages show by
 * themselves that they are part of the log (see log_read.c).
 *
 * Every record leaves a valid log.  Only the last entry may be incomplete, if
 * it spans several pages.  It then does not count as an entry, and the next
 * append removes it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/log/logring.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "storage/extend.h"
#include "log_int.h"
#include "util/compat.h"

/* An append in progress: the record for the page being filled */
typedef struct LogRun
{
	PageLog		log;
	Page		page;			/* NULL if no record has been started */
	Buffer		pins[2];		/* buffers to release after the record */
	int			npins;
	XLogRecPtr	lsn;			/* LSN of the last record */
} LogRun;

static void
set_host_meta(LogMeta *meta, const void *host, uint32 len)
{
	memcpy(meta->host, host, len);
	meta->host_len = len;
}

static void
check_host_len(uint32 len)
{
	if (len > LOGRING_MAX_META_BYTES)
		elog(ERROR, "host meta of %u bytes is too long", len);
}

static void
init_page(Page page, uint16 page_id)
{
	((PageHeader) page)->pd_lower = LOG_PAGE_START;
	log_opaque(page)->page_id = page_id;
}

static void
init_table_page(Page page)
{
	init_page(page, LOG_TABLE_ID);
	((PageHeader) page)->pd_lower = LOG_PAGE_START + LOG_TABLE_ENTRIES *
		sizeof(uint32);
}

static void
init_log_page(Page page, uint64 number, uint64 epoch, uint64 first_index,
			  uint32 carry)
{
	init_page(page, LOG_PAGE_ID);
	log_opaque(page)->number = number;
	log_opaque(page)->epoch = epoch;
	log_opaque(page)->first_index = first_index;
	log_opaque(page)->carry = carry;
	log_opaque(page)->starts = 0;
}

/* The physical segment of a segment, from the segment table */
static uint32
read_table(Relation rel, uint64 segment)
{
	Buffer		buffer = storage_read(rel, log_table_block(segment));
	Page		page = BufferGetPage(buffer);
	uint32		physical;

	if (PageIsNew(page) || log_opaque(page)->page_id != LOG_TABLE_ID)
		pagelog_corrupted(rel, log_table_block(segment),
					  "this is not a page of the segment table");
	physical = log_table(page)[log_table_slot(segment)];
	ReleaseBuffer(buffer);
	return physical;
}

/*
 * Working copy of a page of the segment table.  A page that was never used is
 * initialized
 */
static Page
change_table(PageLog *log, Buffer buffer)
{
	Page		page;

	if (!PageIsNew(BufferGetPage(buffer)))
		return pagelog_change(log, buffer);
	page = pagelog_overwrite(log, buffer, LOG_OPAQUE_SIZE);
	init_table_page(page);
	return page;
}

/* ----------------------------------------------------------------
 *		Formatting and opening
 * ----------------------------------------------------------------
 */

static void
format(Relation rel, uint64 base_index, uint64 base_term, const void *host,
	   uint32 host_len, uint64 epoch)
{
	PageLog		log;
	Page		page;
	LogMeta    *meta;

	check_host_len(host_len);
	extend_relation(rel, LOG_FIRST_BLOCK + 1);
	pagelog_begin(&log, rel);
	page = pagelog_new_page(&log, rel, LOG_META_BLOCK, LOG_OPAQUE_SIZE);
	init_page(page, LOG_META_ID);
	((PageHeader) page)->pd_lower = LOG_PAGE_START + sizeof(LogMeta);
	meta = log_meta(page);
	memset(meta, 0, sizeof(LogMeta));
	meta->magic = LOG_MAGIC;
	meta->version = LOG_VERSION;
	meta->epoch = epoch;
	meta->base_index = base_index;
	meta->base_term = base_term;
	meta->end_segment = 1;
	meta->spare_segment = 1;
	meta->physical_segments = 1;
	if (host != NULL)
		set_host_meta(meta, host, host_len);

	/* the first entry of the table is 0, the first physical segment */
	page = pagelog_new_page(&log, rel, LOG_TABLE_BLOCK, LOG_OPAQUE_SIZE);
	init_table_page(page);

	page = pagelog_new_page(&log, rel, LOG_FIRST_BLOCK, LOG_OPAQUE_SIZE);
	init_log_page(page, 0, meta->epoch, base_index + 1, 0);
	pagelog_finish(&log);
}

/* writer: create an empty log whose first entry will be base_index + 1. */
void
logring_format(Relation rel, uint64 base_index, uint64 base_term,
			   const void *host, uint32 host_len)
{
	if (logring_is_formatted(rel))
		elog(ERROR, "relation \"%s\" is initialized already",
			 RelationGetRelationName(rel));
	format(rel, base_index, base_term, host, host_len, 1);
}

/*
 * writer: write each page anew, and read none.  The epoch may be lost, so it
 * goes on from the time.
 */
void
logring_wipe(Relation rel, const void *host, uint32 host_len)
{
	BlockNumber end = extend_ensure_file(rel);

	format(rel, 0, 0, host, host_len, (uint64) GetCurrentTimestamp());
	for (BlockNumber block = LOG_TABLE_BLOCK + 1; block < end; block++)
	{
		PageLog		log;
		Page		page;

		if (block == LOG_FIRST_BLOCK)
			continue;
		pagelog_begin(&log, rel);
		page = pagelog_new_page(&log, rel, block, LOG_OPAQUE_SIZE);
		if (block < LOG_FIRST_BLOCK)
			init_table_page(page);
		(void) pagelog_finish(&log);
	}
}

static void
load_ring(Relation rel, LogRing *ring)
{
	LogView		view = {0};
	LogOpaque	opaque;
	PGAlignedBlock page;

	log_view(rel, &view);
	if (!log_find_tail(&view, &ring->tail_number, &opaque) ||
		log_load_page(&view, ring->tail_number, &opaque,
					  page.data) != LOG_PAGE_LIVE)
		pagelog_corrupted(rel, LOG_META_BLOCK, "the log has no end");

	/* a page that was lost must not pass for the end */
	for (uint64 step = 2; step < LOG_SEGMENT_PAGES; step *= 2)
		if (log_load_page(&view, ring->tail_number + step, &opaque,
						  NULL) == LOG_PAGE_LIVE)
			pagelog_corrupted(rel, log_page_block(&view, ring->tail_number + 1),
							  "a page of the log is missing");
	ring->node = PgqRelationNode(rel);
	ring->epoch = view.epoch;
	ring->base_index = view.base_index;
	ring->base_term = view.base_term;
	ring->last_index = Max(log_last_index(page.data, &ring->torn),
						   view.base_index);
	ring->tail_block =
		log_block(read_table(rel, ring->tail_number / LOG_SEGMENT_PAGES),
				  ring->tail_number);
	ring->file_blocks = RelationGetNumberOfBlocks(rel);
	ring->move.epoch = 0;
}

/* VACUUM FULL and SET TABLESPACE give the relation another file */
void
log_follow_file(Relation rel, LogRing *ring)
{
	if (!PgqRelNodeEquals(ring->node, PgqRelationNode(rel)))
		load_ring(rel, ring);
}

/*
 * writer: find the end of the log; the handle is allocated in the current
 * memory context
 */
LogRing *
logring_open(Relation rel)
{
	LogRing    *ring = palloc(sizeof(LogRing));

	load_ring(rel, ring);
	return ring;
}

void
logring_close(LogRing *ring)
{
	pfree(ring);
}

void
logring_bounds(LogRing *ring, LogBounds *bounds)
{
	bounds->base_index = ring->base_index;
	bounds->base_term = ring->base_term;
	bounds->first_index = ring->base_index + 1;
	bounds->last_index = ring->last_index;
}

uint64
logring_file_bytes(const LogRing *ring)
{
	return (uint64) ring->file_blocks * BLCKSZ;
}

/* writer: replace the host's state on the meta page, in one record */
XLogRecPtr
logring_write_meta(Relation rel, const void *host, uint32 host_len)
{
	Buffer		buffer;
	PageLog		log;
	XLogRecPtr	lsn;

	check_host_len(host_len);
	buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	pagelog_begin(&log, rel);
	set_host_meta(log_meta(pagelog_change(&log, buffer)), host, host_len);
	lsn = pagelog_finish(&log);
	ReleaseBuffer(buffer);
	return lsn;
}

/* ----------------------------------------------------------------
 *		Removing entries from the end
 * ----------------------------------------------------------------
 */

/*
 * Remove all entries from index on, in one record.  The page on which this
 * entry starts becomes the last one.  The log gets a new epoch, so that the
 * pages after it are no longer part of the log.
 */
static XLogRecPtr
cut_tail(Relation rel, LogRing *ring, uint64 index, const void *host,
		 uint32 host_len)
{
	LogView		view = {0};
	Buffer		meta_buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	Buffer		buffer;
	BlockNumber block;
	uint64		number;
	PageLog		log;
	LogMeta    *meta;
	Page		page;
	uint16		offset;
	XLogRecPtr	lsn;

	log_view(rel, &view);
	if (!log_find_index(&view, ring->tail_number, index, &number))
		pagelog_corrupted(rel, LOG_META_BLOCK,
						  "a page of the log is not where it should be");
	block = log_block(read_table(rel, number / LOG_SEGMENT_PAGES), number);
	buffer = storage_read(rel, block);
	offset = log_entry_offset(rel, BufferGetPage(buffer), index);

	pagelog_begin(&log, rel);
	meta = log_meta(pagelog_change(&log, meta_buffer));
	meta->epoch++;
	meta->anchor_page = number;
	meta->end_segment = number / LOG_SEGMENT_PAGES + 1;
	if (host != NULL)
		set_host_meta(meta, host, host_len);
	page = pagelog_change(&log, buffer);
	((PageHeader) page)->pd_lower = offset;
	log_opaque(page)->starts = (uint16) (index - log_opaque(page)->first_index);
	log_opaque(page)->epoch = meta->epoch;
	ring->epoch = meta->epoch;
	lsn = pagelog_finish(&log);
	ReleaseBuffer(buffer);
	ReleaseBuffer(meta_buffer);

	ring->last_index = index - 1;
	ring->tail_number = number;
	ring->tail_block = block;
	ring->torn = false;
	return lsn;
}

/* ----------------------------------------------------------------
 *		Appending
 * ----------------------------------------------------------------
 */

static Size
page_room(Page page)
{
	return ((PageHeader) page)->pd_upper - ((PageHeader) page)->pd_lower;
}

/* Finish the current record, if there is one */
static void
run_finish(LogRun *run)
{
	if (run->page == NULL)
		return;
	run->lsn = pagelog_finish(&run->log);
	for (int i = 0; i < run->npins; i++)
		ReleaseBuffer(run->pins[i]);
	run->npins = 0;
	run->page = NULL;
}

/* Add a buffer to those that are released after the current record */
static Buffer
run_pin(LogRun *run, Buffer buffer)
{
	Assert(run->npins < (int) lengthof(run->pins));
	run->pins[run->npins++] = buffer;
	return buffer;
}

/*
 * The next page is the first of a new segment.  Use a spare segment, or add a
 * new one at the end of the file, in the same record as the page.  Returns the
 * physical segment.
 */
static uint32
begin_segment(Relation rel, LogRun *run, uint64 number)
{
	uint64		segment = number / LOG_SEGMENT_PAGES;
	Buffer		buffer;
	LogMeta    *meta;
	uint32		physical;

	buffer = run_pin(run, log_read_meta_page(rel, BUFFER_LOCK_UNLOCK));
	meta = log_meta(pagelog_change(&run->log, buffer));
	if (segment < meta->spare_segment)
		physical = read_table(rel, segment);
	else
	{
		if (segment - meta->first_segment >= LOG_MAX_SEGMENTS)
			ereport(ERROR,
					(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					 errmsg("relation \"%s\" is full",
							RelationGetRelationName(rel)),
					 errdetail("The log has %llu segments of %d pages.",
							   (unsigned long long) (segment -
													 meta->first_segment),
							   LOG_SEGMENT_PAGES)));
		buffer = run_pin(run, storage_read(rel, log_table_block(segment)));
		physical = meta->physical_segments++;
		log_table(change_table(&run->log, buffer))[log_table_slot(segment)] =
			physical;
		meta->spare_segment = segment + 1;
	}
	meta->end_segment = segment + 1;
	meta->anchor_page = number;
	return physical;
}

/* Start a record with a new last page */
static void
run_next_page(Relation rel, LogRing *ring, LogRun *run, uint64 first_index,
			  uint32 carry)
{
	uint64		number = ring->tail_number + 1;
	BlockNumber block = ring->tail_block + 1;
	BlockNumber need = block + 1;

	run_finish(run);
	CHECK_FOR_INTERRUPTS();
	pagelog_begin(&run->log, rel);
	if (number % LOG_SEGMENT_PAGES == 0)
	{
		block = log_block(begin_segment(rel, run, number), number);

		/* a reader may not know yet that the file was once truncated */
		need = block + LOG_SEGMENT_PAGES;
	}
	if (need > ring->file_blocks)
		ring->file_blocks = extend_relation(rel, need);
	run->page = pagelog_new_page(&run->log, rel, block, LOG_OPAQUE_SIZE);
	init_log_page(run->page, number, ring->epoch, first_index, carry);
	ring->tail_number = number;
	ring->tail_block = block;
}

/* Append one entry */
static void
append_entry(Relation rel, LogRing *ring, LogRun *run, const LogEntry *entry)
{
	const char *data = entry->data;
	uint32		left = entry->size;
	PageHeader	header;

	if (run->page == NULL || page_room(run->page) < LOG_HEADER_SIZE)
		run_next_page(rel, ring, run, entry->index, 0);
	header = (PageHeader) run->page;
	log_header_set((char *) run->page + header->pd_lower, entry);
	header->pd_lower += LOG_HEADER_SIZE;
	log_opaque(run->page)->starts++;

	while (left > 0)
	{
		Size		bytes = Min(left, page_room(run->page));

		memcpy((char *) run->page + header->pd_lower, data, bytes);
		header->pd_lower += bytes;
		data += bytes;
		left -= bytes;
		if (left > 0)
		{
			run_next_page(rel, ring, run, entry->index + 1, left);
			header = (PageHeader) run->page;
		}
	}
	ring->last_index = entry->index;
}

/* writer: append n entries with consecutive indexes; see logring.h. */
XLogRecPtr
logring_append(Relation rel, LogRing *ring, const LogEntry *entries, int n,
			   const void *host, uint32 host_len)
{
	LogRun		run = {0};
	Buffer		tail;

	check_host_len(host_len);
	log_follow_file(rel, ring);
	if (n > 0 && (entries[0].index > ring->last_index + 1 ||
				  entries[0].index <= ring->base_index))
		elog(ERROR,
			 "entry %llu cannot be appended to a log of entries %llu to %llu",
			 (unsigned long long) entries[0].index,
			 (unsigned long long) ring->base_index + 1,
			 (unsigned long long) ring->last_index);

	run.lsn = InvalidXLogRecPtr;
	if (n > 0 && (ring->torn || entries[0].index <= ring->last_index))
		run.lsn = cut_tail(rel, ring, entries[0].index, host, host_len);
	else if (host != NULL)
		run.lsn = logring_write_meta(rel, host, host_len);
	if (n == 0)
		return run.lsn;

	tail = storage_read(rel, ring->tail_block);
	if (page_room(BufferGetPage(tail)) >= LOG_HEADER_SIZE)
	{
		pagelog_begin(&run.log, rel);
		run.page = pagelog_change(&run.log, run_pin(&run, tail));
	}
	else
		ReleaseBuffer(tail);
	for (int i = 0; i < n; i++)
	{
		Assert(entries[i].index == entries[0].index + i);
		append_entry(rel, ring, &run, &entries[i]);
	}
	run_finish(&run);
	return run.lsn;
}

/* ----------------------------------------------------------------
 *		Removing entries from the start
 * ----------------------------------------------------------------
 */

/*
 * Turn the segments before the first page into spare ones.  One record covers
 * as many as have their new entries on the same page of the segment table.
 */
static XLogRecPtr
reclaim_segments(Relation rel, Buffer meta_buffer)
{
	LogMeta    *meta = log_meta(BufferGetPage(meta_buffer));
	XLogRecPtr	lsn = InvalidXLogRecPtr;

	while (meta->first_segment < meta->first_page / LOG_SEGMENT_PAGES)
	{
		BlockNumber block = log_table_block(meta->spare_segment);
		Buffer		table_buffer = storage_read(rel, block);
		PageLog		log;
		LogMeta    *changed;
		uint32	   *table;

		CHECK_FOR_INTERRUPTS();
		pagelog_begin(&log, rel);
		changed = log_meta(pagelog_change(&log, meta_buffer));
		table = log_table(change_table(&log, table_buffer));
		while (changed->first_segment < changed->first_page /
			   LOG_SEGMENT_PAGES &&
			   log_table_block(changed->spare_segment) == block)
		{
			table[log_table_slot(changed->spare_segment)] =
				read_table(rel, changed->first_segment);
			changed->first_segment++;
			changed->spare_segment++;
		}
		lsn = pagelog_finish(&log);
		ReleaseBuffer(table_buffer);
	}
	return lsn;
}

/* Callback that copies the entry's term, type and size */
static bool
note_entry(const LogEntry *entry, void *arg)
{
	*(LogEntry *) arg = *entry;
	return false;
}

/*
 * writer: remove all entries up to and including index; their pages are
 * reused.  If index is after the last entry, all entries are removed.
 */
XLogRecPtr
logring_truncate_head(Relation rel, LogRing *ring, uint64 index)
{
	LogView		view = {0};
	Buffer		meta_buffer;
	uint64		number;
	LogEntry	entry = {0};
	PageLog		log;
	LogMeta    *meta;
	XLogRecPtr	lsn;
	XLogRecPtr	reclaim_lsn;

	log_follow_file(rel, ring);
	index = Min(index, ring->last_index);
	if (index <= ring->base_index)
		return InvalidXLogRecPtr;

	logring_visit(rel, index, index, note_entry, &entry);
	log_view(rel, &view);
	if (entry.index != index ||
		!log_find_index(&view, ring->tail_number, index + 1, &number))
		pagelog_corrupted(rel, LOG_META_BLOCK,
						  "a page of the log is not where it should be");

	meta_buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	pagelog_begin(&log, rel);
	meta = log_meta(pagelog_change(&log, meta_buffer));
	meta->base_index = index;
	meta->base_term = entry.term;
	meta->first_page = number;
	lsn = pagelog_finish(&log);
	ring->base_index = index;
	ring->base_term = entry.term;
	reclaim_lsn = reclaim_segments(rel, meta_buffer);
	ReleaseBuffer(meta_buffer);
	return reclaim_lsn != InvalidXLogRecPtr ? reclaim_lsn : lsn;
}

/*
 * Prepare for log_reset(): give the first physical segment to the next segment that
 * has no place yet.  Nothing of the present log uses that entry of the table.
 */
void
log_prepare_reset(Relation rel)
{
	Buffer		meta_buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	uint64		segment = log_meta(BufferGetPage(meta_buffer))->spare_segment;
	Buffer		table_buffer = storage_read(rel, log_table_block(segment));
	PageLog		log;

	pagelog_begin(&log, rel);
	log_table(change_table(&log, table_buffer))[log_table_slot(segment)] = 0;
	(void) pagelog_finish(&log);
	ReleaseBuffer(table_buffer);
	ReleaseBuffer(meta_buffer);
}

/*
 * Empty the log, as part of a record, after log_prepare_reset().  The log starts
 * over in the first physical segment, and all others are unused.  After the record,
 * the caller must release *meta_buffer.
 *
 * This reads neither the pages of the log nor the segment table.  After pg_resetwal,
 * for example, these may contradict the meta page.  The new epoch is far above those
 * that lost WAL records may have set, so no old page is taken for a new one.
 */
void
log_reset(PageLog *log, Relation rel, uint64 base_index, uint64 base_term,
		  const void *host, uint32 host_len, Buffer *meta_buffer)
{
	LogMeta    *meta;
	uint64		number;
	Page		page;

	check_host_len(host_len);
	*meta_buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	meta = log_meta(pagelog_change(log, *meta_buffer));
	meta->first_segment = meta->spare_segment;
	meta->end_segment = meta->spare_segment = meta->first_segment + 1;
	meta->physical_segments = 1;
	number = meta->first_segment * LOG_SEGMENT_PAGES;
	page = pagelog_new_page(log, rel, log_block(0, number), LOG_OPAQUE_SIZE);

	meta->epoch += UINT64CONST(1) << 32;
	meta->base_index = base_index;
	meta->base_term = base_term;
	meta->first_page = meta->anchor_page = number;
	if (host != NULL)
		set_host_meta(meta, host, host_len);
	init_log_page(page, number, meta->epoch, base_index + 1, 0);
}
