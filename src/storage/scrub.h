/*-------------------------------------------------------------------------
 *
 * scrub.h
 *	  Verifying pages on the disk while the writer works.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/scrub.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORAGE_SCRUB_H
#define PGQ_STORAGE_SCRUB_H

#include "storage/storage.h"

/* A portion has so many blocks, and begins at a multiple of that */
#define SCRUB_BLOCKS	32

/* reader: the number of portions of a formatted relation */
extern uint32 scrub_portions(Relation rel, StorageKind kind);

/* reader: verify one.  Raises an ERROR for damage.  Not during recovery. */
extern void scrub_portion(Relation rel, StorageKind kind, uint32 portion);

#endif							/* PGQ_STORAGE_SCRUB_H */
