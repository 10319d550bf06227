/*-------------------------------------------------------------------------
 *
 * offer.c
 *	  Passes a member's own named watches on to the cluster.
 *
 * Up to release 1.4.0, and below cluster version 4, a named watch is a row of
 * quorum.named_watch on one member.  The member proposes each row whose channel
 * the cluster lacks, and deletes the row when its own store has the same
 * definition.  So listeners find one or the other at all times.  A row that
 * differs from the cluster's watch stays, since programs on this member rely on
 * it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/watches/offer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/heapam.h"
#include "access/relation.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "member/member.h"
#include "migration/watches/offer.h"
#include "sql/notify/named/table.h"
#include "sql/sql.h"
#include "store/read/meta.h"

/* A command of this size gets no further row */
#define OFFER_BYTES		(16 * 1024)

/* Returns why the row stays for good, or NULL */
static const char *
offer_row(WatchPlan *plan, Relation table, HeapTuple row)
{
	Quorum__NamedWatch *watch = named_table_decode(table, row);
	int64		revision;
	int64		compacted;

	if (!named_watch_is_valid(watch))
		return psprintf("named watch \"%s\" is not valid and is ignored",
						watch->channel);
	/* the store may have been replaced by an older one */
	store_read_revisions(plan->tree, &revision, &compacted);
	watch->start_revision = Min(watch->start_revision, revision);
	switch (watch_plan_create(plan, watch))
	{
		case WATCH_PLANNED:
			break;
		case WATCH_EXISTS_ALIKE:
			simple_heap_delete(table, &row->t_self);
			break;
		case WATCH_EXISTS_UNLIKE:
			return psprintf("named watch \"%s\" has another definition on this member than in the cluster",
							watch->channel);
		case WATCH_NO_ROOM:
			return psprintf("named watch \"%s\" stays on this member, because the cluster has too many",
							watch->channel);
	}
	return NULL;
}

/* True if no row is left to offer */
static bool
offer_table(Relation table, Relation store)
{
	SysScanDesc scan = systable_beginscan(table, InvalidOid, false, NULL, 0,
										  NULL);
	List	   *warnings = NIL;
	WatchPlan	plan;
	Quorum__Command *command;
	HeapTuple	row;
	ListCell   *cell;

	watch_plan_begin(&plan, store);
	while (quorum__watch_change__get_packed_size(&plan.change) < OFFER_BYTES &&
		   (row = systable_getnext(scan)) != NULL)
	{
		const char *warning = offer_row(&plan, table, row);

		if (warning != NULL)
			warnings = lappend(warnings, unconstify(char *, warning));
	}
	systable_endscan(scan);

	command = watch_plan_command(&plan);
	if (command != NULL)
	{
		member_prepare_requests();
		if (member_try_await_detached(0))
			(void) member_execute_detached(command);
		return false;
	}
	foreach(cell, warnings)
		ereport(WARNING,
				(errmsg_internal("%s", (char *) lfirst(cell)),
				 errhint("Remove it with quorum.drop_watch() on this member.")));
	return true;
}

/*
 * The exclusive lock keeps out a transaction that is dropping a watch, whose
 * row would bring the watch back.  Listeners still read the table.
 */
static bool
try_offer(void)
{
	Oid			oid = named_table_oid();
	Relation	store;
	Relation	table;
	bool		done = false;

	if (!OidIsValid(oid) || !ConditionalLockRelationOid(oid, AccessShareLock))
		return !OidIsValid(oid);
	if (named_table_read(NULL) == NIL)
		return true;
	store = sql_open_store_if_any(true);
	if (store == NULL)
		return false;
	if (named_watches_are_known(store) && !member_awaits_contents(store) &&
		ConditionalLockRelationOid(oid, ExclusiveLock))
	{
		table = relation_open(oid, NoLock);
		done = offer_table(table, store);
		relation_close(table, NoLock);
	}
	sql_end_read(store);
	return done;
}

bool
named_offer_rows(void)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool done = false;

	PG_TRY();
	{
		StartTransactionCommand();
		/* all watches would wait for a synchronous standby */
		(void) set_config_option("synchronous_commit", "off", PGC_SUSET,
								 PGC_S_OVERRIDE, GUC_ACTION_LOCAL, true, 0,
								 false);
		PushActiveSnapshot(GetTransactionSnapshot());
		done = try_offer();
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		HOLD_INTERRUPTS();
		EmitErrorReport();
		AbortOutOfAnyTransaction();
		FlushErrorState();
		RESUME_INTERRUPTS();
		done = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	return done;
}
