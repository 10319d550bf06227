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
 * The cause can be a stalled disk, which may have the server's log too.  So
 * nobody logs these ends during the lapse, and the watchdog does so afterwards.
 *
 * A member that is only behind still renews leases.  It spares the sessions
 * that would lose something, or anybody's bulk load could take their locks, and
 * leave their writes in doubt.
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
#include "member/leases/stakes.h"
#include "member/reports/serving.h"
#include "member/requests/client.h"
#include "member/upkeep/lapse_sessions.h"
#include "settings/settings.h"
#include "util/compat.h"

static Gauge *pids;				/* by process number; 0: nobody */
static emit_log_hook_type previous_hook;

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

/* emit_log_hook: for the end of this session, and for the refusal of its login */
static void
spare_log(ErrorData *error)
{
	if (error->elevel == FATAL &&
		(error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN ||
		 error->sqlerrcode == ERRCODE_CANNOT_CONNECT_NOW) &&
		serving_is_lapse(member_serving()))
		error->output_to_server = false;
	else if (previous_hook != NULL)
		previous_hook(error);
}

void
lapse_sessions_spare_log(void)
{
	previous_hook = emit_log_hook;
	emit_log_hook = spare_log;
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
	static Serving cause = SERVING; /* of ends that are not logged yet */
	Serving		serving = member_serving();
	bool		renews = member_reaches_leader();

	if (serving == SERVING && cause != SERVING)
	{
		ereport(LOG,
				(errmsg("sessions that had set \"%s\" to \"always\" were terminated",
						REQUIRE_LEADER_SETTING),
				 errdetail("The cause was: %s", serving_describe(cause))));
		cause = SERVING;
	}
	if (!serving_is_lapse(serving))
		return;
	for (int i = 0; i < MaxBackends; i++)
	{
		pid_t		pid = (pid_t) gauge_get(&pids[i]);

		if (pid == 0 ||
			(renews && (session_has_stakes(i) || member_session_writes(i))))
			continue;
		if (kill(pid, SIGTERM) == 0)
			cause = serving;
	}
}
