/*-------------------------------------------------------------------------
 *
 * notifier.c
 *	  The notifier: a worker that turns events into notifications.
 *
 * The notifier follows the store's revisions.  It sends the events of each
 * batch to the watches in one transaction.  pace.c decides when the next batch
 * is due.
 *
 * The watches are in two groups.  The watches of the main group have received
 * all events up to the group's position, which is near the current revision.
 * A watch that starts in the past joins the lagging group.  That group starts
 * at the earliest position among its watches and sends one batch in each
 * iteration.  When it reaches the main group's position, its watches join the
 * main group.  So a watch that has many events to catch up on delays only
 * other lagging watches.
 *
 * While the worker waits, it has no transaction, and so no snapshot, no
 * transaction id and no lock.  While there are no watches, it only waits for
 * its latch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/notifier.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/ps_status.h"

#include "clock.h"
#include "member/member.h"
#include "notify/group.h"
#include "notify/named.h"
#include "notify/notify.h"
#include "notify/pace.h"
#include "notify/permit.h"
#include "notify/registry.h"
#include "notify/session.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "storage/storage.h"

#include "compat.h"

/* Shortest interval at which the progress of named watches is saved */
#define SAVE_INTERVAL_MS		10000

/* Longest wait before the worker checks again whether there is work */
#define LOOK_AROUND_MS			1000

typedef struct Notifier
{
	WatchGroup	main;
	WatchGroup	lagging;
	int64		lagging_goal;	/* see may_go_back() */
	bool		postponed;		/* new watches wait until it may */
	Outbox		outbox;
	HTAB	   *watches;		/* LocalWatch, by id */
	MemoryContext context;		/* of the watches */
	Oid			store;			/* relation of the store */
	uint64		generation;		/* of the registry when last read */
	uint64		named_generation;
	int			named_watches;
	int64		saved_progress;
	ClockTime	saved_at;
	Pace		pace;
	bool		warned_full;
	bool		started;		/* has read the registry before */
	uint32		store_went_back;	/* for member_store_went_back() */
	bool		look;			/* call look_around() in the next iteration */
	uint64		seen_index;		/* applied index at the last permission check */
	/* permissions have changed since the last batch */
	bool		recheck;
} Notifier;

static Notifier notifier;

PGDLLEXPORT void notifier_main(Datum arg);

/*
 * notify_register_worker() -- register the notifier; called from _PG_init() if
 * the library is preloaded.
 *
 * Also installs the hook that ends watches after UNLISTEN and DISCARD ALL.
 */
void
notify_register_worker(void)
{
	session_install_hook();

	if (proxy_is_on())
		member_register_worker("pg_quorum relay", "relay_main");
	else
		member_register_worker("pg_quorum notifier", "notifier_main");
}

/* ----------------------------------------------------------------
 *	The registry
 * ----------------------------------------------------------------
 */

/*
 * May the lagging group go back for a new watch?  First it must reach the
 * position that the main group had when it went back the last time.  Otherwise
 * a session that starts watches in the past again and again would keep all
 * others from catching up.
 */
static bool
may_go_back(void)
{
	return notifier.lagging.watches == NIL ||
		notifier.lagging.position.revision >= notifier.lagging_goal;
}

/* Is there a reason to stop waiting and to refresh the worker's state? */
static bool
notifier_called(void)
{
	return ShutdownRequestPending || ConfigReloadPending ||
		(notifier.postponed && may_go_back()) ||
		pg_atomic_read_u64(&watch_registry->generation) != notifier.generation;
}

/* Copy a watch from the registry */
static LocalWatch *
copy_watch(const SharedWatch *shared, int slot)
{
	LocalWatch *watch;
	WatchRange	range;
	char	   *bytes;

	registry_range(shared, &range);
	watch = hash_search(notifier.watches, &shared->id, HASH_ENTER, NULL);
	bytes = MemoryContextAlloc(notifier.context,
							   range.key_len + range.end_len + 1);
	memcpy(bytes, range.key, range.key_len);
	memcpy(bytes + range.key_len, range.end, range.end_len);

	watch->slot = slot;
	watch->present = true;
	watch->ended = watch->denied = false;
	watch->outdated = shared->outdated;
	watch->role = shared->role;
	watch->named = shared->named;
	watch->relayed = shared->relayed;
	watch->prev_value = shared->prev_value;
	watch->kinds = shared->kinds;
	watch->payload = shared->payload;
	watch->after = shared->told_revision;
	watch->matched = watch->told = 0;
	watch->range.key = bytes;
	watch->range.key_len = range.key_len;
	watch->range.end = bytes + range.key_len;
	watch->range.end_len = range.end_len;
	strlcpy(watch->channel, shared->channel, NAMEDATALEN);
	return watch;
}

