/*-------------------------------------------------------------------------
 *
 * extend.h
 *	  Making the file of a relation longer.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/extend.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_EXTEND_H
#define PGQ_EXTEND_H

#include "storage/block.h"
#include "utils/relcache.h"

extern BlockNumber extend_relation(Relation rel, BlockNumber need);
extern BlockNumber extend_ensure_file(Relation rel);

#endif							/* PGQ_EXTEND_H */
