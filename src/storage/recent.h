/*-------------------------------------------------------------------------
 *
 * recent.h
 *	  Reading pages that this process has read before.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/recent.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_RECENT_H
#define PGQ_RECENT_H

#include "storage/buf.h"
#include "utils/relcache.h"

#include "storage/truncate.h"

extern Buffer recent_read(Relation rel, BlockNumber block);
extern Buffer recent_read_used(Relation rel, BlockNumber block, StorageEnd end);
extern void recent_prefetch(BlockNumber block);

#endif							/* PGQ_RECENT_H */
