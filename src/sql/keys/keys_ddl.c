/*-------------------------------------------------------------------------
 *
 * keys_ddl.c
 *	  Commands that define something on quorum.keys.
 *
 * PostgreSQL refuses much for a foreign table.  This file does so first, with
 * the same SQLSTATE, to name the alternative.  PostgreSQL also believes the
 * constraints of a foreign table, so this file checks new ones.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_ddl.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"

#include "sql/keys/keys_modify.h"

#define INDEX_HINT \
	"The column key is unique and sorted already.  Store a second key for each value that you look up."
#define POLICY_HINT \
	"Use quorum.prefix, the roles of the store, or a view WITH CHECK OPTION."
#define FOREIGN_KEY_HINT \
	"Read the referenced row with FOR SHARE in the transaction that needs it."

/* ----------------------------------------------------------------
 *	Refusals
 * ----------------------------------------------------------------
 */

static bool
names_keys(const RangeVar *name)
{
	return strcmp(name->relname, "keys") == 0 &&
		keys_is_table(RangeVarGetRelid(name, NoLock, true));
}

static void
refuse_if_keys(const RangeVar *name, const char *what, const char *hint)
{
	if (names_keys(name))
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("quorum.keys does not support %s", what),
				 errhint("%s", hint)));
}

static void
check_new_constraint(const RangeVar *table, const Constraint *constraint)
{
	switch (constraint->contype)
	{
		case CONSTR_PRIMARY:
		case CONSTR_UNIQUE:
		case CONSTR_EXCLUSION:
			if (names_keys(table))
				keys_refuse("indexes", INDEX_HINT);
			break;
		case CONSTR_FOREIGN:
			if (names_keys(table))
				keys_refuse("foreign keys", FOREIGN_KEY_HINT);
			refuse_if_keys(constraint->pktable, "foreign keys",
						   FOREIGN_KEY_HINT);
			break;
		default:
			break;
	}
}

static void
check_alteration(const RangeVar *table, const AlterTableCmd *command)
{
	switch (command->subtype)
	{
		case AT_AddColumn:
		case AT_DropColumn:
			if (names_keys(table))
				keys_refuse("adding or dropping columns",
							"Create a view, with columns from value_json.");
			break;
		case AT_AddConstraint:
			check_new_constraint(table, castNode(Constraint, command->def));
			break;
		case AT_EnableRowSecurity:
		case AT_ForceRowSecurity:
			refuse_if_keys(table, "row-level security", POLICY_HINT);
			break;
		default:
			break;
	}
}

void
keys_check_ddl(Node *statement)
{
	ListCell   *cell;

	if (creating_extension || IsBinaryUpgrade)
		return;
	switch (nodeTag(statement))
	{
		case T_AlterTableStmt:
			foreach(cell, ((AlterTableStmt *) statement)->cmds)
				check_alteration(((AlterTableStmt *) statement)->relation,
								 lfirst(cell));
			break;
		case T_CreatePolicyStmt:
			refuse_if_keys(((CreatePolicyStmt *) statement)->table,
						   "row-level security", POLICY_HINT);
			break;
		case T_CreateTrigStmt:
			if (((CreateTrigStmt *) statement)->isconstraint ||
				((CreateTrigStmt *) statement)->transitionRels != NIL)
				refuse_if_keys(((CreateTrigStmt *) statement)->relation,
							   "constraint triggers and transition tables",
							   "Use an ordinary trigger FOR EACH ROW.");
			break;
		case T_IndexStmt:
			refuse_if_keys(((IndexStmt *) statement)->relation, "indexes",
						   INDEX_HINT);
			break;
		case T_RuleStmt:
			refuse_if_keys(((RuleStmt *) statement)->relation, "rules",
						   "Use a trigger, or create the rule on a view.");
			break;
		case T_LockStmt:
			foreach(cell, ((LockStmt *) statement)->relations)
				refuse_if_keys(lfirst(cell), "LOCK TABLE",
							   "Use quorum.lock(), or SELECT ... FOR UPDATE.");
			break;
		default:
			break;
	}
}

/* ----------------------------------------------------------------
 *	Constraints
 * ----------------------------------------------------------------
 */

RangeVar *
keys_constrained_by(Node *statement)
{
	AlterTableStmt *alter = (AlterTableStmt *) statement;
	ListCell   *cell;

	if (!IsA(statement, AlterTableStmt) || creating_extension ||
		IsBinaryUpgrade)
		return NULL;
	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *command = lfirst(cell);

		if (command->subtype == AT_AttachPartition)
			return copyObject(castNode(PartitionCmd, command->def)->name);
		if (command->subtype == AT_AddConstraint ||
			command->subtype == AT_ValidateConstraint ||
			command->subtype == AT_SetNotNull)
			return copyObject(alter->relation);
	}
	return NULL;
}

/* ERROR with this SQLSTATE if the condition is false for a row */
static void
require_of_all_rows(const char *condition, int sqlstate)
{
	/* OFFSET keeps the planner from answering with the constraint itself */
	char	   *query =
		psprintf("SELECT FROM (SELECT *, tableoid FROM ONLY quorum.keys OFFSET 0) keys WHERE NOT (%s)",
				 condition);

	if (SPI_execute(query, false, 1) != SPI_OK_SELECT)
		elog(ERROR, "could not read quorum.keys");
	if (SPI_processed > 0)
		ereport(ERROR,
				(errcode(sqlstate),
				 errmsg("constraint of quorum.keys is violated by some row"),
				 errdetail("The condition is %s.", condition)));
}

static void
validate_checks(Relation keys)
{
	const TupleConstr *constraints = RelationGetDescr(keys)->constr;
	List	   *context = deparse_context_for("keys", RelationGetRelid(keys));
	List	   *checks = RelationGetPartitionQual(keys);
	ListCell   *cell;

	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
	{
		if (constraints->check[i].ccvalid)
			checks = lappend(checks, stringToNode(constraints->check[i].ccbin));
	}
	foreach(cell, checks)
	{
		char	   *check = deparse_expression(lfirst(cell), context, false,
											   false);

		require_of_all_rows(check, ERRCODE_CHECK_VIOLATION);
	}
}

/* The columns after value_json are never null */
static void
validate_not_null(Relation keys)
{
	for (int i = 0; i < KEYS_VALUE_JSON; i++)
	{
		Form_pg_attribute column = TupleDescAttr(RelationGetDescr(keys), i);
		const char *name = quote_identifier(NameStr(column->attname));

		if (column->attnotnull)
			require_of_all_rows(psprintf("%s IS NOT NULL", name),
								ERRCODE_NOT_NULL_VIOLATION);
	}
}

void
keys_validate_constraints(const RangeVar *altered)
{
	Oid			table = RangeVarGetRelid(altered, NoLock, true);
	Oid			schema = get_namespace_oid("quorum", true);
	Oid			keys_oid = get_relname_relid("keys", schema);
	Relation	keys;

	if (!OidIsValid(table) || !keys_is_table(keys_oid) ||
		!list_member_oid(find_all_inheritors(table, NoLock, NULL), keys_oid))
		return;
	keys = table_open(keys_oid, AccessShareLock);
	SPI_connect();
	validate_checks(keys);
	validate_not_null(keys);
	SPI_finish();
	table_close(keys, NoLock);
	ereport(WARNING,
			(errmsg("constraints of quorum.keys apply only to statements on this table in this database"),
			 errdetail("Functions such as quorum.put(), other servers and etcd's clients can still write any key and value.")));
}
