/*-------------------------------------------------------------------------
 *
 * log_shrink.c
 *	  Making the log's file shorter.
 *
 * The last physical segment is given up, again and again.  If it is not
 * spare, its pages are first copied to one that is.  Nobody looks at the
 * copies until one record changes the segment table, so a move can be abandoned
 * at any point.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/log/log_shrink.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "log_int.h"
#include "storage/truncate.h"

#define PAGES_PER_STEP			16

static BlockNumber
block_of(Relation rel, uint64 number)
{
	LogView		view = {.rel = rel};

	return log_page_block(&view, number);
}

static uint32
place_of(Relation rel, uint64 segment)
{
	return (block_of(rel, segment * LOG_SEGMENT_PAGES) - LOG_FIRST_BLOCK) /
		LOG_SEGMENT_PAGES;
}

static void
set_place(PageLog *log, Relation rel, uint64 segment, uint32 physical)
{
	Buffer		buffer = storage_read(rel, log_table_block(segment));
	Page		page = pagelog_take_page(log, buffer);

	log_table(page)[log_table_slot(segment)] = physical;
}

/* Find the segment that lies last in the file, and the spare that lies first */
static LogMove
plan_move(Relation rel, const LogMeta *meta)
{
	LogMove		move = {0};
	uint32		lowest = PG_UINT32_MAX;

	for (uint64 s = meta->first_segment; s < meta->spare_segment; s++)
	{
		uint32		physical = place_of(rel, s);

		if (physical == meta->physical_segments - 1)
		{
			move.epoch = meta->epoch;
			move.segment = s;
		}
		if (s >= meta->end_segment && physical < lowest)
		{
			lowest = physical;
			move.spare = s;
		}
	}
	if (move.epoch == 0)
		pagelog_corrupted(rel, LOG_TABLE_BLOCK,
						  "the segment table lacks a segment");
	if (move.segment >= meta->end_segment)
		move.spare = move.segment;
	return move;
}

/* The file grows only after all spare segments were used, this one too */
static bool
move_is_valid(const LogMove *move, const LogMeta *meta)
{
	return move->epoch == meta->epoch &&
		move->segment >= meta->first_segment &&
		move->spare >= meta->end_segment;
}

/*
 * Returns whether all pages are copied.  Within an epoch only the last page of
 * the log changes, and that is copied in the step that ends the move.
 */
static bool
copy_pages(Relation rel, LogRing *ring)
{
	LogMove    *move = &ring->move;
	uint64		first = move->segment * LOG_SEGMENT_PAGES;
	uint64		pages = Min(ring->tail_number + 1 - first, LOG_SEGMENT_PAGES);
	uint64		stop = Min(pages, move->copied + PAGES_PER_STEP);
	BlockNumber from = block_of(rel, first);
	BlockNumber to = block_of(rel, move->spare * LOG_SEGMENT_PAGES);

	for (; move->copied < stop; move->copied++)
	{
		Buffer		source = storage_read(rel, from + move->copied);
		Page		page = BufferGetPage(source);
		PageLog		log;

		if (PageIsNew(page) || log_opaque(page)->number != first + move->copied)
			pagelog_corrupted(rel, from + move->copied,
							  "a page of the log is missing");
		pagelog_begin(&log, rel);
		memcpy(pagelog_new_page(&log, rel, to + move->copied, LOG_OPAQUE_SIZE),
			   page, BLCKSZ);
		(void) pagelog_finish(&log);
		ReleaseBuffer(source);
	}
	return move->copied == pages;
}

/* The segment gets the place of the spare, which gets that of the last spare */
static void
finish_move(Relation rel, LogRing *ring, Buffer meta_buffer)
{
	LogMeta    *meta = log_meta(BufferGetPage(meta_buffer));
	uint32		of_spare = place_of(rel, ring->move.spare);
	uint32		of_last = place_of(rel, meta->spare_segment - 1);
	PageLog		log;

	pagelog_begin(&log, rel);
	meta = log_meta(pagelog_change(&log, meta_buffer));
	meta->spare_segment--;
	meta->physical_segments--;
	set_place(&log, rel, ring->move.segment, of_spare);
	set_place(&log, rel, ring->move.spare, of_last);
	(void) pagelog_finish(&log);
	ring->tail_block = block_of(rel, ring->tail_number);
	ring->move.epoch = 0;
}

static void
move_step(Relation rel, LogRing *ring, Buffer meta_buffer)
{
	const LogMeta *meta = log_meta(BufferGetPage(meta_buffer));

	if (!move_is_valid(&ring->move, meta))
		ring->move = plan_move(rel, meta);
	if (ring->move.segment == ring->move.spare || copy_pages(rel, ring))
		finish_move(rel, ring, meta_buffer);
}

ShrinkStep
logring_shrink(Relation rel, LogRing *ring, uint64 bytes)
{
	Buffer		meta_buffer;
	const LogMeta *meta;
	BlockNumber end;
	bool		moves;
	ShrinkStep	step;

	log_follow_file(rel, ring);
	if (logring_file_bytes(ring) <= bytes)
		return SHRINK_STEP_DONE;
	meta_buffer = log_read_meta_page(rel, BUFFER_LOCK_UNLOCK);
	meta = log_meta(BufferGetPage(meta_buffer));
	end = log_block(meta->physical_segments, 0);

	/* each truncation flushes the WAL, so it waits until it is worth that */
	moves = meta->spare_segment > meta->end_segment &&
		(uint64) end * BLCKSZ > bytes &&
		ring->file_blocks < end + TRUNCATE_STRETCH;
	if (moves)
		move_step(rel, ring, meta_buffer);
	ReleaseBuffer(meta_buffer);
	if (moves)
		return SHRINK_STEP_MORE;
	if (ring->file_blocks <= end)
		return SHRINK_STEP_DONE;
	step = storage_truncate(rel, STORAGE_LOG, end);
	ring->file_blocks = storage_blocks(rel);

	/* further segments may have to move */
	return step == SHRINK_STEP_DONE ? SHRINK_STEP_MORE : step;
}
