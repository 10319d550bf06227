/*-------------------------------------------------------------------------
 *
 * keys_ddl.c
 *	  Commands that define something on quorum.keys.
 *
 * PostgreSQL refuses much for a foreign table.  This file does so first, with
 * the same SQLSTATE, to name the alternative.  PostgreSQL accepts constraints,
 * and its planner believes them.  This file refuses them too, since put() and
 * etcd's clients would not obey them.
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
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "sql/keys/keys_modify.h"

#include "util/compat.h"

#define INDEX_HINT \
	"The column key is unique and sorted already.  Store a second key for each value that you look up."
#define POLICY_HINT \
	"Use quorum.prefix, the roles of the store, or a view WITH CHECK OPTION."
#define FOREIGN_KEY_HINT \
	"Read the referenced row with FOR SHARE in the transaction that needs it."
#define COLUMN_HINT \
	"Create a view, with columns from value_json."
#define DEFINITION_HINT \
	"Create a view with other names or types."
#define CONSTRAINT_HINT \
	"Functions such as quorum.put() and etcd's clients would not obey them.  Write through a view WITH CHECK OPTION."
#define LOCK_HINT \
	"Use quorum.lock(), or SELECT ... FOR UPDATE."
#define STORAGE_HINT \
	"The keys are stored in quorum.mvcc.  To free space, use quorum.compact() and quorum.defragment()."
#define REPLICATION_HINT \
	"Follow the changes with quorum.watch(), or make the other server a proxy."

static Oid
keys_oid(void)
{
	return get_relname_relid("keys", get_namespace_oid("quorum", true));
}

/* Is this quorum.keys, or one of its ancestors? */
static bool
includes_keys(Oid table)
{
	Oid			keys = keys_oid();

	if (!OidIsValid(table) || !keys_is_table(keys))
		return false;
	if (!has_superclass(keys))
		return table == keys;
	return list_member_oid(find_all_inheritors(table, NoLock, NULL), keys);
}

/* ----------------------------------------------------------------
 *	Refusals
 * ----------------------------------------------------------------
 */

static bool
names_keys(const RangeVar *name)
{
	return name != NULL && strcmp(name->relname, "keys") == 0 &&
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
check_new_trigger(const CreateTrigStmt *trigger)
{
	if (trigger->isconstraint || trigger->transitionRels != NIL)
		refuse_if_keys(trigger->relation,
					   "constraint triggers and transition tables",
					   "Use an ordinary trigger FOR EACH ROW.");
	if (names_keys(trigger->relation))
		ereport(WARNING,
				(errmsg("triggers of quorum.keys apply only to statements on this table in this database"),
				 errdetail("Functions such as quorum.put(), other servers and etcd's clients pass them by, and pg_dump omits them.")));
}

static bool
has_column(const char *name)
{
	return get_attnum(keys_oid(), name) != InvalidAttrNumber;
}

static void
check_rename(const RenameStmt *rename)
{
	if (rename->relation == NULL || rename->renameType == OBJECT_TRIGGER ||
		rename->renameType == OBJECT_TABCONSTRAINT)
		return;
	if (rename->renameType == OBJECT_COLUMN ?
		includes_keys(RangeVarGetRelid(rename->relation, NoLock, true)) :
		names_keys(rename->relation))
		keys_refuse("other names", DEFINITION_HINT);
}

static void
check_alteration(const RangeVar *table, const AlterTableCmd *command)
{
	Oid			relid = RangeVarGetRelid(table, NoLock, true);

	/* PostgreSQL's error about the owner comes first */
	if (keys_is_table(relid) && !pgq_owns_relation(relid))
		return;
	switch (command->subtype)
	{
		case AT_AddColumn:
			if (includes_keys(relid) &&
				!has_column(castNode(ColumnDef, command->def)->colname))
				keys_refuse("adding columns", COLUMN_HINT);
			break;
		case AT_DropColumn:
			if (names_keys(table) && has_column(command->name))
				keys_refuse("dropping columns", COLUMN_HINT);
			break;
		case AT_AlterColumnType:
			if (includes_keys(relid))
				keys_refuse("other types", DEFINITION_HINT);
			break;
		case AT_AttachPartition:
			if (names_keys(castNode(PartitionCmd, command->def)->name))
				keys_refuse("the bounds of a partition",
							"Functions such as quorum.put() and etcd's clients would not obey them.  Create a view with UNION ALL.");
			break;
		case AT_ClusterOn:
		case AT_SetAccessMethod:
		case AT_SetCompression:
		case AT_SetLogged:
		case AT_SetRelOptions:
		case AT_SetTableSpace:
		case AT_SetUnLogged:
			refuse_if_keys(table, "options of storage", STORAGE_HINT);
			break;
		case AT_ReplicaIdentity:
			refuse_if_keys(table, "logical replication", REPLICATION_HINT);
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

static void
check_published(const List *objects)
{
	ListCell   *cell;

	foreach(cell, objects)
	{
		const PublicationObjSpec *object = lfirst(cell);

		if (object->pubobjtype == PUBLICATIONOBJ_TABLE &&
			names_keys(object->pubtable->relation))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("quorum.keys does not support logical replication"),
					 errhint(REPLICATION_HINT)));
	}
}

void
keys_check_table_lock(Oid table, bool with_children)
{
	if (with_children ? includes_keys(table) : keys_is_table(table))
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("quorum.keys does not support LOCK TABLE"),
				 errhint(LOCK_HINT)));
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
			check_new_trigger((CreateTrigStmt *) statement);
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
				refuse_if_keys(lfirst(cell), "LOCK TABLE", LOCK_HINT);
			break;
		case T_ReindexStmt:
			refuse_if_keys(((ReindexStmt *) statement)->relation, "REINDEX",
						   STORAGE_HINT);
			break;
		case PGQ_CLUSTER_STATEMENT:
			refuse_if_keys(pgq_clustered_table(statement), "CLUSTER",
						   STORAGE_HINT);
			break;
		case T_CreatePublicationStmt:
			check_published(((CreatePublicationStmt *) statement)->pubobjects);
			break;
		case T_AlterPublicationStmt:
			if (((AlterPublicationStmt *) statement)->action != AP_DropObjects)
				check_published(((AlterPublicationStmt *) statement)->pubobjects);
			break;
		case T_RenameStmt:
			check_rename((RenameStmt *) statement);
			break;
		case T_AlterObjectSchemaStmt:
			if (names_keys(((AlterObjectSchemaStmt *) statement)->relation))
				keys_refuse("other names", DEFINITION_HINT);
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

		if (command->subtype == AT_AddColumn ||
			command->subtype == AT_AddConstraint ||
			command->subtype == AT_SetNotNull)
			return copyObject(alter->relation);
	}
	return NULL;
}

/* The columns after value_json are never null */
static bool
can_be_violated(TupleDesc desc)
{
	for (int i = 0; i < KEYS_VALUE_JSON; i++)
	{
		if (TupleDescAttr(desc, i)->attnotnull)
			return true;
	}
	return desc->constr != NULL && desc->constr->num_check > 0;
}

/* The result is checked, since many commands on a parent pass constraints on */
void
keys_refuse_constraints(const RangeVar *altered)
{
	Relation	keys;

	if (!includes_keys(RangeVarGetRelid(altered, NoLock, true)))
		return;
	CommandCounterIncrement();
	keys = table_open(keys_oid(), AccessShareLock);
	if (can_be_violated(RelationGetDescr(keys)))
		keys_refuse("constraints", CONSTRAINT_HINT);
	table_close(keys, NoLock);
}
