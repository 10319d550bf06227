/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Scenario: the notifier fills the feed, and sessions read it.
 *
 * The readers add and remove watches, refuse events and fall behind the feed.
 * Each watch must get each event once, in order and intact, until a compaction
 * ends it.  A waiter must skip no change of its group of keys.  The raft worker
 * often waits until all have caught up, so that no later revision makes up for a
 * lost wake-up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"

#include "history.h"
#include "interleave.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/fill.h"
#include "sql/notify/feed/reader.h"
#include "storage/open.h"
#include "util/fault.h"

#define READERS					3

/* A reader adds or removes a watch at most so often */
#define MAX_TOGGLES				10

/* The key of the waiter is the first one, and each key is a group */
#define WAITER_GROUP			1

typedef struct KeyWatch
{
	Watch		watch;			/* must be first; shared is NULL while it is
								 * off */
	int			key;
	StorePosition due;			/* it has been told of all before this */
} KeyWatch;

static struct
{
	Reader		reader;
	KeyWatch	watches[KEYS];
	int			toggles;
}			sessions[READERS];

static int64 waiter_revision;
static bool has_moved;
static bool is_over;

static bool
goes_on(void)
{
	return !is_over && !(crashed && one_in(5));
}

/* ---------- the readers ---------- */

static void
check_none_skipped(const KeyWatch *watch, StorePosition until)
{
	StorePosition next = history_next(watch->key, watch->due);

	check(next.revision > history_revision || !position_precedes(next, until));
}

/* ReaderListener.event */
static bool
tell_event(Watch *of, const Change *change)
{
	KeyWatch   *watch = (KeyWatch *) of;
	StorePosition next = history_next(watch->key, watch->due);
	ProtobufCBinaryData value;

	check(position_compare(&change->position, &next) == 0);
	value = history_value(next);
	check(change->kv.value.len == value.len);
	if (change_lacks_value(change, false))
		check(!sessions[me].reader.listener->needs_values &&
			  value.len > LONG_VALUE);
	else
		check(bytes_same(change->kv.value, value));
	if (one_in(10))
		return false;
	watch->due = position_after(next);
	has_moved = true;
	return true;
}

static void
remove_watch(KeyWatch *watch)
{
	reader_remove(&sessions[me].reader, &watch->watch);
	has_moved = true;
}

/* ReaderListener.alert */
static void
tell_alert(Watch *of, CursorStatus why, int64 compacted)
{
	KeyWatch   *watch = (KeyWatch *) of;

	check(why == CURSOR_COMPACTED && watch->due.revision < history_compacted);
	remove_watch(watch);
}

/* It begins now, in the past or in the future. */
static void
add_watch(KeyWatch *watch, int key)
{
	int64		told = history_revision + (one_in(2) ? 0 : 2 - random_below(8));
	WatchSpec	spec = {.range = {&KEY_NAMES[key], 1}, .kinds = WATCH_ALL,
	.told_revision = Max(told, 0), .history = {1, 0}};

	*watch = (KeyWatch) {.key = key, .due = {spec.told_revision + 1, 0}};
	check(reader_add(&sessions[me].reader, &watch->watch, &spec,
					 &(WatchOrder) {0}));
}

static void
toggle_watch(void)
{
	int			key = random_below(KEYS);
	KeyWatch   *watch = &sessions[me].watches[key];

	sessions[me].toggles++;
	if (watch->watch.shared != NULL)
		remove_watch(watch);
	else
		add_watch(watch, key);
}

/* wait() and poll() give these positions to their clients. */
static void
check_positions(void)
{
	const KeyWatch *watch = &sessions[me].watches[random_below(KEYS)];

	if (watch->watch.shared == NULL)
		return;
	check_none_skipped(watch,
					   reader_position(&sessions[me].reader, &watch->watch));
	check_none_skipped(watch, reader_skip_quiet(&watch->watch, watch->due));
}

/* Otherwise a reader of a busy store would never leave the history again. */
static void
check_back_in_feed(const Reader *reader)
{
	FeedHead	head = feed_head();
	FollowerState state = follower_state(follower_of(reader->kind));

	if (position_compare(&reader->next, &head.end.position) == 0)
		check(state.unread_end == 0 || state.unread.offset >= head.end.offset);
}

