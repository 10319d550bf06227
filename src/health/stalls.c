/*-------------------------------------------------------------------------
 *
 * stalls.c
 *	  Findings about workers that make no progress.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/stalls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/postmaster.h"

#include "health/diagnosis.h"
#include "member/upkeep/stall.h"
#include "member/upkeep/watchdog.h"
#include "settings/settings.h"

#define ALLOW_SQL		"ALTER SYSTEM SET pg_quorum.restart_after_stall = on"
#define RELOAD_SQL		"SELECT pg_reload_conf()"
#define ALLOW_COMMAND	"pg_quorum psql -c '" ALLOW_SQL "' -c '" RELOAD_SQL "'"

static void
report(Diagnosis *d, const Progress *worker)
{
	bool		needs_help = worker->stays && !watchdog_may_restart();
	const char *resume = psprintf("kill -CONT %d", worker->pid);
	const char *outlook;
	Finding    *finding;

	if (needs_help)
		outlook = "Only a restart of the server replaces it, which ends all sessions: run \"pg_ctl restart -m immediate\".";
	else if (setting_stall_timeout == 0)
		outlook = "It is not replaced while \"pg_quorum.stall_timeout\" is 0.";
	else
		outlook = psprintf("It is replaced when that has lasted for %d s.",
						   setting_stall_timeout);
	finding = finding_add(d, "worker-hangs", SEVERITY_CRITICAL,
						  "The worker \"%s\" (PID %d) has made no progress for %d s.  %s  %s",
						  worker->name, worker->pid, worker->stalled_for,
						  stall_describe(worker->stall), outlook);
	finding->seconds = worker->stalled_for;
	if (needs_help && restart_after_crash)
	{
		finding->text = psprintf("%s  Or let the server restart by itself, now and in future.",
								 finding->text);
		finding_mend_here(d, finding, ALLOW_SQL "; " RELOAD_SQL, ALLOW_COMMAND,
						  ALLOW_COMMAND);
	}
	else if (worker->stall == STALL_STOPPED && !worker->stays)
		finding_mend_here(d, finding, NULL, resume, resume);
}

bool
examine_stalls(Diagnosis *d)
{
	bool		found = false;

	for (int i = 0; i < MaxBackends; i++)
	{
		Progress	worker = all_progress[i];

		if (stall_is_evident(&worker))
		{
			report(d, &worker);
			found = true;
		}
	}
	return found;
}
