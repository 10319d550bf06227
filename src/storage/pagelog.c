/*-------------------------------------------------------------------------
 *
 * pagelog.c
 *	  Changes of pages, and their WAL records.
 *
 * All changes of the two relations are made by this file.  A change of up to
 * four pages is one WAL record.  The caller calls pagelog_begin(), then
 * pagelog_change() for each page to be modified, and pagelog_overwrite() or
 * pagelog_new_page() for each page whose old contents are not needed, and
 * finally pagelog_finish().  It modifies working copies.  The pages themselves
 * change only in pagelog_finish(), all at once, so an error before that leaves
 * nothing half done.
 *
 * The records have the format of PostgreSQL's generic WAL.  PostgreSQL can
 * replay them by itself, so a server with our relations starts, recovers and
 * runs as a standby without our library.
 *
 * The records are not created by GenericXLogFinish(), because that compares
 * the old and the new page byte by byte.  This took three quarters of the time
 * of an append to the log.  Here pages are compared by words, and the working
 * copies are kept from one record to the next.
 *
 * The function that replays a record, generic_redo(), expects for each page
 * either a full image or a series of fragments.  A fragment is an offset and a
 * length of two bytes each, and then the bytes to write there.  Afterwards it
 * fills the hole between pd_lower and pd_upper with zeroes.  This format is
 * the same in all supported versions of PostgreSQL.  Everything that depends
 * on it is in this file.
 *
 * A page whose old contents are not needed is logged as a full image.  Its
 * replay then does not depend on the contents of the file.  This matters
 * because extending a file is not logged: the extension may be lost in a
 * crash.  An image leaves out the hole in the middle of the page, so that an
 * empty page takes only a few bytes of WAL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/pagelog.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/rmgr.h"
#include "access/xlog.h"
#include "access/xloginsert.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "pagelog.h"
#include "util/compat.h"
#include "util/progress.h"

/* Size of a fragment's header: its offset and its length */
#define FRAGMENT_HEADER		(2 * sizeof(uint16))

/*
 * Pages are compared in units of this size; fragments are at least this far
 * apart
 */
#define WORD				sizeof(uint64)

/* Unchanged parts are skipped in steps of this size */
#define STRIDE				512

/*
 * If the fragments of a page would take more than this, the whole page is
 * logged
 */
#define MAX_DELTA			(BLCKSZ - 256)

typedef struct Delta
{
	Size		size;
	bool		overflow;		/* too many differences: log the whole page */
	char		data[MAX_DELTA];
} Delta;

/*
 * The working copies of the pages, and their differences.  Only valid while a
 * record is prepared
 */
static PGAlignedBlock images[PAGELOG_MAX_PAGES];
static Delta deltas[PAGELOG_MAX_PAGES];

/*
 * Start a record.  rel determines whether the change is WAL-logged.  The
 * record may also contain pages of another relation.
 */
void
pagelog_begin(PageLog *log, Relation rel)
{
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot change relation \"%s\" during recovery",
						RelationGetRelationName(rel))));
	log->logged = RelationNeedsWAL(rel);
	log->npages = 0;
}

/* Add a page to the record; it must be locked exclusively */
static Page
add_page(PageLog *log, Buffer buffer, bool owned, bool whole)
{
	int			i = log->npages;

	if (i >= PAGELOG_MAX_PAGES)
		elog(ERROR, "too many pages in one record");
	log->buffers[i] = buffer;
	log->owned[i] = owned;
	log->whole[i] = whole;
	log->locked[i] = true;
	log->npages++;
	return images[i].data;
}

/* Position of a page in the record; -1 if it is not part of it */
static int
find_page(PageLog *log, Buffer buffer)
{
	for (int i = 0; i < log->npages; i++)
	{
		if (log->buffers[i] == buffer)
			return i;
	}
	return -1;
}

/* Is the page part of the record? */
bool
pagelog_includes(PageLog *log, Buffer buffer)
{
	return find_page(log, buffer) >= 0;
}

/* Will the next change log the whole page, as the first after a checkpoint? */
bool
pagelog_needs_image(Buffer buffer)
{
	return XLogCheckBufferNeedsBackup(buffer);
}

static Page
change(PageLog *log, Buffer buffer, bool owned)
{
	Page		page;

	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	page = add_page(log, buffer, owned, false);
	memcpy(page, BufferGetPage(buffer), BLCKSZ);
	return page;
}

/*
 * Return the working copy of a page that is to be modified.  The caller must
 * hold a pin and keeps it.  The page is locked exclusively here and unlocked
 * at the end of the record.  A second call for the same buffer returns the
 * same copy.
 */
Page
pagelog_change(PageLog *log, Buffer buffer)
{
	int			i = find_page(log, buffer);

	return i >= 0 ? images[i].data : change(log, buffer, false);
}

/* The same, but the record takes over the caller's pin */
Page
pagelog_take_page(PageLog *log, Buffer buffer)
{
	int			i = find_page(log, buffer);

	if (i < 0)
		return change(log, buffer, true);
	ReleaseBuffer(buffer);
	return images[i].data;
}

