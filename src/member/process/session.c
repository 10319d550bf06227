/*-------------------------------------------------------------------------
 *
 * session.c
 *	  The end of a client session, and of what belongs to it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/parallel.h"
#include "libpq/libpq.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"

#include "member/process/session.h"

static void (*call_callback) (void) = NULL;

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
