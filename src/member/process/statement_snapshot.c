/*-------------------------------------------------------------------------
 *
 * statement_snapshot.c
 *	  Lets a function wait without the snapshot of its statement.
 *
 * A snapshot keeps VACUUM from removing rows, and a standby from replaying
 * that.  Each SELECT has one, even if it reads no table.  Such a statement
 * gives up all references to its snapshot here, so that PostgreSQL resets the
 * xmin of the process, and gets a new snapshot after the wait.
 *
 * Only the references of the statement's own portal are touched.  Whoever else
 * has a snapshot, such as a calling function or a cursor, keeps it and the
 * xmin.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/statement_snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "nodes/nodeFuncs.h"
#include "tcop/pquery.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "member/process/statement_snapshot.h"
#include "util/compat.h"

/* ----------------------------------------------------------------
 *	Whether a plan needs its snapshot
 * ----------------------------------------------------------------
 */

/*
 * A stable function must see the same rows before and after the wait.  A
 * volatile one takes its own snapshots, but can return a pointer into a TOAST
 * table, which only the statement's snapshot protects.
 */
static bool
function_needs_snapshot(Oid function, void *our_schema)
{
	if (function < FirstNormalObjectId ||
		get_func_namespace(function) == *(Oid *) our_schema)
		return false;
	switch (func_volatile(function))
	{
		case PROVOLATILE_IMMUTABLE:
			return false;
		case PROVOLATILE_VOLATILE:
			return get_typlen(get_func_rettype(function)) == -1;
		default:
			return true;
	}
}

static bool
expression_needs_snapshot(void *node, Oid *our_schema)
{
	return node != NULL &&
		(check_functions_in_node(node, function_needs_snapshot, our_schema) ||
		 expression_tree_walker(node, pgq_walker(expression_needs_snapshot),
								our_schema));
}

/* Each kind of node that is not named here may read a relation */
static bool
plan_needs_snapshot(PlanState *state, Oid *our_schema)
{
	Plan	   *plan = state->plan;
	void	   *first = NULL;	/* the expressions that only its kind has */
	void	   *second = NULL;

	switch (nodeTag(plan))
	{
		case T_Result:
			first = ((Result *) plan)->resconstantqual;
			break;
		case T_FunctionScan:
			first = ((FunctionScan *) plan)->functions;
			break;
		case T_TableFuncScan:
			first = ((TableFuncScan *) plan)->tablefunc;
			break;
		case T_ValuesScan:
			first = ((ValuesScan *) plan)->values_lists;
			break;
		case T_Limit:
			first = ((Limit *) plan)->limitOffset;
			second = ((Limit *) plan)->limitCount;
			break;
		case T_WindowAgg:
			first = ((WindowAgg *) plan)->startOffset;
			second = ((WindowAgg *) plan)->endOffset;
			break;
		case T_NestLoop:
			first = ((Join *) plan)->joinqual;
			break;
		case T_HashJoin:
			first = ((Join *) plan)->joinqual;
			second = ((HashJoin *) plan)->hashclauses;
			break;
		case T_MergeJoin:
			first = ((Join *) plan)->joinqual;
			second = ((MergeJoin *) plan)->mergeclauses;
			break;
		case T_Agg:
		case T_Append:
		case T_CteScan:
		case T_Group:
		case T_Hash:
		case T_IncrementalSort:
		case T_Material:
		case T_Memoize:
		case T_MergeAppend:
		case T_ProjectSet:
		case T_RecursiveUnion:
		case T_SetOp:
		case T_Sort:
		case T_SubqueryScan:
		case T_Unique:
		case T_WorkTableScan:
			break;
		default:
			return true;
	}
	return expression_needs_snapshot(plan->targetlist, our_schema) ||
		expression_needs_snapshot(plan->qual, our_schema) ||
		expression_needs_snapshot(first, our_schema) ||
		expression_needs_snapshot(second, our_schema) ||
		planstate_tree_walker(state, pgq_walker(plan_needs_snapshot),
							  our_schema);
}

/* ----------------------------------------------------------------
 *	The references to the snapshot
 * ----------------------------------------------------------------
 */

/* The query of the active portal, if its executor has made this call itself */
static QueryDesc *
calling_query(FunctionCallInfo fcinfo)
{
	ReturnSetInfo *rsinfo = (ReturnSetInfo *) fcinfo->resultinfo;
	QueryDesc  *query = ActivePortal != NULL ? ActivePortal->queryDesc : NULL;

	if (query == NULL || rsinfo == NULL || !IsA(rsinfo, ReturnSetInfo) ||
		rsinfo->econtext->ecxt_estate != query->estate)
		return NULL;
	return query;
}

/*
 * EXECUTE runs its statement in a hidden portal, and lends it the snapshot of
 * its own portal.  Returns that one, if the client has sent such a command and
 * nothing else has pushed the snapshot, which is null after the drop.
 */
static Portal
lending_portal(Snapshot snapshot)
{
	Portal		outer = GetPortalByName("");
	const PlannedStmt *statement;

	if (ActivePortal->visible || outer == NULL ||
		outer->status != PORTAL_ACTIVE ||
		outer->strategy != PORTAL_UTIL_SELECT ||
		outer->portalSnapshot != snapshot || outer->holdSnapshot != snapshot ||
		(snapshot != InvalidSnapshot && snapshot->active_count != 2))
		return NULL;
	statement = linitial(outer->stmts);
	return IsA(statement->utilityStmt, ExecuteStmt) ? outer : NULL;
}

static void
unregister(Snapshot *reference, Portal portal)
{
	UnregisterSnapshotFromOwner(*reference, portal->resowner);
	*reference = InvalidSnapshot;
}

static bool
can_drop(FunctionCallInfo fcinfo, QueryDesc *query)
{
	Oid			our_schema;

	if (query == NULL || IsolationUsesXactSnapshot() || !ActiveSnapshotSet() ||
		GetActiveSnapshot() != query->snapshot ||
		query->estate->es_snapshot != query->snapshot)
		return false;
	our_schema = get_func_namespace(fcinfo->flinfo->fn_oid);
	return !plan_needs_snapshot(query->planstate, &our_schema);
}

void
statement_snapshot_drop(FunctionCallInfo fcinfo)
{
	QueryDesc  *query = calling_query(fcinfo);

	if (can_drop(fcinfo, query))
	{
		Portal		lender = lending_portal(query->snapshot);

		PopActiveSnapshot();
		unregister(&query->estate->es_snapshot, ActivePortal);
		unregister(&query->snapshot, ActivePortal);
		if (lender != NULL)
		{
			PopActiveSnapshot();
			lender->portalSnapshot = InvalidSnapshot;
			unregister(&lender->holdSnapshot, lender);
		}
	}
	InvalidateCatalogSnapshot();
}

void
statement_snapshot_renew(FunctionCallInfo fcinfo)
{
	QueryDesc  *query = calling_query(fcinfo);
	Portal		lender;
	Snapshot	snapshot;

	if (query == NULL || query->snapshot != InvalidSnapshot)
		return;
	lender = lending_portal(InvalidSnapshot);
	snapshot = RegisterSnapshotOnOwner(GetTransactionSnapshot(),
									   ActivePortal->resowner);
	query->snapshot = snapshot;
	query->estate->es_snapshot =
		RegisterSnapshotOnOwner(snapshot, ActivePortal->resowner);
	if (lender != NULL)
	{
		lender->holdSnapshot =
			RegisterSnapshotOnOwner(snapshot, lender->resowner);
		PushActiveSnapshot(snapshot);
		lender->portalSnapshot = snapshot;
	}
	PushActiveSnapshot(snapshot);
}
