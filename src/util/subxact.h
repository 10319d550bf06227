/*-------------------------------------------------------------------------
 *
 * subxact.h
 *	  Calling a function whose error must not end the transaction.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/subxact.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_UTIL_SUBXACT_H
#define PGQ_UTIL_SUBXACT_H

/*
 * Call the function in a subtransaction, in the caller's memory context.
 * Returns NULL, or its error after the rollback.  An error that is not expected
 * is raised again; without "expected", all are returned.
 */
extern ErrorData *subxact_try(void (*function) (void *), void *arg,
							  bool (*expected) (const ErrorData *));

#endif							/* PGQ_UTIL_SUBXACT_H */
