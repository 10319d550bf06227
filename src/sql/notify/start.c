/*-------------------------------------------------------------------------
 *
 * start.c
 *	  Where a new watch begins, and whether it can.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/notify/feed/relay.h"
#include "sql/notify/permit.h"
#include "sql/notify/start.h"
#include "sql/sql.h"

#include "util/compat.h"
#include "util/reason.h"

/* How often a session checks whether the notifier runs, in ms */
#define NOTIFIER_POLL_MS		20

void
session_watch_start(int64 start_revision, WatchSpec *spec)
{
	WatchSource source;

	registry_attach();
	if (proxy_is_on())
	{
		StoreError	error = relay_check(&source, &spec->range);

		if (error != STORE_OK)
			sql_raise(error, 0, 0);
	}
	else
	{
		Relation	tree = sql_begin_read(start_revision != 0);

		member_refuse_quarantined();
		permit_require(tree, &spec->range);
		watch_source_look(&source, tree);
		sql_end_read(tree);
	}
	spec->history = source.history;
	spec->prefix_len = (int) prefix_current().len;
	spec->told_revision = start_revision != 0 ? start_revision - 1 :
		source.revision;
}

void
require_notifier(void)
{
	static uint32 wait_event = 0;
	ClockTime	deadline = clock_plus_ms(clock_now(), setting_request_timeout);

	while (!registry_has_notifier())
	{
		if (clock_now() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errreason("worker_not_running"),
					 errmsg("the notifier is not running"),
					 errdetail("This background worker finds the events of watches."),
					 errhint("See the server log; max_worker_processes may be too small.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
						 WL_EXIT_ON_PM_DEATH, NOTIFIER_POLL_MS,
						 pgq_wait_event(&wait_event, "QuorumWorkerStart"));
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}