/* Remove the watches of a group that are no longer in the registry. */
static void
drop_absent(WatchGroup *group)
{
	bool		changed = false;
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		if (watch->present)
			continue;
		group->watches = foreach_delete_current(group->watches, lc);
		pfree((char *) watch->range.key);
		hash_search(notifier.watches, &watch->id, HASH_REMOVE, NULL);
		changed = true;
	}
	if (changed)
		group_changed(group);
}

static void
add_to_group(WatchGroup *group, LocalWatch *watch)
{
	MemoryContext old = MemoryContextSwitchTo(notifier.context);

	group->watches = lappend(group->watches, watch);
	group->unpublished = true;
	group->outdated |= watch->outdated;
	MemoryContextSwitchTo(old);
	group_changed(group);
}

/*
 * Put a new watch into a group: into the main group if it starts at or after
 * that group's position, otherwise into the lagging group.
 */
static void
place_watch(LocalWatch *watch)
{
	WatchGroup *lagging = &notifier.lagging;
	ListCell   *lc;

	if (watch->after >= notifier.main.position.revision &&
		notifier.main.position.offset == 0)
	{
		add_to_group(&notifier.main, watch);
		return;
	}

	if (lagging->watches == NIL)
	{
		lagging->position.revision = watch->after;
		lagging->position.offset = 0;
		notifier.lagging_goal = notifier.main.position.revision;
	}
	else if (watch->after < lagging->position.revision)
	{
		foreach(lc, lagging->watches)
		{
			LocalWatch *other = lfirst(lc);

			other->after = group_told(lagging, other);
		}
		lagging->position.revision = watch->after;
		notifier.lagging_goal = notifier.main.position.revision;
	}
	add_to_group(lagging, watch);
}

/*
 * Publish the position of a watch, or its end.  The registry's lock must be
 * held exclusively.
 */
static void
publish_watch(const WatchGroup *group, LocalWatch *watch)
{
	SharedWatch *shared = &watch_registry->slots[watch->slot];

	if (shared->state != WATCH_ACTIVE || shared->id != watch->id)
		return;					/* its session has ended it meanwhile */

	if (watch->ended && !watch->named)
	{
		registry_free(shared);
		return;
	}
	if (watch->ended)
		shared->state = watch->denied ? WATCH_DENIED : WATCH_ENDED;
	shared->outdated = watch->outdated;
	shared->following = group == &notifier.main && !watch->ended;
	shared->told_revision = shared->following ? watch->after :
		group_told(group, watch);
}

/*
 * Publish the position of a group, and remove its watches that have ended.
 *
 * The slots of the main group's watches need no update after a batch, since
 * they refer to followed_revision.
 */
static void
publish_group(WatchGroup *group)
{
	bool		ended = false;
	ListCell   *lc;

	registry_lock(LW_EXCLUSIVE);
	if (group == &notifier.main)
	{
		watch_registry->followed_revision = group->position.revision;
		watch_registry->followed_offset = group->position.offset;
	}
	if (group->unpublished || group != &notifier.main)
	{
		foreach(lc, group->watches)
		{
			LocalWatch *watch = lfirst(lc);

			publish_watch(group, watch);
			if (watch->ended)
			{
				watch->present = false;
				ended = true;
			}
		}
		group->unpublished = false;
	}
	registry_unlock();

	if (ended)
		drop_absent(group);
}

/*
 * Read the registry: add new watches to the groups, and remove those that have
 * ended.
 *
 * While the position of a group is within a revision, the group must not take
 * new watches, since they have not received the first part of that revision.
 * The caller must not call this function then.
 */
