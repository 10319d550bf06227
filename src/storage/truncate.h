/*-------------------------------------------------------------------------
 *
 * truncate.h
 *	  Making the file of a relation shorter, while others read it.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/truncate.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TRUNCATE_H
#define PGQ_TRUNCATE_H

#include "storage/buf.h"
#include "storage/bufpage.h"
#include "utils/relcache.h"

/*
 * A stretch has so many blocks, and begins at a multiple of that.  A file
 * system can take some milliseconds to free a megabyte.
 */
#define TRUNCATE_STRETCH	256

/* The block from which on nothing is in use, according to the meta page */
typedef BlockNumber (*StorageEnd) (Page meta);

/* In PostgreSQL's hooks for shared memory */
extern void truncate_shmem_request(void);
extern void truncate_shmem_init(void);

/*
 * reader: storage_read_ring() for a block number that may be out of date.
 * InvalidBuffer if it is beyond the end.  The caller must hold no buffer.
 */
extern Buffer storage_read_used(Relation rel, BlockNumber block,
								StorageEnd end, BufferAccessStrategy ring);

/* reader: the same for PrefetchBuffer().  True if a read may be on its way. */
extern bool storage_prefetch_used(Relation rel, BlockNumber block,
								  StorageEnd end);

/*
 * reader: keep the writer from cutting off the stretch of this block.  Has no
 * effect on recovery.  An ERROR releases it too.
 */
extern void truncate_hold(BlockNumber block);
extern void truncate_release(BlockNumber block);

/*
 * writer: cut off at most one stretch, unless a reader holds it.  The meta page
 * must already say that the blocks from nblocks on are not in use.  Flushes the
 * WAL.  Returns true if the file now has at most nblocks.
 */
extern bool storage_truncate(Relation rel, BlockNumber nblocks);

#endif							/* PGQ_TRUNCATE_H */
