/*-------------------------------------------------------------------------
 *
 * group.c
 *	  Watches that the notifier serves together, from one position.
 *
 * Each batch is one transaction.  It reads events, finds the watches of each
 * event with an interval index, queues the notifications, and commits.  The
 * position moves only after the commit.  After a failure, most likely because
 * the notification queue is full, the whole batch is therefore repeated.  A
 * transaction that sends nothing gets no transaction id.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/group.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "member/member.h"
#include "notify/group.h"
#include "notify/named.h"
#include "notify/pace.h"
#include "notify/payload.h"
#include "notify/permit.h"
#include "storage/storage.h"

#include "compat.h"

/* An event and its payloads, which are made only when a watch needs them */
typedef struct EventMatch
{
	WatchGroup *group;
	List	  **matched;		/* watches with WATCH_PAYLOAD_REVISION */
	const Mvccpb__Event *event;
	Outbox	   *outbox;
	const char *payloads[2];	/* without and with prev_value */
	bool		outdated;		/* the batch only informs outdated watches */
} EventMatch;

/* group_init() -- initialize a group; name appears in memory statistics. */
void
group_init(WatchGroup *group, const char *name)
{
	memset(group, 0, sizeof(*group));
	group->context = AllocSetContextCreate(TopMemoryContext,
										   "pg_quorum watch index",
										   ALLOCSET_DEFAULT_SIZES);
	MemoryContextSetIdentifier(group->context, name);
}

/* group_changed() -- call this after the list of watches has changed. */
void
group_changed(WatchGroup *group)
{
	group->index.root = NULL;
	group->permitted = 0;
	/* an empty group is not served, so nothing else would reset these */
	if (group->watches == NIL)
	{
		group->position.offset = 0;
		group->outdated = false;
	}
	MemoryContextReset(group->context);
}

/* group_told() -- the revision up to which a watch has received its events. */
int64
group_told(const WatchGroup *group, const LocalWatch *watch)
{
	return Max(watch->after, group->position.revision);
}

/*
 * A named watch continues when the member is back.  A proxy moves its watches
 * to another member by itself, and would pass an end on to its clients.
 */
static bool
ends_in_quarantine(const LocalWatch *watch)
{
	return !watch->named && !watch->relayed;
}

/*
 * group_is_stranded() -- must watches end because the member is quarantined?
 * The next batch informs them.
 */
bool
group_is_stranded(const WatchGroup *group)
{
	ListCell   *lc;

	if (likely(!member_is_quarantined()))
		return false;
	foreach(lc, group->watches)
	{
		if (ends_in_quarantine(lfirst(lc)))
			return true;
	}
	return false;
}

/*
 * group_go_back() -- the store was replaced by one that has only the revisions
 * up to `kept` in common with the old one, and is at `revision` now.
 *
 * The next batch informs the watches that were told later changes.
 */
void
group_go_back(WatchGroup *group, int64 kept, int64 revision)
{
	/* the last revision of which any event was sent */
	int64		begun = group->position.revision + (group->position.offset > 0);
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		if (Max(watch->after, begun) <= kept)
			continue;
		watch->outdated = group->outdated = true;
		watch->after = Min(watch->after, revision);
		watch->matched = watch->told = 0;
	}
	group->position.revision = Min(group->position.revision, revision);
	if (begun > Min(kept, revision))
		group->position.offset = 0;
}

/*
 * Build the interval index of the watches, and the range that covers them all
 */
static void
build_index(WatchGroup *group)
{
	MemoryContext old = MemoryContextSwitchTo(group->context);
	RangeNode	hull;
	ListCell   *lc;

	group->want_prev = false;
	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		range_node_set(&watch->node, watch->range.key, watch->range.key_len,
					   watch->range.end, watch->range.end_len);
		range_index_insert(&group->index, &watch->node);
		group->want_prev |= watch->prev_value;
	}
	range_index_hull(&group->index, &hull);
	group->hull.key = hull.key;
	group->hull.key_len = hull.key_len;
	group->hull.end = hull.end;
	group->hull.end_len = hull.end_len;
	MemoryContextSwitchTo(old);
}

/* ----------------------------------------------------------------
 * Turning events into notifications
 * ----------------------------------------------------------------
 */

