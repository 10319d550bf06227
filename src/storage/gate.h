/*-------------------------------------------------------------------------
 *
 * gate.h
 *	  Holding new readers back, so that the writer gets an exclusive lock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/gate.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORAGE_GATE_H
#define PGQ_STORAGE_GATE_H

#include "storage/lock.h"

#include "storage/storage.h"
#include "util/clock.h"

#define STORAGE_KINDS	(STORAGE_TREE + 1)

/* In PostgreSQL's hooks for shared memory */
extern void gate_shmem_request(void);
extern void gate_shmem_init(void);

/*
 * reader: wait until the gate is open, and take AccessShareLock.  With nowait,
 * returns false if the lock is denied for another reason than a truncation.
 */
extern bool gate_lock_shared(StorageKind kind, Oid relation, bool nowait);

/* writer: keep the gate closed until then.  The present time opens it. */
extern void gate_close_until(StorageKind kind, ClockTime time);

/* writer: has this holder of a lock come through since the gate last opened? */
extern bool gate_was_passed_by(StorageKind kind, VirtualTransactionId holder);

#endif							/* PGQ_STORAGE_GATE_H */
