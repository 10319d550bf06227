/*-------------------------------------------------------------------------
 *
 * log_int.h
 *	  Layout of the log's pages, and declarations shared by its files.
 *
 * The relation consists of these blocks:
 *
 *		0		the meta page
 *		1..8	the segment table
 *		9..		segments of LOG_SEGMENT_PAGES pages each
 *
 * The log is a sequence of pages.  They are numbered from 0 on and keep their
 * numbers for ever.  Page n belongs to segment n / LOG_SEGMENT_PAGES.  The
 * file is used as a ring of physical segments.  The segment table says which
 * physical segment holds a segment.  It is a ring too, indexed by the segment
 * number modulo its size.
 *
 * The segments from first_segment up to end_segment contain the log.  Those
 * from end_segment up to spare_segment have a place in the file but no
 * contents yet.  A segment before the start of the log becomes the last spare
 * one.  So each physical segment is in the table exactly once.
 *
 * The pages contain a stream of bytes: the entries, each with a header and its
 * data.  A header is never split across pages.  Data may continue over many
 * pages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/log/log_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOG_INT_H
#define PGQ_LOG_INT_H

#include "storage/buf.h"
#include "storage/bufpage.h"

#include "logring.h"
#include "storage/pagelog.h"
#include "util/compat.h"

#define LOG_MAGIC				0x6c517071
#define LOG_VERSION				1

#define LOG_META_BLOCK			0
#define LOG_TABLE_BLOCK			1
#define LOG_TABLE_PAGES			8
#define LOG_FIRST_BLOCK			(LOG_TABLE_BLOCK + LOG_TABLE_PAGES)
#define LOG_SEGMENT_PAGES		256

#define LOG_META_ID				0xFB72
#define LOG_TABLE_ID			0xFB73
#define LOG_PAGE_ID				0xFB74

typedef struct LogOpaque
{
	uint64		number;			/* number of the page in the log */
	uint64		epoch;			/* epoch of the log when the page was started */
	uint64		first_index;	/* index of the first entry that starts on the
								 * page; if none does, of the next entry */
	uint32		carry;			/* bytes that an entry from an earlier page
								 * still lacks at the start of this page */
	uint16		starts;			/* number of entries that start on the page */
	uint16		page_id;		/* LOG_*_ID, the page's last two bytes */
} LogOpaque;

#define LOG_OPAQUE_SIZE			MAXALIGN(sizeof(LogOpaque))
#define LOG_PAGE_START			MAXALIGN(SizeOfPageHeaderData)
#define LOG_PAGE_ROOM			(BLCKSZ - LOG_PAGE_START - LOG_OPAQUE_SIZE)

/*
 * Size of the segment table.  With pages of 8 kB it is enough for 31 GB of log
 */
#define LOG_TABLE_ENTRIES		(LOG_PAGE_ROOM / sizeof(uint32))
#define LOG_MAX_SEGMENTS		(LOG_TABLE_PAGES * LOG_TABLE_ENTRIES)

/* Contents of the meta page.  New fields may only be added at the end. */
typedef struct LogMeta
{
	uint32		magic;
	uint32		version;

	/*
	 * Increased whenever the end of the log is cut off.  Pages after the
	 * anchor that have an earlier epoch are not part of the log any more
	 */
	uint64		epoch;
	uint64		base_index;		/* last entry that was removed from the start */
	uint64		base_term;
	uint64		first_page;		/* page on which the entry after base_index
								 * starts, or will start */
	uint64		anchor_page;	/* a page that is known to be part of the log,
								 * in its last segment; see log_read.c */
	uint64		first_segment;
	uint64		end_segment;
	uint64		spare_segment;
	uint32		physical_segments;	/* number of physical segments in the
									 * file */
	uint32		host_len;
	char		host[LOGRING_MAX_META_BYTES];
} LogMeta;

/* Size of the header before an entry's data: term, size, type; not aligned */
#define LOG_HEADER_SIZE \
	(sizeof(uint64) + sizeof(uint32) + sizeof(uint8))

