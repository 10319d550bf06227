/*-------------------------------------------------------------------------
 *
 * truncate.h
 *	  Making the file of a relation shorter.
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

#include "storage/shrink_step.h"
#include "storage/storage.h"

/*
 * A stretch has so many blocks, and begins at a multiple of that.  A file
 * system can take some milliseconds to free a megabyte.
 */
#define TRUNCATE_STRETCH	256

/* The block from which on nothing is in use, according to the meta page */
typedef BlockNumber (*StorageEnd) (Page meta);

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
 * writer: cut off at most one stretch, unless another process has a lock on the
 * relation.  The meta page must already say that the blocks from nblocks on are
 * not in use.  Flushes the WAL.  The transaction may get an ID, and should then
 * end soon: a standby keeps the relation locked until it does.
 */
extern ShrinkStep storage_truncate(Relation rel, StorageKind kind,
								   BlockNumber nblocks);

#endif							/* PGQ_TRUNCATE_H */
