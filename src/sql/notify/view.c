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
#include "member/member.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/feed/registry.h"
#include "sql/notify/named/named.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/sql.h"

#include "storage/open.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/compat.h"

#define WATCH_COLUMNS			12

static bool
is_named(const PlacedWatch *watch)
{
	return watch->pid == 0;
}

/*
 * Channel names of sessions are random.  A name is shown only to roles that
 * could act as the role that created the watch.
 */
static bool
may_see_channel(const PlacedWatch *watch)
{
	return is_named(watch) || watch->pid == MyProcPid ||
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
may_see_watch(const PlacedWatch *watch, bool sees_all)
{
	if (proxy_loopback && watch->database != MyDatabaseId)
		return false;
	return sees_all || has_privs_of_role(GetUserId(), watch->role);
}

static const char *
state_name(const PlacedWatch *watch)
{
	if (watch->is_pending)
		return "pending";
	return watch->is_behind ? "catching up" : "active";
}

/* Change a range to how this session names it; false if it begins elsewhere */
static bool
see_with_prefix(WatchRange *range)
{
	ProtobufCBinaryData prefix = proxy_known_prefix(prefix_own());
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
add_row(ReturnSetInfo *rsinfo, const PlacedWatch *watch)
{
	Datum		values[WATCH_COLUMNS] = {0};
	bool		isnull[WATCH_COLUMNS] = {false};
	WatchRange	range = watch->spec.range;

	if (!see_with_prefix(&range))
		return;
	if (may_see_channel(watch))
		values[0] = CStringGetTextDatum(watch->channel);
	else
		isnull[0] = true;
	values[1] = BoolGetDatum(is_named(watch));
	values[2] = Int32GetDatum(watch->pid);
	isnull[2] = is_named(watch);
	values[3] = ObjectIdGetDatum(watch->role);
	isnull[3] = !OidIsValid(watch->role);
	values[4] = bytes_datum(range.key, range.key_len);
	values[5] = bytes_datum(range.end, range.end_len);
	isnull[5] = range.end_len == 0;
	if (watch->spec.kinds == WATCH_PUT)
		values[6] = CStringGetTextDatum("PUT");
	else if (watch->spec.kinds == WATCH_DELETE)
		values[6] = CStringGetTextDatum("DELETE");
	else
		isnull[6] = true;
	values[7] = BoolGetDatum(watch->spec.prev_value);
	values[8] = CStringGetTextDatum(watch->spec.payload == WATCH_PAYLOAD_EVENT ?
									"event" : "revision");
	values[9] = Int64GetDatum(watch->spec.told_revision);
	values[10] = CStringGetTextDatum(state_name(watch));
	values[11] = Int64GetDatum((int64) watch->id);
	tuplestore_putvalues(rsinfo->setResult, rsinfo->setDesc, values, isnull);
}

/*
 * A named watch has no position of its own; its listeners begin at the present
 */
static PlacedWatch *
show_named(const NamedWatch *named)
{
	PlacedWatch *watch = palloc0(sizeof(PlacedWatch));
	int64		revision = Max(member_published_revision(),
							   feed_head().revision);

	watch->channel = pstrdup(named->channel);
	watch->spec = named->spec;
	watch->spec.told_revision = Max(named->spec.told_revision, revision);
	watch->role = get_role_oid(NameStr(named->created_by), true);
	watch->database = MyDatabaseId;
	return watch;
}

/* scan_watches(): the named watches, and those of this server's sessions */
PG_FUNCTION_INFO_V1(quorum_scan_watches);
Datum
quorum_scan_watches(PG_FUNCTION_ARGS)
{
	List	   *watches = NIL;
	bool		sees_all;
	ListCell   *lc;

	registry_attach();
	sees_all = !proxy_loopback && sees_all_watches();
	InitMaterializedSRF(fcinfo, 0);

	foreach(lc, named_all())
		watches = lappend(watches, show_named(lfirst(lc)));
	foreach(lc, list_concat(watches, registry_placed()))
	{
		CHECK_FOR_INTERRUPTS();
		if (may_see_watch(lfirst(lc), sees_all))
			add_row((ReturnSetInfo *) fcinfo->resultinfo, lfirst(lc));
	}
	return (Datum) 0;
}
