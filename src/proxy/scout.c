/*-------------------------------------------------------------------------
 *
 * scout.c
 *	  The worker that asks the cluster for its members.
 *
 * It asks at intervals, since no session may call while all members are replaced.
 * It runs on standbys too, which must know the members when they are promoted.
 * Its connection is closed in between, or it would hold up a smart shutdown.
 *
 * The cluster records where the members reach each other.  Behind a pooler, a
 * tunnel or NAT those addresses lead elsewhere.  So a list counts only if the
 * member that gives it was reached at its own address in that list.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/scout.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "connect/dial.h"
#include "member/process/workers.h"
#include "member/shmem/shutdown.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"

/* Pause between two rounds, and time for a login and for its answer, in ms */
#define ASK_EVERY_MS		10000
#define ASK_MS				3000

/* Longest time in which a shutdown goes unnoticed, in ms */
#define STEP_MS				100

/*
 * The division fails on a server without the extension, where the views could be
 * anybody's.  A member that does not take part may have an old list.
 */
static const char *const question =
"SET search_path = pg_catalog; "
"SELECT 1 / count(*) FROM pg_extension WHERE extname = 'pg_quorum'; "
"SELECT conninfo, is_self FROM quorum.members WHERE EXISTS"
" (SELECT FROM quorum.status WHERE leader IS NOT NULL AND quarantined IS NULL)"
" ORDER BY id";

PGDLLEXPORT void proxy_scout_main(Datum arg);

static void
check_process(void)
{
	CHECK_FOR_INTERRUPTS();
	if (ShutdownRequestPending)
		worker_exit();
}

static void
ignore_notice(void *arg, const PGresult *result)
{
}

/* NULL if it fails */
static PGconn *
log_in(const char *conninfo)
{
	const char *const keywords[] = {"dbname", "application_name", NULL};
	const char *values[] = {conninfo, "pg_quorum scout", NULL};
	Dial	   *dial = dial_start(keywords, values, true, ASK_MS);
	DialState	state = DIAL_WAITING;

	while (state != DIAL_CONNECTED && state != DIAL_FAILED)
	{
		check_process();
		state = dial_wait(dial, STEP_MS, proxy_wait_event());
	}
	return dial_end(dial);
}

/* The last result, which the caller clears; NULL if it does not come in time */
static PGresult *
ask(PGconn *conn)
{
	ClockTime	began = clock_now();
	PGresult   *last = NULL;

	(void) PQsetNoticeReceiver(conn, ignore_notice, NULL);
	if (!PQsendQuery(conn, question))
		return NULL;
	while (PQflush(conn) >= 0 && PQconsumeInput(conn) &&
		   !clock_exceeds(began, clock_now(), ASK_MS))
	{
		while (!PQisBusy(conn))
		{
			PGresult   *result = PQgetResult(conn);

			if (result == NULL)
				return last;
			PQclear(last);
			last = result;
		}
		(void) WaitLatchOrSocket(NULL, WL_SOCKET_READABLE | WL_TIMEOUT |
								 WL_EXIT_ON_PM_DEATH, PQsocket(conn), STEP_MS,
								 proxy_wait_event());
		check_process();
	}
	PQclear(last);
	return NULL;
}

static bool
was_reached_at(const PGconn *conn, const List *addresses)
{
	for (int i = 0; i < list_length(addresses); i++)
	{
		const char *address = list_nth(addresses, i);

		if (strcmp(address, proxy_address(PQhost(conn), PQport(conn))) == 0 ||
			strcmp(address, proxy_address(PQhostaddr(conn), PQport(conn))) == 0)
			return true;
	}
	return false;
}

static void
take_members(const PGconn *conn, const PGresult *members)
{
	List	   *all = NIL;
	bool		is_direct = false;

	for (int i = 0; i < PQntuples(members); i++)
	{
		List	   *addresses = proxy_addresses_of(PQgetvalue(members, i, 0));

		if (strcmp(PQgetvalue(members, i, 1), "t") == 0)
			is_direct = was_reached_at(conn, addresses);
		all = list_concat(all, addresses);
	}
	if (is_direct)
		proxy_remember_members(all);
}

/* Returns false if another member must be asked */
static bool
learn_from(const char *conninfo)
{
	PGconn	   *conn = log_in(conninfo);
	PGresult   *members = conn != NULL ? ask(conn) : NULL;
	bool		answered = PQresultStatus(members) == PGRES_TUPLES_OK &&
		PQntuples(members) > 0 && PQnfields(members) == 2;

	if (answered)
		take_members(conn, members);
	PQclear(members);
	dial_close(conn);
	return answered;
}

void
proxy_scout_main(Datum arg)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum scout",
												  ALLOCSET_DEFAULT_SIZES);

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	BackgroundWorkerUnblockSignals();
	MemoryContextSwitchTo(context);
	for (;;)
	{
		ListCell   *cell;

		ResetLatch(MyLatch);
		check_process();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		MemoryContextReset(context);
		proxy_update_members();
		foreach(cell, proxy_members())
		{
			if (learn_from(lfirst(cell)))
				break;
		}
		/* a wait in the round may have taken a signal's call */
		if (!ConfigReloadPending && !ShutdownRequestPending)
			(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
							 WL_EXIT_ON_PM_DEATH, ASK_EVERY_MS, proxy_wait_event());
	}
}

void
proxy_register_scout(void)
{
	BackgroundWorker scout = worker_describe("pg_quorum scout", "proxy_scout_main");

	scout.bgw_flags = BGWORKER_SHMEM_ACCESS;
	scout.bgw_start_time = BgWorkerStart_ConsistentState;
	scout.bgw_restart_time = 1;
	RegisterBackgroundWorker(&scout);
}
