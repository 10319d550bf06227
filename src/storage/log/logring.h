/*-------------------------------------------------------------------------
 *
 * logring.h
 *	  The log: entries with an index, in a ring of page segments.
 *
 * Entries have consecutive indexes.  Each has a term, a type and data.  The
 * end of the log can be rewritten from any index on, and entries can be
 * removed from its start at any time.  The log need not fit into memory.
 * Opening it takes the same small number of page reads however long it is.
 *
 * As for the tree, there is one writer; tree.h describes the locks.  Readers
 * in other processes may read at the same time.  "Host" in this folder means
 * the code that uses the storage; it can keep some state of its own on the
 * meta page ("host meta").
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/log/logring.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOGRING_H
#define PGQ_LOGRING_H

#include "access/xlogdefs.h"
#include "utils/relcache.h"

#include "storage/shrink_step.h"

/*
 * Space on the meta page for the host's own durable state (identity, term,
 * vote)
 */
#define LOGRING_MAX_META_BYTES	2048

typedef struct LogEntry
{
	uint64		index;
	uint64		term;
	uint8		type;
	uint32		size;
	const char *data;			/* borrowed */
} LogEntry;

/*
 * Bounds of the log.  base is the last entry before the first one.  If the log
 * is empty, first_index == last_index + 1
 */
typedef struct LogBounds
{
	uint64		base_index;
	uint64		base_term;
	uint64		first_index;	/* base_index + 1 */
	uint64		last_index;
} LogBounds;

/*
 * The writer's handle.  It knows where the log ends, so that an append need
 * not read the meta page.  It belongs to one process.  Open a new one with
 * logring_open() when the writer starts, and after an ERROR in any writer
 * function: the pages of the relation are then still consistent, but the
 * handle is not.
 */
typedef struct LogRing LogRing;

/* writer: create an empty log whose first entry will be base_index + 1 */
extern void logring_format(Relation rel, uint64 base_index, uint64 base_term,
						   const void *meta, uint32 meta_len);

/* writer: an empty log in a damaged file, whose contents are lost */
extern void logring_wipe(Relation rel, const void *host, uint32 host_len);
extern bool logring_is_formatted(Relation rel);

/*
 * writer: find the end of the log; the handle is allocated in the current
 * memory context
 */
extern LogRing *logring_open(Relation rel);
extern void logring_close(LogRing *ring);
extern void logring_bounds(LogRing *ring, LogBounds *bounds);
extern uint64 logring_file_bytes(const LogRing *ring);

/* reader: the bounds of the log, without a writer's handle */
extern void logring_read_bounds(Relation rel, LogBounds *bounds);

/*
 * reader: index and term of the last entry.  If the log is empty, they are
 * those of its base
 */
extern void logring_read_last(Relation rel, uint64 *index, uint64 *term);

/*
 * reader / writer: the host's state on the meta page.  Writing it takes one
 * WAL record with one page
 */
extern uint32 logring_read_meta(Relation rel, void *meta, uint32 max);
extern XLogRecPtr logring_write_meta(Relation rel, const void *meta,
									 uint32 meta_len);

/*
 * writer: append n entries with consecutive indexes.
 *
 * If the first one is at or before last_index, the old entries from there on
 * are removed first.  They never come back, even if the server crashes before
 * the new ones are written.
 *
 * If meta is not NULL, it becomes the host's state on the meta page before any
 * entry is written: in the record that removes old entries if there is one,
 * otherwise in a record of its own.
 *
 * Writes one WAL record for each page.  Does not flush.  Returns the LSN after
 * the last record.
 */
extern XLogRecPtr logring_append(Relation rel, LogRing *ring,
								 const LogEntry *entries, int n,
								 const void *meta, uint32 meta_len);

/*
 * reader / writer: return the entries from index first to at most last: at
 * least one, and then as many as fit in max_bytes.  Returns their number; 0 if
 * first is not in the log.  *entries is one palloc'd chunk that contains the
 * array and the data.
 */
extern int	logring_read(Relation rel, uint64 first, uint64 last,
						 uint64 max_bytes, LogEntry **entries);

/*
 * reader / writer: call visit for each entry with its term, type and size,
 * without reading its data; stops when the callback returns false
 */
typedef bool (*LogVisit) (const LogEntry *entry, void *arg);
extern void logring_visit(Relation rel, uint64 first, uint64 last,
						  LogVisit visit, void *arg);

/*
 * writer: remove all entries up to and including index; their pages are reused
 */
extern XLogRecPtr logring_truncate_head(Relation rel, LogRing *ring,
										uint64 index);

/*
 * writer: take a short step towards a file of at most so many bytes, as far as
 * the entries allow.  Any other function may be called between the steps.
 */
extern ShrinkStep logring_shrink(Relation rel, LogRing *ring, uint64 bytes);

/* reader: size of the file, and how much of it is in use */
extern void logring_sizes(Relation rel, uint64 *file_bytes, uint64 *used_bytes);

#endif							/* PGQ_LOGRING_H */
