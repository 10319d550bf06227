/*-------------------------------------------------------------------------
 *
 * notifier.c
 *	  The notifier: the worker that fills the feed.
 *
 * This file decides when fill.c has a turn, and tells the watches when no
 * events can come.  On a proxy the worker is called the relay, and is connected
 * to no database, so it keeps none from being dropped.
 *
 * While the worker waits, it has no transaction, and so no snapshot and no
 * lock.  While nobody watches or listens, it only waits for its latch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/notifier.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"
#include "utils/rel.h"
#include "utils/wait_event.h"

#include "member/member.h"
#include "member/shmem/shutdown.h"
#include "member/upkeep/watchdog.h"
#include "migration/watches/offer.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/fill.h"
#include "sql/notify/feed/registry.h"
#include "sql/notify/feed/relay.h"
#include "sql/notify/feed/turns.h"
#include "sql/notify/notify.h"
#include "storage/open.h"
#include "storage/storage.h"
#include "util/fault.h"
#include "util/progress.h"

#include "util/compat.h"

/* A member passes a read barrier a moment before its lapse is over */
#define MEMBER_PATIENCE_MS		1000

/* Time for a proxy to find a member that serves */
#define PROXY_PATIENCE_MS		20000

/* Pause before the relay asks again, after an error */
#define ASK_AGAIN_MS			1000

typedef struct Notifier
{
	MemoryContext context;		/* of a turn */
	ClockTime	look_at;		/* when look_around() is due */
	ClockTime	halted_since;	/* 0 while events can come */
	uint64		offered;		/* the definitions that were last offered */
	int			logged;			/* SQLSTATE of the relay's last error */
} Notifier;

static Notifier notifier;

PGDLLEXPORT void notifier_main(Datum arg);

Size
notify_shmem_size(void)
{
	Size		size = add_size(registry_shmem_size(), follower_shmem_size());

	return add_size(size, feed_shmem_size() + relay_shmem_size() +
					turns_shmem_size());
}

void
notify_shmem_init(void)
{
	registry_shmem_init();
	follower_shmem_init();
	feed_shmem_init();
	relay_shmem_init();
	turns_shmem_init();
}

void
notify_register_worker(void)
{
	member_register_worker(proxy_is_on() ? "pg_quorum relay" :
						   "pg_quorum notifier", "notifier_main");
}

/* Wait for the latch; timeout_ms -1: no timeout */
static void
wait_for_call(long timeout_ms)
{
	static uint32 wait_event = 0;
	int			events = WL_LATCH_SET | WL_EXIT_ON_PM_DEATH;

	if (timeout_ms >= 0)
		events |= WL_TIMEOUT;
	progress_sleep(timeout_ms);
	(void) WaitLatch(MyLatch, events, timeout_ms,
					 pgq_wait_event(&wait_event, "QuorumNotifier"));
	ResetLatch(MyLatch);
}

/* No events can come now, and none has since a time at the latest. */
static void
halt(CursorStatus why, ClockTime since, int patience_ms)
{
	if (notifier.halted_since == 0)
		notifier.halted_since = since;
	registry_halt(why, notifier.halted_since, patience_ms);
}

static void
show_count(int watches)
{
	static int	shown = -1;

	if (watches != shown)
		set_ps_display(psprintf("%d watches", watches));
	shown = watches;
}

/* ----------------------------------------------------------------
 *	On a member
 * ----------------------------------------------------------------
 */

/* Once a second, in a transaction: can this member still get events? */
static void
look_around(void)
{
	ClockTime	now = clock_now();

	notifier.look_at = clock_plus_ms(now, WATCH_LOOK_MS);
	if (member_is_quarantined() || damage_ends_watches())
		halt(CURSOR_STRANDED, now, 0);
	else if (!OidIsValid(get_extension_oid("pg_quorum", true)))
		halt(CURSOR_DROPPED, now, 0);
	else if (serving_is_lapse(member_serving()))
		halt(CURSOR_LAPSED, now, MEMBER_PATIENCE_MS);
	else
		notifier.halted_since = 0;
}

/* Returns true if there is more to do at once. */
static bool
read_store(uint64 new_id)
{
	Relation	tree;
	bool		more = false;

	if (member_published_revision() <= 0 || damage_ends_watches())
		return false;
	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (tree == NULL)
		return false;
	if (member_store_is_readable(tree) && member_store_is_formatted(tree))
		more = fill_from_store(tree, new_id);
	relation_close(tree, AccessShareLock);
	return more;
}

