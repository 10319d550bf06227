/*-------------------------------------------------------------------------
 *
 * statement_snapshot.h
 *	  Lets a function wait without the snapshot of its statement.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/statement_snapshot.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STATEMENT_SNAPSHOT_H
#define PGQ_MEMBER_STATEMENT_SNAPSHOT_H

#include "fmgr.h"

/*
 * A function that returns a set drops the snapshot when it has read its
 * arguments, and renews it before it returns.  It runs no SQL in between.  Both
 * calls may be repeated, and an ERROR needs no cleanup.
 *
 * A miss in a cache of the catalogs takes a snapshot too.  So drop again before
 * each sleep, or call InvalidateCatalogSnapshot() there.
 */
extern void statement_snapshot_drop(FunctionCallInfo fcinfo);
extern void statement_snapshot_renew(FunctionCallInfo fcinfo);

#endif							/* PGQ_MEMBER_STATEMENT_SNAPSHOT_H */
