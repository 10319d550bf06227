/*-------------------------------------------------------------------------
 *
 * serve.c
 *	  The order in which a member serves the items of a poll.
 *
 * The phases are those of queue/polled.h: leave, renew, put, and then answer all
 * items at one revision.  The store is closed whenever the session waits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/serve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/member.h"
#include "settings/prefix.h"
#include "sql/locks/queue.h"
#include "sql/poll/key_items.h"
#include "sql/poll/leader_items.h"
#include "sql/poll/leader_wait.h"
#include "sql/poll/serve.h"
#include "sql/poll/watch_items.h"
#include "sql/role_prefix.h"
#include "sql/sql.h"
#include "store/auth/access.h"

/* Has a poll of this session passed check_role_prefix()? */
static bool role_prefix_checked = false;

/* ---------- waiting for the Raft leader; false if that is silent ---------- */

/* LeaderStep */
static void
pass_read_barrier(Poll *poll)
{
	member_read_barrier(-1);
	polled_barrier_passed(&poll->polled);
}

/* LeaderStep: the last before the answers */
static void
prepare_answers(Poll *poll)
{
	if (key_items_need_no_barrier(poll))
		polled_barrier_passed(&poll->polled);
	else
		pass_read_barrier(poll);
}

static bool
ensure_up_to_date(Poll *poll)
{
	if (poll->polled.up_to_date)
		return true;
	return leader_wait_short(poll, pass_read_barrier);
}

/*
 * May a step begin that can take long, such as a write?  In a poll from a pool
 * only if the leader has just answered, so that an election blocks no pool.
 */
static bool
may_begin_long_step(Poll *poll)
{
	return poll->own_session || ensure_up_to_date(poll);
}

/*
 * The phases that write.  Writes wait for disks, and the other items do not.  So
 * if they time out while the leader is heard, the poll goes on without them.
 */
static bool
write_keys(Poll *poll)
{
	if (poll->writes_are_slow)
		return true;
	if (!may_begin_long_step(poll))
		return false;
	if (leader_wait_long(poll, key_items_write))
		return true;
	poll->writes_are_slow = true;
	return leader_was_heard(poll);
}

/* ---------- preparing ---------- */

/* LeaderStep: the first check of a session's prefix needs a read barrier */
static void
check_role_prefix(Poll *poll)
{
	role_prefix_require(false);
	role_prefix_checked = true;
}

static bool
ensure_role_prefix(Poll *poll)
{
	if (role_prefix_checked)
		return true;
	return may_begin_long_step(poll) &&
		leader_wait_long(poll, check_role_prefix);
}

static void
open_source(Poll *poll)
{
	watch_source_look(&poll->source, sql_begin_read(true));
}

static void
close_source(Poll *poll)
{
	sql_end_read(poll->source.tree);
}

/* Do this member's permissions let the session use all keys that it can name? */
static bool
may_use_all_keys(Poll *poll)
{
	Relation	store = poll->source.tree;
	ProtobufCBinaryData key = bytes_of("", 1);
	ProtobufCBinaryData end = bytes_of("", 1);

	prefix_add_to_range(prefix_current(), &key, &end);
	for (int access = STORE_READ; access <= STORE_WRITE; access++)
	{
		if (store_check_access(store, sql_caller(store), access,
							   (char *) key.data, key.len,
							   (char *) end.data, end.len) != STORE_OK)
			return false;
	}
	return true;
}

/* Fill poll->polled.  Returns false if the leader is needed, and silent. */
static bool
prepare_key_items(Poll *poll)
{
	List	   *items = poll_select(poll, key_item_matches);

	if (items == NIL)
		return true;
	open_source(poll);

	/* outdated permissions could fail an item, which the client never retries */
	if (poll->source.rights != 0 && !may_use_all_keys(poll))
	{
		close_source(poll);
		if (!ensure_up_to_date(poll))
			return false;
		open_source(poll);
	}
	poll_for_each(poll, items, key_item_prepare);
	close_source(poll);
	return true;
}

/* ---------- answering ---------- */

/* By queue, capacity and token, and otherwise in the order of the request */
static int
compare_items(const ListCell *a, const ListCell *b)
{
	const PollItem *item_a = lfirst(a);
	const PollItem *item_b = lfirst(b);
	const PolledKey *key_a = &item_a->polled;
	const PolledKey *key_b = &item_b->polled;
	int			order = bytes_order(key_a->queue, key_b->queue);

	if (order != 0)
		return order;
	if (key_a->capacity != key_b->capacity)
		return key_a->capacity < key_b->capacity ? -1 : 1;
	if (key_a->token != key_b->token)
		return key_a->token < key_b->token ? -1 : 1;
	if (item_a != item_b)
		return item_a < item_b ? -1 : 1;
	return 0;
}

/* PollItemFilter */
static bool
is_not_leaving(const Poll *poll, const PollItem *item)
{
	return !item->polled.leave;
}

/* PollItemStep */
static void
answer_item(Poll *poll, PollItem *item)
{
	if (key_item_matches(poll, item))
		key_item_answer(poll, item);
	else if (item->request->kind_case == ITEM_LEADER)
		leader_item_answer(poll, item);
	else
	{
		Assert(item->request->kind_case == ITEM_WATCH);
		watch_item_answer(poll, item);
	}
}

static void
answer_items(Poll *poll)
{
	List	   *items = poll_select(poll, is_not_leaving);
	WakeRequest *awaited = &poll->awaited;
	MemberStatus status;

	list_sort(items, compare_items);
	open_source(poll);
	member_get_status(&status);
	awaited->cluster = status.cluster_uid;
	awaited->history = poll->source.history;
	awaited->revision = poll->source.revision;
	awaited->watches = palloc(poll->nitems * sizeof(WakeWatch));
	awaited->queues = palloc(poll->nitems * sizeof(WakeQueue));
	poll_for_each(poll, items, answer_item);
	close_source(poll);

	/* a key that stays expires after its TTL */
	if (key_items_need_undo(poll) && !poll->writes_are_slow)
		(void) leader_wait_long(poll, key_items_undo_failed);
}

int64
poll_serve_items(Poll *poll)
{
	PolledPhase phase;

	poll->prefix = prefix_current();
	poll->max_wait_ms = leader_wait_limit_ms(poll->request);
	poll->polled.seen_revision = poll->request->seen;
	poll->polled.cache = queue_session_cache();
	if (!ensure_role_prefix(poll))
		return 0;
	if (!prepare_key_items(poll))
		return 0;

	for (phase = polled_next_phase(&poll->polled);
		 phase != POLLED_ANSWER;
		 phase = polled_next_phase(&poll->polled))
	{
		bool		leader_answered;

		if (phase == POLLED_RENEW)
			leader_answered = leader_wait_short(poll, key_items_renew);
		else if (phase == POLLED_BARRIER)
			leader_answered = leader_wait_short(poll, prepare_answers);
		else
			leader_answered = write_keys(poll);
		if (!leader_answered)
			return 0;
	}
	answer_items(poll);
	return poll->source.revision;
}
