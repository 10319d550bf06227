/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  The gateway worker and its event loop.
 *
 * One iteration of the event loop is called a turn.  A turn reads from the
 * sockets, takes the member's answers, runs all handlers that are ready in
 * one short transaction with the store open, and sends the responses.  Then
 * the worker waits, outside of any transaction, so that it holds no snapshot,
 * transaction ID or lock while it is idle.
 *
 * The worker never waits for the lock on the store.  If the lock is not
 * available, or there is no store, the calls that need it stay queued until
 * they time out, and all others are served.
 *
 * An ERROR in a handler ends only the call that raised it (call/run.c).  Any
 * other ERROR ends the worker, which is then restarted.  Clients reconnect;
 * no acknowledged write is lost.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"

#include "util/clock.h"
#include "util/fault.h"
#include "gateway/background.h"
#include "gateway/call/request.h"
#include "gateway/call/run.h"
#include "gateway/call/turn.h"
#include "gateway/gateway.h"
#include "gateway/memory/claim.h"
#include "gateway/memory/congestion.h"
#include "gateway/services/watch/watch_hub.h"
#include "gateway/pages.h"
#include "gateway/publish.h"
#include "gateway/ready.h"
#include "gateway/revoked.h"
#include "gateway/services/services.h"
#include "gateway/token/token.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/poll.h"
#include "gateway/transport/shared_bytes.h"
#include "gateway/transport/stats.h"
#include "gateway/transport/timer.h"
#include "gateway/transport/tls.h"
#include "member/member.h"
#include "member/shmem/shutdown.h"
#include "util/progress.h"
#include "settings/audit.h"
#include "settings/settings.h"

#include "util/compat.h"

/*
 * Longest wait, in milliseconds.  The worker also updates its statistics and
 * checks that the postmaster is alive this often.
 */
#define HOUSEKEEPING_MS		1000

/*
 * How long the worker goes on for its clients after it was told to stop, in
 * ms: if only the worker stops, and if the server does.  In the second case
 * the raft worker ends after this one, so that the calls of the clients can be
 * finished.
 */
#define DRAIN_MS			500
#define DRAIN_SHUTDOWN_MS	2000

/* How long it then waits until the clients have closed their connections */
#define DRAIN_LINGER_MS		200

static const Method *const services[] = {
	kv_methods, watch_methods, lease_methods, cluster_methods,
	maintenance_methods, auth_methods, lock_methods, election_methods,
	health_methods, diagnose_methods, history_methods, NULL
};

static WaitEventSet *wait_set;
static bool more_work;			/* the next turn must follow without a wait */
static ClockTime background_at;	/* when background_turn() is due */
/*
 * Milliseconds until the next attempt to lock the store; 0 if the last
 * attempt succeeded or none was needed.
 */
static long store_retry_ms;
static ClockTime kept_house_at;
static ClockTime draining_since;	/* 0 if not shutting down */
static ClockTime drained_at;		/* when everything had been sent; 0: not yet */

PGDLLEXPORT void gateway_worker_main(Datum arg);

/*
 * gateway_register_worker() -- register the worker, if it has URLs to listen
 * on.
 *
 * Called from _PG_init() when the library is preloaded.
 */
void
gateway_register_worker(void)
{
	if (!settings_want_gateway())
		return;
	member_register_worker("pg_quorum gateway", "gateway_worker_main");
}

/* ----------------------------------------------------------------
 *	The turn
 * ----------------------------------------------------------------
 */

/*
 * Runs the part of the turn that needs a transaction, if there is anything to
 * do in it.
 */
static void
run_handlers(void)
{
	bool		works = calls_runnable() || watch_hub_has_work() ||
		gateway_now >= background_at || revoked_is_due();

	if (!works)
	{
		store_retry_ms = 0;
		return;
	}
	if (turn_open() && (revoked_follow_store() || turn_open()) && calls_run())
	{
		MemoryContextSwitchTo(handler_context);
		if (watch_hub_has_work())
			more_work |= watch_hub_turn();
		watch_answer_progress();
		background_at = clock_plus_ms(gateway_now, background_turn());
		MemoryContextSwitchTo(gateway_context);
		MemoryContextReset(handler_context);
		more_work |= calls_runnable();
	}
	else
		calls_wait();
	store_retry_ms = turn_store_retry();
	turn_close();
}

/*
 * Takes the member's answers and calls the functions that wait for them.
 */
