/*-------------------------------------------------------------------------
 *
 * keys_count.c
 *	  count(*) of quorum.keys, without reading the keys.
 *
 * A node takes the place of the aggregate.  It lets the scan below it count
 * instead of returning rows, and adds the rows that come all the same.
 *
 * The scan's range must be exactly what the query asks for.  That excludes
 * conditions on the column key, which leave out the keys that are not text.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_count.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "nodes/extensible.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/tlist.h"
#include "utils/fmgroids.h"

#include "sql/keys/keys_scan.h"

#define NODE_NAME		"quorum.keys count"

typedef struct Count
{
	CustomScanState node;
	bool		done;
} Count;

static void
begin_count(CustomScanState *node, EState *estate, int eflags)
{
	outerPlanState(node) = ExecInitNode(outerPlan(node->ss.ps.plan), estate,
										eflags);
}

static TupleTableSlot *
count_keys(CustomScanState *node)
{
	PlanState  *below = outerPlanState(node);
	KeysScan   *scan = castNode(ForeignScanState, below)->fdw_state;
	TupleTableSlot *slot = ExecClearTuple(node->ss.ss_ScanTupleSlot);
	ProjectionInfo *projection = node->ss.ps.ps_ProjInfo;
	int64		rows = 0;

	if (((Count *) node)->done)
		return NULL;
	((Count *) node)->done = true;
	scan->may_count = true;
	scan->counted = 0;
	for (TupleTableSlot *row = ExecProcNode(below); !TupIsNull(row);
		 row = ExecProcNode(below))
		rows++;
	slot->tts_values[0] = Int64GetDatum(scan->counted + rows);
	slot->tts_isnull[0] = false;
	node->ss.ps.ps_ExprContext->ecxt_scantuple = ExecStoreVirtualTuple(slot);
	return projection != NULL ? ExecProject(projection) : slot;
}

static void
rescan_count(CustomScanState *node)
{
	((Count *) node)->done = false;
	if (outerPlanState(node)->chgParam == NULL)
		ExecReScan(outerPlanState(node));
}

static void
end_count(CustomScanState *node)
{
	ExecEndNode(outerPlanState(node));
}

static Node *
create_state(CustomScan *plan)
{
	static const CustomExecMethods methods = {
		.CustomName = NODE_NAME,
		.BeginCustomScan = begin_count,
		.ExecCustomScan = count_keys,
		.ReScanCustomScan = rescan_count,
		.EndCustomScan = end_count
	};
	Count	   *count = (Count *) newNode(sizeof(Count), T_CustomScanState);

	count->node.methods = &methods;
	return (Node *) count;
}

static Plan *
plan_count(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *tlist,
		   List *clauses, List *children)
{
	static const CustomScanMethods methods = {NODE_NAME, create_state};
	CustomScan *node = makeNode(CustomScan);

	node->scan.plan.targetlist = tlist;
	outerPlan(node) = linitial(children);
	node->custom_scan_tlist = add_to_flat_tlist(NIL, path->custom_private);
	node->methods = &methods;
	return &node->scan.plan;
}

/* Returns a list of count(*) if the query aggregates nothing else, or NIL */
static List *
sole_count(const PlannerInfo *root, const RelOptInfo *output)
{
	List	   *used;
	const Aggref *call;

	if (root->parse->groupClause != NIL || root->parse->groupingSets != NIL ||
		root->hasHavingQual)
		return NIL;
	used = pull_var_clause((Node *) output->reltarget->exprs,
						   PVC_INCLUDE_AGGREGATES | PVC_INCLUDE_PLACEHOLDERS);
	used = list_concat_unique(NIL, used);
	if (list_length(used) != 1 || !IsA(linitial(used), Aggref))
		return NIL;
	call = linitial(used);
	return call->aggfnoid == F_COUNT_ && call->aggfilter == NULL ? used : NIL;
}

/* GetForeignUpperPaths */
void
keys_add_count_path(PlannerInfo *root, UpperRelationKind stage,
					RelOptInfo *input, RelOptInfo *output, void *extra)
{
	static const CustomPathMethods methods = {NODE_NAME, plan_count, NULL};
	Path	   *scan = input->cheapest_total_path;
	CustomPath *path;
	List	   *count;

	if (stage != UPPERREL_GROUP_AGG || input->reloptkind != RELOPT_BASEREL)
		return;
	if (IsA(scan, ProjectionPath))
		scan = ((ProjectionPath *) scan)->subpath;
	count = sole_count(root, output);
	if (count == NIL || !IsA(scan, ForeignPath) ||
		!keys_range_is_exact(root, input))
		return;
	path = makeNode(CustomPath);
	path->path.pathtype = T_CustomScan;
	path->path.parent = output;
	path->path.pathtarget = output->reltarget;
	path->path.rows = 1;
	path->path.startup_cost = path->path.total_cost = scan->startup_cost;
	path->custom_paths = list_make1(scan);
	path->custom_private = count;
	path->methods = &methods;
	add_path(output, &path->path);
}
