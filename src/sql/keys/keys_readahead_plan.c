/*-------------------------------------------------------------------------
 *
 * keys_readahead_plan.c
 *	  Puts the nodes of keys_readahead.c into a proxy's finished plan.
 *
 * A nested loop or an aggregate gets one above its outer side.  A scan or a join
 * that executes subqueries gets one above itself, which takes over its select
 * list and its conditions from the first subquery on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_readahead_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/tlist.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "sql/keys/keys.h"
#include "sql/planner/read_once.h"

#include "util/compat.h"

/* A node that is being made, and the plan that is repeated for its rows */
typedef struct Search
{
	PlannedStmt *statement;
	const Plan *host;			/* the loop, or what executes the subquery */
	bool		takes_over;		/* the node comes above the host */
	List	   *columns;		/* then the host's new target list */
	List	   *private;		/* for the node */
	List	   *operands;

	const Plan *direct;			/* see KEYS_AHEAD_DIRECT; can be NULL */
	List	   *params;			/* those that a row sets */
	List	   *args;			/* their values, as the host has them */
	List	   *constant;		/* parameters of uncorrelated InitPlans */
} Search;

static void find_scans(Plan *plan, Search *search);

/* check_function_callback; a gap in a sequence does no harm */
static bool
function_has_effect(Oid function, void *arg)
{
	return function != F_NEXTVAL &&
		func_volatile(function) == PROVOLATILE_VOLATILE;
}

/*
 * Does it matter when, or how often, this is evaluated?  The row locks of the
 * outermost query do not count, since it takes them after all joins.
 */
static bool
has_effect(Node *node, void *outermost)
{
	if (node == NULL || is_fixed_read(node))
		return false;
	if (IsA(node, Query))
		return (node != outermost && ((Query *) node)->rowMarks != NIL) ||
			query_tree_walker((Query *) node, pgq_walker(has_effect),
							  outermost, 0);
	return check_functions_in_node(node, function_has_effect, NULL) ||
		expression_tree_walker(node, pgq_walker(has_effect), outermost);
}

/*
 * keys_may_read_ahead() -- see keys.h.
 */
bool
keys_may_read_ahead(Query *query)
{
	return !has_effect((Node *) query, query);
}

/* ----------------------------------------------------------------
 *	The scans that a row repeats
 * ----------------------------------------------------------------
 */

/* The value of a parameter, if it is a column of the rows; otherwise NULL */
static Var *
column_of_param(const Search *search, const Param *param)
{
	for (int i = 0; i < list_length(search->params); i++)
	{
		Var		   *arg = list_nth(search->args, i);

		if (list_nth_int(search->params, i) == param->paramid &&
			IsA(arg, Var) && (search->takes_over || arg->varno == OUTER_VAR))
			return arg;
	}
	return NULL;
}

static bool
is_exec_param(const Node *node)
{
	return IsA(node, Param) && ((const Param *) node)->paramkind == PARAM_EXEC;
}

static bool
depends_on_row(Node *node, void *search)
{
	if (node == NULL)
		return false;
	if (is_exec_param(node))
		return column_of_param(search, (Param *) node) != NULL;
	return expression_tree_walker(node, pgq_walker(depends_on_row), search);
}

/* Has it a parameter that is known only when the repeated plan runs? */
static bool
is_unknown(Node *node, void *arg)
{
	const Search *search = arg;

	if (node == NULL)
		return false;
	if (is_exec_param(node))
		return column_of_param(search, (Param *) node) == NULL &&
			!list_member_int(search->constant, ((Param *) node)->paramid) &&
			!bms_is_member(((Param *) node)->paramid, search->host->allParam);
	return expression_tree_walker(node, pgq_walker(is_unknown), arg);
}

/* Rewrite an expression of the host for the new node */
static Node *
use_columns(Node *node, void *arg)
{
	Search	   *search = arg;
	Var		   *var = (Var *) node;
	AttrNumber	column;

	if (node == NULL)
		return NULL;
	if (!IsA(node, Var))
		return expression_tree_mutator(node, pgq_mutator(use_columns), arg);
	column = var->varattno;
	if (search->takes_over)
	{
		search->columns = add_to_flat_tlist(search->columns, list_make1(var));
		column = tlist_member((Expr *) var, search->columns)->resno;
	}
	return (Node *) makeVar(INDEX_VAR, column, var->vartype, var->vartypmod,
							var->varcollid, 0);
}

/* The same for an operand of a repeated scan */
static Node *
use_columns_for_params(Node *node, void *search)
{
	Var		   *var;

	if (node == NULL)
		return NULL;
	if (is_exec_param(node) &&
		(var = column_of_param(search, (Param *) node)) != NULL)
		return use_columns((Node *) var, search);
	return expression_tree_mutator(node, pgq_mutator(use_columns_for_params),
								   search);
}

