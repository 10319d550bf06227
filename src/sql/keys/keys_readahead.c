/*-------------------------------------------------------------------------
 *
 * keys_readahead.c
 *	  A proxy's lookups in quorum.keys: reading the other side ahead.
 *
 * A nested loop or a subquery scans quorum.keys once for each row of another
 * node.  On a proxy, each of these scans would be a round trip.  So a node is
 * put above that other one (keys_readahead_plan.c).  It reads a batch of rows
 * ahead, and shows them to the scan in a parameter of the executor.  The scan
 * fetches their keys together (keys_prefetch.c).
 *
 * The node returns the rows in their order, and the scan fetches any key that
 * was not announced.  So the join or subquery is still PostgreSQL's own,
 * whatever its type.  Like a hash join, it can compute rows that a query with
 * LIMIT does not need.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_readahead.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/memutils.h"

#include "sql/keys/keys_scan.h"
#include "util/subxact.h"

#include "util/compat.h"

#define NODE_NAME				"Key Read-Ahead"

/* The batches grow, so that a query that needs few rows reads few */
#define FIRST_ROWS				1
#define GROWTH					8
#define MAX_ROWS				1024

typedef struct ReadAhead
{
	CustomScanState node;
	List	   *scans;			/* KeysUpcoming */
	TupleTableSlot *deformed;
	ExprContext *later;			/* has a row that is not the current one */
	bool		finished;		/* the node below has no more rows */
	int			batch_rows;		/* of the next batch */

	MemoryContext batch_context;
	List	   *rows;			/* MinimalTuple */
	int			next_row;
	int64		earlier_rows;	/* of all batches before this one */
} ReadAhead;

struct KeysUpcoming
{
	ReadAhead  *source;
	ParamExecData *param;
	KeysOperands operands;
	List	   *expressions;	/* of these operands */
	bool		is_direct;		/* see KEYS_AHEAD_DIRECT */
	bool		has_failed;
};

/* ----------------------------------------------------------------
 *	The node
 * ----------------------------------------------------------------
 */

static KeysUpcoming *
create_upcoming(ReadAhead *state, const List *private, List *expressions)
{
	KeysUpcoming *upcoming = palloc0(sizeof(KeysUpcoming));
	PlanState  *node = &state->node.ss.ps;
	int			param = intVal(list_nth(private, KEYS_AHEAD_PARAM));

	upcoming->source = state;
	upcoming->param = &node->state->es_param_exec_vals[param];
	upcoming->param->isnull = true;
	upcoming->operands.conditions = list_nth(private, KEYS_AHEAD_CONDITIONS);
	upcoming->operands.values = ExecInitExprList(expressions, node);
	upcoming->operands.econtext = state->later;
	upcoming->expressions = expressions;
	upcoming->is_direct = intVal(list_nth(private, KEYS_AHEAD_DIRECT)) != 0;
	return upcoming;
}

static void
read_ahead_begin(CustomScanState *node, EState *estate, int eflags)
{
	ReadAhead  *state = (ReadAhead *) node;
	CustomScan *plan = (CustomScan *) node->ss.ps.plan;
	TupleDesc	desc = node->ss.ss_ScanTupleSlot->tts_tupleDescriptor;

	outerPlanState(node) = ExecInitNode(outerPlan(plan), estate, eflags);
	state->deformed = ExecInitExtraTupleSlot(estate, desc, &TTSOpsMinimalTuple);
	state->later = CreateExprContext(estate);
	state->later->ecxt_scantuple = ExecInitExtraTupleSlot(estate, desc,
														  &TTSOpsVirtual);
	state->batch_rows = FIRST_ROWS;
	state->batch_context = AllocSetContextCreate(CurrentMemoryContext,
												 "quorum.keys read-ahead",
												 ALLOCSET_DEFAULT_SIZES);
	for (int i = 0; i < list_length(plan->custom_private); i++)
		state->scans = lappend(state->scans,
							   create_upcoming(state,
											   list_nth(plan->custom_private, i),
											   list_nth(plan->custom_exprs, i)));
}

static void
show_to_scans(const ReadAhead *state)
{
	for (int i = 0; i < list_length(state->scans); i++)
	{
		KeysUpcoming *upcoming = list_nth(state->scans, i);

		upcoming->param->value = PointerGetDatum(upcoming);
		upcoming->param->isnull = state->rows == NIL;
	}
}

static void
forget_batch(ReadAhead *state)
{
	state->earlier_rows += list_length(state->rows);
	state->rows = NIL;
	state->next_row = 0;
	MemoryContextReset(state->batch_context);
	show_to_scans(state);
}

