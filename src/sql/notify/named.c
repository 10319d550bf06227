/*-------------------------------------------------------------------------
 *
 * named.c
 *	  Named watches, which are stored in a table.
 *
 * The table quorum.named_watch defines which of them exist.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "util/bytes.h"
#include "declarations/declarations.h"
#include "member/member.h"
#include "migration/catalog.h"
#include "sql/notify/arguments.h"
#include "sql/notify/named.h"
#include "proxy/proxy.h"
#include "sql/notify/feed/registry.h"
#include "sql/notify/start.h"
#include "util/progress.h"
#include "settings/prefix.h"
#include "settings/settings.h"
#include "sql/sql.h"

#include "util/compat.h"
#include "util/reason.h"

/* ----------------------------------------------------------------
 *	Access to the tables
 * ----------------------------------------------------------------
 */

/*
 * A relation of the extension, or InvalidOid if it does not exist.
 *
 * The name proves nothing.  While the extension does not exist, whoever may
 * create schemas can give it to a view, which a worker would run as superuser.
 */
static Oid
find_relation(const char *name)
{
	Oid			schema = get_namespace_oid("quorum", true);
	Oid			extension = get_extension_oid("pg_quorum", true);

	if (!OidIsValid(schema) || !OidIsValid(extension) ||
		getExtensionOfObject(NamespaceRelationId, schema) != extension)
		return InvalidOid;
	return get_relname_relid(name, schema);
}

static bool changed = false;

static void
end_transaction(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_COMMIT && changed)
		registry_note_definitions();
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT)
		changed = false;
}

static void
note_change(void)
{
	UnregisterXactCallback(end_transaction, NULL);
	RegisterXactCallback(end_transaction, NULL);
	changed = true;
}

/*
 * The role that owns quorum.named_watch.  Locks the table, so that the
 * extension keeps its names until the transaction ends.
 */
static Oid
table_owner(void)
{
	Oid			table = find_relation("named_watch");
	HeapTuple	tuple;
	Oid			owner;

	if (OidIsValid(table))
		LockRelationOid(table, RowExclusiveLock);
	tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(table));
	if (!HeapTupleIsValid(tuple))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_TABLE),
				 errreason("no_store"),
				 errmsg("relation \"%s\" does not exist",
						"quorum.named_watch")));
	owner = ((Form_pg_class) GETSTRUCT(tuple))->relowner;
	ReleaseSysCache(tuple);
	return owner;
}

/* Execute one statement as the tables' owner.  Returns the number of rows. */
static uint64
execute_as_owner(const char *query, int nargs, Oid *types, Datum *values,
				 const char *nulls)
{
	Oid			owner = table_owner();
	Oid			user;
	int			context;
	int			result;
	uint64		rows;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(owner, context | SECURITY_LOCAL_USERID_CHANGE |
						   SECURITY_NOFORCE_RLS);
	SPI_connect();
	result = SPI_execute_with_args(query, nargs, types, values, nulls, false,
								   0);
	if (result < 0)
		elog(ERROR, "could not execute \"%s\": %s", query,
			 SPI_result_code_string(result));
	rows = SPI_processed;
	SPI_finish();
	SetUserIdAndSecContext(user, context);
	return rows;
}

/* ----------------------------------------------------------------
 *	create_watch and drop_watch
 * ----------------------------------------------------------------
 */

/* A worker that served them for ever would keep a database from being dropped */
static void
require_writable(const char *function)
{
	if (proxy_loopback)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_database"),
				 errmsg("named watches are possible only in the database \"%s\"",
						setting_database),
				 errdetail("A worker would have to stay connected to this database, which could then not be dropped."),
				 errhint("Use quorum.watch() or quorum.watch_stream(), which end with their session.")));
	sql_require_local_write(function);
}

/* Read the argument payload: 'event' (default) or 'revision' */
static WatchPayload
argument_payload(FunctionCallInfo fcinfo, int argno)
{
	char	   *payload;

	if (PG_ARGISNULL(argno))
		return WATCH_PAYLOAD_EVENT;
	payload = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (strcmp(payload, "event") == 0)
		return WATCH_PAYLOAD_EVENT;
	if (strcmp(payload, "revision") == 0)
		return WATCH_PAYLOAD_REVISION;
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for payload", payload),
			 errhint("Valid values are \"event\" and \"revision\".")));
	return WATCH_PAYLOAD_EVENT; /* keep compiler quiet */
}