static void
announce(Search *search, ForeignScan *scan, List *conditions, List *values)
{
	PlannedStmt *statement = search->statement;
	int			param = list_length(statement->paramExecTypes);
	bool		is_direct = &scan->scan.plan == search->direct;

	statement->paramExecTypes = lappend_oid(statement->paramExecTypes,
											InvalidOid);
	intVal(list_nth(scan->fdw_private, KEYS_PRIVATE_UPCOMING)) = param;
	search->private = lappend(search->private,
							  list_make3(makeInteger(param), conditions,
										 makeInteger(is_direct)));
	search->operands = lappend(search->operands,
							   use_columns_for_params((Node *) values, search));
}

/* A row must tell all operands, or one that names the keys */
static void
consider_scan(ForeignScan *scan, Search *search)
{
	List	   *conditions = list_nth(scan->fdw_private,
									  KEYS_PRIVATE_CONDITIONS);

	if (intVal(list_nth(scan->fdw_private, KEYS_PRIVATE_UPCOMING)) >= 0 ||
		!depends_on_row((Node *) scan->fdw_exprs, search))
		return;
	if (!is_unknown((Node *) scan->fdw_exprs, search))
	{
		announce(search, scan, conditions, scan->fdw_exprs);
		return;
	}
	for (int i = 0; i < list_length(conditions); i++)
	{
		Node	   *condition = list_nth(conditions, i);
		Node	   *value = list_nth(scan->fdw_exprs, i);

		/* alternatives come last, and have several operands */
		if (!IsA(condition, Integer))
			return;
		if ((intVal(condition) == KEYS_EQUAL || intVal(condition) == KEYS_ANY) &&
			depends_on_row(value, search) && !is_unknown(value, search))
		{
			announce(search, scan, list_make1(condition), list_make1(value));
			return;
		}
	}
}

/* The children of an Append or its like */
static List *
appended_plans(const Plan *plan)
{
	if (IsA(plan, Append))
		return ((const Append *) plan)->appendplans;
	if (IsA(plan, MergeAppend))
		return ((const MergeAppend *) plan)->mergeplans;
	return NIL;
}

static Plan *
plan_of(const Search *search, const SubPlan *subplan)
{
	return list_nth(search->statement->subplans, subplan->plan_id - 1);
}

static bool
find_scans_in_subplans(Node *node, void *search)
{
	if (node == NULL)
		return false;
	if (IsA(node, SubPlan))
		find_scans(plan_of(search, (SubPlan *) node), search);
	return expression_tree_walker(node, pgq_walker(find_scans_in_subplans),
								  search);
}

static void
find_scans(Plan *plan, Search *search)
{
	ListCell   *cell;

	if (plan == NULL)
		return;
	check_stack_depth();
	foreach(cell, plan->initPlan)
	{
		const SubPlan *init = lfirst(cell);

		if (bms_is_empty(plan_of(search, init)->extParam))
			search->constant = list_concat(search->constant, init->setParam);
	}
	if (IsA(plan, ForeignScan) &&
		GetFdwRoutineByServerId(((ForeignScan *) plan)->fs_server)->GetForeignPlan ==
		keys_get_plan)
		consider_scan((ForeignScan *) plan, search);
	if (IsA(plan, SubqueryScan))
		find_scans(((SubqueryScan *) plan)->subplan, search);
	find_scans(outerPlan(plan), search);
	find_scans(innerPlan(plan), search);
	foreach(cell, appended_plans(plan))
		find_scans(lfirst(cell), search);
	(void) find_scans_in_subplans((Node *) list_make3(plan->initPlan, plan->qual,
													  plan->targetlist),
								  search);
}

static void
search_loop(NestLoop *loop, Search *search)
{
	Plan	   *inner = innerPlan(loop);
	ListCell   *cell;

	foreach(cell, loop->nestParams)
	{
		NestLoopParam *param = lfirst(cell);

		search->params = lappend_int(search->params, param->paramno);
		search->args = lappend(search->args, param->paramval);
	}
	search->direct = IsA(inner, Memoize) ? outerPlan(inner) : inner;
	find_scans(inner, search);
}

/* Search the subqueries in an expression of the host */
static bool
search_subplans(Node *node, void *arg)
{
	Search	   *search = arg;

	if (node == NULL)
		return false;
	if (IsA(node, SubPlan))
	{
		search->params = ((SubPlan *) node)->parParam;
		search->args = ((SubPlan *) node)->args;
		find_scans(plan_of(search, (SubPlan *) node), search);
	}
	return expression_tree_walker(node, pgq_walker(search_subplans), arg);
}

/* ----------------------------------------------------------------
 *	The new nodes
 * ----------------------------------------------------------------
 */

/* A target list that passes on all columns of a plan */
static List *
same_columns(const Plan *plan, int varno)
{
	List	   *columns = NIL;
	ListCell   *cell;

	foreach(cell, plan->targetlist)
	{
		TargetEntry *column = flatCopyTargetEntry(lfirst(cell));

		column->expr = (Expr *) makeVarFromTargetEntry(varno, column);
		columns = lappend(columns, column);
	}
	return columns;
}

