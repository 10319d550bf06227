/*-------------------------------------------------------------------------
 *
 * keeper.c
 *	  The worker that renews and revokes the leases of a proxy's sessions.
 *
 * A session that is idle cannot turn to another member, nor learn that its own
 * has stopped.  So the lease does not depend on the session's connection.  This
 * worker does for the table of session_keeper.h what a member's raft worker
 * does, through a connection of its own to any member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/keeper.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "member/leases/session_keeper.h"
#include "member/process/workers.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "util/compat.h"

/* Time for the member to revoke a lease at its session's request, in ms */
#define REVOKE_AFTER_MS			50

/* Time without leases after which the connection is closed, in ms */
#define REST_AFTER_MS			3000

/* A lease of one round */
typedef struct Kept
{
	SessionLease *entry;
	int64		id;
	bool		ends;
	int64		ttl;			/* the answer; 0: it is gone; -1: none */
} Kept;

typedef struct Round
{
	Kept	   *leases;
	int			n;
	int			answered;
} Round;

PGDLLEXPORT void proxy_keeper_main(Datum arg);

/* ---------- asking a member ---------- */

/*
 * Returns the SQLSTATE of an error, or 0.  Only a new kind of error is
 * logged.
 */
static int
try_statement(const char *sql, const char *value, ProxyResultVisit visit,
			  void *arg)
{
	static int	logged = 0;
	MemoryContext context = CurrentMemoryContext;
	ProxyRequest request = {.sql = sql, .nparams = 1, .values = &value,
		.kind = PROXY_READ, .visit = visit, .arg = arg, .brief = true,
		.of_relay = true};
	volatile int sqlstate = 0;

	PG_TRY();
	{
		proxy_run(&request);
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		sqlstate = error->sqlerrcode;
		if (sqlstate != logged && sqlstate != ERRCODE_UNDEFINED_OBJECT)
			ereport(LOG,
					(errmsg("could not renew or revoke the leases of sessions: %s",
							error->message)));
	}
	PG_END_TRY();
	logged = sqlstate;
	return sqlstate;
}

/* ProxyResultVisit */
static void
take_ttls(const PGresult *result, void *arg)
{
	Round	   *round = arg;

	if (result == NULL)
		round->answered = 0;
	for (int i = 0; i < PQntuples(result) && round->answered < round->n; i++)
		round->leases[round->answered++].ttl =
			strtoi64(PQgetvalue(result, i, 0), NULL, 10);
}

static int
try_renewal(Round round)
{
	StringInfoData ids;

	initStringInfo(&ids);
	for (int i = 0; i < round.n; i++)
		appendStringInfo(&ids, "%c" INT64_FORMAT, i == 0 ? '{' : ',',
						 round.leases[i].id);
	appendStringInfoChar(&ids, '}');
	return try_statement("SELECT unnest(quorum.lease_keepalive_many($1::int8[]))",
						 ids.data, take_ttls, &round);
}

/* One lease with a key that the login may not write must not cost all others */
static void
renew(Round round)
{
	if (try_renewal(round) != ERRCODE_INSUFFICIENT_PRIVILEGE || round.n == 1)
		return;
	for (int i = 0; i < round.n; i++)
		(void) try_renewal((Round) {&round.leases[i], 1, 0});
}

static bool
try_revocation(int64 id)
{
	return try_statement("SELECT quorum.lease_revoke($1::int8)",
						 psprintf(INT64_FORMAT, id), NULL, NULL) == 0;
}

/* ---------- the table ---------- */

/* When the entry needs a round, in ms.  The caller holds its mutex. */
static int64
due_time(SessionLease *lease, int64 now)
{
	int64		until = (int64) gauge_get(&lease->known_until);
	int64		ttl_ms = lease->ttl * 1000;

	if (lease->state == SESSION_LEASE_ENDING && (lease->id == 0 || now > until))
		lease->state = SESSION_LEASE_FREE;
	if (lease->state == SESSION_LEASE_ENDING)
	{
		if (lease->next_try == 0)
			lease->next_try = now + REVOKE_AFTER_MS;
		return lease->next_try;
	}
	if (lease->state != SESSION_LEASE_HELD)
		return PG_INT64_MAX;
	if (!session_lease_is_wanted(lease, now, 0, true))
		return now + RETRY_MS;
	return until - ttl_ms + Min(ttl_ms / 3, PROXY_RENEW_MS);
}

