/*-------------------------------------------------------------------------
 *
 * change_watches.c
 *	  Sends a change of the cluster's named watches.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/change_watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "member/member.h"
#include "sql/change_watches.h"
#include "sql/sql.h"

bool
sql_change_watches(WatchPlan *plan)
{
	Quorum__Command *command = watch_plan_command(plan);
	Quorum__Result *result;

	sql_end_read(plan->tree);
	if (command == NULL)
		return true;
	CHECK_FOR_INTERRUPTS();
	/* a transaction may have become read-only before its commit */
	result = member_execute_permitted(command);
	if (result->error != STORE_OK && result->error != STORE_GUARD_FAILED)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result->error == STORE_OK;
}