static void
read_registry(void)
{
	WatchRegistry *registry = watch_registry;
	HASH_SEQ_STATUS scan;
	LocalWatch *watch;
	List	   *arrived = NIL;
	ListCell   *lc;
	char		title[64];
	int			i;

	hash_seq_init(&scan, notifier.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
		watch->present = false;

	registry_lock(LW_EXCLUSIVE);
	notifier.generation = pg_atomic_read_u64(&registry->generation);
	if (!notifier.started && OidIsValid(notifier.store))
	{
		/*
		 * continue where the previous notifier stopped, if it had main watches
		 */
		for (i = 0; i < registry->high_water; i++)
		{
			if (registry->slots[i].state == WATCH_ACTIVE &&
				registry->slots[i].following &&
				registry->slots[i].store == notifier.store)
			{
				notifier.main.position.revision = registry->followed_revision;
				notifier.main.position.offset = registry->followed_offset;
				break;
			}
		}
	}

	notifier.named_watches = 0;
	notifier.postponed = false;
	for (i = 0; i < registry->high_water; i++)
	{
		SharedWatch *shared = &registry->slots[i];

		if (shared->state != WATCH_ACTIVE)
			continue;
		if (shared->store != notifier.store)
		{
			/* the extension was dropped, so the revisions have no meaning */
			registry_free(shared);
			continue;
		}
		if (shared->named)
			notifier.named_watches++;
		watch = hash_search(notifier.watches, &shared->id, HASH_FIND, NULL);
		if (watch != NULL)
			watch->present = true;
		else if (!shared->named && !may_go_back() &&
				 shared->told_revision < notifier.lagging.position.revision)
		{
			/* not a named one: the saved progress would pass it */
			notifier.postponed = true;
		}
		else
		{
			watch = copy_watch(shared, i);
			if (!notifier.started && shared->following)
				add_to_group(&notifier.main, watch);
			else
			{
				shared->following = false;
				arrived = lappend(arrived, watch);
			}
		}
	}
	registry_unlock();

	drop_absent(&notifier.main);
	drop_absent(&notifier.lagging);
	if (notifier.main.watches == NIL)
	{
		/* no watch needs the position: continue at the current revision */
		notifier.main.position.revision = member_published_revision();
		notifier.main.position.offset = 0;
	}
	foreach(lc, arrived)
		place_watch(lfirst(lc));
	list_free(arrived);
	if (notifier.main.unpublished)
		publish_group(&notifier.main);
	notifier.started = true;

	snprintf(title, sizeof(title), "%ld watches",
			 hash_get_num_entries(notifier.watches));
	set_ps_display(title);
}

/*
 * Has quorum.rejoin() replaced the store by one that lacks some revisions?
 * Then put the groups back.  The next batches inform the watches that were
 * told these revisions.
 */
static void
look_for_older_store(int64 revision)
{
	int64		kept;

	/* if this notifier fails before that, the next one must do it */
	if (!notifier.main.outdated && !notifier.lagging.outdated)
		watch_registry->store_went_back = notifier.store_went_back;
	if (member_store_went_back(&notifier.store_went_back, &kept))
	{
		group_go_back(&notifier.main, kept, revision);
		group_go_back(&notifier.lagging, kept, revision);
	}
}

/*
 * Refresh the worker's state: the store, the named watches and the registry.
 * While a group is within a revision, the last two have to wait.
 */
static void
look_around(void)
{
	Oid			store;
	int64		progress;

	StartTransactionCommand();
	store = named_find_store();
	CommitTransactionCommand();

	if (store != notifier.store)
	{
		/* the store was dropped, and maybe created again: start from scratch */
		notifier.store = store;
		notifier.named_generation = 0;
		notifier.saved_progress = 0;
		notifier.main.position.offset = notifier.lagging.position.offset = 0;
	}
	if (notifier.main.position.offset > 0 ||
		notifier.lagging.position.offset > 0)
		return;
	notifier.look = false;
	if (notifier.named_generation != watch_registry->named_generation)
	{
		notifier.named_generation = named_load(&progress);
		notifier.saved_progress = Max(notifier.saved_progress, progress);
	}
	read_registry();
	/* the watches that others were waiting for may just have ended */
	if (notifier.postponed && may_go_back())
		read_registry();
}

/* ----------------------------------------------------------------
 *	Sending
 * ----------------------------------------------------------------
 */

/*
 * If the lagging group has reached the main group's position, move its watches
 * to the main group.
 */
static void
join_main(void)
{
	WatchGroup *main = &notifier.main;
	WatchGroup *lagging = &notifier.lagging;
	ListCell   *lc;

	if (lagging->watches == NIL || lagging->position.offset > 0 ||
		main->position.offset > 0 ||
		lagging->position.revision < main->position.revision)
		return;
	foreach(lc, lagging->watches)
	{
		LocalWatch *watch = lfirst(lc);

		watch->after = group_told(lagging, watch);
		add_to_group(main, watch);
	}
	list_free(lagging->watches);
	lagging->watches = NIL;
	group_changed(lagging);
	publish_group(main);
}

/*
 * Send one batch to a group.  Errors are logged, and the batch is repeated
 * later.  Returns true if the batch was completed.
 */
static bool
try_send(WatchGroup *group, int64 until, GroupResult *result)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool ok = false;

	PG_TRY();
	{
		*result = group_send(group, until, notifier.store, &notifier.outbox);
		ok = true;
	}
	PG_CATCH();
	{
		HOLD_INTERRUPTS();
		EmitErrorReport();
		AbortCurrentTransaction();
		LWLockReleaseAll();
		MemoryContextSwitchTo(context);
		FlushErrorState();
		RESUME_INTERRUPTS();
	}
	PG_END_TRY();

	MemoryContextSwitchTo(context);
	if (!ok)
	{
		group_forget_batch(group);
		pace_failed(&notifier.pace);
		return false;
	}

	switch (*result)
	{
		case GROUP_NO_STORE:
			notifier.look = true;	/* the extension may have been dropped */
			pace_failed(&notifier.pace);
			return false;
		case GROUP_FULL:
			if (!notifier.warned_full)
				ereport(WARNING,
						(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						 errmsg("notifications of watches are held back because the NOTIFY queue is nearly full"),
						 errhint("A session that listens and stays in a transaction keeps the queue from being emptied.")));
			notifier.warned_full = true;
			pace_failed(&notifier.pace);
			return false;
		default:
			notifier.warned_full = false;
			return true;
	}
}

