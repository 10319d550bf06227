/*-------------------------------------------------------------------------
 *
 * lock_table.c
 *	  Strong locks on tables: only the owner of a table may stop a member.
 *
 * A member does nothing while somebody else has locked the store or its log
 * against changes.  While the table of the named watches is locked, LISTEN
 * waits.  Without the system catalogs no process can work.
 * A session that waits for a strong lock has the same effect, because all later
 * requests wait behind it.
 *
 * PostgreSQL lets everybody take such locks with LOCK TABLE who may write to a
 * table, and the role pg_write_all_data may write to all tables.  LOCK TABLE
 * also locks the tables that a view reads, so this file looks into views as
 * PostgreSQL does.
 *
 * Some other commands lock a table first, and are refused afterwards if the
 * role does not own it.  This file refuses them before they wait for the lock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/lock_table.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/catalog.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "nodes/plannodes.h"
#include "rewrite/rewriteHandler.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "util/compat.h"
#include "sql/keys/keys.h"
#include "sql/sql.h"

static void check_relation(Oid relid, bool with_children, List *views);

/* Calls check_relation() for the relations of a query; views is a List */
static bool
check_query(Node *node, void *views)
{
	ListCell   *lc;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, pgq_walker(check_query), views);
	foreach(lc, castNode(Query, node)->rtable)
	{
		RangeTblEntry *entry = lfirst_node(RangeTblEntry, lc);

		if (entry->rtekind == RTE_RELATION)
			check_relation(entry->relid, entry->inh, views);
	}
	return query_tree_walker(castNode(Query, node), pgq_walker(check_query),
							 views, QTW_IGNORE_JOINALIASES);
}

/*
 * ERROR 42501 if the relation belongs to the extension, or is a view that reads
 * one, and the current role does not own it.  `views` are the views that led to
 * it, since a view can refer to itself.
 */
static void
check_relation(Oid relid, bool with_children, List *views)
{
	Relation	view;

	check_stack_depth();
	if (get_rel_namespace(relid) == get_namespace_oid("quorum", true) &&
		!pgq_owns_relation(relid))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("must be owner of relation %s to lock it in this mode",
						get_rel_name(relid)),
				 errdetail("pg_quorum needs this relation all the time.")));
	keys_check_table_lock(relid, with_children);
	if (get_rel_relkind(relid) != RELKIND_VIEW || list_member_oid(views, relid))
		return;
	view = relation_open(relid, AccessShareLock);
	(void) check_query((Node *) get_view_query(view),
					   lappend_oid(list_copy(views), relid));
	relation_close(view, NoLock);
}

/* Does the member need this relation, and the current role not own it? */
static bool
is_protected(Oid relid)
{
	Oid			schema = get_rel_namespace(relid);

	return OidIsValid(schema) &&
		(schema == get_namespace_oid("quorum", true) ||
		 IsCatalogNamespace(schema) || IsToastNamespace(schema)) &&
		!pgq_owns_relation(relid);
}

/* Has any schema of the search path a protected relation of this name? */
static bool
may_mean_protected(const RangeVar *name)
{
	ListCell   *lc;

	foreach(lc, name->schemaname == NULL ? fetch_search_path(true) : NIL)
	{
		if (is_protected(get_relname_relid(name->relname, lfirst_oid(lc))))
			return true;
	}
	return false;
}

/*
 * The names of the relations that a command locks strongly before PostgreSQL
 * checks who owns them.  Accepts NULL, and ignores all other nodes.
 *
 * The foreign keys of a new table can refer to that table.  They come here
 * later, in an ALTER TABLE.
 */
static List *
early_locks(void *node)
{
	List	   *names = NIL;
	ListCell   *lc;

	if (node == NULL)
		return NIL;
	switch (nodeTag(node))
	{
		case T_List:
			foreach(lc, (List *) node)
				names = list_concat(names, early_locks(lfirst(lc)));
			return names;
		case T_RangeVar:
			return list_make1(node);
		case T_LockStmt:
			/* the modes that readers and writers take, and so the member */
			if (((LockStmt *) node)->mode <= RowExclusiveLock)
				return NIL;
			return ((LockStmt *) node)->relations;
		case T_RuleStmt:
			return early_locks(((RuleStmt *) node)->relation);
		case T_CreateTrigStmt:
			return early_locks(((CreateTrigStmt *) node)->relation);
		case T_AlterObjectDependsStmt:
			return early_locks(((AlterObjectDependsStmt *) node)->relation);
		case T_CreateStmt:
		case T_CreateForeignTableStmt:	/* begins with a CreateStmt */
			return early_locks(((CreateStmt *) node)->inhRelations);
		case T_ColumnDef:
			return early_locks(((ColumnDef *) node)->constraints);
		case T_Constraint:
			return early_locks(((Constraint *) node)->pktable);
		case T_AlterTableStmt:
			return early_locks(((AlterTableStmt *) node)->cmds);
		case T_AlterTableCmd:
			return early_locks(((AlterTableCmd *) node)->def);
		case T_PartitionCmd:
			return early_locks(((PartitionCmd *) node)->name);
		default:
			return NIL;
	}
}

/*
 * An unqualified name can mean another relation by the time PostgreSQL looks it
 * up, because a table before it in the search path has been dropped.  Where
 * that matters, the names get the schemas that they mean now.
 */
PlannedStmt *
sql_check_table_locks(PlannedStmt *statement)
{
	bool		qualify = false;
	ListCell   *lc;

	foreach(lc, early_locks(statement->utilityStmt))
		qualify |= may_mean_protected(lfirst(lc));
	if (qualify)
		statement = copyObject(statement);
	foreach(lc, early_locks(statement->utilityStmt))
	{
		RangeVar   *name = lfirst(lc);
		Oid			relid = RangeVarGetRelid(name, NoLock, true);

		/* the relation can be dropped at any time */
		while (qualify && OidIsValid(relid) && name->schemaname == NULL)
		{
			name->schemaname = get_namespace_name(get_rel_namespace(relid));
			relid = RangeVarGetRelid(name, NoLock, false);
		}
		if (IsA(statement->utilityStmt, LockStmt) && OidIsValid(relid))
			check_relation(relid, name->inh, NIL);
		else if (is_protected(relid))
			aclcheck_error(ACLCHECK_NOT_OWNER,
						   get_relkind_objtype(get_rel_relkind(relid)),
						   name->relname);
	}
	return statement;
}
