/*-------------------------------------------------------------------------
 *
 * role_statements.h
 *	  Says where a statement on a role of the cluster holds, and for how long.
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

/* The roles that a statement concerns, by name */
typedef struct RoleStatement
{
	List	   *changed;		/* of char * */
	List	   *handed_over;	/* names of those that get quorum_managed */
	char	   *new_name;		/* of one that is made or renamed, or NULL */
	List	   *notes;			/* in a comment that it replaces; see
								 * member/logins/logins_applied.c */
} RoleStatement;

/* Before the statement runs, since it may free its tree */
extern RoleStatement role_statement_read(const Node *statement);

/* After it has succeeded: warn, and keep the notes.  Needs neither the store nor a leader. */
extern void role_statement_finish(const RoleStatement *statement);

#endif							/* PGQ_SQL_ROLE_STATEMENTS_H */
