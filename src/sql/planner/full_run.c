/*-------------------------------------------------------------------------
 *
 * full_run.c
 *	  Whether a query is certain to lock all rows of a scan.
 *
 * PostgreSQL asks a wrapper for one row lock at a time, and each is a round trip
 * to the leader.  But rows may be locked ahead only if they would be locked
 * anyway.  LIMIT shows in the plan.  FETCH and SELECT INTO do not: only
 * ExecutorRun() is told how many rows they want.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/full_run.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"

#include "sql/planner/full_run.h"

#if PG_VERSION_NUM >= 180000
#define BEFORE_18(parameter)
#else
#define BEFORE_18(parameter)	, parameter
#endif

static ExecutorRun_hook_type next_run;

/* The innermost query that runs, if it does so to its end */
static const QueryDesc *running = NULL;

static void
run_query(QueryDesc *query, ScanDirection direction, uint64 count
		  BEFORE_18(bool once))
{
	const QueryDesc *outer = running;

	running = count == 0 && ScanDirectionIsForward(direction) ? query : NULL;
	PG_TRY();
	{
		next_run(query, direction, count BEFORE_18(once));
	}
	PG_FINALLY();
	{
		running = outer;
	}
	PG_END_TRY();
}

/* Only sessions that lock keys pay for the hook */
void
full_run_prepare(void)
{
	if (next_run != NULL)
		return;
	next_run = ExecutorRun_hook ? ExecutorRun_hook : standard_ExecutorRun;
	ExecutorRun_hook = run_query;
}

static bool
is_pure(List *expressions)
{
	return !contain_volatile_functions((Node *) expressions) &&
		!contain_subplans((Node *) expressions);
}

/* The node of which this one reads all rows, once; or NULL */
static const PlanState *
input_of(const PlanState *node)
{
	if (IsA(node, SubqueryScanState))
		return ((const SubqueryScanState *) node)->subplan;
	if (IsA(node, AggState) || IsA(node, SortState) || IsA(node, LockRowsState))
		return outerPlanState(node);
	return NULL;
}

bool
full_run_locks_all(const ScanState *scan)
{
	const PlanState *node = running != NULL ? running->planstate : NULL;

	while (node != NULL && is_pure(node->plan->targetlist) &&
		   is_pure(node->plan->qual))
	{
		if (node == &scan->ps)
			return true;
		if (IsA(node, LockRowsState) && outerPlanState(node) != &scan->ps)
			return false;
		node = input_of(node);
	}
	return false;
}
