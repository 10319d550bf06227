/*-------------------------------------------------------------------------
 *
 * fences.h
 *	  The tokens that a transaction has asserted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/fences.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_FENCES_H
#define PGQ_SQL_FENCES_H

#include "store/trial/trial.h"

/* Note that this key of a lock's holder has the token as its create revision */
extern void fences_add(ProtobufCBinaryData key, int64 token);
extern bool fences_exist(void);

/* At the end of the transaction */
extern void fences_forget(void);

/* For the commit: make them conditions of the trial */
extern void fences_require_in(StoreTrial *trial);

/*
 * For an immediate write: a Read of each key.  ERROR 40001 if a lock is lost.
 */
extern List *fences_as_reads(void);

/* A token whose key is gone from this member's store, or 0 */
extern int64 fences_find_lost(void);

#endif							/* PGQ_SQL_FENCES_H */
