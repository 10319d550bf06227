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
