/*-------------------------------------------------------------------------
 *
 * role_statements.h
 *	  Refuses statements that would change the access of a role on one member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/role_statements.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_ROLE_STATEMENTS_H
#define PGQ_SQL_ROLE_STATEMENTS_H

#include "nodes/parsenodes.h"

typedef struct RoleStatement
{
	List	   *before;			/* the cluster's roles that it names */
	bool		names_peer;
} RoleStatement;

/* Before the statement runs, since it may free its tree */
extern RoleStatement role_statement_read(const Node *statement);

/* After it has run: ERROR 0A000 if it may not last.  Needs no leader. */
extern void role_statement_finish(const RoleStatement *statement);

#endif							/* PGQ_SQL_ROLE_STATEMENTS_H */
