/*-------------------------------------------------------------------------
 *
 * xact_end.h
 *	  The steps at the end of an SQL transaction, in their order.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/xact_end.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_XACT_END_H
#define PGQ_SQL_XACT_END_H

#include "access/xact.h"

/* Called once, when the library is loaded */
extern void xact_end_init(void);

/* For this transaction: a callback after all others that can refuse a commit */
extern void xact_end_call_last(XactCallback callback);

#endif							/* PGQ_SQL_XACT_END_H */
