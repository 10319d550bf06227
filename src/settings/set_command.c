/*-------------------------------------------------------------------------
 *
 * set_command.c
 *	  Lets SET and ALTER SYSTEM take etcd's durations and sizes.
 *
 * PostgreSQL parses a number with its unit before it calls a check hook.  So
 * the value is rewritten in the statement.
 *
 * The schema is called quorum, so people write quorum.commit_mode.  PostgreSQL
 * would accept that as a setting of the user's own, without any effect.  Such
 * a name is rewritten too.  What passes no statement gets an error.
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

/* The settings of a session; each is also defined without its first "pg_" */
static const char *const session_settings[] = {"pg_quorum.commit_mode",
"pg_quorum.keys_consistency", "pg_quorum.request_timeout"};

#define SHORT_NAME(name)	((name) + strlen("pg_"))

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

	if (set->kind != VAR_SET_VALUE ||
		pg_strncasecmp(set->name, "pg_quorum.", strlen("pg_quorum.")) != 0 ||
		list_length(set->args) != 1 || !IsA(linitial(set->args), A_Const))
		return NULL;
	constant = linitial(set->args);
	return IsA(&constant->val, String) ? &constant->val.sval : NULL;
}

static PlannedStmt *
with_full_name(PlannedStmt *pstmt)
{
	const VariableSetStmt *set = assignment_in(pstmt->utilityStmt);

	for (int i = 0; i < (int) lengthof(session_settings); i++)
	{
		if (pg_strcasecmp(set->name, SHORT_NAME(session_settings[i])) != 0)
			continue;
		pstmt = copyObject(pstmt);
		assignment_in(pstmt->utilityStmt)->name = pstrdup(session_settings[i]);
		break;
	}
	return pstmt;
}

static bool
check_short_name(char **value, void **extra, GucSource source)
{
	if (source == PGC_S_DEFAULT || (*value)[0] == '\0')
		return true;
	GUC_check_errdetail("Only SET and ALTER accept this name of the setting.");
	GUC_check_errhint("Write \"pg_quorum.\" instead of \"quorum.\".");
	return false;
}

static const char *
show_commit_mode(void)
{
	return GetConfigOptionByName(session_settings[0], NULL, false);
}

static const char *
show_keys_consistency(void)
{
	return GetConfigOptionByName(session_settings[1], NULL, false);
}

static const char *
show_request_timeout(void)
{
	return GetConfigOptionByName(session_settings[2], NULL, false);
}

void
set_command_define(void)
{
	static const GucShowHook show[] = {show_commit_mode, show_keys_consistency,
	show_request_timeout};
	static char *unused[lengthof(session_settings)];

	for (int i = 0; i < (int) lengthof(session_settings); i++)
		DefineCustomStringVariable(SHORT_NAME(session_settings[i]),
								   "Another name that SET and SHOW accept.",
								   NULL, &unused[i], "", PGC_USERSET,
								   GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE,
								   check_short_name, NULL, show[i]);
}

static pg_noinline PlannedStmt *
respell(PlannedStmt *pstmt)
{
	const String *value;
	char	   *respelt;

	pstmt = with_full_name(pstmt);
	value = value_in(pstmt->utilityStmt);
	respelt = value == NULL ? NULL :
		quantity_respell(assignment_in(pstmt->utilityStmt)->name, value->sval);

	if (respelt != NULL)
	{
		pstmt = copyObject(pstmt);
		value_in(pstmt->utilityStmt)->sval = respelt;
	}
	return pstmt;
}

PlannedStmt *
set_command_respell(PlannedStmt *pstmt)
{
	const VariableSetStmt *set = assignment_in(pstmt->utilityStmt);
	char		first = set != NULL && set->name != NULL ? set->name[0] : '\0';

	/* the first letter spares most statements the rest */
	if (first == 'p' || first == 'q' || first == 'P' || first == 'Q')
		return respell(pstmt);
	return pstmt;
}