static void
read_batch(ReadAhead *state)
{
	Size		bytes = 0;

	forget_batch(state);
	while (list_length(state->rows) < state->batch_rows &&
		   bytes < (Size) work_mem * 1024)
	{
		TupleTableSlot *row = ExecProcNode(outerPlanState(state));
		MemoryContext old;

		state->finished = TupIsNull(row);
		if (state->finished)
			break;
		old = MemoryContextSwitchTo(state->batch_context);
		state->rows = lappend(state->rows, ExecCopySlotMinimalTuple(row));
		MemoryContextSwitchTo(old);
		bytes += ((MinimalTuple) llast(state->rows))->t_len;
	}
	state->batch_rows = Min(state->batch_rows * GROWTH, MAX_ROWS);
	show_to_scans(state);
}

/* Let a virtual slot point into a row of the batch */
static TupleTableSlot *
store_row(ReadAhead *state, int row, TupleTableSlot *slot)
{
	TupleTableSlot *from = ExecStoreMinimalTuple(list_nth(state->rows, row),
												 state->deformed, false);
	int			columns = slot->tts_tupleDescriptor->natts;

	slot_getallattrs(from);
	ExecClearTuple(slot);
	memcpy(slot->tts_values, from->tts_values, columns * sizeof(Datum));
	memcpy(slot->tts_isnull, from->tts_isnull, columns * sizeof(bool));
	return ExecStoreVirtualTuple(slot);
}

/* Not ExecScan(), which would take a recheck of a row for one of this node */
static TupleTableSlot *
read_ahead_next(CustomScanState *node)
{
	ReadAhead  *state = (ReadAhead *) node;
	PlanState  *ps = &node->ss.ps;
	TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;

	for (;;)
	{
		CHECK_FOR_INTERRUPTS();
		ResetExprContext(ps->ps_ExprContext);
		if (state->next_row == list_length(state->rows) && !state->finished)
			read_batch(state);
		if (state->next_row == list_length(state->rows))
			return NULL;
		ps->ps_ExprContext->ecxt_scantuple = store_row(state, state->next_row++,
													   slot);
		if (ExecQual(ps->qual, ps->ps_ExprContext))
			return ps->ps_ProjInfo != NULL ? ExecProject(ps->ps_ProjInfo) : slot;
		InstrCountFiltered1(node, 1);
	}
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
const CustomScanMethods keys_read_ahead_methods = {
	.CustomName = NODE_NAME,
	.CreateCustomScanState = read_ahead_create
};

/* ----------------------------------------------------------------
 *	What a scan sees of it
 * ----------------------------------------------------------------
 */

typedef struct Visit
{
	KeysUpcoming *upcoming;
	KeysUpcomingVisit visit;
	void	   *arg;
	int			next_row;
} Visit;

static void
visit_rows(void *arg)
{
	Visit	   *visit = arg;
	ReadAhead  *state = visit->upcoming->source;
	bool		goes_on = true;

	while (goes_on && visit->next_row < list_length(state->rows))
	{
		MemoryContext old;

		CHECK_FOR_INTERRUPTS();
		ResetExprContext(state->later);
		(void) store_row(state, visit->next_row++, state->later->ecxt_scantuple);
		old = MemoryContextSwitchTo(state->later->ecxt_per_tuple_memory);
		goes_on = visit->visit(&visit->upcoming->operands, visit->arg);
		MemoryContextSwitchTo(old);
	}
}

/* An InitPlan that ran in a subtransaction would lose its buffers with it */
static bool
needs_init_plan(Node *node, void *estate)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
		return ((EState *) estate)->es_param_exec_vals[((Param *) node)->paramid].execPlan != NULL;
	return expression_tree_walker(node, pgq_walker(needs_init_plan), estate);
}

/* A row's own errors come again if it is needed.  These would not. */
static bool
is_error_of_row(const ErrorData *error)
{
	int			category = ERRCODE_TO_CATEGORY(error->sqlerrcode);

	return category != ERRCODE_OPERATOR_INTERVENTION &&
		category != ERRCODE_TRANSACTION_ROLLBACK &&
		error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE;
}

int64
keys_upcoming_row(const KeysUpcoming *upcoming)
{
	return upcoming->source->earlier_rows + upcoming->source->next_row - 1;
}

/*
 * CASE or a condition may keep the query from the operands of a row, so their
 * errors must not count.  In parallel mode there is no subtransaction for that.
 */
int64
keys_visit_upcoming(KeysUpcoming *upcoming, KeysUpcomingVisit visit, void *arg)
{
	ReadAhead  *state = upcoming->source;
	Visit		rows = {upcoming, visit, arg, Max(state->next_row - 1, 0)};

	if (upcoming->has_failed ||
		needs_init_plan((Node *) upcoming->expressions, state->node.ss.ps.state))
		return state->earlier_rows + state->next_row;
	if (upcoming->is_direct)
		visit_rows(&rows);
	else if (!IsInParallelMode())
		upcoming->has_failed =
			subxact_try(visit_rows, &rows, is_error_of_row) != NULL;
	return state->earlier_rows + Max(rows.next_row, state->next_row);
}
