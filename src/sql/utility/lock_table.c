/*-------------------------------------------------------------------------
 *
 * lock_table.c
 *	  Strong locks on tables: only the owner of a table may stop a member.
 *
 * A member does nothing while somebody else has locked the store or its log
 * against changes.  While the tables of the named watches are locked, no
 * watch receives anything.  Without the system catalogs no process can work.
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
#include "rewrite/rewriteHandler.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "util/compat.h"
#include "sql/sql.h"

static void check_relation(Oid relid, List *views);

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
			check_relation(entry->relid, views);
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
check_relation(Oid relid, List *views)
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
	if (get_rel_relkind(relid) != RELKIND_VIEW || list_member_oid(views, relid))
		return;
	view = relation_open(relid, AccessShareLock);
	(void) check_query((Node *) get_view_query(view),
					   lappend_oid(list_copy(views), relid));
	relation_close(view, NoLock);
}

static void
check_lock(const LockStmt *stmt)
{
	ListCell   *lc;

	/* the modes that readers and writers of a table take, and so the member */
	if (stmt->mode <= RowExclusiveLock)
		return;
	foreach(lc, stmt->relations)
	{
		Oid			relid = RangeVarGetRelid(lfirst_node(RangeVar, lc), NoLock,
											 true);

		if (OidIsValid(relid))
			check_relation(relid, NIL);
	}
}

/*
 * ERROR 42501 if the name can mean a relation that the member needs, and that
 * the current role does not own.
 *
 * An unqualified name can mean another relation by the time PostgreSQL looks it
 * up, because a table before it in the search path has been dropped.  So the
 * tables of this name in all schemas of the search path count.  No member needs
 * a view, so only the view counts that the name means now.
 */
static void
check_name(const RangeVar *name)
{
	Oid			quorum = get_namespace_oid("quorum", true);
	bool		first = true;
	List	   *schemas;
	ListCell   *lc;

	schemas = name->schemaname == NULL ? fetch_search_path(true) :
		list_make1_oid(get_namespace_oid(name->schemaname, true));
	foreach(lc, schemas)
	{
		Oid			schema = lfirst_oid(lc);
		Oid			relid = get_relname_relid(name->relname, schema);

		if (!OidIsValid(relid))
			continue;
		if ((schema == quorum || IsCatalogNamespace(schema) ||
			 IsToastNamespace(schema)) &&
			(first || get_rel_relkind(relid) != RELKIND_VIEW) &&
			!pgq_owns_relation(relid))
			aclcheck_error(ACLCHECK_NOT_OWNER,
						   get_relkind_objtype(get_rel_relkind(relid)),
						   name->relname);
		first = false;
	}
}

/*
 * Check the relations that a command locks before PostgreSQL checks who owns
 * them.  Accepts NULL, and ignores all other nodes.
 */
static void
check_early_locks(Node *node)
{
	ListCell   *lc;

	if (node == NULL)
		return;
	switch (nodeTag(node))
	{
		case T_List:
			foreach(lc, (List *) node)
				check_early_locks(lfirst(lc));
			break;
		case T_RangeVar:
			check_name((RangeVar *) node);
			break;
		case T_RuleStmt:
			check_name(((RuleStmt *) node)->relation);
			break;
		case T_CreateTrigStmt:
			check_name(((CreateTrigStmt *) node)->relation);
			break;
		case T_AlterObjectDependsStmt:
			check_early_locks((Node *)
							  ((AlterObjectDependsStmt *) node)->relation);
			break;
		case T_CreateStmt:
		case T_CreateForeignTableStmt:	/* begins with a CreateStmt */
			check_early_locks((Node *) ((CreateStmt *) node)->inhRelations);
			check_early_locks((Node *) ((CreateStmt *) node)->tableElts);
			break;
		case T_ColumnDef:
			check_early_locks((Node *) ((ColumnDef *) node)->constraints);
			break;
		case T_Constraint:
			check_early_locks((Node *) ((Constraint *) node)->pktable);
			break;
		case T_AlterTableStmt:
			check_early_locks((Node *) ((AlterTableStmt *) node)->cmds);
			break;
		case T_AlterTableCmd:
			check_early_locks(((AlterTableCmd *) node)->def);
			break;
		case T_PartitionCmd:
			check_early_locks((Node *) ((PartitionCmd *) node)->name);
			break;
		default:
			break;
	}
}

void
sql_check_table_locks(Node *statement)
{
	if (IsA(statement, LockStmt))
		check_lock(castNode(LockStmt, statement));
	else
		check_early_locks(statement);
}