static void
hear_member(void)
{
	MemoryContextSwitchTo(handler_context);
	member_calls_run(gateway_requests);
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
}

/*
 * etcd must be stopped to replace its history or end its tokens.  Clients such
 * as Patroni count on that: they read and log in again only when their
 * connection ends.  One that is newer than the last turn has seen nothing old.
 */
static void
end_outdated_connections(uint64 replacements)
{
	static uint64 known_replacements = 0;
	static ClockTime last_turn = 0;

	if (replacements != known_replacements)
		conns_drain(last_turn);
	known_replacements = replacements;
	last_turn = gateway_now;
}

static void
turn(void)
{
	/* read first, so that the handlers tell the watches why they end */
	uint64		replacements = member_replacements();

	gateway_now = clock_now();
	more_work = poll_turn();
	conns_reread();
	timers_fire(&gateway_timers, gateway_now);
	hear_member();
	calls_reap();
	run_handlers();
	end_outdated_connections(replacements);
	calls_reap();
	(void) member_calls_send(gateway_requests);
	conns_flush();
	conns_reap();
	calls_reap();
	claims_grant();
	congestion_resume();

	/*
	 * After a turn that answered a client, that client's next request may
	 * already have been received.
	 */
	more_work |= conns_have_more() || (store_retry_ms == 0 && calls_runnable());
	more_work |= shared_bytes_free_some();
}

/* ----------------------------------------------------------------
 *	Waiting
 * ----------------------------------------------------------------
 */

static long
sooner(long a, long b)
{
	if (a < 0)
		return b;
	return b < 0 ? a : Min(a, b);
}

/*
 * Waits for a socket, the latch or a timeout.  The worker waits nowhere else.
 */
static void
wait_for_work(void)
{
	static uint32 wait_event = 0;
	WaitEvent	event;
	long		timeout = HOUSEKEEPING_MS;

	more_work |= member_calls_send(gateway_requests);
	if (more_work && !MyLatch->is_set)
		return;					/* the next turn looks at the sockets itself */
	timeout = sooner(timeout, clock_ms_between(gateway_now,
											   timers_next(&gateway_timers)));
	if (store_retry_ms == 0)
		timeout = sooner(timeout, clock_ms_between(gateway_now, background_at));
	if (store_retry_ms > 0)
		timeout = sooner(timeout, store_retry_ms);
	if (draining_since != 0)
		timeout = sooner(timeout, 10);
	if ((!watch_hub_prepare_wait() && store_retry_ms == 0) || more_work)
		timeout = 0;
	turn_prepare_wait(&timeout);
	if (WaitEventSetWait(wait_set, timeout, &event, 1,
						 pgq_wait_event(&wait_event, "QuorumGateway")) > 0 &&
		(event.events & WL_LATCH_SET))
		ResetLatch(MyLatch);
}

/* ----------------------------------------------------------------
 *	The worker
 * ----------------------------------------------------------------
 */

static void
add_problem(char problems[MEMBER_REASON_LEN], const char *problem)
{
	if (problems[0] != '\0' && problem[0] != '\0')
		strlcat(problems, "; ", MEMBER_REASON_LEN);
	strlcat(problems, problem, MEMBER_REASON_LEN);
}

/*
 * Shows the addresses and the number of connections in the process title, and
 * the addresses and any problem in pg_stat_activity.  quorum.status shows the
 * problem, too.
 */
static void
show_state(void)
{
	static char shown_title[256];
	static char shown_state[1024];
	char		title[256];
	char		state[1024];
	char		where[512];
	char		problem[MEMBER_REASON_LEN] = "";

	add_problem(problem, listen_problem());
	add_problem(problem, token_problem());
	add_problem(problem, tls_problem());
	listen_describe(where, sizeof(where));
	snprintf(title, sizeof(title), "%.200s%s%u connections", where,
			 where[0] != '\0' ? " " : "", transport_stats.connections);
	if (strcmp(title, shown_title) != 0)
	{
		strlcpy(shown_title, title, sizeof(shown_title));
		set_ps_display(title);
	}
	snprintf(state, sizeof(state), "listens on %s%s%s", where[0] != '\0' ?
			 where : "nothing", problem[0] != '\0' ? "; " : "", problem);
	if (strcmp(state, shown_state) != 0)
	{
		member_set_gateway_problem(problem);
		strlcpy(shown_state, state, sizeof(shown_state));
		pgstat_report_activity(STATE_RUNNING, state);
		pgstat_report_activity(STATE_IDLE, NULL);
	}
}