/* Returns false if rows of named watches have yet to reach the cluster. */
static bool
offer_named_watches(void)
{
	static ClockTime again_at = 0;
	uint64		definitions = registry_definitions(NULL);

	if (notifier.offered != definitions && clock_now() >= again_at)
	{
		if (named_offer_rows())
			notifier.offered = definitions;
		else
			again_at = clock_plus_ms(clock_now(), WATCH_LOOK_MS);
	}
	return notifier.offered == definitions;
}

/* Returns for how long the worker may sleep. */
static long
member_turn(const RegistryCounts *counts)
{
	bool		is_offered = offer_named_watches();
	bool		more;

	if (counts->watches == 0 && counts->listeners == 0)
	{
		notifier.halted_since = 0;
		return is_offered ? -1 : WATCH_LOOK_MS;
	}

	/* before the look at the store, so that no later revision goes unnoticed */
	member_listen(LISTENER_NOTIFIER);
	StartTransactionCommand();
	PG_TRY();
	{
		if (clock_now() >= notifier.look_at)
			look_around();
		more = read_store(counts->next_id);
	}
	PG_CATCH();
	{
		if (storage_error_is_damage(geterrcode()))
			damage_note_failure(false);
		PG_RE_THROW();
	}
	PG_END_TRY();
	CommitTransactionCommand();
	return more ? 0 : clock_ms_between(clock_now(), notifier.look_at);
}

/* ----------------------------------------------------------------
 *	On a proxy
 * ----------------------------------------------------------------
 */

/*
 * Returns for how long the worker may sleep.  An error is logged unless the
 * last one was the same: members that are down cause one each second.
 */
static long
proxy_turn(const RegistryCounts *counts)
{
	static ClockTime again_at = 0;
	ClockTime	began = clock_now();

	watchdog_watch();
	if (counts->watches == 0)
	{
		proxy_disconnect();
		fill_forget_member();
		notifier.halted_since = 0;
		return -1;
	}
	if (counts->followed == 0 && counts->unchecked == 0)
		return WATCH_LOOK_MS;
	if (began < again_at)
		return clock_ms_between(began, again_at);

	PG_TRY();
	{
		fill_from_member(counts->next_id);
		notifier.halted_since = 0;
		notifier.logged = 0;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(notifier.context);
		if (geterrcode() != notifier.logged)
			EmitErrorReport();
		notifier.logged = geterrcode();
		FlushErrorState();
		AbortCurrentTransaction();
		LWLockReleaseAll();
		proxy_leave_member();
		fill_forget_member();
		halt(CURSOR_LAPSED, began, PROXY_PATIENCE_MS);
		again_at = clock_plus_ms(clock_now(), ASK_AGAIN_MS);
	}
	PG_END_TRY();
	return 0;
}

/* ----------------------------------------------------------------
 *	The worker
 * ----------------------------------------------------------------
 */

static void
notifier_exit(int code, Datum arg)
{
	LWLockReleaseAll();
	registry_set_notifier(false);
}

static void
notifier_start(void)
{
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	pqsignal(SIGINT, PG_SIG_IGN);	/* there is no statement to cancel */
	BackgroundWorkerUnblockSignals();
	if (proxy_is_on())
	{
		worker_begin();
		BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	}
	else
		member_connect_worker();

	notifier.context = AllocSetContextCreate(TopMemoryContext,
											 "pg_quorum notifier",
											 ALLOCSET_DEFAULT_SIZES);
	fill_begin();
	before_shmem_exit(notifier_exit, (Datum) 0);
	registry_set_notifier(true);
}

void
notifier_main(Datum arg)
{
	notifier_start();
	for (;;)
	{
		RegistryCounts counts;
		long		sleep_ms;

		MemoryContextReset(notifier.context);
		MemoryContextSwitchTo(notifier.context);
		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		if (ShutdownRequestPending)
			break;
		progress_note();
		FAULT_POINT("notifier_turn");

		counts = registry_counts();
		show_count(counts.watches);
		sleep_ms = proxy_is_on() ? proxy_turn(&counts) : member_turn(&counts);

		/* a wait in the turn may have taken the call of a new watch */
		if (sleep_ms != 0 && registry_counts().next_id == counts.next_id)
			wait_for_call(sleep_ms);
	}
	if (proxy_is_on())
		proxy_disconnect();
	worker_exit();
}