/* A node that passes on the rows of this one */
static Plan *
make_read_ahead(Plan *below, const Search *search)
{
	CustomScan *node = makeNode(CustomScan);
	Plan	   *plan = &node->scan.plan;

	plan->startup_cost = below->startup_cost;
	plan->total_cost = below->total_cost;
	plan->plan_rows = below->plan_rows;
	plan->plan_width = below->plan_width;
	plan->plan_node_id = below->plan_node_id;
	plan->extParam = bms_copy(below->extParam);
	plan->allParam = bms_copy(below->extParam);
	plan->targetlist = same_columns(below, INDEX_VAR);
	outerPlan(plan) = below;
	node->custom_scan_tlist = same_columns(below, OUTER_VAR);
	node->custom_exprs = search->operands;
	node->custom_private = search->private;
	node->methods = &keys_read_ahead_methods;
	return plan;
}

/* The InitPlans move up too, so that a rescan tells the subqueries of them */
static Plan *
take_over(Plan *host, Search *search)
{
	int			kept = 0;
	List	   *targetlist;
	List	   *qual;
	Plan	   *node;

	while (kept < list_length(host->qual) &&
		   !contain_subplans(list_nth(host->qual, kept)))
		kept++;
	targetlist = (List *) use_columns((Node *) host->targetlist, search);
	qual = (List *) use_columns((Node *) list_copy_tail(host->qual, kept),
								search);
	host->targetlist = search->columns;
	host->qual = list_truncate(host->qual, kept);

	node = make_read_ahead(host, search);
	node->targetlist = targetlist;
	node->qual = qual;
	node->initPlan = host->initPlan;
	node->allParam = bms_copy(host->allParam);
	host->initPlan = NIL;
	host->extParam = bms_copy(host->allParam);
	return node;
}

/* Does the node end its work on a row with its conditions and select list? */
static bool
can_be_taken_over(const Plan *plan)
{
	switch (nodeTag(plan))
	{
		case T_BitmapHeapScan:
		case T_CteScan:
		case T_FunctionScan:
		case T_HashJoin:
		case T_IndexOnlyScan:
		case T_IndexScan:
		case T_MergeJoin:
		case T_NestLoop:
		case T_SeqScan:
		case T_SubqueryScan:
		case T_ValuesScan:
		case T_WorkTableScan:
			return true;
		case T_ForeignScan:
			return ((const ForeignScan *) plan)->operation == CMD_SELECT &&
				!plan->async_capable;
		default:
			return false;
	}
}

/* Returns the plan, or the node that takes its place */
static Plan *
add_for_subplans(Plan *plan, PlannedStmt *statement)
{
	Search		search = {.statement = statement, .host = plan,
	.takes_over = can_be_taken_over(plan)};

	if (!search.takes_over &&
		(outerPlan(plan) == NULL ||
		 !(IsA(plan, Agg) || IsA(plan, Result) || IsA(plan, ProjectSet))))
		return plan;
	(void) search_subplans((Node *) list_make2(plan->qual, plan->targetlist),
						   &search);
	if (search.private == NIL)
		return plan;
	if (search.takes_over)
		return take_over(plan, &search);
	outerPlan(plan) = make_read_ahead(outerPlan(plan), &search);
	return plan;
}

static void
add_for_loop(Plan *loop, PlannedStmt *statement)
{
	Search		search = {.statement = statement, .host = loop};

	search_loop((NestLoop *) loop, &search);
	if (search.private != NIL)
		outerPlan(loop) = make_read_ahead(outerPlan(loop), &search);
}

/*
 * The new node can neither move backward, nor tell the row of WHERE CURRENT OF,
 * nor go back to a mark.  "is_positioned": the plan may be asked for that.
 */
static Plan *
add_to_plan(Plan *plan, PlannedStmt *statement, bool is_positioned)
{
	bool		passes_on;
	ListCell   *cell;

	if (plan == NULL)
		return NULL;
	check_stack_depth();
	passes_on = is_positioned && innerPlan(plan) == NULL && !IsA(plan, Agg) &&
		!IsA(plan, Material) && !IsA(plan, Sort);
	outerPlan(plan) = add_to_plan(outerPlan(plan), statement, passes_on);
	innerPlan(plan) = add_to_plan(innerPlan(plan), statement,
								  IsA(plan, MergeJoin));
	foreach(cell, appended_plans(plan))
		lfirst(cell) = add_to_plan(lfirst(cell), statement, passes_on);
	if (IsA(plan, SubqueryScan))
	{
		SubqueryScan *scan = (SubqueryScan *) plan;

		scan->subplan = add_to_plan(scan->subplan, statement, passes_on);
	}
	if (IsA(plan, NestLoop))
		add_for_loop(plan, statement);
	return passes_on ? plan : add_for_subplans(plan, statement);
}

void
keys_add_read_ahead(PlannedStmt *statement, int cursor_options)
{
	ListCell   *cell;

	/* a subplan comes before those that use it, so the innermost node wins */
	foreach(cell, statement->subplans)
		lfirst(cell) = add_to_plan(lfirst(cell), statement, false);
	statement->planTree =
		add_to_plan(statement->planTree, statement,
					(cursor_options & (CURSOR_OPT_FAST_PLAN | CURSOR_OPT_SCROLL)) != 0);
}
