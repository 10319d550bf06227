/*-------------------------------------------------------------------------
 *
 * defragment.c
 *	  quorum.defragment(): give space back now.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/defragment.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "member/member.h"
#include "member/state/timeouts.h"
#include "member/upkeep/shrink.h"
#include "sql/sql.h"
#include "util/compat.h"
#include "util/reason.h"

/* Like VACUUM, it takes as long as it needs.  A cancel ends only the wait. */
PG_FUNCTION_INFO_V1(quorum_defragment);
Datum
quorum_defragment(PG_FUNCTION_ARGS)
{
	static uint32 wait_event = 0;
	ShrinkOutcome outcome;
	uint64		request;

	sql_require_writable("defragment");
	sql_require_admin();
	request = shrink_request();
	while ((outcome = shrink_outcome(request)) == SHRINK_PENDING)
	{
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 POLL_MS,
						 pgq_wait_event(&wait_event, "QuorumCompaction"));
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	if (outcome == SHRINK_IMPOSSIBLE)
	{
		MemberStatus status;

		member_get_status(&status);
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("member_impaired"),
				 errmsg("member cannot defragment in its present state"),
				 status.reason[0] != '\0' ?
				 errdetail("%s", status.reason) : 0));
	}
	if (outcome == SHRINK_PUT_OFF)
		ereport(WARNING,
				(errmsg("could not give all space back yet"),
				 errdetail("The member could not lock \"quorum.mvcc\" or \"quorum.raft_log\".  It cuts the file as soon as it can."),
				 errhint("pg_locks shows who uses them.")));
	PG_RETURN_BOOL(outcome == SHRINK_DONE);
}
