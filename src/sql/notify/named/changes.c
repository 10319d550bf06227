/*-------------------------------------------------------------------------
 *
 * changes.c
 *	  What this transaction does to named watches.
 *
 * Its changes of the cluster's watches are kept in a list, so a rollback undoes
 * them.  They go to the cluster as one command just before the commit, after
 * the writes of keys, which are refused far more often.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "fairness/share.h"
#include "member/process/sent_write.h"
#include "sql/change_watches.h"
#include "sql/commit/xact_end.h"
#include "sql/notify/feed/registry.h"
#include "sql/notify/named/changes.h"
#include "sql/sql.h"
#include "transaction/local_commit.h"
#include "util/bytes.h"
#include "util/reason.h"

typedef struct PendingChange
{
	Quorum__NamedWatch *watch;	/* NULL: a row has changed */
	bool		drops;
	SubTransactionId made_in;
} PendingChange;

/* Of this transaction, in their order */
static List *changes = NIL;

void
named_changes_check(WatchVerdict verdict, const char *channel)
{
	if (verdict == WATCH_EXISTS_UNLIKE)
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errreason("watch_exists"),
				 errmsg("watch \"%s\" already exists", channel),
				 errdetail("It has another definition.")));
	if (verdict == WATCH_NO_ROOM)
		ereport(ERROR,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errreason("too_many_watches"),
				 errmsg("too many named watches"),
				 errdetail("A cluster can have at most %d.", NAMED_WATCHES_MAX),
				 errhint("Drop some with quorum.drop_watch().")));
}

List *
named_changes_apply(List *watches, const char *channel)
{
	ListCell   *cell;

	foreach(cell, changes)
	{
		const PendingChange *change = lfirst(cell);
		Quorum__NamedWatch *before;

		if (change->watch == NULL ||
			(channel != NULL && strcmp(change->watch->channel, channel) != 0))
			continue;
		before = named_watch_in(watches, change->watch->channel);
		if (before != NULL &&
			(!change->drops || named_watch_is_alike(before, change->watch)))
			watches = list_delete_ptr(watches, before);
		if (!change->drops)
			watches = lappend(watches, change->watch);
	}
	return watches;
}

/* ----------------------------------------------------------------
 *	The end of the transaction
 * ----------------------------------------------------------------
 */

static bool
changes_cluster(void)
{
	ListCell   *cell;

	foreach(cell, changes)
	{
		if (((PendingChange *) lfirst(cell))->watch != NULL)
			return true;
	}
	return false;
}

/* ERROR if the role would have more than its share of the cluster's watches */
static void
require_share(const WatchPlan *plan, const char *role)
{
	int			used = plan->count - 1;
	int			held = 0;
	ListCell   *cell;

	if (share_has_room(used, used, 1, NAMED_WATCHES_MAX) || superuser())
		return;
	foreach(cell, named_changes_apply(named_watches_read(plan->tree), NULL))
		held += strcmp(((Quorum__NamedWatch *) lfirst(cell))->created_by,
					   role) == 0;
	if (!share_has_room(held - 1, used, 1, NAMED_WATCHES_MAX))
		ereport(ERROR,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errreason("too_many_watches"),
				 errmsg("too many named watches"),
				 errdetail("Role \"%s\" would have %d of the cluster's %d. The free ones are reserved for others.",
						   role, held, NAMED_WATCHES_MAX),
				 errhint("Drop some with quorum.drop_watch().")));
}

/* ERROR if a watch cannot be created.  The plan has the store open. */
static void
make_plan(WatchPlan *plan)
{
	ListCell   *cell;

	watch_plan_begin(plan, sql_begin_read(true));
	foreach(cell, changes)
	{
		const PendingChange *change = lfirst(cell);

		if (change->drops)
			watch_plan_drop(plan, change->watch);
	}
	foreach(cell, named_changes_apply(NIL, NULL))
	{
		Quorum__NamedWatch *watch = lfirst(cell);

		named_changes_check(watch_plan_create(plan, watch), watch->channel);
	}
	if (plan->change.n_records > 0)
		require_share(plan, plan->change.records[0]->created_by);
}

static void
send_changes(void)
{
	WatchPlan	plan;

	do
		make_plan(&plan);
	while (!sql_change_watches(&plan));
	/* the command makes no revision, so its answer has let interrupts in */
	sent_write_begin();
}

/* Any other error would tell the client that it may write the keys again */
static void
send_after_keys(void)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		send_changes();
	}
	PG_CATCH();
	{
		ErrorData  *cause;

		MemoryContextSwitchTo(context);
		cause = CopyErrorData();
		FlushErrorState();
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("outcome_unknown"),
				 errmsg("the keys were written, but named watches may not have changed"),
				 errdetail("The change of the watches has failed: %s.",
						   cause->message)));
	}
	PG_END_TRY();
}

/* XactCallback, after the writes of keys */
static void
send_at_commit(XactEvent event, void *arg)
{
	if (event != XACT_EVENT_PRE_COMMIT || !changes_cluster())
		return;
	if (sent_write_exists())
		send_after_keys();
	else
	{
		local_commit_check();
		sent_write_expect();
		send_changes();
	}
}

/* XactCallback, before the writes of keys, which nothing could undo */
static void
on_transaction(XactEvent event, void *arg)
{
	WatchPlan	plan;

	if (likely(changes == NIL))
		return;
	if (event == XACT_EVENT_PRE_PREPARE)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot PREPARE a transaction that has created or dropped a watch")));
	if (event == XACT_EVENT_PRE_COMMIT && changes_cluster())
	{
		make_plan(&plan);
		sql_end_read(plan.tree);
	}
	if (event == XACT_EVENT_COMMIT)
		registry_note_definitions();
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT)
		changes = NIL;
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	while (event == SUBXACT_EVENT_ABORT_SUB && changes != NIL &&
		   ((PendingChange *) llast(changes))->made_in >= id)
		changes = list_delete_last(changes);
}

/* ----------------------------------------------------------------
 *	Changes
 * ----------------------------------------------------------------
 */

static Quorum__NamedWatch *
copy_watch(const Quorum__NamedWatch *watch)
{
	Quorum__NamedWatch *copy = palloc(sizeof(*copy));

	*copy = *watch;
	copy->channel = pstrdup(watch->channel);
	copy->key = bytes_copy(watch->key.data, watch->key.len);
	copy->range_end = bytes_copy(watch->range_end.data, watch->range_end.len);
	copy->created_by = pstrdup(watch->created_by);
	return copy;
}

static void
add_change(const Quorum__NamedWatch *watch, bool drops)
{
	static bool registered = false;
	MemoryContext old_context;
	PendingChange *change;

	if (!registered)
	{
		RegisterXactCallback(on_transaction, NULL);
		RegisterSubXactCallback(on_subtransaction, NULL);
		registered = true;
	}
	/* as after a change of a row: reads are checked, and no write is lone */
	(void) GetTopTransactionId();
	(void) GetCurrentCommandId(true);
	xact_end_call_last(send_at_commit);
	old_context = MemoryContextSwitchTo(TopTransactionContext);
	change = palloc(sizeof(*change));
	change->watch = watch != NULL ? copy_watch(watch) : NULL;
	change->drops = drops;
	change->made_in = GetCurrentSubTransactionId();
	changes = lappend(changes, change);
	MemoryContextSwitchTo(old_context);
}

void
named_changes_create(const Quorum__NamedWatch *watch)
{
	add_change(watch, false);
}

void
named_changes_drop(const Quorum__NamedWatch *watch)
{
	add_change(watch, true);
}

void
named_changes_note_row(void)
{
	add_change(NULL, false);
}
