/*-------------------------------------------------------------------------
 *
 * set_command.c
 *	  Lets SET and ALTER SYSTEM take etcd's durations and sizes.
 *
 * PostgreSQL parses a number with its unit before it calls a check hook.  So
 * the value is rewritten in the statement.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/set_command.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc.h"

#include "settings/quantity.h"
#include "settings/set_command.h"

static VariableSetStmt *
assignment_in(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_VariableSetStmt:
			return (VariableSetStmt *) statement;
		case T_AlterSystemStmt:
			return ((AlterSystemStmt *) statement)->setstmt;
		case T_AlterDatabaseSetStmt:
			return ((AlterDatabaseSetStmt *) statement)->setstmt;
		case T_AlterRoleSetStmt:
			return ((AlterRoleSetStmt *) statement)->setstmt;
		default:
			return NULL;
	}
}

/* The string that the statement assigns to a setting of ours, or NULL */
static String *
value_in(Node *statement)
{
	VariableSetStmt *set = assignment_in(statement);
	A_Const    *constant;

	/* the first letter spares most statements the call */
	if (set == NULL || set->kind != VAR_SET_VALUE ||
		(set->name[0] != 'p' && set->name[0] != 'P') ||
		pg_strncasecmp(set->name, "pg_quorum.", strlen("pg_quorum.")) != 0 ||
		list_length(set->args) != 1 || !IsA(linitial(set->args), A_Const))
		return NULL;
	constant = linitial(set->args);
	return IsA(&constant->val, String) ? &constant->val.sval : NULL;
}

PlannedStmt *
set_command_respell(PlannedStmt *pstmt)
{
	const String *value = value_in(pstmt->utilityStmt);
	char	   *respelt = value == NULL ? NULL :
		quantity_respell(assignment_in(pstmt->utilityStmt)->name, value->sval);

	if (respelt != NULL)
	{
		pstmt = copyObject(pstmt);
		value_in(pstmt->utilityStmt)->sval = respelt;
	}
	return pstmt;
}