/*
 * create_watch(channel name, key, range_end, prefix, events, payload,
 * prev_value)
 *
 * Returns a revision.  The watch receives the events after it.
 */
PG_FUNCTION_INFO_V1(quorum_create_watch);
Datum
quorum_create_watch(PG_FUNCTION_ARGS)
{
	static const char *const insert =
		"INSERT INTO quorum.named_watch (channel, key, range_end, puts, deletes, payload,"
		" prev_value, start_revision, created_by, prefix_length)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING";
	Oid			types[10] = {NAMEOID, BYTEAOID, BYTEAOID, BOOLOID, BOOLOID,
	TEXTOID, BOOLOID, INT8OID, NAMEOID, INT4OID};
	Datum		values[10];
	WatchSpec	spec;
	char	   *channel;
	NameData	user;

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

	namestrcpy(&user, GetUserNameFromId(GetUserId(), false));
	values[0] = PointerGetDatum(PG_GETARG_NAME(0));
	values[1] = bytes_datum(spec.range.key, spec.range.key_len);
	values[2] = bytes_datum(spec.range.end, spec.range.end_len);
	values[3] = BoolGetDatum((spec.kinds & WATCH_PUT) != 0);
	values[4] = BoolGetDatum((spec.kinds & WATCH_DELETE) != 0);
	values[5] = CStringGetTextDatum(spec.payload == WATCH_PAYLOAD_EVENT ?
									"event" : "revision");
	values[6] = BoolGetDatum(spec.prev_value);
	values[7] = Int64GetDatum(spec.told_revision);
	values[8] = NameGetDatum(&user);
	values[9] = Int32GetDatum(spec.prefix_len);
	if (execute_as_owner(insert, lengthof(types), types, values, NULL) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errreason("watch_exists"),
				 errmsg("watch \"%s\" already exists", channel)));

	note_change();
	PG_RETURN_INT64(spec.told_revision);
}

/*
 * drop_watch(channel)
 */
PG_FUNCTION_INFO_V1(quorum_drop_watch);
Datum
quorum_drop_watch(PG_FUNCTION_ARGS)
{
	Oid			types[2] = {NAMEOID, BYTEAOID};
	Datum		values[2];
	ProtobufCBinaryData prefix = prefix_current();
	char	   *channel;

	sql_require_argument(fcinfo, 0, "channel");
	channel = NameStr(*PG_GETARG_NAME(0));
	values[0] = PointerGetDatum(PG_GETARG_NAME(0));
	values[1] = bytes_datum(prefix.data, prefix.len);
	require_writable("drop_watch");
	if (execute_as_owner("DELETE FROM quorum.named_watch"
						 " WHERE channel OPERATOR(pg_catalog.=) $1"
						 " AND pg_catalog.position(key, $2) OPERATOR(pg_catalog.=) 1",
						 2, types, values, NULL) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errreason("watch_not_found"),
				 errmsg("watch \"%s\" does not exist", channel),
				 errhint("Named watches are listed in the view quorum.watches; a watch of this session is ended with quorum.unwatch().")));
	note_change();
	PG_RETURN_BOOL(true);
}

/* ----------------------------------------------------------------
 * Functions for the notifier
 * ----------------------------------------------------------------
 */

/* Copy the bytes of a key column */
static char *
copy_bytes(Datum datum, uint32 *len)
{
	ProtobufCBinaryData bytes = bytes_of_datum(datum);

	*len = (uint32) bytes.len;
	return (char *) bytes_copy(bytes.data, bytes.len).data;
}

