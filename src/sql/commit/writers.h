/*-------------------------------------------------------------------------
 *
 * writers.h
 *	  The roles that have written in this transaction, and their permissions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/writers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_WRITERS_H
#define PGQ_SQL_WRITERS_H

#include "utils/relcache.h"

/* Before the permissions of a write by the current role are checked */
extern void writers_note(Relation store);

/* Has each of these roles still all the permissions that it had then? */
extern bool writers_keep_permissions(Relation store);

/* At the end of the transaction */
extern void writers_forget(void);

#endif							/* PGQ_SQL_WRITERS_H */
