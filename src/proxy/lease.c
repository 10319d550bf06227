/*-------------------------------------------------------------------------
 *
 * lease.c
 *	  What a proxy's session knows of its lease on the member.
 *
 * The lease and its locks last as long as the connection.  So the session must
 * end when its own client is gone, and tell the client when the connection is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/leases/client_watch.h"
#include "proxy/internal.h"
#include "util/reason.h"

static bool watched = false;	/* see client_watch_lease() */
static bool used = false;		/* the connection has a lease or locks */
static bool error_due = false;	/* an earlier one has been lost with them */
static bool warning_due = false;

/* As on the member, the first TTL counts */
void
proxy_lease_expected(int64 ttl)
{
	if (!watched)
		client_watch_lease(ttl, NULL);
	watched = true;
}

void
proxy_lease_used(void)
{
	used = true;
}

bool
proxy_has_lease(void)
{
	return used;
}

void
proxy_lease_lost(void)
{
	if (used)
		error_due = warning_due = true;
	used = false;
}

void
proxy_lease_ended(void)
{
	client_watch_lease(0, NULL);
	watched = used = error_due = warning_due = false;
}

void
proxy_report_lost_lease(bool about_locks)
{
	if (about_locks ? !error_due : !warning_due)
		return;
	warning_due = false;
	if (about_locks)
		proxy_lease_ended();
	ereport(about_locks ? ERROR : WARNING,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("lease_lost"),
			 errmsg("connection to the member has been lost"),
			 errdetail("The lease of this session ends, and its locks with it."),
			 about_locks ? errhint("Call again to go on with a new lease.") :
			 errhint("Stop the work that the locks protect.")));
}