/* Fill the round with what it can serve.  Returns when it is due, in ms. */
static int64
collect(Round *round, int64 now)
{
	SessionLeases *table = member_shared->session_leases;
	int64		first = PG_INT64_MAX;

	round->leases = palloc(table->size * sizeof(Kept));
	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];
		int64		due;
		bool		ends;

		SpinLockAcquire(&lease->mutex);
		due = due_time(lease, now);
		ends = lease->state == SESSION_LEASE_ENDING;
		if (ends ? due <= now : lease->state == SESSION_LEASE_HELD &&
			session_lease_is_wanted(lease, now, 0, true))
			round->leases[round->n++] = (Kept) {lease, lease->id, ends, -1};
		SpinLockRelease(&lease->mutex);
		first = Min(first, due);
	}
	return first;
}

/*
 * The renewal also tells which of the ended leases are left.  Revocations stop
 * in time for the next renewal.  Returns false if the members have failed.
 */
static bool
run_round(Round round, int64 sent)
{
	bool		succeeds = true;
	int64		stop_at;

	renew(round);
	for (int i = 0; i < round.n; i++)
	{
		Kept	   *lease = &round.leases[i];

		if (lease->ttl < 0)
			succeeds = false;
		else if (!lease->ends)
			session_lease_renewed(lease->entry, lease->id, sent, lease->ttl);
	}
	stop_at = clock_now_ms() + RETRY_MS;
	for (int i = 0; i < round.n; i++)
	{
		Kept	   *lease = &round.leases[i];

		if (!lease->ends || lease->ttl < 0 ||
			(lease->ttl > 0 && clock_now_ms() > stop_at))
			continue;
		if (lease->ttl == 0 || try_revocation(lease->id))
			(void) session_lease_move(lease->entry, SESSION_LEASE_ENDING,
									  SESSION_LEASE_FREE);
		else
			succeeds = false;
	}
	return succeeds;
}

/* ---------- the process ---------- */

static void
set_keeper(int procno)
{
	SessionLeases *table = member_shared->session_leases;

	SpinLockAcquire(&table->mutex);
	table->keeper = procno;
	SpinLockRelease(&table->mutex);
}

static void
leave(int code, Datum arg)
{
	set_keeper(-1);
}

/* ms is -1 for no limit */
static void
sleep_for(long ms)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH |
					 (ms >= 0 ? WL_TIMEOUT : 0), ms, proxy_wait_event());
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
	}
}

/* At a shutdown the sessions end too, and their locks must become free */
static void
exit_if_done(bool has_leases, int64 now)
{
	static int64 exit_at = 0;

	if (!ShutdownRequestPending)
		return;
	if (exit_at == 0)
		exit_at = now + LEAVE_MS;
	if (!has_leases || now >= exit_at || !shutdown_has_begun())
		worker_exit();
}

/* An open connection would hold up the smart shutdown of a member */
static void
rest(int64 idle_ms)
{
	if (idle_ms >= REST_AFTER_MS)
		proxy_disconnect();
	sleep_for(proxy_connection.conn != NULL ? REST_AFTER_MS - idle_ms : -1);
}

void
proxy_keeper_main(Datum arg)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum keeper",
												  ALLOCSET_DEFAULT_SIZES);
	int64		last_round = 0;
	int64		not_before = 0;

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	BackgroundWorkerUnblockSignals();
	before_shmem_exit(leave, (Datum) 0);
	set_keeper(pgq_my_procno());
	MemoryContextSwitchTo(context);
	for (;;)
	{
		Round		round = {0};
		int64		now = clock_now_ms();
		int64		due;

		MemoryContextReset(context);
		due = collect(&round, now);
		due = Max(due, not_before);
		exit_if_done(due != PG_INT64_MAX, now);
		if (due == PG_INT64_MAX)
			rest(now - last_round);
		else if (due > now)
			sleep_for(Min(due - now, PROXY_RENEW_MS));
		else
		{
			if (!run_round(round, now))
				not_before = clock_now_ms() + RETRY_MS;
			last_round = clock_now_ms();
		}
	}
}

/* It needs no database, so a proxy's own can be missing or dropped */
void
proxy_register_keeper(void)
{
	BackgroundWorker keeper = worker_describe("pg_quorum keeper",
											  "proxy_keeper_main");

	keeper.bgw_flags = BGWORKER_SHMEM_ACCESS;
	keeper.bgw_restart_time = 1;
	RegisterBackgroundWorker(&keeper);
}
