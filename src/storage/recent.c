/*-------------------------------------------------------------------------
 *
 * recent.c
 *	  Reading pages that this process has read before.
 *
 * ReadBuffer() looks up the buffer of a page in a hash table in shared memory.
 * For a search in the tree, that takes longer than the search within the page.
 * So each process remembers the buffers of the pages that it has read last.
 * PostgreSQL checks whether the buffer still contains the page, so an entry
 * need not be correct.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/recent.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgstat.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "recent.h"
#include "storage/damage.h"
#include "util/compat.h"

/* Number of pages that are remembered, a power of two */
#define RECENT_PAGES			65536

static Buffer recent[RECENT_PAGES];

/*
 * ReadRecentBuffer() may not count as a use of the buffer, and PostgreSQL
 * evicts buffers that are not used.  That makes no difference while the usage
 * count is at its limit.  The state is read without a lock, and without a
 * function for atomics, since its width depends on the version.
 */
static bool
is_much_used(Buffer buffer)
{
	BufferDesc *desc = GetBufferDescriptor(buffer - 1);

	return BUF_STATE_GET_USAGECOUNT(desc->state.value) == BM_MAX_USAGE_COUNT;
}

/* A search begins with the header, the slots and the special space */
static void
prefetch_ends(const char *page)
{
	for (int offset = 0; offset < 256; offset += 64)
		__builtin_prefetch(page + offset);
	__builtin_prefetch(page + BLCKSZ - 1);
}

/*
 * recent_prefetch() -- a block will be read soon: have the processor fetch the
 * buffer in which it was last.
 */
void
recent_prefetch(BlockNumber block)
{
	Buffer		buffer = recent[block % RECENT_PAGES];

	if (buffer == InvalidBuffer || BufferIsLocal(buffer))
		return;
	__builtin_prefetch(GetBufferDescriptor(buffer - 1));
	prefetch_ends(BufferGetPage(buffer));
}

/* Pin the buffer, if it still has the block */
static inline bool
pin_recent(Relation rel, BlockNumber block, Buffer buffer)
{
	if (buffer == InvalidBuffer || BufferIsLocal(buffer))
		return false;
	prefetch_ends(BufferGetPage(buffer));
	if (!is_much_used(buffer) ||
		!ReadRecentBuffer(PgqRelationNode(rel), MAIN_FORKNUM, block, buffer))
		return false;
	pgstat_count_buffer_read(rel);
	pgstat_count_buffer_hit(rel);
	return true;
}

/*
 * recent_read() -- the same as ReadBuffer(), but faster for pages that this
 * process has read before.
 */
Buffer
recent_read(Relation rel, BlockNumber block)
{
	Buffer	   *buffer = &recent[block % RECENT_PAGES];

	if (!pin_recent(rel, block, *buffer))
		*buffer = storage_read(rel, block);
	return *buffer;
}

/*
 * recent_read_used() -- the same for storage_read_used().  It may return a
 * block beyond the end that is not cut off yet.
 */
Buffer
recent_read_used(Relation rel, BlockNumber block, StorageEnd end)
{
	Buffer	   *buffer = &recent[block % RECENT_PAGES];

	if (!pin_recent(rel, block, *buffer))
		*buffer = storage_read_used(rel, block, end, NULL);
	return *buffer;
}
