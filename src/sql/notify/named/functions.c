/*-------------------------------------------------------------------------
 *
 * functions.c
 *	  The SQL functions create_watch() and drop_watch().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/functions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"

#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/notify/arguments.h"
#include "sql/notify/named/changes.h"
#include "sql/notify/named/table.h"
#include "sql/notify/start.h"
#include "sql/sql.h"
#include "util/reason.h"

/* The definitions that a channel has; each may be NULL */
typedef struct Definitions
{
	bool		shares;			/* does the cluster keep named watches? */
	Quorum__NamedWatch *row;
	Quorum__NamedWatch *shared;
} Definitions;

/* The store is not this database's, and a row would be heard only here */
static void
require_writable(const char *function)
{
	if (proxy_loopback)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_database"),
				 errmsg("named watches are possible only in the database \"%s\"",
						setting_database),
				 errhint("Use quorum.watch() or quorum.watch_stream(), which end with their session.")));
	sql_require_local_write(function);
}

/* The row is read first, as in named.c */
static Definitions
find_definitions(const char *channel, bool serializable)
{
	Definitions found = {0};
	Quorum__NamedWatch *stored;
	List	   *shared;
	Relation	store;

	found.row = named_watch_in(named_table_read(channel), channel);
	if (proxy_is_on())
		return found;
	store = sql_begin_read(serializable);
	found.shares = named_watches_are_known(store);
	stored = named_watches_find(store, channel);
	sql_end_read(store);
	shared = stored != NULL ? list_make1(stored) : NIL;
	found.shared = named_watch_in(named_changes_apply(shared, channel),
								  channel);
	return found;
}

static WatchPayload
argument_payload(FunctionCallInfo fcinfo, int argno)
{
	char	   *payload = sql_arg_string(fcinfo, argno);

	if (payload == NULL || strcmp(payload, "event") == 0)
		return WATCH_PAYLOAD_EVENT;
	if (strcmp(payload, "revision") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized value \"%s\" for payload", payload),
				 errhint("Valid values are \"event\" and \"revision\".")));
	return WATCH_PAYLOAD_REVISION;
}

static void
define_watch(Quorum__NamedWatch *watch, char *channel, const WatchSpec *spec)
{
	quorum__named_watch__init(watch);
	watch->channel = channel;
	watch->key = bytes_of(spec->range.key, spec->range.key_len);
	watch->range_end = bytes_of(spec->range.end, spec->range.end_len);
	watch->no_put = (spec->kinds & WATCH_PUT) == 0;
	watch->no_delete = (spec->kinds & WATCH_DELETE) == 0;
	watch->only_revision = spec->payload == WATCH_PAYLOAD_REVISION;
	watch->prev_value = spec->prev_value;
	watch->prefix_length = (uint32) spec->prefix_len;
	watch->start_revision = spec->told_revision;
	watch->created_by = GetUserNameFromId(GetUserId(), false);
}

/* False if another transaction has just inserted a row for the channel */
static bool
try_create(const Quorum__NamedWatch *watch)
{
	/* session_watch_start() has waited for a read barrier */
	Definitions found = find_definitions(watch->channel, true);
	const Quorum__NamedWatch *known = found.row ? found.row : found.shared;

	if (known != NULL)
		named_changes_check(named_watch_is_alike(known, watch) ?
							WATCH_EXISTS_ALIKE : WATCH_EXISTS_UNLIKE,
							watch->channel);
	else if (found.shares)
		named_changes_create(watch);
	else if (named_table_insert(watch))
		named_changes_note_row();
	else
		return false;
	return true;
}

/*
 * create_watch(channel name, key, range_end, prefix, events, payload,
 * prev_value)
 *
 * Returns a revision.  Listeners hear the events after it.
 */
PG_FUNCTION_INFO_V1(quorum_create_watch);
Datum
quorum_create_watch(PG_FUNCTION_ARGS)
{
	WatchSpec	spec = {0};
	Quorum__NamedWatch watch;
	char	   *channel;

	sql_require_argument(fcinfo, 0, "channel");
	channel = NameStr(*PG_GETARG_NAME(0));
	if (channel[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("channel must not be empty")));
	argument_watch_range(fcinfo, 1, &spec.range);
	spec.kinds = argument_kinds(fcinfo, 4);
	spec.payload = argument_payload(fcinfo, 5);
	spec.prev_value = sql_arg_bool(fcinfo, 6);
	require_writable("create_watch");

	session_watch_start(0, &spec);
	define_watch(&watch, channel, &spec);
	while (!try_create(&watch))
		CHECK_FOR_INTERRUPTS();
	PG_RETURN_INT64(spec.told_revision);
}

/* A session drops only watches within its prefix */
static bool
may_drop(const Quorum__NamedWatch *watch)
{
	return watch != NULL && prefix_covers(prefix_current(), watch->key);
}

/* drop_watch(channel) */
PG_FUNCTION_INFO_V1(quorum_drop_watch);
Datum
quorum_drop_watch(PG_FUNCTION_ARGS)
{
	Definitions found;
	bool		dropped = false;
	char	   *channel;

	sql_require_argument(fcinfo, 0, "channel");
	channel = NameStr(*PG_GETARG_NAME(0));
	require_writable("drop_watch");

	found = find_definitions(channel, false);
	if (may_drop(found.row))
	{
		dropped = named_table_delete(channel);
		named_changes_note_row();
		/* the cluster may be taking the row over at this moment */
		if (found.shares && found.shared == NULL &&
			named_watch_is_valid(found.row))
			found.shared = found.row;
	}
	if (may_drop(found.shared))
		named_changes_drop(found.shared);
	else if (!dropped)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errreason("watch_not_found"),
				 errmsg("watch \"%s\" does not exist", channel),
				 errhint("Named watches are listed in the view quorum.watches; a watch of this session is ended with quorum.unwatch().")));
	PG_RETURN_BOOL(true);
}