/* RangeIndexHit: the event's key is in the range of this watch */
static bool
match_watch(RangeNode *node, void *arg)
{
	LocalWatch *watch = (LocalWatch *) ((char *) node - offsetof(LocalWatch,
																 node));
	EventMatch *match = arg;
	const Mvccpb__Event *event = match->event;
	int64		revision = event->kv->mod_revision;
	int			kind = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT ?
		WATCH_PUT : WATCH_DELETE;
	int			form = watch->prev_value ? 1 : 0;

	if (watch->ended || revision <= watch->after || (watch->kinds & kind) == 0)
		return true;

	if (watch->payload == WATCH_PAYLOAD_REVISION)
	{
		if (watch->matched <= watch->told)
		{
			MemoryContext old = MemoryContextSwitchTo(CurTransactionContext);

			*match->matched = lappend(*match->matched, watch);
			MemoryContextSwitchTo(old);
		}
		watch->matched = revision;
		return true;
	}

	if (match->payloads[form] == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(match->outbox->context);

		match->payloads[form] = payload_event(event, watch->prev_value,
											  NOTIFY_MAX_PAYLOAD);
		MemoryContextSwitchTo(old);
	}
	outbox_add(match->outbox, watch->channel, match->payloads[form]);
	return true;
}

/* FeedVisit: add the notifications for an event */
static void
match_event(const Mvccpb__Event *event, Outbox *outbox, void *arg)
{
	EventMatch *match = arg;

	match->event = event;
	match->outbox = outbox;
	match->payloads[0] = match->payloads[1] = NULL;
	range_index_search(&match->group->index, (const char *) event->kv->key.data,
					   (uint32) event->kv->key.len, match_watch, match);
}

/*
 * Add one notification for each watch that only receives revisions.  If the
 * batch ended before the last revision that matched, report the end of the
 * batch.  The next batch reads that revision again.
 */
static void
add_revisions(List *matched, const FeedPosition *position, Outbox *outbox)
{
	MemoryContext old = MemoryContextSwitchTo(outbox->context);
	ListCell   *lc;

	foreach(lc, matched)
	{
		LocalWatch *watch = lfirst(lc);

		if (watch->matched > position->revision && position->offset == 0)
			watch->matched = position->revision;
		if (watch->matched > Max(watch->told, watch->after))
			outbox_add(outbox, watch->channel,
					   payload_revision(watch->matched));
	}
	MemoryContextSwitchTo(old);
}

/*
 * Events after the position have been compacted, and `compacted` is the first
 * revision that still has all its events.  A watch that wants events and has
 * missed some is notified, and ends.  A watch that receives revisions is
 * notified of the compacted revision and continues.
 */
static void
add_compacted(WatchGroup *group, int64 compacted, Outbox *outbox)
{
	MemoryContext old = MemoryContextSwitchTo(outbox->context);
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		if (watch->ended || group_told(group, watch) >= compacted - 1)
			continue;
		if (watch->payload == WATCH_PAYLOAD_REVISION)
		{
			watch->matched = compacted;
			outbox_add(outbox, watch->channel, payload_revision(compacted));
			continue;
		}
		watch->ended = true;
		outbox_add(outbox, watch->channel, payload_compacted(compacted));
		if (watch->named)
			named_save_end(watch->channel, compacted, "compaction");
	}
	MemoryContextSwitchTo(old);
}

/*
 * Inform the watches that were told changes which the store does not have any
 * more.  To them this is a compaction: a watch that wants events has missed
 * some, and one that receives revisions continues.
 */
static void
add_outdated(WatchGroup *group, const Quorum__StoreMeta *meta, Outbox *outbox)
{
	MemoryContext old = MemoryContextSwitchTo(outbox->context);
	int64		compacted = Max(meta->compacted_revision, 1);
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		if (!watch->outdated)
			continue;
		if (watch->payload == WATCH_PAYLOAD_REVISION)
		{
			outbox_add(outbox, watch->channel,
					   payload_revision(meta->revision));
			continue;
		}
		watch->ended = true;
		outbox_add(outbox, watch->channel, payload_compacted(compacted));
		if (watch->named)
			named_save_end(watch->channel, compacted, "compaction");
	}
	MemoryContextSwitchTo(old);
}

/* End the watches that would wait in vain on a quarantined member. */
static void
add_stranded(WatchGroup *group, Outbox *outbox)
{
	MemoryContext old = MemoryContextSwitchTo(outbox->context);
	const char *payload = payload_canceled("member has left the cluster");
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		if (!ends_in_quarantine(watch))
			continue;
		watch->ended = true;
		outbox_add(outbox, watch->channel, payload);
	}
	MemoryContextSwitchTo(old);
}

/* The outdated watches have been informed. */
static void
forget_outdated(WatchGroup *group)
{
	ListCell   *lc;

	foreach(lc, group->watches)
		((LocalWatch *) lfirst(lc))->outdated = false;
	group->outdated = false;
}

