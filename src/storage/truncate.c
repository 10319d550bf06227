/*-------------------------------------------------------------------------
 *
 * truncate.c
 *	  Making the file of a relation shorter, while others read it.
 *
 * PostgreSQL truncates under AccessExclusiveLock, which any open cursor would
 * deny us, and which cancels queries on a standby.  What it needs of that lock
 * is that nobody brings a block into shared buffers while or after it is cut
 * off.  For a buffer that is already pinned, it waits.
 *
 * So the writer first lowers the end on the meta page, and a reader compares its
 * block with that end.  Two locks bridge the time until the reader has its pin:
 *
 * - On a primary, the reader holds a lock for that stretch of the file.  The
 *   writer only tries to get it, and so never waits for a reader's disk.
 * - Recovery knows nothing of those locks.  There the reader keeps the meta
 *   page locked, which holds up the record that lowers the end.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/truncate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/storage.h"
#include "storage/bufmgr.h"
#include "storage/lwlock.h"

#include "storage/damage.h"
#include "storage/metapage.h"
#include "storage/recent.h"
#include "storage/truncate.h"

#define TRANCHE		"pg_quorum truncate"
#define NUM_LOCKS	64

/* NULL unless the library is preloaded; then nothing is truncated */
static LWLockPadded *locks;

void
truncate_shmem_request(void)
{
	RequestNamedLWLockTranche(TRANCHE, NUM_LOCKS);
}

void
truncate_shmem_init(void)
{
	locks = GetNamedLWLockTranche(TRANCHE);
}

static LWLock *
lock_of(BlockNumber block)
{
	return &locks[block / TRUNCATE_STRETCH % NUM_LOCKS].lock;
}

void
truncate_hold(BlockNumber block)
{
	if (locks != NULL)
		LWLockAcquire(lock_of(block), LW_SHARED);
}

void
truncate_release(BlockNumber block)
{
	if (locks != NULL)
		LWLockRelease(lock_of(block));
}

/* If this returns true, the file has the block until end_access() */
static bool
begin_access(Relation rel, BlockNumber block, StorageEnd end, Buffer *meta)
{
	bool		used;

	truncate_hold(block);
	*meta = recent_read(rel, META_BLOCK);
	LockBuffer(*meta, BUFFER_LOCK_SHARE);
	used = block < end(BufferGetPage(*meta));
	if (!RecoveryInProgress())
	{
		UnlockReleaseBuffer(*meta);
		*meta = InvalidBuffer;
	}
	return used;
}

static void
end_access(BlockNumber block, Buffer meta)
{
	if (meta != InvalidBuffer)
		UnlockReleaseBuffer(meta);
	truncate_release(block);
}

Buffer
storage_read_used(Relation rel, BlockNumber block, StorageEnd end,
				  BufferAccessStrategy ring)
{
	Buffer		buffer = InvalidBuffer;
	Buffer		meta;

	if (begin_access(rel, block, end, &meta))
		buffer = storage_read_ring(rel, block, ring);
	end_access(block, meta);
	return buffer;
}

bool
storage_prefetch_used(Relation rel, BlockNumber block, StorageEnd end)
{
	Buffer		meta;
	bool		asked = begin_access(rel, block, end, &meta) &&
		PrefetchBuffer(rel, MAIN_FORKNUM, block).initiated_io;

	end_access(block, meta);
	return asked;
}

bool
storage_truncate(Relation rel, BlockNumber nblocks)
{
	BlockNumber length = storage_blocks(rel);
	Buffer		meta;

	if (length <= nblocks)
		return true;
	if (locks == NULL)
		elog(ERROR, "cannot truncate without shared memory");
	length = Max(nblocks, (length - 1) / TRUNCATE_STRETCH * TRUNCATE_STRETCH);

	/* older minor releases of PostgreSQL truncate without a flush */
	meta = recent_read(rel, META_BLOCK);
	XLogFlush(PageGetLSN(BufferGetPage(meta)));
	ReleaseBuffer(meta);

	if (!LWLockConditionalAcquire(lock_of(length), LW_EXCLUSIVE))
		return false;
	RelationTruncate(rel, length);
	LWLockRelease(lock_of(length));
	return length == nblocks;
}