/* Send one batch to each group that has events to receive. */
static void
send_batches(int64 revision)
{
	WatchGroup *main = &notifier.main;
	WatchGroup *lagging = &notifier.lagging;
	GroupResult result;
	ClockTime	start = clock_now();
	bool		sent = false;

	pgstat_report_activity(STATE_RUNNING, "sending notifications");
	notifier.outbox.batch_bytes = pace_batch_bytes(&notifier.pace);
	if (lagging->watches != NIL)
	{
		int64		until = Min(main->position.revision, revision);

		if (lagging->position.revision < until || lagging->outdated)
		{
			if (!try_send(lagging, until, &result))
				goto done;
			sent |= result != GROUP_QUIET;
			publish_group(lagging);
		}
		join_main();
	}
	if (main->watches != NIL &&
		(main->position.revision < revision || notifier.recheck ||
		 main->outdated || group_is_stranded(main)))
	{
		if (!try_send(main, Max(main->position.revision, revision), &result))
			goto done;
		notifier.recheck = false;
		sent |= result != GROUP_QUIET;
		main->unpublished |= result == GROUP_ENDED;
		publish_group(main);
	}

	pace_done(&notifier.pace, start, sent,
			  main->watches != NIL && main->position.revision < revision,
			  setting_notify_interval, hash_get_num_entries(notifier.watches));

done:
	pgstat_report_stat(false);
	pgstat_report_activity(STATE_IDLE, NULL);
}

/*
 * The revision up to which all named watches have received their events; 0 if
 * there are no named watches.
 */
static int64
named_progress(void)
{
	int64		progress = PG_INT64_MAX;
	WatchGroup *groups[2] = {&notifier.main, &notifier.lagging};
	int			i;

	if (notifier.named_watches == 0)
		return 0;
	for (i = 0; i < 2; i++)
	{
		ListCell   *lc;

		foreach(lc, groups[i]->watches)
		{
			LocalWatch *watch = lfirst(lc);

			if (watch->named)
			{
				progress = Min(progress, groups[i]->position.revision);
				break;
			}
		}
	}
	return progress == PG_INT64_MAX ? 0 : progress;
}

/* Save the progress of the named watches if it has changed. */
static void
save_progress(void)
{
	int64		progress = named_progress();
	int64		revision = member_published_revision();
	/* the store was replaced by an older one, and all watches know it */
	bool		back = revision > 0 && notifier.saved_progress > revision &&
		!notifier.main.outdated && !notifier.lagging.outdated;

	if (back && progress == 0)
		progress = revision;
	if (progress <= notifier.saved_progress && !back)
		return;
	StartTransactionCommand();
	if (named_find_store() == notifier.store &&
		named_lock_tables(RowExclusiveLock))
	{
		if (back)
			named_go_back(progress);
		notifier.saved_progress = named_save_progress(progress);
	}
	CommitTransactionCommand();
	notifier.saved_at = clock_now();
}

/* ----------------------------------------------------------------
 *	The worker
 * ----------------------------------------------------------------
 */

static void
notifier_exit(int code, Datum arg)
{
	registry_lock(LW_EXCLUSIVE);
	watch_registry->notifier_procno = -1;
	registry_unlock();
}

