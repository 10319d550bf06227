/*-------------------------------------------------------------------------
 *
 * am_guard.c
 *	  Refusal of DDL that no access method callback can prevent.
 *
 * ALTER TABLE ... SET ACCESS METHOD replaces a relation file without calling
 * the old access method.  Other commands rewrite a table from the rows that a
 * scan returns, which would lose contents that a scan does not show.
 * Therefore only those forms of ALTER TABLE are allowed that do not touch the
 * file or copy it as a whole.  The extension's own scripts are exempt.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/am_guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "am.h"

static bool preloaded = false;

void
storage_note_preloaded(void)
{
	preloaded = true;
}

/* Was the library loaded by shared_preload_libraries? */
bool
storage_preloaded(void)
{
	return preloaded;
}

/*
 * Does the table use one of our access methods?  Compares the name of the
 * access method, since no lock is held
 */
static bool
is_ours(Oid relid)
{
	HeapTuple	tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Oid			am = InvalidOid;
	bool		result = false;

	if (HeapTupleIsValid(tuple))
	{
		Form_pg_class form = (Form_pg_class) GETSTRUCT(tuple);

		if (form->relkind == RELKIND_RELATION)
			am = form->relam;
		ReleaseSysCache(tuple);
	}
	if (!OidIsValid(am))
		return false;
	tuple = SearchSysCache1(AMOID, ObjectIdGetDatum(am));
	if (HeapTupleIsValid(tuple))
	{
		const char *name = NameStr(((Form_pg_am) GETSTRUCT(tuple))->amname);

		result = strcmp(name, "quorum_log") == 0 ||
			strcmp(name, "quorum_tree") == 0;
		ReleaseSysCache(tuple);
	}
	return result;
}

static bool
names_ours(RangeVar *range)
{
	Oid			relid = RangeVarGetRelid(range, NoLock, true);

	return OidIsValid(relid) && is_ours(relid);
}

/* Does this form of ALTER TABLE leave the contents of the file unchanged? */
static bool
is_harmless(AlterTableType type)
{
	switch (type)
	{
		case AT_SetTableSpace:
		case AT_ChangeOwner:
		case AT_SetRelOptions:
		case AT_ResetRelOptions:
		case AT_ReplaceRelOptions:
		case AT_SetStatistics:
		case AT_SetOptions:
		case AT_ResetOptions:
		case AT_ReplicaIdentity:
		case AT_EnableRowSecurity:
		case AT_DisableRowSecurity:
		case AT_ForceRowSecurity:
		case AT_NoForceRowSecurity:
			return true;
		default:
			return false;
	}
}

static void
check_alter_table(AlterTableStmt *stmt)
{
	ListCell   *cell;

	if (!names_ours(stmt->relation))
		return;
	foreach(cell, stmt->cmds)
	{
		AlterTableCmd *cmd = lfirst_node(AlterTableCmd, cell);

		if (cmd->subtype == AT_SetAccessMethod)
			storage_refuse("set the access method of", stmt->relation->relname);
		if (cmd->subtype == AT_SetUnLogged)
			storage_refuse("set unlogged", stmt->relation->relname);
		if (!is_harmless(cmd->subtype))
			storage_refuse("alter the definition of", stmt->relation->relname);
	}
}

static void
check_truncate(TruncateStmt *stmt)
{
	ListCell   *cell;

	foreach(cell, stmt->relations)
	{
		RangeVar   *range = lfirst_node(RangeVar, cell);

		if (names_ours(range))
			storage_refuse("truncate", range->relname);
	}
}

/* The library finds a table by its name, and its rows have fixed columns */
static void
check_rename(RenameStmt *stmt)
{
	if ((stmt->renameType == OBJECT_TABLE ||
		 stmt->renameType == OBJECT_COLUMN) &&
		stmt->relation != NULL && names_ours(stmt->relation))
		storage_refuse("rename", stmt->relation->relname);
}

static void
check_set_schema(AlterObjectSchemaStmt *stmt)
{
	if (stmt->objectType == OBJECT_TABLE && stmt->relation != NULL &&
		names_ours(stmt->relation))
		storage_refuse("set the schema of", stmt->relation->relname);
}

void
storage_check_ddl(Node *stmt)
{
	if (creating_extension || IsBinaryUpgrade)
		return;
	if (IsA(stmt, AlterTableStmt))
		check_alter_table((AlterTableStmt *) stmt);
	else if (IsA(stmt, TruncateStmt))
		check_truncate((TruncateStmt *) stmt);
	else if (IsA(stmt, RenameStmt))
		check_rename((RenameStmt *) stmt);
	else if (IsA(stmt, AlterObjectSchemaStmt))
		check_set_schema((AlterObjectSchemaStmt *) stmt);
}
