/*-------------------------------------------------------------------------
 *
 * metapage.c
 *	  The first page of a relation: identification and version.
 *
 * The log and the tree each start with a meta page, which is created when they
 * are formatted.  Every access reads it first.  So this file detects all
 * errors that concern a file as a whole: it was never formatted, it contains
 * something else, or a different version of the library has written it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/metapage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "metapage.h"
#include "pagelog.h"
#include "recent.h"
#include "util/compat.h"
#include "util/reason.h"

/*
 * Number of files that are remembered to have a meta page.  Asking for the
 * size of the file at each access would take too long
 */
#define KNOWN_FILES				2

static void
check(Relation rel, const MetaPageFormat *format, Page page)
{
	const MetaPageHead *head = (MetaPageHead *) PageGetContents(page);
	uint16		page_id;

	memcpy(&page_id, (char *) page + BLCKSZ - sizeof(uint16), sizeof(uint16));
	if (PageIsNew(page) ||
		((PageHeader) page)->pd_special != BLCKSZ - format->special_size ||
		page_id != format->page_id || head->magic != format->magic)
		pagelog_corrupted(rel, META_BLOCK,
						  psprintf("this is not the meta page of %s",
								   format->what));
	if (head->version != format->version)
		ereport(ERROR,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("relation \"%s\" has format version %u, but this library knows version %u",
						RelationGetRelationName(rel), head->version,
						format->version),
				 errhint("Install the version of the library that wrote it, or a later one.")));
}

/*
 * Read and verify the meta page.  lock is the lock to take, or
 * BUFFER_LOCK_UNLOCK for none: the writer needs none, since no other process
 * changes the page.  ERROR 55000 if the relation has not been formatted.
 */
Buffer
metapage_read(Relation rel, const MetaPageFormat *format, int lock)
{
	static PgqRelNode known[KNOWN_FILES];
	static int	next_known;
	Buffer		buffer;
	int			i;

	for (i = 0; i < KNOWN_FILES &&
		 !PgqRelNodeEquals(known[i], PgqRelationNode(rel)); i++)
		;
	if (i == KNOWN_FILES)
	{
		if (!metapage_exists(rel, format))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("no_store"),
					 errmsg("relation \"%s\" has not been initialized",
							RelationGetRelationName(rel))));
		known[next_known] = PgqRelationNode(rel);
		next_known = (next_known + 1) % KNOWN_FILES;
	}
	buffer = recent_read(rel, META_BLOCK);
	if (lock != BUFFER_LOCK_UNLOCK)
		LockBuffer(buffer, lock);
	check(rel, format, BufferGetPage(buffer));
	return buffer;
}

/*
 * reader: has the relation been formatted?  ERROR if it contains something
 * else.  A page of zeroes counts as not formatted: the file may have been
 * extended before a crash interrupted the formatting.
 */
bool
metapage_exists(Relation rel, const MetaPageFormat *format)
{
	Buffer		buffer;
	bool		result;

	if (storage_blocks(rel) == 0)
		return false;
	buffer = storage_read(rel, META_BLOCK);
	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	result = !PageIsNew(BufferGetPage(buffer));
	if (result)
		check(rel, format, BufferGetPage(buffer));
	UnlockReleaseBuffer(buffer);
	return result;
}
