/*-------------------------------------------------------------------------
 *
 * grants.h
 *	  GRANT and REVOKE as they were written for an earlier release.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/grants.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_GRANTS_H
#define PGQ_SQL_GRANTS_H

#include "nodes/parsenodes.h"

/*
 * Before a GRANT or REVOKE: give our functions their present names in it.
 * Returns the argument for grants_pass_on(), which refers to the statement.
 */
extern List *grants_prepare(GrantStmt *statement);

/* After it: do the same to the functions that have taken over their calls */
extern void grants_pass_on(const List *inheritances);

#endif							/* PGQ_SQL_GRANTS_H */
