/*-------------------------------------------------------------------------
 *
 * expand_once.c
 *	  A call whose result is expanded with .* is executed once.
 *
 * PostgreSQL's parser turns "(quorum.swap(...)).*" into one call for each
 * column.  This file makes the query a subquery that has only one of these
 * calls, and selects the columns from its result.  The planner does not merge
 * the two again, because the call is volatile.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/expand_once.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "funcapi.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

#include "declarations/declarations.h"
#include "sql/planner/expand_once.h"

/* The call of which an entry selects this field; NULL if it does not */
static FuncExpr *
call_with_field(const TargetEntry *entry, int field)
{
	const FieldSelect *select = (const FieldSelect *) entry->expr;

	if (!IsA(select, FieldSelect) || select->fieldnum != field ||
		!IsA(select->arg, FuncExpr))
		return NULL;
	return (FuncExpr *) select->arg;
}

/*
 * If the entries from this one on are all columns of a call of ours, return
 * their number; otherwise 0.  Equal calls that return sets are merged anyway.
 */
static int
expanded_columns(const List *entries, int first)
{
	FuncExpr   *call = call_with_field(list_nth(entries, first), 1);
	int			n;

	if (call == NULL || call->funcretset ||
		func_volatile(call->funcid) != PROVOLATILE_VOLATILE ||
		get_func_namespace(call->funcid) != get_namespace_oid("quorum", true))
		return 0;
	n = get_expr_result_tupdesc((Node *) call, false)->natts;
	for (int i = 1; i < n; i++)
	{
		if (first + i == list_length(entries) ||
			!equal(call, call_with_field(list_nth(entries, first + i), i + 1)))
			return 0;
	}
	return n;
}

/* Can a query around this one select these columns? */
static bool
can_select_later(const Query *query, const List *entries, int first, int n)
{
	for (int i = first; i < first + n; i++)
	{
		if (list_nth_node(TargetEntry, entries, i)->ressortgroupref != 0)
			return false;
	}
	return query->commandType == CMD_SELECT && !query->hasModifyingCTE;
}

/* Make the query select the columns of what it was, and return that subquery */
static Query *
wrap(Query *query)
{
	Query	   *inner = makeNode(Query);
	RangeTblEntry *table = makeNode(RangeTblEntry);
	RangeTblRef *from = makeNode(RangeTblRef);
	ListCell   *cell;

	*inner = *query;
	IncrementVarSublevelsUp((Node *) inner, 1, 1);
	table->rtekind = RTE_SUBQUERY;
	table->subquery = inner;
	table->eref = makeAlias("expanded", NIL);
	table->inFromCl = true;
	from->rtindex = 1;

	*query = *makeNode(Query);
	query->commandType = CMD_SELECT;
	query->querySource = inner->querySource;
	query->queryId = inner->queryId;
	query->canSetTag = inner->canSetTag;
	query->stmt_location = inner->stmt_location;
	query->stmt_len = inner->stmt_len;
	query->rtable = list_make1(table);
	query->jointree = makeFromExpr(list_make1(from), NULL);
	foreach(cell, inner->targetList)
	{
		TargetEntry *entry = lfirst(cell);
		TargetEntry *column;

		if (entry->resjunk)
			continue;
		column = flatCopyTargetEntry(entry);
		column->expr = (Expr *) makeVarFromTargetEntry(1, entry);
		column->ressortgroupref = 0;
		query->targetList = lappend(query->targetList, column);
		table->eref->colnames =
			lappend(table->eref->colnames,
					makeString(entry->resname ? entry->resname : "?column?"));
	}
	return inner;
}

/* Leave the call in the first of n entries, and select the fields outside */
static void
select_later(Query *outer, const List *entries, int first, int n)
{
	TargetEntry *head = list_nth(entries, first);

	for (int i = first; i < first + n; i++)
	{
		TargetEntry *entry = list_nth(entries, i);
		FieldSelect *select = (FieldSelect *) entry->expr;

		entry->expr = entry == head ? select->arg :
			(Expr *) makeNullConst(select->resulttype, select->resulttypmod,
								   select->resultcollid);
		select->arg = (Expr *) makeVarFromTargetEntry(1, head);
		list_nth_node(TargetEntry, outer->targetList, i)->expr = (Expr *) select;
	}
}

static pg_noinline void
expand_in(Query *query, const List *entries)
{
	Query	   *inner = NULL;

	for (int i = 0; i < list_length(entries); i++)
	{
		int			n = expanded_columns(entries, i);
		Oid			function;

		if (n == 0)
			continue;
		function = call_with_field(list_nth(entries, i), 1)->funcid;
		if (can_select_later(query, entries, i, n))
		{
			if (inner == NULL)
				inner = wrap(query);
			select_later(query, entries, i, n);
		}
		else if (!(function_traits(function) & FN_READ))
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("quorum.%s() would be executed once for each of its columns",
							get_func_name(function)),
					 errhint("Call it in FROM: SELECT * FROM quorum.%s(...).",
							 get_func_name(function))));
	}
}

/* Every statement comes here */
static inline void
look_at(Query *query, const List *entries)
{
	for (int i = 1; i < list_length(entries); i++)
	{
		if (unlikely(IsA(((TargetEntry *) list_nth(entries, i))->expr, FieldSelect)))
		{
			expand_in(query, entries);
			return;
		}
	}
}

void
expand_once(Query *query)
{
	look_at(query, query->returningList);
	look_at(query, query->targetList);
}
