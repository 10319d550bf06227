/*-------------------------------------------------------------------------
 *
 * own_schema.h
 *	  Lets CREATE SCHEMA quorum pass where the extension has made that schema.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/own_schema.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_OWN_SCHEMA_H
#define PGQ_SQL_OWN_SCHEMA_H

#include "nodes/plannodes.h"

/* For CREATE SCHEMA.  Returns the statement to execute, which can be a copy. */
extern PlannedStmt *own_schema_excuse(PlannedStmt *statement);

#endif							/* PGQ_SQL_OWN_SCHEMA_H */
