/*-------------------------------------------------------------------------
 *
 * procedure.c
 *	  Procedures that wait for a long time, outside of a transaction.
 *
 * CALL quorum.raft_stream(), CALL quorum.watch_stream() and the procedures that
 * wait for a lock can last for days.  They commit before they wait, but
 * PostgreSQL starts the next transaction at once, because a statement always has
 * one.  That transaction has no snapshot, lock or xid while the procedure waits,
 * so it must not count as a long one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/procedure.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/spi.h"
#include "pgstat.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/backend_status.h"
#include "utils/lsyscache.h"
#include "utils/timeout.h"

#include "member/process/procedure.h"
#include "util/compat.h"

/* The transaction that has given up the lock on its virtual id */
static VirtualTransactionId resting;

/*
 * procedure_is_called() -- has CALL invoked this function?
 */
bool
procedure_is_called(FunctionCallInfo fcinfo)
{
	return fcinfo->context != NULL && IsA(fcinfo->context, CallContext);
}

/*
 * procedure_require_nonatomic() -- ERROR 2D000 unless this call may commit.
 */
void
procedure_require_nonatomic(FunctionCallInfo fcinfo)
{
	if (!procedure_is_called(fcinfo) ||
		((CallContext *) fcinfo->context)->atomic)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_TRANSACTION_TERMINATION),
				 errmsg("quorum.%s() cannot run inside a transaction block",
						get_func_name(fcinfo->flinfo->fn_oid)),
				 errdetail("It commits, so that it holds no snapshot while it waits."),
				 errhint("Send CALL as a statement of its own, not after BEGIN and not from a function.  The driver may have begun the transaction by itself.")));
}

/*
 * procedure_commit() -- commit the transaction of a procedure that waits next.
 *
 * pg_stat_activity then shows the session as idle and without a transaction,
 * and transaction_timeout does not end it.  The caller has connected to SPI
 * with SPI_OPT_NONATOMIC.
 *
 * PostgreSQL begins the next transaction at once.  pg_repack waits for all that
 * pg_locks shows, so this one gives up the lock on its virtual id.  Until
 * procedure_resume() it must use no tables but the store.
 */
void
procedure_commit(void)
{
	SPI_commit();
	GET_VXID_FROM_PGPROC(resting, *MyProc);
	VirtualXactLockTableCleanup();
	pgq_stop_transaction_timeout();
	pgstat_report_xact_timestamp(0);
	if (MyBEEntry->st_state != STATE_IDLE)
		pgstat_report_activity(STATE_IDLE, NULL);
}

/*
 * procedure_resume() -- the procedure has ended its wait, and other statements
 * may follow in the same call: show the session as active again.
 */
void
procedure_resume(void)
{
	VirtualTransactionId vxid;

	GET_VXID_FROM_PGPROC(vxid, *MyProc);
	if (VirtualTransactionIdEquals(vxid, resting))
		VirtualXactLockTableInsert(vxid);
	SetInvalidVirtualTransactionId(resting);
	if (MyBEEntry->st_state == STATE_IDLE)
		pgstat_report_activity(STATE_RUNNING, NULL);
}

/*
 * procedure_give_way() -- for a function that waits without committing: ERROR
 * 40P01 if another session waits until this transaction ends.  what is "lock",
 * "leadership" or "semaphore".
 *
 * A SELECT holds a snapshot while it waits.  CREATE INDEX CONCURRENTLY and
 * similar commands wait for the end of all transactions with older snapshots.
 * The session that executes such a command, or its client, may hold the very
 * lock that this session waits for.  PostgreSQL cannot detect this deadlock,
 * because it does not know the queue.
 */
void
procedure_give_way(const char *what)
{
	VirtualTransactionId vxid;
	LOCKTAG		tag;

	GET_VXID_FROM_PGPROC(vxid, *MyProc);
	SET_LOCKTAG_VIRTUALTRANSACTION(tag, vxid);
	/* the count includes this transaction, which holds the lock */
	if (LockWaiterCount(&tag) <= 1)
		return;
	ereport(ERROR,
			(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
			 errmsg("%s was not obtained, because another session waits for this transaction",
					what),
			 errdetail("Commands such as CREATE INDEX CONCURRENTLY wait for all older snapshots, and this statement holds one."),
			 errhint("Call again.  CALL quorum.wait_%s() holds no snapshot while it waits.",
					 what)));
}
