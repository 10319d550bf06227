/*-------------------------------------------------------------------------
 *
 * lone.c
 *	  Writes that are a transaction by themselves.
 *
 * A write normally waits for the commit.  But if the commit is certain to
 * follow, the write can be sent at once.  It then has its revision, and cannot
 * fail for a conflict.  Such a write is "lone".  Three things must hold:
 *
 * - The client has sent the statement itself, outside of a transaction block,
 *   and no further statement follows in its pipeline.
 * - The transaction has changed no table, whose constraints could still fail.
 * - The statement executes the write once, and nothing after it can fail.
 *
 * In doubt a write is not lone, which costs only its revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/lone.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "commands/prepare.h"
#include "libpq/libpq.h"
#include "nodes/nodeFuncs.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "transaction/lone.h"
#include "transaction/snapshot.h"
#include "util/compat.h"

/* Types of messages from the client */
#define SYNC_MESSAGE		'S'
#define CLOSE_MESSAGE		'C'

/* ----------------------------------------------------------------
 *	The statement
 * ----------------------------------------------------------------
 */

typedef struct Search
{
	const Node *writer;
	int			found;
} Search;

/*
 * A leakproof function raises no error.  Nor does making a message of a result,
 * or counting on from a revision, which is far from the end of its type.
 */
static bool
function_may_fail(Oid function, void *arg)
{
	switch (function)
	{
		case F_INT84MI:
		case F_INT84PL:
		case F_INT8MI:
		case F_TEXTCAT:
		case F_TEXT_BOOL:
			return false;
		default:
			return !get_func_leakproof(function);
	}
}

/* Counts the calls of the writer.  Its arguments are evaluated before it. */
static bool
expression_may_fail(Node *node, Search *search)
{
	if (node == NULL)
		return false;
	if (node == search->writer)
	{
		search->found++;
		return false;
	}
	switch (nodeTag(node))
	{
		case T_FuncExpr:
		case T_OpExpr:
			if (check_functions_in_node(node, function_may_fail, NULL))
				return true;
			break;
		case T_CoerceViaIO:
			if (((CoerceViaIO *) node)->resulttype != TEXTOID)
				return true;
			break;
		case T_Param:
			return ((Param *) node)->paramkind != PARAM_EXTERN;
		case T_BoolExpr:
		case T_BooleanTest:
		case T_CaseExpr:
		case T_CoalesceExpr:
		case T_Const:
		case T_FieldSelect:
		case T_List:
		case T_NullTest:
		case T_RangeTblFunction:
		case T_RelabelType:
		case T_TargetEntry:
		case T_Var:
			break;
		default:
			return true;
	}
	return expression_tree_walker(node, pgq_walker(expression_may_fail),
								  search);
}

/*
 * Does this plan call the writer once, in its leaf, and only pass its rows
 * on?
 */
static bool
only_calls(const Plan *plan, const Node *writer)
{
	Search		search = {writer, 0};
	const Plan *child = plan->lefttree;

	switch (nodeTag(plan))
	{
		case T_FunctionScan:
			if (expression_may_fail((Node *) ((FunctionScan *) plan)->functions,
									&search))
				return false;
			break;
		case T_SubqueryScan:
			child = ((SubqueryScan *) plan)->subplan;
			break;
		case T_ProjectSet:
			/* its child gives the one row without columns */
			if (IsA(child, Result) && child->lefttree == NULL &&
				child->targetlist == NIL)
				child = NULL;
			break;
		case T_Result:
		case T_Sort:
			break;
		default:
			return false;
	}
	if (IsA(plan, FunctionScan) && search.found == 0)
		return false;
	if (expression_may_fail((Node *) plan->targetlist, &search) ||
		expression_may_fail((Node *) plan->qual, &search))
		return false;
	if (child == NULL)
		return search.found == 1;
	return search.found == 0 && only_calls(child, writer);
}

static bool
only_writes(const PlannedStmt *statement, const Node *writer)
{
	Search		search = {NULL, 0};

	if (statement->hasModifyingCTE || statement->planTree == NULL)
		return false;
	if (!IsA(writer, ModifyTable))
		return only_calls(statement->planTree, writer);
	return (const Node *) statement->planTree == writer &&
		!expression_may_fail((Node *) ((ModifyTable *) writer)->returningLists,
							 &search);
}

/*
 * A transaction ID alone does not tell, since nextval() sometimes takes one.
 * A change of quorum.keys uses one command ID itself.
 */
static bool
has_changed_tables(const Node *writer)
{
	CommandId	own = IsA(writer, ModifyTable) ? 1 : 0;

	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return false;
	CommandCounterIncrement();
	return GetCurrentCommandId(false) > FirstCommandId + own;
}

/* ----------------------------------------------------------------
 *	The client
 * ----------------------------------------------------------------
 */

static const PlannedStmt *
only_statement(Portal portal)
{
	return list_length(portal->stmts) == 1 ? linitial(portal->stmts) : NULL;
}

/* A cursor has the text of its DECLARE, but other options */
static bool
is_from_client(Portal portal)
{
	return portal != NULL && portal->cursorOptions == CURSOR_OPT_NO_SCROLL &&
		debug_query_string != NULL &&
		strcmp(portal->sourceText, debug_query_string) == 0;
}

/*
 * The portal in which the client has sent the active statement; NULL if that is
 * one of a function.  EXECUTE runs its statement in a hidden portal of its own.
 */
static Portal
portal_of_client(void)
{
	Portal		outer;
	const PlannedStmt *statement;
	const ExecuteStmt *execute;
	PreparedStatement *prepared;

	if (is_from_client(ActivePortal))
		return ActivePortal;
	if (ActivePortal->visible)
		return NULL;
	outer = GetPortalByName("");
	statement = is_from_client(outer) ? only_statement(outer) : NULL;
	if (statement == NULL || statement->utilityStmt == NULL ||
		!IsA(statement->utilityStmt, ExecuteStmt))
		return NULL;
	execute = (const ExecuteStmt *) statement->utilityStmt;
	prepared = FetchPreparedStatement(execute->name, false);
	return prepared != NULL &&
		strcmp(prepared->plansource->query_string,
			   ActivePortal->sourceText) == 0 ? outer : NULL;
}

/*
 * In the extended protocol, a transaction lasts until Sync, and batches of
 * drivers put many statements before that.  A client gets no result before it
 * has sent a further message, so it is safe to wait for one.
 *
 * Some drivers close their portal before Sync.  What follows Close cannot be
 * seen, so the statement commits by itself, as VACUUM does in a pipeline.
 */
static bool
commit_follows(void)
{
	int			next;

	if (whereToSendOutput != DestRemote)
		return false;
	pq_startmsgread();
	next = pq_peekbyte();
	pq_endmsgread();
	if (next == CLOSE_MESSAGE)
		MyXactFlags |= XACT_FLAGS_NEEDIMMEDIATECOMMIT;
	return next == SYNC_MESSAGE || next == CLOSE_MESSAGE;
}

bool
is_lone(const Node *writer)
{
	const PlannedStmt *statement;
	Portal		portal;

	if (writer == NULL || ActivePortal == NULL || IsTransactionBlock())
		return false;
	/* the checks of serializable.c need a commit that sends the write */
	if (snapshot_serializes_tables())
		return false;
	statement = only_statement(ActivePortal);
	if (statement == NULL || !only_writes(statement, writer))
		return false;
	portal = portal_of_client();
	if (portal == NULL || has_changed_tables(writer))
		return false;
	/* the portal of a simple query is hidden */
	return !portal->visible || commit_follows();
}
