/*-------------------------------------------------------------------------
 *
 * open.h
 *	  Opening the two relations.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/open.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORAGE_OPEN_H
#define PGQ_STORAGE_OPEN_H

#include "storage/storage.h"

/*
 * Open one of the relations by its name in the schema quorum, and take the
 * lock.  If nowait is set, do not wait for the lock.  NULL if the relation
 * does not exist, or if the lock was not available with nowait.  ERROR if the
 * relation has another access method.  Close it with
 * relation_close(rel, lockmode), or leave that to the end of the transaction.
 * Even with nowait, a reader waits briefly for a truncation (gate.h).
 */
extern Relation storage_open(StorageKind kind, LOCKMODE lockmode, bool nowait);

#endif							/* PGQ_STORAGE_OPEN_H */