static Page
overwrite(PageLog *log, Buffer buffer, Size special_size, bool owned)
{
	Page		page;

	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	page = add_page(log, buffer, owned, true);
	PageInit(page, BLCKSZ, special_size);
	return page;
}

/*
 * The same, for a page whose old contents are not needed.  The working copy is
 * an empty page with a zeroed special space of special_size bytes.  The page
 * may already be part of the record.
 */
Page
pagelog_overwrite(PageLog *log, Buffer buffer, Size special_size)
{
	int			i = find_page(log, buffer);

	if (i < 0)
		return overwrite(log, buffer, special_size, false);
	log->whole[i] = true;
	PageInit(images[i].data, BLCKSZ, special_size);
	return images[i].data;
}

/*
 * The same, but the page must not yet be part of the record, which takes over
 * the caller's pin
 */
Page
pagelog_reuse_page(PageLog *log, Buffer buffer, Size special_size)
{
	Assert(!pagelog_includes(log, buffer));
	return overwrite(log, buffer, special_size, true);
}

/*
 * The same, for a block whose old contents are not even read.  After an error
 * the page may be left zeroed in its buffer, so the old contents must not be
 * needed in that case either.  The block must be within the file; see
 * extend_relation().
 */
Page
pagelog_new_page(PageLog *log, Relation rel, BlockNumber block,
				 Size special_size)
{
	return pagelog_ring_page(log, rel, block, special_size, NULL);
}

/* The same, with a buffer of this ring unless it is NULL */
Page
pagelog_ring_page(PageLog *log, Relation rel, BlockNumber block,
				  Size special_size, BufferAccessStrategy ring)
{
	Buffer		buffer;
	Page		page;

	buffer = ReadBufferExtended(rel, MAIN_FORKNUM, block, RBM_ZERO_AND_LOCK,
								ring);
	page = add_page(log, buffer, true, true);
	PageInit(page, BLCKSZ, special_size);
	return page;
}

/*
 * Unlock the record's pages until pagelog_finish(), before something that may
 * wait for the disk.  They are unchanged so far, and nobody else changes them.
 * A page whose old contents are not needed may be zeroed, and stays locked.
 */
void
pagelog_admit_readers(PageLog *log)
{
	for (int i = 0; i < log->npages; i++)
	{
		if (!log->locked[i] || log->whole[i])
			continue;
		LockBuffer(log->buffers[i], BUFFER_LOCK_UNLOCK);
		log->locked[i] = false;
	}
}

/* ----------------------------------------------------------------
 *		Differences between the old and the new page
 * ----------------------------------------------------------------
 */

/* Add a fragment with the bytes from start to end - 1 of the new page */
static void
add_fragment(Delta *delta, const char *page, int start, int end)
{
	uint16		header[2];

	if (start >= end || delta->overflow)
		return;
	if (delta->size + FRAGMENT_HEADER + (end - start) > MAX_DELTA)
	{
		delta->overflow = true;
		return;
	}
	header[0] = (uint16) start;
	header[1] = (uint16) (end - start);
	memcpy(delta->data + delta->size, header, FRAGMENT_HEADER);
	memcpy(delta->data + delta->size + FRAGMENT_HEADER, page + start,
		   end - start);
	delta->size += FRAGMENT_HEADER + (end - start);
}

static inline bool
words_differ(const char *a, const char *b)
{
	uint64		x;
	uint64		y;

	memcpy(&x, a, WORD);
	memcpy(&y, b, WORD);
	return x != y;
}

/* Position of the first word at or after i, and before end, that differs */
static int
skip_same(const char *old, const char *new, int i, int end)
{
	/* memcmp() has the widest vector instructions of this machine */
	while (i + STRIDE <= end && memcmp(old + i, new + i, STRIDE) == 0)
		i += STRIDE;
	while (i + (int) WORD <= end && !words_differ(old + i, new + i))
		i += WORD;
	return i;
}

/* Add fragments for the differences between start and end - 1. */
static void
compare_region(Delta *delta, const char *old, const char *new, int start,
			   int end)
{
	int			i = start;

	while ((i = skip_same(old, new, i, end)) + (int) WORD <= end)
	{
		int			first = i;
		int			last;

		do
			i += WORD;
		while (i + (int) WORD <= end && words_differ(old + i, new + i));

		/* the first and the last word may differ only in part */
		last = i;
		while (old[first] == new[first])
			first++;
		while (old[last - 1] == new[last - 1])
			last--;
		add_fragment(delta, new, first, last);
	}
	if (i < end && memcmp(old + i, new + i, end - i) != 0)
		add_fragment(delta, new, i, end);
}

/*
 * Collect the differences between a page and its working copy.  Bytes that
 * were in the old page's hole are always logged: when the record is replayed,
 * the page has zeroes there.
 */