/* Convert a row of quorum.named_watch */
static NamedWatch *
make_named_watch(HeapTuple tuple, TupleDesc desc)
{
	NamedWatch *named = palloc0(sizeof(NamedWatch));
	bool		isnull;

	namestrcpy((Name) named->channel,
			   NameStr(*DatumGetName(SPI_getbinval(tuple, desc, 1, &isnull))));
	named->spec.range.key = copy_bytes(SPI_getbinval(tuple, desc, 2, &isnull),
									   &named->spec.range.key_len);
	named->spec.range.end = copy_bytes(SPI_getbinval(tuple, desc, 3, &isnull),
									   &named->spec.range.end_len);
	if (DatumGetBool(SPI_getbinval(tuple, desc, 4, &isnull)))
		named->spec.kinds |= WATCH_PUT;
	if (DatumGetBool(SPI_getbinval(tuple, desc, 5, &isnull)))
		named->spec.kinds |= WATCH_DELETE;
	named->spec.payload = DatumGetBool(SPI_getbinval(tuple, desc, 6, &isnull)) ?
		WATCH_PAYLOAD_REVISION : WATCH_PAYLOAD_EVENT;
	named->spec.prev_value = DatumGetBool(SPI_getbinval(tuple, desc, 7,
														&isnull));
	named->spec.told_revision = DatumGetInt64(SPI_getbinval(tuple, desc, 8,
															&isnull));
	named->created_by = *DatumGetName(SPI_getbinval(tuple, desc, 9, &isnull));
	named->spec.prefix_len = DatumGetInt32(SPI_getbinval(tuple, desc, 10,
														 &isnull));
	return named;
}

/* Is it a prefix, and do all keys of the range have it? */
static bool
has_valid_prefix(const WatchSpec *spec)
{
	const WatchRange *range = &spec->range;
	ProtobufCBinaryData prefix = bytes_of(range->key, spec->prefix_len);
	ProtobufCBinaryData first = bytes_of("", 1);
	ProtobufCBinaryData last = first;

	if (spec->prefix_len == 0)
		return true;
	if (spec->prefix_len < 0 || prefix.len >= range->key_len ||
		memchr(range->key, 0, prefix.len) != NULL ||
		!prefix_is_valid(pnstrdup(range->key, prefix.len)))
		return false;
	prefix_add_to_range(prefix, &first, &last);
	return range->end_len == 0 ||
		prefix_covers(prefix, bytes_of(range->end, range->end_len)) ||
		bytes_equal(range->end, range->end_len, last.data, last.len);
}

/*
 * Can the watch be served?  create_watch() makes no other rows, but a superuser
 * can.  One of them would make every batch of the notifier fail.
 */
static bool
is_valid(const NamedWatch *named)
{
	return named->channel[0] != '\0' &&
		named->spec.range.key_len <= WATCH_MAX_KEY_BYTES &&
		named->spec.range.end_len <= WATCH_MAX_KEY_BYTES &&
		named->spec.told_revision >= 0 && has_valid_prefix(&named->spec);
}

List *
named_all(void)
{
	MemoryContext context = CurrentMemoryContext;
	List	   *list = NIL;

	if (!OidIsValid(find_relation("named_watch")))
		return NIL;
	{
		Oid			user;
		int			security;

		GetUserIdAndSecContext(&user, &security);
		SetUserIdAndSecContext(table_owner(),
							   security | SECURITY_LOCAL_USERID_CHANGE);
		PushActiveSnapshot(GetTransactionSnapshot());
		SPI_connect();
		SPI_execute(psprintf("SELECT channel, key, range_end, puts, deletes,"
							 " payload OPERATOR(pg_catalog.=) 'revision', prev_value,"
							 " start_revision, created_by, %s FROM quorum.named_watch",
							 catalog_watch_prefix(declarations_installed_version())),
					true, 0);
		MemoryContextSwitchTo(context);
		for (uint64 i = 0; i < SPI_processed; i++)
		{
			NamedWatch *named = make_named_watch(SPI_tuptable->vals[i],
												 SPI_tuptable->tupdesc);

			if (is_valid(named))
				list = lappend(list, named);
		}
		SPI_finish();
		PopActiveSnapshot();
		SetUserIdAndSecContext(user, security);
	}
	return list;
}

NamedWatch *
named_find(const char *channel)
{
	ListCell   *lc;

	foreach(lc, named_all())
	{
		if (strcmp(((NamedWatch *) lfirst(lc))->channel, channel) == 0)
			return lfirst(lc);
	}
	return NULL;
}

uint64
named_version(Relation tree)
{
	return RelationGetRelid(tree);
}

bool
named_offer_rows(void)
{
	return true;
}
