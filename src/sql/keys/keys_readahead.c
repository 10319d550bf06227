/*-------------------------------------------------------------------------
 *
 * keys_readahead.c
 *	  A proxy's join with quorum.keys: reading the other side ahead.
 *
 * A nested loop scans quorum.keys once for each row of its outer side.  On a
 * proxy, each of these scans would be a round trip.  So a node is put between
 * the loop and its outer side.  It reads a batch of rows ahead, and leaves
 * their keys in a parameter of the executor.  The scan of quorum.keys fetches
 * them together (keys_prefetch.c).
 *
 * The node returns the rows unchanged and in their order, and the scan fetches
 * any key that was not announced.  So the join is still PostgreSQL's own,
 * whatever its type.  Like a hash join, it can compute rows and keys that a
 * query with LIMIT does not need.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_readahead.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/detoast.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/extensible.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/tuplestore.h"

#include "sql/sql.h"
#include "sql/keys/keys.h"
#include "sql/planner/read_once.h"

#include "util/compat.h"

#define NODE_NAME				"Key Read-Ahead"

/* The batches grow, so that a query that needs few rows reads few */
#define FIRST_ROWS				1
#define GROWTH					8
#define MAX_ROWS				1024

typedef struct ReadAhead
{
	CustomScanState node;
	ExprState  *key;			/* of a row of the outer side */
	ParamExecData *upcoming;	/* an array of the batch's keys, or null */
	Tuplestorestate *rows;
	TupleTableSlot *row;
	int			batch_rows;		/* of the next batch */
	bool		finished;		/* the outer side has no more rows */
} ReadAhead;

/* ----------------------------------------------------------------
 *	Execution
 * ----------------------------------------------------------------
 */

static void
read_ahead_begin(CustomScanState *node, EState *estate, int eflags)
{
	ReadAhead  *state = (ReadAhead *) node;
	CustomScan *plan = (CustomScan *) node->ss.ps.plan;
	PlanState  *outer = ExecInitNode(outerPlan(plan), estate, eflags);
	int			param = linitial_int(plan->custom_private);

	outerPlanState(node) = outer;
	state->key = ExecInitExpr(linitial(plan->custom_exprs), &node->ss.ps);
	state->upcoming = &estate->es_param_exec_vals[param];
	state->upcoming->isnull = true;
	state->rows = tuplestore_begin_heap(false, false, work_mem);
	state->row = ExecInitExtraTupleSlot(estate, ExecGetResultType(outer),
										&TTSOpsMinimalTuple);
	state->batch_rows = FIRST_ROWS;
}

static void
forget_batch(ReadAhead *state)
{
	ExecClearTuple(state->row);
	tuplestore_clear(state->rows);
	state->upcoming->isnull = true;
	ResetExprContext(state->node.ss.ps.ps_ExprContext);
}

/* Add the key of a row to the array, unless no such key can exist */
static void
add_key(ReadAhead *state, TupleTableSlot *row, ArrayBuildState *keys)
{
	ExprContext *econtext = state->node.ss.ps.ps_ExprContext;
	bool		isnull;
	Datum		key;

	econtext->ecxt_outertuple = row;
	key = ExecEvalExprSwitchContext(state->key, econtext, &isnull);
	if (!isnull && toast_raw_datum_size(key) <= VARHDRSZ + STORE_MAX_KEY_BYTES)
		(void) accumArrayResult(keys, key, false, keys->element_type,
								keys->mcontext);
	ResetExprContext(econtext);
}

/* The array of keys lives in the memory of the ExprContext */
static void
read_batch(ReadAhead *state)
{
	ExprContext *econtext = state->node.ss.ps.ps_ExprContext;
	Oid			type = keys_is_bytes(state->key->expr) ? BYTEAOID : TEXTOID;
	ArrayBuildState *keys = initArrayResult(type, CurrentMemoryContext, true);
	int			i;

	forget_batch(state);
	for (i = 0; i < state->batch_rows; i++)
	{
		TupleTableSlot *row = ExecProcNode(outerPlanState(state));

		state->finished = TupIsNull(row);
		if (state->finished)
			break;
		tuplestore_puttupleslot(state->rows, row);
		add_key(state, row, keys);
	}
	state->upcoming->value = makeArrayResult(keys,
											 econtext->ecxt_per_tuple_memory);
	state->upcoming->isnull = false;
	state->batch_rows = Min(state->batch_rows * GROWTH, MAX_ROWS);
}

static TupleTableSlot *
read_ahead_next(CustomScanState *node)
{
	ReadAhead  *state = (ReadAhead *) node;
	TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;

	while (!tuplestore_gettupleslot(state->rows, true, false, state->row))
	{
		if (state->finished)
			return ExecClearTuple(slot);
		read_batch(state);
	}
	return ExecCopySlot(slot, state->row);
}

static void
read_ahead_rescan(CustomScanState *node)
{
	ReadAhead  *state = (ReadAhead *) node;

	forget_batch(state);
	state->batch_rows = FIRST_ROWS;
	state->finished = false;
	/* otherwise its next ExecProcNode() does it */
	if (outerPlanState(node)->chgParam == NULL)
		ExecReScan(outerPlanState(node));
}

static void
read_ahead_end(CustomScanState *node)
{
	tuplestore_end(((ReadAhead *) node)->rows);
	ExecEndNode(outerPlanState(node));
}

static const CustomExecMethods exec_methods = {
	.CustomName = NODE_NAME,
	.BeginCustomScan = read_ahead_begin,
	.ExecCustomScan = read_ahead_next,
	.ReScanCustomScan = read_ahead_rescan,
	.EndCustomScan = read_ahead_end
};

