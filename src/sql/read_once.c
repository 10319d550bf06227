/*-------------------------------------------------------------------------
 *
 * read_once.c
 *	  Reads in the conditions of a query are executed once.
 *
 * "WHERE id = quorum.get('current')::int" should ask the cluster once, and use
 * an index.  To declare get() STABLE would allow the index, but not more:
 * PostgreSQL calls a stable function to estimate a condition, and again for
 * each row that it filters.  It would also copy the call from a subquery to
 * each place that uses the result.  The copies could return different values,
 * since the snapshot of a query does not cover the store.
 *
 * So the reads are VOLATILE, and this file writes "(SELECT quorum.get(...))"
 * for them.  The planner makes that an InitPlan, which is executed when its
 * result is first needed.
 *
 * There is one exception.  To recheck a row that was updated concurrently,
 * PostgreSQL executes all InitPlans.  "$1 IS NULL OR v = quorum.get($1)" would
 * then fail.  So in a statement that can recheck rows, a read stays as it is if
 * another condition may guard it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/read_once.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "sql/read_once.h"

#include "compat.h"

/* Without the extension, a user can own the schema, but write no C function */
static bool
is_read(Oid function)
{
	static const char *const reads[] = {"get", "get_kv", "count", "revision"};
	HeapTuple	tuple;
	Form_pg_proc form;
	bool		found = false;
	size_t		i;

	if (function < FirstNormalObjectId)
		return false;
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	if (!HeapTupleIsValid(tuple))
		return false;
	form = (Form_pg_proc) GETSTRUCT(tuple);
	for (i = 0; i < lengthof(reads); i++)
		found = found || strcmp(NameStr(form->proname), reads[i]) == 0;
	found = found && form->prolang == ClanguageId &&
		form->pronamespace == get_namespace_oid("quorum", true);
	ReleaseSysCache(tuple);
	return found;
}

/* check_function_callback */
static bool
is_volatile_except_read(Oid function, void *arg)
{
	return func_volatile(function) == PROVOLATILE_VOLATILE &&
		!is_read(function);
}

/* Can this expression differ from row to row?  In doubt it can. */
static bool
varies(Node *node, void *arg)
{
	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_Param:
			return ((Param *) node)->paramkind != PARAM_EXTERN;
		case T_CoalesceExpr:
		case T_CoerceViaIO:
		case T_CollateExpr:
		case T_Const:
		case T_FieldSelect:
		case T_FuncExpr:
		case T_List:
		case T_NamedArgExpr:
		case T_NullIfExpr:
		case T_OpExpr:
		case T_RelabelType:
		case T_SQLValueFunction:
			if (check_functions_in_node(node, is_volatile_except_read, arg))
				return true;
			return expression_tree_walker(node, pgq_walker(varies), arg);
		default:
			return true;
	}
}

bool
is_fixed_read(Node *node)
{
	return IsA(node, FuncExpr) && is_read(((FuncExpr *) node)->funcid) &&
		!varies(node, NULL);
}

/* Does not look into subqueries */
static bool
contains_fixed_read(Node *node, void *arg)
{
	return node != NULL &&
		(is_fixed_read(node) ||
		 expression_tree_walker(node, pgq_walker(contains_fixed_read), arg));
}

/* (SELECT call) */
static Node *
as_subquery(Node *call)
{
	Query	   *query = makeNode(Query);
	SubLink    *link = makeNode(SubLink);

	query->commandType = CMD_SELECT;
	query->jointree = makeFromExpr(NIL, NULL);
	query->targetList = list_make1(makeTargetEntry((Expr *) call, 1, NULL,
												   false));
	link->subLinkType = EXPR_SUBLINK;
	link->subselect = (Node *) query;
	link->location = -1;
	return (Node *) link;
}

/*
 * Can this node leave a read unevaluated for a row that the statement uses?  An
 * AND can, below an outer join.  But most conditions have an AND, so it counts
 * only with a part like "$1 IS NOT NULL", and a read in another part.
 */
static bool
can_guard(Node *node)
{
	List	   *parts;
	ListCell   *cell;

	if (!is_andclause(node))
		return IsA(node, BoolExpr) || IsA(node, CaseExpr) ||
			IsA(node, CoalesceExpr) || IsA(node, BooleanTest);
	parts = ((BoolExpr *) node)->args;
	foreach(cell, parts)
	{
		Node	   *part = lfirst(cell);

		if (!contain_var_clause(part) && !checkExprHasSubLink(part) &&
			contains_fixed_read((Node *) list_delete_ptr(list_copy(parts),
														 part), NULL))
			return true;
	}
	return false;
}

/* rechecks points to a bool: can the statement recheck rows? */
static Node *
replace_fixed_reads(Node *node, void *rechecks)
{
	if (node == NULL || (*(bool *) rechecks && can_guard(node)))
		return node;
	if (is_fixed_read(node))
		return as_subquery(node);
	return expression_tree_mutator(node, pgq_mutator(replace_fixed_reads),
								   rechecks);
}

/* Replace the reads in a part of the query */
static Node *
replace_in_query(Query *query, Node *part, bool rechecks)
{
	if (!contains_fixed_read(part, NULL))
		return part;
	query->hasSubLinks = true;
	return replace_fixed_reads(part, &rechecks);
}

static bool
visit_queries(Node *node, void *outer_rechecks)
{
	Query	   *query = (Query *) node;
	Node	  **merge;
	bool		rechecks;

	if (node == NULL)
		return false;
	if (!IsA(node, Query))
		return expression_tree_walker(node, pgq_walker(visit_queries),
									  outer_rechecks);
	rechecks = *(bool *) outer_rechecks || query->rowMarks != NIL ||
		(query->commandType != CMD_SELECT && query->commandType != CMD_INSERT);
	(void) query_tree_walker(query, pgq_walker(visit_queries), &rechecks, 0);
	query->jointree = (FromExpr *)
		replace_in_query(query, (Node *) query->jointree, rechecks);
	merge = pgq_merge_condition(query);
	if (merge != NULL)
		*merge = replace_in_query(query, *merge, rechecks);
	return false;
}

void
read_once_in_conditions(Query *query)
{
	bool		rechecks = false;

	(void) visit_queries((Node *) query, &rechecks);
}