static void
compare_pages(Delta *delta, const char *old, const char *new)
{
	int			old_lower = ((PageHeader) old)->pd_lower;
	int			old_upper = ((PageHeader) old)->pd_upper;
	int			new_lower = ((PageHeader) new)->pd_lower;
	int			new_upper = ((PageHeader) new)->pd_upper;
	int			common_lower = Min(old_lower, new_lower);
	int			common_upper = Max(old_upper, new_upper);

	delta->size = 0;
	delta->overflow = false;
	compare_region(delta, old, new, 0, common_lower);
	add_fragment(delta, new, common_lower, new_lower);
	add_fragment(delta, new, new_upper, common_upper);
	compare_region(delta, old, new, common_upper, BLCKSZ);
}

/* ----------------------------------------------------------------
 *		Finishing
 * ----------------------------------------------------------------
 */

/* Copy the working copy to the page, with zeroes in the hole */
static void
copy_image(char *page, const char *image)
{
	int			lower = ((PageHeader) image)->pd_lower;
	int			upper = ((PageHeader) image)->pd_upper;

	memcpy(page, image, lower);
	memset(page + lower, 0, upper - lower);
	memcpy(page + upper, image + upper, BLCKSZ - upper);
}

/* The same for a page of which only these fragments differ */
static void
copy_fragments(char *page, const Delta *delta)
{
	PageHeader	header = (PageHeader) page;
	int			old_lower = header->pd_lower;
	int			old_upper = header->pd_upper;
	const char *p = delta->data;

	while (p < delta->data + delta->size)
	{
		uint16		fragment[2];

		memcpy(fragment, p, FRAGMENT_HEADER);
		memcpy(page + fragment[0], p + FRAGMENT_HEADER, fragment[1]);
		p += FRAGMENT_HEADER + fragment[1];
	}
	if (header->pd_lower < old_lower || header->pd_upper > old_upper)
		memset(page + header->pd_lower, 0, header->pd_upper - header->pd_lower);
}

static void
release(PageLog *log)
{
	for (int i = 0; i < log->npages; i++)
	{
		if (log->locked[i])
			LockBuffer(log->buffers[i], BUFFER_LOCK_UNLOCK);
		if (log->owned[i])
			ReleaseBuffer(log->buffers[i]);
	}
	log->npages = 0;
}

/*
 * Write the record, change the pages and release the locks.  Returns the LSN
 * just after the record.  Returns InvalidXLogRecPtr if the relation is not
 * WAL-logged at the moment: under wal_level = minimal, PostgreSQL does not log
 * a file created in the same transaction, but syncs it at commit.
 */
XLogRecPtr
pagelog_finish(PageLog *log)
{
	XLogRecPtr	lsn = InvalidXLogRecPtr;

	/* some jobs change pages for minutes, such as the purge after a crash */
	progress_note();
	for (int i = 0; i < log->npages; i++)
	{
		if (!log->locked[i])
			LockBuffer(log->buffers[i], BUFFER_LOCK_EXCLUSIVE);
		log->locked[i] = true;
	}
	if (log->logged)
	{
		for (int i = 0; i < log->npages; i++)
		{
			if (log->whole[i])
				continue;
			compare_pages(&deltas[i], BufferGetPage(log->buffers[i]),
						  images[i].data);
			log->whole[i] = deltas[i].overflow;
		}
		XLogBeginInsert();
	}

	START_CRIT_SECTION();
	for (int i = 0; i < log->npages; i++)
	{
		if (log->logged && !log->whole[i])
			copy_fragments(BufferGetPage(log->buffers[i]), &deltas[i]);
		else
			copy_image(BufferGetPage(log->buffers[i]), images[i].data);
		MarkBufferDirty(log->buffers[i]);
		if (!log->logged)
			continue;
		if (log->whole[i])
			XLogRegisterBuffer(i, log->buffers[i],
							   REGBUF_FORCE_IMAGE | REGBUF_STANDARD);
		else
		{
			XLogRegisterBuffer(i, log->buffers[i], REGBUF_STANDARD);
			XLogRegisterBufData(i, deltas[i].data, deltas[i].size);
		}
	}
	if (log->logged)
	{
		lsn = XLogInsert(RM_GENERIC_ID, 0);
		for (int i = 0; i < log->npages; i++)
			PageSetLSN(BufferGetPage(log->buffers[i]), lsn);
	}
	END_CRIT_SECTION();

	release(log);
	return lsn;
}

/* Discard the record and the working copies, and release the locks */
void
pagelog_abort(PageLog *log)
{
	release(log);
}

/*
 * Raise the ERROR that a page is corrupted.  what completes the message "Block
 * N: ...".
 */
void
pagelog_corrupted(Relation rel, BlockNumber block, const char *what)
{
	ereport(ERROR,
			(errdamage_at(rel, block, DAMAGE_CONTENTS),
			 errmsg("relation \"%s\" is corrupted",
					RelationGetRelationName(rel)),
			 errdetail("Block %u: %s.", block, what)));
	pg_unreachable();
}
