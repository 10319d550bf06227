/*-------------------------------------------------------------------------
 *
 * keys_repeat.c
 *	  Runs a change of quorum.keys again after a conflict.
 *
 * At READ COMMITTED, PostgreSQL rechecks a row that was changed concurrently,
 * with the old results of subqueries and joins.  Here these are conditions of
 * the write.  So the plan below the ModifyTable node runs again, on a new state
 * of the store and on the old snapshot of the tables.
 *
 * That is sound only if the failed attempt has left no trace: no function has
 * written, and the rest of the statement has used nothing of the old state.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_repeat.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "executor/nodeSubplan.h"
#include "nodes/nodeFuncs.h"

#include "sql/keys/keys_modify.h"

#include "util/compat.h"

struct KeysRepeat
{
	ModifyTableState *node;
	List	   *inputs;			/* all nodes that it can run */
	bool		shares_input;	/* a CTE among them cannot run again */
	int64		nreads;			/* these three: before the first attempt */
	int64		nwrites;
	CommandId	command;
};

/* PostgreSQL refuses to run an InitPlan again that depends on no parameter */
void
keys_prepare_repeat(PlannedStmt *statement)
{
	int			unused = list_length(statement->paramExecTypes);
	bool		has_keys = false;

	if (statement->subplans == NIL ||
		(statement->commandType == CMD_SELECT && !statement->hasModifyingCTE))
		return;
	for (int i = 0; i < list_length(statement->relationOids); i++)
		has_keys |= keys_is_table(list_nth_oid(statement->relationOids, i));
	if (!has_keys)
		return;
	statement->paramExecTypes = lappend_oid(statement->paramExecTypes,
											InvalidOid);
	for (int i = 0; i < list_length(statement->subplans); i++)
	{
		Plan	   *plan = list_nth(statement->subplans, i);

		if (plan != NULL && bms_is_empty(plan->extParam))
			plan->extParam = bms_make_singleton(unused);
	}
}

static bool
find_inputs(PlanState *node, void *arg)
{
	KeysRepeat *repeat = arg;

	if (IsA(node, ModifyTableState) || list_member_ptr(repeat->inputs, node))
		return false;
	repeat->inputs = lappend(repeat->inputs, node);
	if (IsA(node, CteScanState))
	{
		const CteScanState *cte = ((CteScanState *) node)->leader;

		repeat->shares_input |= IsA(cte->cteplanstate, ModifyTableState) ||
			tuplestore_tuple_count(cte->cte_table) > 0;
		(void) find_inputs(cte->cteplanstate, repeat);
	}
	return planstate_tree_walker(node, pgq_walker(find_inputs), repeat);
}

/* It differs from the last result if a function has changed tables since */
static CommandId
unused_command(void)
{
	CommandCounterIncrement();
	return GetCurrentCommandId(false);
}

KeysRepeat *
keys_repeat_begin(ModifyTableState *node, int64 nreads)
{
	KeysRepeat *repeat;

	/* within another change, the conflict may be with the reads of that one */
	if (IsolationUsesXactSnapshot() || read_set.nreads != nreads ||
		list_length(read_set.statements) > 1)
		return NULL;
	repeat = palloc0(sizeof(KeysRepeat));
	repeat->node = node;
	repeat->nreads = nreads;
	repeat->nwrites = read_set.nwrites;
	repeat->command = unused_command();
	(void) planstate_tree_walker(&node->ps, pgq_walker(find_inputs), repeat);
	return repeat;
}

bool
keys_repeat_is_possible(const KeysRepeat *repeat)
{
	return repeat != NULL && read_set.nwrites == repeat->nwrites &&
		unused_command() == repeat->command &&
		(read_set.nreads == repeat->nreads || !repeat->shares_input);
}

/* Drop the results that a node keeps even if a parameter has changed */
static void
forget_results(PlanState *node)
{
	if (IsA(node, CteScanState))
	{
		/* the rest of the statement may be the first to read it again */
		CteScanState *cte = ((CteScanState *) node)->leader;

		tuplestore_clear(cte->cte_table);
		cte->eof_cte = false;
	}
	else if (IsA(node, LockRowsState))
		EvalPlanQualEnd(&((LockRowsState *) node)->lr_epqstate);
}

/*
 * A function in FROM is called again only if its own parameters change.  The
 * plan may be cached, so the node gets a copy.
 */
static void
let_functions_depend(PlanState *node, int param)
{
	FunctionScan *plan = (FunctionScan *) copyObject(node->plan);

	for (int i = 0; i < list_length(plan->functions); i++)
	{
		RangeTblFunction *function = list_nth(plan->functions, i);

		function->funcparams = bms_add_member(function->funcparams, param);
	}
	node->plan = &plan->scan.plan;
}

static void
rescan_all_inputs(const KeysRepeat *repeat, int param)
{
	PlanState  *top = &repeat->node->ps;

	for (int i = 0; i < list_length(repeat->inputs); i++)
	{
		PlanState  *node = list_nth(repeat->inputs, i);

		node->chgParam = bms_add_member(node->chgParam, param);
		forget_results(node);
		if (IsA(node, FunctionScanState))
			let_functions_depend(node, param);
	}
	for (int i = 0; i < list_length(top->initPlan); i++)
	{
		SubPlanState *init = list_nth(top->initPlan, i);

		if (init->subplan->subLinkType != CTE_SUBLINK)
			ExecReScanSetParamPlan(init, outerPlanState(top));
	}
}

/*
 * The planner lets the scans below the node depend on the parameter for
 * rechecks.  Subplans keep their results, unless one may have read keys.
 */
void
keys_repeat(KeysRepeat *repeat)
{
	ModifyTableState *node = repeat->node;
	PlanState  *plan = outerPlanState(node);
	int			param = ((ModifyTable *) node->ps.plan)->epqParam;

	reads_note_conflict(list_length(read_set.statements));
	keys_snapshot_of(node->ps.state)->revision = 0;
	repeat->nwrites = read_set.nwrites;
	if (read_set.nreads != repeat->nreads)
		rescan_all_inputs(repeat, param);
	plan->chgParam = bms_add_member(plan->chgParam, param);
	node->mt_done = false;
}
