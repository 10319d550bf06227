/*-------------------------------------------------------------------------
 *
 * named.c
 *	  The definitions of named watches, as this session sees them.
 *
 * A row of this database comes first, then what the transaction has changed,
 * then the cluster's definition.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/named.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/notify/named/changes.h"
#include "sql/notify/named/named.h"
#include "sql/notify/named/table.h"
#include "sql/sql.h"
#include "storage/open.h"
#include "store/read/meta.h"

typedef struct StoreReading
{
	const char *channel;		/* NULL: all */
	List	   *watches;
} StoreReading;

/* A StorageReader */
static void
read_definitions(Relation store, void *arg)
{
	StoreReading *reading = arg;
	Quorum__NamedWatch *watch;

	if (!member_store_is_formatted(store))
		return;
	if (reading->channel == NULL)
		reading->watches = named_watches_read(store);
	else if ((watch = named_watches_find(store, reading->channel)) != NULL)
		reading->watches = list_make1(watch);
}

/* Known damage must not fail the LISTEN of an application's own channel */
static List *
read_store(const char *channel)
{
	StoreReading reading = {channel, NIL};
	Relation	store;

	if (proxy_is_on() || !OidIsValid(named_table_oid()))
		return NIL;
	store = storage_open(STORAGE_TREE, AccessShareLock, false);
	if (store == NULL)
		return NIL;
	if (damage_is_noted())
		(void) storage_try(store, read_definitions, &reading);
	else
		read_definitions(store, &reading);
	sql_end_read(store);
	return reading.watches;
}

static NamedWatch *
make_named(const Quorum__NamedWatch *watch)
{
	NamedWatch *named = palloc0(sizeof(*named));
	WatchSpec  *spec = &named->spec;

	strlcpy(named->channel, watch->channel, NAMEDATALEN);
	strlcpy(NameStr(named->created_by), watch->created_by, NAMEDATALEN);
	spec->range =
		watch_range_of(bytes_copy(watch->key.data, watch->key.len),
					   bytes_copy(watch->range_end.data, watch->range_end.len));
	spec->prefix_len = (int) watch->prefix_length;
	spec->kinds = (watch->no_put ? 0 : WATCH_PUT) |
		(watch->no_delete ? 0 : WATCH_DELETE);
	spec->prev_value = watch->prev_value;
	spec->payload = watch->only_revision ? WATCH_PAYLOAD_REVISION :
		WATCH_PAYLOAD_EVENT;
	spec->told_revision = watch->start_revision;
	return named;
}

/*
 * The rows are read first.  A row is deleted after the cluster has taken it
 * over, so the other order could miss both.
 */
static List *
read_named(const char *channel)
{
	List	   *rows = named_table_read(channel);
	List	   *shared = named_changes_apply(read_store(channel), channel);
	List	   *all = NIL;
	ListCell   *cell;

	foreach(cell, rows)
	{
		/* a superuser can insert any row */
		if (named_watch_is_valid(lfirst(cell)))
			all = lappend(all, make_named(lfirst(cell)));
	}
	foreach(cell, shared)
	{
		const Quorum__NamedWatch *watch = lfirst(cell);

		if (named_watch_in(rows, watch->channel) == NULL)
			all = lappend(all, make_named(watch));
	}
	return all;
}

NamedWatch *
named_find(const char *channel)
{
	List	   *found = read_named(channel);

	return found != NIL ? linitial(found) : NULL;
}

List *
named_all(void)
{
	return read_named(NULL);
}

uint64
named_version(Relation tree)
{
	return named_watches_version(tree);
}

int64
named_changed_at(Relation tree)
{
	return store_read_meta(tree)->watches_revision;
}