static void
notifier_start(void)
{
	HASHCTL		control = {0};

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGINT, PG_SIG_IGN);	/* there is no statement to cancel */
	BackgroundWorkerUnblockSignals();
	member_connect_worker();

	/* A notification need not survive a crash or reach a standby */
	SetConfigOption("synchronous_commit", "off", PGC_SUSET, PGC_S_OVERRIDE);

	registry_attach();
	notifier.context = AllocSetContextCreate(TopMemoryContext,
											 "pg_quorum watches",
											 ALLOCSET_DEFAULT_SIZES);
	control.keysize = sizeof(uint64);
	control.entrysize = sizeof(LocalWatch);
	control.hcxt = notifier.context;
	notifier.watches = hash_create("pg_quorum watches", 256, &control,
								   HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	group_init(&notifier.main, "main");
	group_init(&notifier.lagging, "lagging");
	outbox_init(&notifier.outbox, notifier.context);
	pace_init(&notifier.pace);
	MemoryContextSwitchTo(notifier.context);

	notifier.saved_at = clock_now();
	before_shmem_exit(notifier_exit, (Datum) 0);
	registry_lock(LW_EXCLUSIVE);
	watch_registry->notifier_procno = pgq_my_procno();
	notifier.store_went_back = watch_registry->store_went_back;
	registry_unlock();
}

/* Wait for the latch; timeout_ms -1: no timeout */
static void
wait_for_call(long timeout_ms)
{
	static uint32 wait_event = 0;
	int			events = WL_LATCH_SET | WL_EXIT_ON_PM_DEATH;

	if (timeout_ms >= 0)
		events |= WL_TIMEOUT;
	(void) WaitLatch(MyLatch, events, timeout_ms,
					 pgq_wait_event(&wait_event, "QuorumNotifier"));
	ResetLatch(MyLatch);
}

/*
 * Check whether permissions have changed since the main group's watches were
 * last checked.  Changes of users and roles have no revision, but they
 * increase the applied index.
 */
static void
look_at_rights(void)
{
	MemberStatus status;
	Relation	tree;

	if (notifier.recheck || notifier.main.watches == NIL)
		return;
	member_get_status(&status);
	if (status.applied_index == notifier.seen_index)
		return;
	notifier.seen_index = status.applied_index;

	StartTransactionCommand();
	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (tree != NULL)
	{
		if (RelationGetRelid(tree) == notifier.store)
			notifier.recheck = permit_state(tree) != notifier.main.permitted;
		relation_close(tree, AccessShareLock);
	}
	CommitTransactionCommand();
}

/* Is there anything to send? */
static bool
has_work(int64 revision)
{
	if (notifier.lagging.watches != NIL ||
		(notifier.main.watches != NIL &&
		 (notifier.main.position.revision < revision ||
		  notifier.main.outdated || group_is_stranded(&notifier.main))))
		return true;
	look_at_rights();
	return notifier.recheck && notifier.main.watches != NIL;
}

/* Wait until there may be something to send. */
static void
wait_for_work(int64 revision)
{
	if (revision <= 0)
		wait_for_call(LOOK_AROUND_MS);	/* the member is not ready yet */
	else if (hash_get_num_entries(notifier.watches) == 0)
		wait_for_call(-1);
	else
	{
		member_listen(LISTENER_NOTIFIER);
		if (member_published_revision() <= notifier.main.position.revision &&
			!notifier_called())
			wait_for_call(LOOK_AROUND_MS);
	}
}

/*
 * notifier_main() -- entry point of the worker.
 */
void
notifier_main(Datum arg)
{
	notifier_start();

	for (;;)
	{
		int64		revision;

		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		if (ShutdownRequestPending)
			break;

		revision = member_published_revision();
		if (revision > 0 && notifier.started)
			look_for_older_store(revision);
		if (revision > 0 &&
			(notifier_called() || notifier.look ||
			 revision < notifier.main.position.revision))
			look_around();

		if ((notifier.named_watches > 0 ||
			 (revision > 0 && notifier.saved_progress > revision)) &&
			clock_exceeds(notifier.saved_at, clock_now(), SAVE_INTERVAL_MS))
			save_progress();

		if (revision > 0 && has_work(revision))
		{
			long		wait_ms = pace_wait_ms(&notifier.pace);

			if (wait_ms == 0)
				send_batches(revision);
			else
				wait_for_call(Min(wait_ms, LOOK_AROUND_MS));
		}
		else
			wait_for_work(revision);
	}

	save_progress();
	proc_exit(1);				/* the exit code makes it restart */
}