static inline LogOpaque *
log_opaque(Page page)
{
	return (LogOpaque *) ((char *) page + BLCKSZ - LOG_OPAQUE_SIZE);
}

static inline LogMeta *
log_meta(Page page)
{
	return (LogMeta *) PageGetContents(page);
}

static inline uint32 *
log_table(Page page)
{
	return (uint32 *) PageGetContents(page);
}

static inline void
log_header_get(const char *p, LogEntry *entry)
{
	memcpy(&entry->term, p, sizeof(uint64));
	memcpy(&entry->size, p + sizeof(uint64), sizeof(uint32));
	entry->type = (uint8) p[sizeof(uint64) + sizeof(uint32)];
}

static inline void
log_header_set(char *p, const LogEntry *entry)
{
	memcpy(p, &entry->term, sizeof(uint64));
	memcpy(p + sizeof(uint64), &entry->size, sizeof(uint32));
	p[sizeof(uint64) + sizeof(uint32)] = (char) entry->type;
}

/* Bytes on a page that belong to an entry from an earlier page */
static inline uint32
log_carried(const LogOpaque *opaque)
{
	return Min(opaque->carry, LOG_PAGE_ROOM);
}

static inline BlockNumber
log_table_block(uint64 segment)
{
	return LOG_TABLE_BLOCK + (segment % LOG_MAX_SEGMENTS) / LOG_TABLE_ENTRIES;
}

static inline int
log_table_slot(uint64 segment)
{
	return (segment % LOG_MAX_SEGMENTS) % LOG_TABLE_ENTRIES;
}

static inline BlockNumber
log_block(uint32 physical, uint64 number)
{
	return LOG_FIRST_BLOCK + physical * LOG_SEGMENT_PAGES +
		number % LOG_SEGMENT_PAGES;
}

/* A segment that is being copied to the place of a spare one (log_shrink.c) */
typedef struct LogMove
{
	uint64		epoch;			/* when it began; 0: there is none */
	uint64		segment;
	uint64		spare;
	uint32		copied;			/* pages */
} LogMove;

struct LogRing
{
	PgqRelNode	node;			/* the relation file that this handle
								 * describes */
	uint64		epoch;
	uint64		base_index;
	uint64		base_term;
	uint64		last_index;
	uint64		tail_number;	/* number of the last page */
	BlockNumber tail_block;
	BlockNumber file_blocks;	/* length of the file, as far as known */
	bool		torn;			/* an incomplete entry follows the last one */
	LogMove		move;
};

/* Copy of the meta page's bounds, from which a reader works */
typedef struct LogView
{
	Relation	rel;
	BufferAccessStrategy ring;	/* for its pages; usually NULL */
	uint64		epoch;
	uint64		base_index;
	uint64		base_term;
	uint64		first_page;
	uint64		anchor_page;
	uint64		first_segment;
	uint64		end_segment;
} LogView;

typedef enum LogPageState
{
	LOG_PAGE_LIVE,				/* part of the log */
	LOG_PAGE_NONE,				/* after the end of the log */
	LOG_PAGE_CHANGED			/* the view is out of date */
} LogPageState;

/* log_read.c */
extern Buffer log_read_meta_page(Relation rel, int lock);
extern bool log_view(Relation rel, LogView *view);
extern BlockNumber log_page_block(const LogView *view, uint64 number);
extern LogPageState log_load_page(const LogView *view, uint64 number,
								  LogOpaque *opaque, char *page);
extern bool log_find_tail(const LogView *view, uint64 *number,
						  LogOpaque *opaque);
extern bool log_find_index(const LogView *view, uint64 tail, uint64 index,
						   uint64 *number);
extern uint64 log_last_index(Page page, bool *torn);
extern uint16 log_entry_offset(Relation rel, Page page, uint64 index);

/* logring.c */
extern void log_follow_file(Relation rel, LogRing *ring);
extern void log_prepare_reset(Relation rel);
extern void log_reset(PageLog *log, Relation rel, uint64 base_index,
					  uint64 base_term,
					  const void *host, uint32 host_len,
					  Buffer *meta_buffer);

#endif							/* PGQ_LOG_INT_H */
