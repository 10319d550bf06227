/*-------------------------------------------------------------------------
 *
 * local_commit.h
 *	  Keeps the rows of a transaction in step with its keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/local_commit.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCAL_COMMIT_H
#define PGQ_LOCAL_COMMIT_H

/*
 * Take the steps of the local commit that can fail.  PostgreSQL would take them
 * only after the cluster has made a change, which nothing undoes.
 */
extern void local_commit_check(void);

/* This transaction is about to send its writes of keys, and commits then */
extern void local_commit_begin(void);

/*
 * Call this after events have been read, and before a client gets them.  Waits
 * until the transactions of this server that may have caused them have ended.
 * Needs a transaction.  A session that must not wait uses open_commits.h.
 */
extern void local_commit_await(void);

#endif							/* PGQ_LOCAL_COMMIT_H */