static void
reader_exit(int code, Datum arg)
{
	reader_remove_all(&sessions[me].reader);
	has_moved = true;
}

/* The loop of sql/notify/follow.c */
static void
reader_main(void)
{
	static const ReaderListener listeners[] = {
		{tell_event, tell_alert, false},
		{tell_event, tell_alert, true}
	};
	Reader	   *reader = &sessions[me].reader;

	*reader = (Reader) {FOLLOWER_CALL, &listeners[random_below(2)]};
	before_shmem_exit(reader_exit, (Datum) 0);
	while (goes_on())
	{
		bool		had_records;
		long		wait_ms;

		CHECK_FOR_INTERRUPTS();
		if (sessions[me].toggles < MAX_TOGGLES &&
			(reader_is_empty(reader) || one_in(8)))
			toggle_watch();
		had_records = reader_has_records(reader);
		wait_ms = reader_read(reader);
		if (had_records && !reader_has_records(reader) &&
			!reader_is_empty(reader))
			check_back_in_feed(reader);
		if (one_in(4))
			check_positions();
		if (wait_ms == READ_AGAIN || is_over)
			continue;
		check(wait_ms == READ_WHEN_WOKEN);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT, 1000, 0);
		ResetLatch(MyLatch);
	}
}

/* ---------- the others ---------- */

static bool
waiter_key_has_changed(int64 until)
{
	StorePosition from = {waiter_revision + 1, 0};

	return history_next(0, from).revision <= until;
}

static void
waiter_main(void)
{
	while (waiter_revision <= REVISIONS && goes_on())
	{
		int64		seen = waiter_revision;
		int			rest_ms = 0;

		member_wait_change(&seen, WAITER_GROUP, 1000, &rest_ms);
		check(!waiter_key_has_changed(Min(seen, history_revision)));
		waiter_revision = member_published_revision();
		has_moved = true;
		check(waiter_revision >= seen);
	}
}

static void
notifier_exit(int code, Datum arg)
{
	registry_set_notifier(false);
}

/* The loop of sql/notify/feed/notifier.c, without its look once a second */
static void
notifier_main(void)
{
	Relation	tree = storage_open(STORAGE_TREE, AccessShareLock, true);

	fill_begin();
	before_shmem_exit(notifier_exit, (Datum) 0);
	registry_set_notifier(true);
	for (;;)
	{
		RegistryCounts counts;

		FAULT_POINT("notifier_turn");
		counts = registry_counts();
		if (counts.watches > 0)
		{
			member_listen(LISTENER_NOTIFIER);
			if (fill_from_store(tree, counts.next_id))
				continue;
		}
		(void) WaitLatch(MyLatch, WL_LATCH_SET, 0, 0);
		ResetLatch(MyLatch);
	}
}

static bool
all_have_caught_up(void)
{
	for (int i = 0; i < READERS; i++)
		for (int key = 0; key < KEYS; key++)
		{
			const KeyWatch *watch = &sessions[i].watches[key];

			if (watch->watch.shared != NULL &&
				history_next(key, watch->due).revision <= history_revision)
				return false;
		}
	return !waiter_key_has_changed(history_revision);
}

static void
await_all(void)
{
	while (!all_have_caught_up())
	{
		has_moved = false;
		wait_until(&has_moved);
	}
}

static void
raft_main(void)
{
	int			rush = 1 << random_below(4);

	while (history_revision < REVISIONS)
	{
		KeyGroups	changed = history_write();

		publish_revision(history_revision, changed);
		(void) revision_is_awaited();
		if (one_in(12))
			history_compacted = history_revision;
		if (one_in(rush))
			await_all();
	}
	await_all();

	/* this wakes all, so that they end */
	is_over = true;
	publish_revision(REVISIONS + 1, ALL_KEY_GROUPS);
	for (int i = 0; i < READERS; i++)
		wake_procno(i);
}

void
scenario_begin(void)
{
	MaxBackends = READERS;
	registry_shmem_init();
	follower_shmem_init();
	feed_shmem_init();
	for (int i = 0; i < READERS; i++)
		start_client(reader_main);
	start_client(waiter_main);
	start_worker(notifier_main);
	start_client(raft_main);
}