/*
 * Loads certificates and keys whose files have changed.
 */
static void
follow_files(void)
{
	MemoryContextSwitchTo(handler_context);
	if (listen_wants_tls() && tls_follow_files())
		listen_open();
	token_follow_files();
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
}

/*
 * Does what is due once a second.
 */
static void
keep_house(void)
{
	if (!clock_exceeds(kept_house_at, gateway_now, HOUSEKEEPING_MS))
		return;
	kept_house_at = gateway_now;
	if (!PostmasterIsAlive())
		proc_exit(1);
	follow_files();
	show_state();
	ready_check_member();
	turn_end_transaction();		/* statistics are reported outside of one */
	(void) pgstat_report_stat(false);
}

static void
apply_settings(void)
{
	settings_audit(false);
	member_calls_limit_waiting(gateway_requests, budget_of_writes());
	if (listen_wants_tls())
		(void) tls_load();
	listen_open();

	MemoryContextSwitchTo(handler_context);
	background_reload();
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
}

static void
reload_settings(void)
{
	ConfigReloadPending = false;
	ProcessConfigFile(PGC_SIGHUP);
	gateway_now = clock_now();
	apply_settings();
}

/*
 * Has the worker done everything for its clients, or taken too long?
 */
static bool
has_drained(void)
{
	ClockTime	now = clock_now();

	if (clock_exceeds(draining_since, now, shutdown_has_begun() ?
					  DRAIN_SHUTDOWN_MS : DRAIN_MS))
		return true;
	if (!conns_drained() || member_calls_count(gateway_requests).under_way > 0)
		return false;
	if (drained_at == 0)
		drained_at = now;

	/*
	 * Closing a socket with unread input can destroy output that the client has
	 * not read yet.
	 */
	return !conns_lingering() ||
		clock_exceeds(drained_at, now, DRAIN_LINGER_MS);
}

/*
 * Shuts down: tells the clients, finishes their calls, and exits.
 *
 * After a smart shutdown was requested, the server continues until its SQL
 * clients have disconnected.  Then the worker waits for SIGTERM, because the
 * postmaster would start it again.
 */
static void
drain(void)
{
	static uint32 wait_event = 0;

	if (draining_since == 0)
	{
		draining_since = gateway_now = clock_now();
		listen_close();
		conns_drain(CLOCK_NEVER);
		return;
	}
	if (!has_drained())
		return;
	member_calls_detach();
	while (!ShutdownRequestPending)
	{
		progress_sleep(-1);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH, -1,
						 pgq_wait_event(&wait_event, "QuorumGatewayEnd"));
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	worker_exit();
}

static void
gateway_start(void)
{
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	pqsignal(SIGINT, PG_SIG_IGN);	/* there is no statement to cancel */
	BackgroundWorkerUnblockSignals();
	member_connect_worker();

	/*
	 * JSON is in UTF-8.  The conversion functions have to be looked up in a
	 * transaction, but are also needed outside of one.
	 */
	StartTransactionCommand();
	SetConfigOption("client_encoding", "UTF8", PGC_USERSET, PGC_S_OVERRIDE);
	CommitTransactionCommand();

	turn_init();
	MemoryContextSwitchTo(gateway_context);
	gateway_now = kept_house_at = clock_now();
	calls_init(services, &gateway_pages);
	calls_await_listing(publish_is_awaited);
	gateway_requests = member_calls_attach(&gateway_timers);

	poll_init();
	wait_set = pgq_create_wait_event_set(3);
	AddWaitEventToSet(wait_set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	AddWaitEventToSet(wait_set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL,
					  NULL);
	AddWaitEventToSet(wait_set, WL_SOCKET_READABLE, poll_fd(), NULL, NULL);

	revoked_init();
	listen_init();
	apply_settings();
	show_state();
	ready_check_gateway();
	pgstat_report_appname("pg_quorum gateway");
}

/*
 * gateway_worker_main() -- entry point of the worker.
 */
void
gateway_worker_main(Datum arg)
{
	gateway_start();

	for (;;)
	{
		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
			reload_settings();
		if (ShutdownRequestPending || shutdown_is_known())
			drain();
		progress_note();
		FAULT_POINT("gateway_turn");
		turn();
		keep_house();
		wait_for_work();
	}
}
