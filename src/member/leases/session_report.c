/*-------------------------------------------------------------------------
 *
 * session_report.c
 *	  What a member's session and a proxy tell each other about the lease.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "member/leases/session_report.h"

static char *setting = NULL;

void
session_report_install(void)
{
	DefineCustomStringVariable(PROXY_LEASE_SETTING,
							   "Says how a proxy looks after the lease of this session.",
							   "For internal use.",
							   &setting, "", PGC_USERSET,
							   GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE |
							   GUC_DISALLOW_IN_FILE | GUC_NO_RESET_ALL,
							   NULL, NULL, NULL);
}

/* The level INFO reaches the client whatever client_min_messages says */
void
session_report(LeaseReport kind, int64 first, int64 second)
{
	if (setting == NULL || setting[0] == '\0' || proc_exit_inprogress)
		return;
	/* a cancellation must not part the report from what it reports */
	HOLD_INTERRUPTS();
	ereport(INFO,
			(errcode(ERRCODE_LEASE_REPORT),
			 errmsg_internal("%c %lld %lld", (char) kind, (long long) first,
							 (long long) second),
			 errhidestmt(true)));
	RESUME_INTERRUPTS();
}

bool
session_lease_is_kept(void)
{
	return setting != NULL &&
		strncmp(setting, PROXY_LEASE_KEPT, strlen(PROXY_LEASE_KEPT)) == 0;
}

const char *
session_lease_to_adopt(void)
{
	return session_lease_is_kept() ? strchr(setting, ' ') : NULL;
}
