/*-------------------------------------------------------------------------
 *
 * pagelog.h
 *	  Changes of pages, and their WAL records.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/pagelog.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PAGELOG_H
#define PGQ_PAGELOG_H

#include "access/xlogdefs.h"
#include "storage/buf.h"
#include "storage/bufpage.h"
#include "storage/damage.h"
#include "utils/relcache.h"

/* Maximum number of pages in one WAL record */
#define PAGELOG_MAX_PAGES	4

/*
 * A WAL record that is being prepared, with working copies of some pages.
 * Other processes see the changes only after pagelog_finish().  If an error
 * occurs before that, nothing has changed.  The structure is on the caller's
 * stack.  The working copies are static, so a process can prepare only one
 * record at a time.
 */
typedef struct PageLog
{
	bool		logged;			/* must the change be WAL-logged? */
	int			npages;
	Buffer		buffers[PAGELOG_MAX_PAGES];

	/* log the whole page, not only the differences */
	bool		whole[PAGELOG_MAX_PAGES];
	bool		owned[PAGELOG_MAX_PAGES];	/* we release the pin */
	bool		locked[PAGELOG_MAX_PAGES];	/* see pagelog_admit_readers() */
} PageLog;

extern void pagelog_begin(PageLog *log, Relation rel);
extern bool pagelog_includes(PageLog *log, Buffer buffer);
extern bool pagelog_needs_image(Buffer buffer);
extern Page pagelog_change(PageLog *log, Buffer buffer);
extern Page pagelog_take_page(PageLog *log, Buffer buffer);
extern Page pagelog_overwrite(PageLog *log, Buffer buffer, Size special_size);
extern Page pagelog_reuse_page(PageLog *log, Buffer buffer, Size special_size);
extern Page pagelog_new_page(PageLog *log, Relation rel, BlockNumber block,
							 Size special_size);
extern Page pagelog_ring_page(PageLog *log, Relation rel, BlockNumber block,
							  Size special_size, BufferAccessStrategy ring);
extern void pagelog_admit_readers(PageLog *log);
extern XLogRecPtr pagelog_finish(PageLog *log);
extern void pagelog_abort(PageLog *log);

extern void pagelog_corrupted(Relation rel, BlockNumber block, const char *what)
#if defined(__GNUC__)
			__attribute__((noreturn))
#endif
;

#endif							/* PGQ_PAGELOG_H */