static Node *
read_ahead_create(CustomScan *plan)
{
	ReadAhead  *state = palloc0(sizeof(ReadAhead));

	NodeSetTag(state, T_CustomScanState);
	state->node.methods = &exec_methods;
	return (Node *) state;
}

/* Not registered, since no parallel worker scans quorum.keys */
static const CustomScanMethods plan_methods = {
	.CustomName = NODE_NAME,
	.CreateCustomScanState = read_ahead_create
};

/* ----------------------------------------------------------------
 *	Planning
 * ----------------------------------------------------------------
 */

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

/* The scan of quorum.keys that is the inner side of this loop, or NULL */
static ForeignScan *
inner_keys_scan(NestLoop *loop)
{
	Plan	   *inner = innerPlan(loop);
	ForeignScan *scan;

	if (IsA(inner, Memoize))
		inner = outerPlan(inner);
	if (!IsA(inner, ForeignScan))
		return NULL;
	scan = (ForeignScan *) inner;
	return GetFdwRoutineByServerId(scan->fs_server)->GetForeignPlan ==
		keys_get_plan ? scan : NULL;
}

/* Replace the parameters that a loop sets with columns of its outer side */
static Node *
use_outer_columns(Node *node, void *loop)
{
	ListCell   *cell;

	if (node == NULL)
		return NULL;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
	{
		foreach(cell, ((NestLoop *) loop)->nestParams)
		{
			NestLoopParam *param = lfirst(cell);

			if (param->paramno == ((Param *) node)->paramid)
				return (Node *) copyObject(param->paramval);
		}
	}
	return expression_tree_mutator(node, pgq_mutator(use_outer_columns), loop);
}

/*
 * Does the expression use a parameter that is not valid throughout the loop?
 * An InitPlan of the inner side must not run before the loop has set its input.
 */
static bool
uses_inner_param(Node *node, void *loop)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
		return !bms_is_member(((Param *) node)->paramid,
							  ((Plan *) loop)->allParam);
	return expression_tree_walker(node, pgq_walker(uses_inner_param), loop);
}

/* The key that the scan looks up, computed from an outer row; or NULL */
static Node *
key_of_outer_row(NestLoop *loop, ForeignScan *scan)
{
	ListCell   *condition;
	ListCell   *value;

	forboth(condition, list_nth(scan->fdw_private, KEYS_PRIVATE_CONDITIONS),
			value, scan->fdw_exprs)
	{
		Node	   *key = use_outer_columns(lfirst(value), loop);

		if (lfirst_int(condition) == KEYS_EQUAL && !equal(key, lfirst(value)) &&
			!uses_inner_param(key, loop))
			return key;
	}
	return NULL;
}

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

static Plan *
make_read_ahead(Plan *outer, Node *key, int param)
{
	CustomScan *node = makeNode(CustomScan);
	Plan	   *plan = &node->scan.plan;

	plan->startup_cost = outer->startup_cost;
	plan->total_cost = outer->total_cost;
	plan->plan_rows = outer->plan_rows;
	plan->plan_width = outer->plan_width;
	plan->plan_node_id = outer->plan_node_id;
	plan->extParam = bms_copy(outer->extParam);
	plan->allParam = bms_copy(outer->extParam);
	plan->targetlist = same_columns(outer, INDEX_VAR);
	outerPlan(plan) = outer;
	node->custom_scan_tlist = same_columns(outer, OUTER_VAR);
	node->custom_exprs = list_make1(key);
	node->custom_private = list_make1_int(param);
	node->methods = &plan_methods;
	return plan;
}

static void
add_to_loop(NestLoop *loop, PlannedStmt *statement)
{
	ForeignScan *scan = inner_keys_scan(loop);
	Node	   *key = scan == NULL ? NULL : key_of_outer_row(loop, scan);
	int			param = list_length(statement->paramExecTypes);

	if (key == NULL)
		return;
	statement->paramExecTypes = lappend_oid(statement->paramExecTypes,
											InvalidOid);
	intVal(list_nth(scan->fdw_private, KEYS_PRIVATE_UPCOMING)) = param;
	outerPlan(loop) = make_read_ahead(outerPlan(loop), key, param);
}

/* The children of a plan besides the outer and the inner one */
static List *
other_children(Plan *plan)
{
	switch (nodeTag(plan))
	{
		case T_Append:
			return ((Append *) plan)->appendplans;
		case T_MergeAppend:
			return ((MergeAppend *) plan)->mergeplans;
		case T_SubqueryScan:
			return list_make1(((SubqueryScan *) plan)->subplan);
		default:
			return NIL;
	}
}

static void
add_to_plan(Plan *plan, PlannedStmt *statement)
{
	ListCell   *cell;

	if (plan == NULL)
		return;
	check_stack_depth();
	add_to_plan(outerPlan(plan), statement);
	add_to_plan(innerPlan(plan), statement);
	foreach(cell, other_children(plan))
		add_to_plan(lfirst(cell), statement);
	if (IsA(plan, NestLoop))
		add_to_loop((NestLoop *) plan, statement);
}

/*
 * keys_add_read_ahead() -- see keys.h.
 */
void
keys_add_read_ahead(PlannedStmt *statement)
{
	ListCell   *cell;

	add_to_plan(statement->planTree, statement);
	foreach(cell, statement->subplans)
		add_to_plan(lfirst(cell), statement);
}
