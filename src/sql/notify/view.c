/*-------------------------------------------------------------------------
 *
 * view.c
 *	  The rows of the view quorum.watches.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/tuplestore.h"

#include "util/bytes.h"
#include "sql/notify/registry.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/sql.h"

#include "storage/open.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/compat.h"

#define WATCH_COLUMNS			12

/*
 * Channel names of sessions are random, and knowing one is enough to receive
 * its events.  So the name is shown only to roles that could act as the role
 * that created the watch.
 */
static bool
may_see_channel(const SharedWatch *watch)
{
	return watch->named || watch->pid == MyProcPid ||
		has_privs_of_role(GetUserId(), watch->role);
}

/*
 * The range of a watch reveals key names.  While authentication is on, only
 * root sees all watches.  Other roles see those of roles as which they could
 * act.
 */
static bool
sees_all_watches(void)
{
	Relation	tree = storage_open(STORAGE_TREE, AccessShareLock, false);
	bool		result = true;

	if (tree == NULL)
		return true;
	if (store_is_formatted(tree))
		result = store_check_admin(tree, sql_caller(tree)) == STORE_OK;
	relation_close(tree, AccessShareLock);
	return result;
}

/*
 * The registry belongs to the whole server.  A member's other databases have no
 * store that could say who is root, and their privileges are not the store's.
 */
static bool
may_see_watch(const SharedWatch *watch, bool sees_all)
{
	if (proxy_loopback && watch->database != MyDatabaseId)
		return false;
	return sees_all || has_privs_of_role(GetUserId(), watch->role);
}

static const char *
state_name(const SharedWatch *watch)
{
	switch (watch->state)
	{
		case WATCH_PENDING:
			return "pending";
		case WATCH_ACTIVE:
			return watch->following ? "active" : "catching up";
		case WATCH_ENDED:
			return "compacted";
		case WATCH_DENIED:
			return "denied";
		case WATCH_FREE:
			break;
	}
	return NULL;
}

/* Change a range to how this session names it; false if it begins elsewhere */
static bool
see_with_prefix(WatchRange *range)
{
	ProtobufCBinaryData prefix = prefix_current();
	ProtobufCBinaryData key = bytes_of(range->key, range->key_len);
	ProtobufCBinaryData end = bytes_of(range->end, range->end_len);

	if (!prefix_covers(prefix, key))
		return false;
	if (end.len > 0 && !prefix_covers(prefix, end))
		end = bytes_of("", 1);
	*range = watch_range_of(prefix_remove(prefix, key),
							prefix_remove(prefix, end));
	return true;
}

static void
add_row(ReturnSetInfo *rsinfo, const SharedWatch *watch)
{
	Datum		values[WATCH_COLUMNS] = {0};
	bool		isnull[WATCH_COLUMNS] = {false};
	WatchRange	range;

	registry_range(watch, &range);
	if (!see_with_prefix(&range))
		return;
	if (may_see_channel(watch))
		values[0] = CStringGetTextDatum(watch->channel);
	else
		isnull[0] = true;
	values[1] = BoolGetDatum(watch->named);
	values[2] = Int32GetDatum(watch->pid);
	isnull[2] = watch->named;
	values[3] = ObjectIdGetDatum(watch->role);
	isnull[3] = !OidIsValid(watch->role);
	values[4] = bytes_datum(range.key, range.key_len);
	values[5] = bytes_datum(range.end, range.end_len);
	isnull[5] = range.end_len == 0;
	if (watch->kinds == WATCH_PUT)
		values[6] = CStringGetTextDatum("PUT");
	else if (watch->kinds == WATCH_DELETE)
		values[6] = CStringGetTextDatum("DELETE");
	else
		isnull[6] = true;
	values[7] = BoolGetDatum(watch->prev_value);
	values[8] = CStringGetTextDatum(watch->payload == WATCH_PAYLOAD_REVISION ?
									"revision" : "event");
	values[9] = Int64GetDatum(watch->told_revision);
	values[10] = CStringGetTextDatum(state_name(watch));
	values[11] = Int64GetDatum((int64) watch->id);
	tuplestore_putvalues(rsinfo->setResult, rsinfo->setDesc, values, isnull);
}

/*
 * scan_watches(): one row for each watch of this instance
 *
 * Each slot is copied while the lock is held, and the row is made afterwards.
 */
PG_FUNCTION_INFO_V1(quorum_scan_watches);
Datum
quorum_scan_watches(PG_FUNCTION_ARGS)
{
	SharedWatch *copy = palloc(sizeof(SharedWatch));
	bool		sees_all;
	int			n;
	int			i;

	registry_attach();
	sees_all = !proxy_loopback && sees_all_watches();
	InitMaterializedSRF(fcinfo, 0);

	registry_lock(LW_SHARED);
	n = watch_registry->high_water;
	registry_unlock();
	for (i = 0; i < n; i++)
	{
		CHECK_FOR_INTERRUPTS();
		registry_lock(LW_SHARED);
		memcpy(copy, &watch_registry->slots[i], sizeof(SharedWatch));
		registry_unlock();
		if (copy->state != WATCH_FREE && may_see_watch(copy, sees_all))
			add_row((ReturnSetInfo *) fcinfo->resultinfo, copy);
	}
	return (Datum) 0;
}
