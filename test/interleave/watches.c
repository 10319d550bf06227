/*-------------------------------------------------------------------------
 *
 * watches.c
 *	  Scenario: sessions and the notifier follow the revisions.
 *
 * Each revision has one event, and changes one of three groups of keys.  A
 * waiter must skip no change of its group, and a stream must get each event once
 * and in order.  So must a subscription, until it is closed.  The raft worker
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

#include "storage/latch.h"

#include "interleave.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/registry.h"

#define STREAMS					1
#define MAILBOXES				2
#define SESSIONS				4
#define NOTIFIER				SESSIONS
#define REVISIONS				20

static WatchRegistry registry = {.notifier_procno = NOTIFIER};
WatchRegistry *watch_registry = &registry;

static KeyGroups changed[REVISIONS + 1];
static int64 reached[SESSIONS];
static bool has_moved;

static KeyGroups
groups_of(int session)
{
	return session < MAILBOXES ? ALL_KEY_GROUPS : (KeyGroups) 1 << session % 3;
}

static void
reach(int64 revision)
{
	reached[me] = revision;
	has_moved = true;
}

static bool
goes_on(void)
{
	return reached[me] < REVISIONS && !(crashed && one_in(5));
}

static void
waiter_main(void)
{
	while (goes_on())
	{
		int64		seen = reached[me];
		int			rest_ms = 0;

		member_wait_change(&seen, groups_of(me), 1000, &rest_ms);
		for (int64 skipped = reached[me] + 1; skipped <= seen; skipped++)
			check((changed[skipped] & groups_of(me)) == 0);
		reach(member_published_revision());
		check(reached[me] >= seen);
	}
}

static void
stream_main(void)
{
	WatchCursor cursor = {.range = {.key = "k", .key_len = 1}, .next = {1, 0}};
	bool		is_open = false;

	while (goes_on())
	{
		char		payloads[REVISIONS];
		Size		len;

		if (!is_open && !mailbox_open(&cursor))
			continue;
		(void) mailbox_wait();
		if (one_in(10))
			mailbox_close();
		is_open = mailbox_take(payloads, &len, &cursor);
		for (Size i = 0; i < len; i++)
		{
			check(payloads[i] == reached[me] + 1);
			reach(reached[me] + 1);
		}
		check(cursor.next.revision == reached[me] + 1);
	}
}

/* Its subscription is the last revision that it has */
static void
subscriber_main(void)
{
	bool		is_open = false;

	while (goes_on())
	{
		char		payloads[REVISIONS];
		Size		len;

		if (!is_open)
			mailbox_subscribe(&reached[me], sizeof(int64), NULL);
		check(mailbox_taken_until() <= reached[me]);
		ResetLatch(MyLatch);
		if (one_in(10))
			mailbox_close();
		is_open = mailbox_take(payloads, &len, NULL);
		for (Size i = 0; i < len; i++)
		{
			check(payloads[i] == reached[me] + 1);
			reach(reached[me] + 1);
		}
		if (is_open && len == 0)
			(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT, 1000, 0);
	}
}

/* Returns whether the mailbox is open */
static bool
take_order(MailboxRef *ref, MailboxOrder *order)
{
	if (!mailbox_renew(ref, order))
		return false;
	if (order->subscription != NULL)
		order->cursor.next.revision = *(int64 *) order->subscription + 1;
	return true;
}

/* Returns whether the mailbox is still open */
static bool
deliver(const MailboxRef *ref, MailboxOrder *order, int64 published)
{
	WatchCursor *cursor = &order->cursor;

	while (cursor->next.revision <= published)
	{
		char		payload = (char) cursor->next.revision;
		HubEvent	event = {cursor->next, &payload, 1, NULL};
		HubEvent   *items = &event;

		if (one_in(20))
			mailbox_give_up(ref);
		if (one_in(20))
			event.len = MAILBOX_BYTES;
		cursor->next.revision++;
		if (order->subscription != NULL ?
			!mailbox_append(ref, event.data, event.len) :
			!mailbox_put(ref, &(HubEvents) {.items = &items, .n = 1}, cursor))
			return false;
	}
	return true;
}

/* The steps of sql/notify/dispatch.c */
static void
notifier_loop(void)
{
	MailboxRef	refs[MAILBOXES] = {{.procno = 0}, {.procno = 1}};
	MailboxOrder orders[MAILBOXES] = {0};
	bool		is_open[MAILBOXES] = {0};
	uint64		known = 0;

	for (;;)
	{
		uint64		generation = mailbox_generation();
		int64		published = member_published_revision();

		for (int i = 0; i < MAILBOXES; i++)
		{
			if (generation != known && mailbox_has_changed(&refs[i]))
				is_open[i] = take_order(&refs[i], &orders[i]);
			if (is_open[i])
				is_open[i] = deliver(&refs[i], &orders[i], published);
		}
		known = generation;
		mailbox_note_progress(published);
		mailbox_note_complete(generation, published);
		if (one_in(20))
		{
			/* a new notifier */
			for (int i = 0; i < MAILBOXES; i++)
				refs[i].serial = 0;
			known = 0;
			continue;
		}
		member_listen(LISTENER_NOTIFIER);
		if (member_published_revision() == published)
			(void) WaitLatch(MyLatch, WL_LATCH_SET, 0, 0);
		ResetLatch(MyLatch);
	}
}

static void
publisher_main(void)
{
	for (int64 revision = 1; revision <= REVISIONS; revision++)
	{
		changed[revision] = revision == REVISIONS ? ALL_KEY_GROUPS :
			(KeyGroups) 1 << random_below(3);
		publish_revision(revision, changed[revision]);
		(void) revision_is_awaited();
		if (one_in(2))
			continue;
		for (int i = 0; i < SESSIONS; i++)
			while ((changed[revision] & groups_of(i)) && reached[i] < revision)
			{
				has_moved = false;
				wait_until(&has_moved);
			}
	}
}

void
registry_wake_notifier(void)
{
	wake_procno(NOTIFIER);
}

void
scenario_begin(void)
{
	MaxBackends = MAILBOXES;
	mailbox_shmem_init();
	for (int i = 0; i < SESSIONS; i++)
		start_client(i < STREAMS ? stream_main :
					 i < MAILBOXES ? subscriber_main : waiter_main);
	start_worker(notifier_loop);
	start_client(publisher_main);
}
