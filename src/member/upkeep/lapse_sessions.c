/*-------------------------------------------------------------------------
 *
 * lapse_sessions.c
 *	  The SQL sessions that want to end when this member cannot serve.
 *
 * A pool drops a connection only when that breaks, and a session that listens
 * makes no call that could fail.  An idle backend runs no code of an extension,
 * so the watchdog ends these sessions as pg_terminate_backend() does.  It runs
 * in every state of the member, also while the raft worker hangs.
 *
 * If all members lapse, the sessions lose nothing that they could have used, and
 * their next logins are refused before they cost a session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/lapse_sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "lockfree/gauge.h"
#include "member/reports/serving.h"
#include "member/upkeep/lapse_sessions.h"
#include "settings/settings.h"
#include "util/compat.h"

static Gauge *pids;				/* by process number; 0: nobody */

Size
lapse_sessions_shmem_size(void)
{
	return mul_size(MaxBackends, sizeof(Gauge));
}

void
lapse_sessions_shmem_init(void)
{
	bool		found;

	pids = ShmemInitStruct("pg_quorum sessions that require a leader",
						   lapse_sessions_shmem_size(), &found);
	for (int i = 0; !found && i < MaxBackends; i++)
		gauge_init(&pids[i], 0);
}

static void
leave(int code, Datum arg)
{
	gauge_set(&pids[pgq_my_procno()], 0);
}

void
lapse_sessions_enter(void)
{
	on_shmem_exit(leave, 0);
	gauge_set(&pids[pgq_my_procno()], MyProcPid);
}

void
lapse_sessions_end(void)
{
	static bool is_logged = false;	/* for the present lapse */
	Serving		serving = member_serving();
	bool		has_ended = false;

	if (!serving_is_lapse(serving))
	{
		is_logged = false;
		return;
	}
	for (int i = 0; i < MaxBackends; i++)
	{
		pid_t		pid = (pid_t) gauge_get(&pids[i]);

		if (pid != 0 && kill(pid, SIGTERM) == 0)
			has_ended = true;
	}

	/* only now, since the log can be on the disk that has stalled */
	if (has_ended && !is_logged)
	{
		ereport(LOG,
				(errmsg("terminating the sessions that have set \"%s\" to \"always\"",
						REQUIRE_LEADER_SETTING),
				 errdetail("%s", serving_describe(serving))));
		is_logged = true;
	}
}