/* group_forget_batch() -- reset what a failed batch has noted in watches. */
void
group_forget_batch(WatchGroup *group)
{
	ListCell   *lc;

	foreach(lc, group->watches)
	{
		LocalWatch *watch = lfirst(lc);

		watch->ended = watch->denied = false;
		watch->matched = Min(watch->matched, watch->told);
	}
}

/*
 * Read the next batch.  But if a watch is no longer permitted, is outdated or
 * is stranded, only notify that watch.  The events for the other watches follow
 * with the next batch.
 */
static GroupResult
gather_batch(WatchGroup *group, Relation tree, int64 until,
			 FeedPosition *position, EventMatch *match, Outbox *outbox)
{
	uint64		state = permit_state(tree);
	StoreError	error;

	if (state != group->permitted)
	{
		if (state != 0 && permit_group(group, tree, outbox))
			return GROUP_ENDED;
		group->permitted = state;
	}
	if (group->outdated)
	{
		add_outdated(group, store_read_meta(tree), outbox);
		match->outdated = true;
		/* all of them may have ended meanwhile */
		if (outbox->n == 0)
			forget_outdated(group);
		return GROUP_ENDED;
	}
	if (position->offset == 0 && group_is_stranded(group))
	{
		add_stranded(group, outbox);
		return GROUP_ENDED;
	}

	error = feed_read(tree, &group->hull, group->want_prev, until, position,
					  match_event, match, outbox);
	if (error == STORE_COMPACTED)
	{
		Quorum__StoreMeta *meta = store_read_meta(tree);

		outbox_reset(outbox);
		*match->matched = NIL;
		group_forget_batch(group);
		add_compacted(group, meta->compacted_revision, outbox);
		position->revision = Max(group->position.revision,
								 meta->compacted_revision - 1);
		position->offset = 0;
		return GROUP_ENDED;
	}
	if (error != STORE_OK)
		elog(ERROR,
			 "could not read events after revision " INT64_FORMAT ": error %d",
			 position->revision, (int) error);
	return GROUP_SENT;
}

/* Gather a batch, queue its notifications, and commit if there are any */
static GroupResult
send_batch(WatchGroup *group, int64 until, Oid store, FeedPosition *position,
		   Outbox *outbox)
{
	EventMatch	match = {0};
	List	   *matched = NIL;
	GroupResult result;
	Relation	tree;
	bool		told_revisions;
	int			i;
	ListCell   *lc;

	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (tree == NULL)
		return GROUP_NO_STORE;
	if (RelationGetRelid(tree) != store)
	{
		relation_close(tree, AccessShareLock);
		return GROUP_NO_STORE;
	}

	match.group = group;
	match.matched = &matched;
	result = gather_batch(group, tree, until, position, &match, outbox);
	relation_close(tree, AccessShareLock);

	add_revisions(matched, position, outbox);
	if (outbox->n == 0)
		return result == GROUP_ENDED ? GROUP_ENDED : GROUP_QUIET;
	if (pace_queue_full())
		return GROUP_FULL;
	for (i = 0; i < outbox->n; i++)
		Async_Notify(outbox->items[i].channel, outbox->items[i].payload);

	told_revisions = matched != NIL || result == GROUP_ENDED;
	CommitTransactionCommand();
	if (match.outdated)
		forget_outdated(group);
	if (told_revisions)
	{
		foreach(lc, group->watches)
		{
			LocalWatch *watch = lfirst(lc);

			watch->told = Max(watch->told, watch->matched);
		}
	}
	return result;
}

/*
 * group_send() -- send one batch of events to the watches of a group.
 *
 * Sends the events after the group's position, up to revision `until` at most,
 * and moves the position.  The group must have a watch.  `store` is the
 * relation that the watches refer to.  Must be called outside a transaction.
 *
 * After GROUP_NO_STORE, GROUP_FULL or an ERROR, nothing was sent and the
 * position is unchanged.  After an ERROR the caller aborts the transaction, and
 * calls group_forget_batch().
 */
GroupResult
group_send(WatchGroup *group, int64 until, Oid store, Outbox *outbox)
{
	FeedPosition position = group->position;
	GroupResult result;

	Assert(group->watches != NIL);
	if (group->index.root == NULL)
		build_index(group);

	outbox_reset(outbox);
	group_forget_batch(group);
	StartTransactionCommand();
	result = send_batch(group, until, store, &position, outbox);
	if (IsTransactionState())
	{
		if (result == GROUP_FULL)
			AbortCurrentTransaction();
		else
			CommitTransactionCommand();
	}
	if (result == GROUP_NO_STORE || result == GROUP_FULL)
		group_forget_batch(group);
	else
		group->position = position;
	outbox_reset(outbox);
	return result;
}
