/*-------------------------------------------------------------------------
 *
 * session.c
 *	  The end of a client session, and of what belongs to it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shared/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/parallel.h"
#include "libpq/libpq.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "tcop/utility.h"

#include "member/shared/session.h"

static void (*discard_callback) (void) = NULL;
static void (*call_callback) (void) = NULL;
static ProcessUtility_hook_type next_process_utility = NULL;

/*
 * session_check_client() -- see session.h.
 */
void
session_check_client(void)
{
	if (MyProcPort == NULL || pq_check_connection())
		return;
	ClientConnectionLost = true;
	InterruptPending = true;
	CHECK_FOR_INTERRUPTS();
}

/*
 * session_refuse_parallel_worker() -- see session.h.
 */
void
session_refuse_parallel_worker(void)
{
	if (IsParallelWorker())
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_TRANSACTION_STATE),
				 errmsg("cannot use pg_quorum in a parallel worker"),
				 errhint("Mark the calling function PARALLEL UNSAFE.")));
}

void
session_at_end_of_call(void (*callback) (void))
{
	call_callback = callback;
}

void
session_after_call(void)
{
	if (call_callback != NULL)
		call_callback();
}

/* ProcessUtility hook */
static void
session_utility(PlannedStmt *pstmt, const char *query, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo params,
				QueryEnvironment *env, DestReceiver *dest, QueryCompletion *qc)
{
	/* read the statement before it runs, since it may free its own tree */
	bool		discard = IsA(pstmt->utilityStmt, DiscardStmt) &&
		((DiscardStmt *) pstmt->utilityStmt)->target == DISCARD_ALL;

	if (next_process_utility != NULL)
		next_process_utility(pstmt, query, read_only_tree, context, params, env,
							 dest, qc);
	else
		standard_ProcessUtility(pstmt, query, read_only_tree, context, params,
								env, dest, qc);
	if (discard)
		discard_callback();
}

/*
 * session_at_discard() -- see session.h.
 */
void
session_at_discard(void (*callback) (void))
{
	Assert(discard_callback == NULL);
	discard_callback = callback;
	next_process_utility = ProcessUtility_hook;
	ProcessUtility_hook = session_utility;
}
