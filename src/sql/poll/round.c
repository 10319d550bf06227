/*-------------------------------------------------------------------------
 *
 * round.c
 *	  The steps by which a member serves the items of a poll.
 *
 * Leave, renew, write, and then read everything at one revision.  The store is
 * closed whenever the session waits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/round.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/member.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/patience.h"
#include "sql/poll/round.h"
#include "sql/role_prefix.h"
#include "transaction/local_commit.h"

static bool prefix_checked = false;

static bool
is_kept(const PollItem *item)
{
	return item->asked->kind_case == ITEM_LOCK ||
		item->asked->kind_case == ITEM_KEY;
}

static bool
leaves(const PollItem *item)
{
	return is_kept(item) && item->asked->leave;
}

static bool
stays(const PollItem *item)
{
	return !leaves(item);
}

static void
read_barrier(Poll *poll)
{
	member_read_barrier(-1);
	poll->current = true;
}

static bool
become_current(Poll *poll)
{
	return poll->current || patience_ask(poll, read_barrier);
}

/* A pooled poll begins longer work only if the leader has just answered it */
static bool
carry_out(Poll *poll, void (*step) (Poll *))
{
	return (poll->direct || become_current(poll)) &&
		patience_finish(poll, step);
}

/* A session's first call needs the leader for that */
static void
check_prefix(Poll *poll)
{
	role_prefix_require(false);
	prefix_checked = true;
}

static bool
prepare(Poll *poll)
{
	List	   *kept = poll_select(poll, is_kept);

	if (!prefix_checked && !carry_out(poll, check_prefix))
		return false;
	if (kept == NIL)
		return true;
	watch_source_look(&poll->source, sql_begin_read(true));
	/* old permissions could refuse an item for good */
	if (poll->source.rights != 0)
	{
		sql_end_read(poll->source.tree);
		if (!become_current(poll))
			return false;
		watch_source_look(&poll->source, sql_begin_read(true));
	}
	poll_each(poll, kept, kept_prepare);
	sql_end_read(poll->source.tree);
	return true;
}

static int
compare_places(const ListCell *a, const ListCell *b)
{
	const PollItem *x = lfirst(a);
	const PollItem *y = lfirst(b);
	int			order = bytes_order(x->queue, y->queue);

	if (order != 0)
		return order;
	if (x->capacity != y->capacity)
		return x->capacity < y->capacity ? -1 : 1;
	if (x->token != y->token)
		return x->token < y->token ? -1 : 1;
	return (x > y) - (x < y);
}

static void
answer(Poll *poll, PollItem *item)
{
	if (item->asked->kind_case == ITEM_LOCK)
		places_answer_lock(poll, item);
	else if (item->asked->kind_case == ITEM_LEADER)
		places_answer_leader(poll, item);
	else if (item->asked->kind_case == ITEM_KEY)
		kept_answer_key(poll, item);
	else
		watches_answer(poll, item);
}

static void
answer_all(Poll *poll)
{
	List	   *items = poll_select(poll, stays);
	MemberStatus status;
	ListCell   *lc;

	list_sort(items, compare_places);
	watch_source_look(&poll->source, sql_begin_read(true));
	member_get_status(&status);
	poll->awaited.cluster = status.cluster_uid;
	poll->awaited.history = poll->source.history;
	poll->awaited.revision = poll->source.revision;
	poll->awaited.watches = palloc(poll->nitems * sizeof(WakeWatch));
	poll->awaited.queues = palloc(poll->nitems * sizeof(WakeQueue));
	poll_each(poll, items, answer);
	sql_end_read(poll->source.tree);
	foreach(lc, items)
	{
		PollItem   *item = lfirst(lc);

		/* its client will not learn the token of this place */
		if (item->answer.error != NULL && item->asked->kind_case == ITEM_LOCK &&
			item->asked->token == 0 && item->granted > 0)
			(void) leased_delete(item->key, item->lease, item->token);
	}
	if (poll->event_bytes > 0)
		local_commit_await();
}

static void
leave_all(Poll *poll)
{
	batch_leave(poll, poll_select(poll, leaves));
	poll_each(poll, poll_select(poll, leaves), kept_leave);
}

static void
write_all(Poll *poll)
{
	batch_enter(poll, poll_select(poll, kept_is_missing));
	poll_each(poll, poll_select(poll, kept_is_missing), kept_write);
}

static bool
has_any(Poll *poll, bool (*wanted) (const PollItem *))
{
	return poll_select(poll, wanted) != NIL;
}

int64
round_serve(Poll *poll)
{
	poll->prefix = prefix_current();
	if (!prepare(poll) ||
		(has_any(poll, leaves) && !carry_out(poll, leave_all)) ||
		(has_any(poll, kept_is_renewed) && !patience_ask(poll, kept_renew)) ||
		(has_any(poll, kept_is_missing) && !carry_out(poll, write_all)) ||
		!become_current(poll))
		return 0;
	answer_all(poll);
	return poll->source.revision;
}
