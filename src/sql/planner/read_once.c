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
 * then fail.  So a statement that can recheck rows gets an InitPlan only for a
 * read without which no row is used: that has been executed before any recheck.
 * Where this is not evident, the read stays as it is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/read_once.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"

#include "declarations/declarations.h"
#include "sql/planner/expand_once.h"
#include "sql/keys/keys.h"
#include "sql/planner/read_once.h"

#include "util/compat.h"

/* Where a node is, as far as rechecks are concerned */
typedef enum Place
{
	PLACE_NO_RECHECK,
	PLACE_CONDITION,			/* true for every row that is used */
	PLACE_OPERAND,				/* evaluated for every such row */
	PLACE_OPTIONAL				/* a row may be used without it */
} Place;

typedef struct Walk
{
	Place		place;
	bool		may_scan_keys;
} Walk;

/*
 * Does this node evaluate all its operands, and depend on nothing else?  A type
 * that is missing here only leaves a read as it is.
 */
static bool
is_plain(const Node *node)
{
	switch (nodeTag(node))
	{
		case T_ArrayExpr:
		case T_CoerceViaIO:
		case T_CollateExpr:
		case T_Const:
		case T_DistinctExpr:
		case T_FieldSelect:
		case T_FuncExpr:
		case T_List:
		case T_NamedArgExpr:
		case T_NullIfExpr:
		case T_NullTest:
		case T_OpExpr:
		case T_RelabelType:
		case T_ScalarArrayOpExpr:
		case T_SQLValueFunction:
			return true;
		default:
			return false;
	}
}

/* check_function_callback */
static bool
is_volatile_except_read(Oid function, void *arg)
{
	return func_volatile(function) == PROVOLATILE_VOLATILE &&
		!(function_traits(function) & FN_ONCE);
}

/* Can this expression differ from row to row?  In doubt it can. */
static bool
varies(Node *node, void *arg)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param))
		return ((Param *) node)->paramkind != PARAM_EXTERN;
	return !(is_plain(node) || IsA(node, CoalesceExpr)) ||
		check_functions_in_node(node, is_volatile_except_read, arg) ||
		expression_tree_walker(node, pgq_walker(varies), arg);
}

bool
is_fixed_read(Node *node)
{
	return IsA(node, FuncExpr) &&
		(function_traits(((FuncExpr *) node)->funcid) & FN_ONCE) &&
		!varies(node, NULL);
}

/*
 * Does not look into subqueries.  Every statement comes here, so the usual
 * nodes do without PostgreSQL's walker.
 */
static bool
contains_fixed_read(Node *node, void *arg)
{
	ListCell   *cell;

	if (node == NULL || IsA(node, Var) || IsA(node, Const))
		return false;
	if (!IsA(node, OpExpr))
		return is_fixed_read(node) ||
			expression_tree_walker(node, pgq_walker(contains_fixed_read), arg);
	check_stack_depth();
	foreach(cell, ((OpExpr *) node)->args)
	{
		if (contains_fixed_read(lfirst(cell), arg))
			return true;
	}
	return false;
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

/* The place of a node's children */
static Place
place_below(const Node *node, Place place)
{
	if (place == PLACE_NO_RECHECK || place == PLACE_OPTIONAL)
		return place;
	if (place == PLACE_CONDITION &&
		(IsA(node, List) || IsA(node, JoinExpr) || IsA(node, FromExpr) ||
		 is_andclause(node) ||
		 (IsA(node, SubLink) &&
		  ((const SubLink *) node)->subLinkType == ANY_SUBLINK)))
		return PLACE_CONDITION;
	return is_plain(node) ? PLACE_OPERAND : PLACE_OPTIONAL;
}

static Node *
replace_fixed_reads(Node *node, void *place)
{
	Place		below;

	if (node == NULL || *(Place *) place == PLACE_OPTIONAL)
		return node;
	if (is_fixed_read(node))
		return as_subquery(node);
	below = place_below(node, *(Place *) place);
	return expression_tree_mutator(node, pgq_mutator(replace_fixed_reads),
								   &below);
}

/* Replace the reads in a part of the query */
static void
replace_in_query(Query *query, Node **part, Place place)
{
	if (*part == NULL || !contains_fixed_read(*part, NULL))
		return;
	query->hasSubLinks = true;
	*part = replace_fixed_reads(*part, &place);
}

/* The planner can inline such a function in FROM, with the tables it reads */
static bool
is_function_of_user(const RangeTblEntry *entry)
{
	Node	   *call =
		linitial_node(RangeTblFunction, entry->functions)->funcexpr;

	return IsA(call, FuncExpr) &&
		((FuncExpr *) call)->funcid >= FirstUnpinnedObjectId;
}

static void visit_query(Query *query, Place place, Walk *walk);

/* Visit the subqueries in an expression */
static bool
visit_sublinks(Node *node, void *arg)
{
	Walk	   *walk = arg;
	Place		place = walk->place;

	if (node == NULL || IsA(node, Var) || IsA(node, Const))
		return false;
	if (IsA(node, Query))
		visit_query((Query *) node, place, walk);
	else
	{
		/* the planner makes an outer join of NOT EXISTS */
		if (place == PLACE_CONDITION && is_notclause(node))
			walk->place = PLACE_OPTIONAL;
		(void) expression_tree_walker(node, pgq_walker(visit_sublinks), walk);
	}
	walk->place = place;
	return false;
}

/* The planner can merge a subquery into its parent, whose place it has then */
static void
visit_query(Query *query, Place place, Walk *walk)
{
	Node	  **merge = pgq_merge_condition(query);
	bool		has_subqueries;
	bool		has_outer_join = pgq_merges_by_source(query);
	Place		in_joins;
	ListCell   *cell;

	expand_once(query);
	has_subqueries = query->hasSubLinks || query->cteList != NIL;
	foreach(cell, query->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);

		has_subqueries |= entry->subquery != NULL;
		has_outer_join |= entry->jointype != JOIN_INNER;
		if (entry->relkind == RELKIND_FOREIGN_TABLE ||
			(entry->rtekind == RTE_FUNCTION && is_function_of_user(entry)))
			walk->may_scan_keys = true;
	}
	if (query->onConflict != NULL)
		keys_prepare_on_conflict(query);
	if (query->rowMarks != NIL ||
		(query->commandType != CMD_SELECT && query->commandType != CMD_INSERT))
		place = PLACE_CONDITION;
	in_joins = place == PLACE_CONDITION && has_outer_join ?
		PLACE_OPTIONAL : place;

	if (has_subqueries)
	{
		walk->place = in_joins;
		(void) query_tree_walker(query, pgq_walker(visit_sublinks), walk,
								 QTW_IGNORE_JOINALIASES);
	}
	replace_in_query(query, &query->jointree->quals, place);
	foreach(cell, query->jointree->fromlist)
	{
		if (!IsA(lfirst(cell), RangeTblRef))
			replace_in_query(query, (Node **) &lfirst(cell), in_joins);
	}
	if (merge != NULL)
		replace_in_query(query, merge, in_joins);
}

bool
read_once_in_conditions(Query *query)
{
	Walk		walk = {PLACE_NO_RECHECK, false};

	visit_query(query, PLACE_NO_RECHECK, &walk);
	return walk.may_scan_keys;
}
