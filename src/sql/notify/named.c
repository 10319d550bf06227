/*-------------------------------------------------------------------------
 *
 * named.c
 *	  Named watches, which are stored in a table.
 *
 * Named watches outlive sessions.  The table quorum.named_watch defines which
 * of them exist, and their slots in the registry are made from it.  A session
 * that creates or drops a named watch changes the row immediately and the slot
 * at commit.  When the notifier starts, it makes the slots from the rows.
 *
 * The table quorum.watch_progress has one revision for all named watches.  The
 * notifier updates it from time to time.  Each watch has received its events
 * up to that revision, or up to its start revision if that is greater.
 *
 * Both tables belong to the owner of the extension.  Users can only change
 * them through the functions in this file, which run as that owner, as foreign
 * key checks do.  Row-level security without a policy keeps out the role
 * pg_write_all_data, which could also lock the rows that the notifier changes.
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
#include "sql/notify/outpost.h"
#include "sql/notify/session.h"
#include "util/progress.h"
#include "settings/prefix.h"
#include "settings/settings.h"
#include "sql/sql.h"

#include "util/compat.h"
#include "util/reason.h"

/* A row of quorum.named_watch */
typedef struct NamedWatch
{
	WatchSpec	spec;
	char		channel[NAMEDATALEN];
	Oid			role;
	WatchState	state;			/* ACTIVE, ENDED or DENIED */
} NamedWatch;

/* ----------------------------------------------------------------
 *	Access to the tables
 * ----------------------------------------------------------------
 */

/* How often read_table() tries again to lock the tables */
#define LOCK_EVERY_USEC		100000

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

/*
 * named_find_store() -- the relation of the store, or InvalidOid if the
 * extension does not exist.
 */
Oid
named_find_store(void)
{
	return find_relation("mvcc");
}

/*
 * named_lock_tables() -- lock both tables until the end of the transaction, so
 * that they cannot disappear between this check and a query.  Returns false if
 * that is not possible now.
 *
 * Only the owner can keep a reader out; create_watch() keeps a writer out too.
 * (Everybody can lock the extension, with ALTER FUNCTION ... DEPENDS ON
 * EXTENSION.)  DROP EXTENSION may hold one of the tables and wait for the
 * other, so this never waits.
 */
bool
named_lock_tables(LOCKMODE mode)
{
	static const char *const tables[] = {"named_watch", "watch_progress"};
	size_t		i;

	for (i = 0; i < lengthof(tables); i++)
	{
		Oid			table = find_relation(tables[i]);

		if (!OidIsValid(table) ||
			!ConditionalLockRelationOid(table, mode) ||
			find_relation(tables[i]) != table)
			return false;
	}
	return true;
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
	if (outpost_is_needed())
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
	Oid			store;
	Oid			progress = find_relation("watch_progress");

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

	/* until the watch has a slot, named_save_progress() could pass its start */
	LockRelationOid(progress, ShareLock);
	spec.told_revision = session_watch_start(0, &spec, true, &store);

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

	session_add_watch(&spec, channel, true, store);
	UnlockRelationOid(progress, ShareLock);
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
	session_drop_named(channel);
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
	named->role =
		get_role_oid(NameStr(*DatumGetName(SPI_getbinval(tuple, desc, 9,
														 &isnull))), true);
	if (!DatumGetBool(SPI_getbinval(tuple, desc, 10, &isnull)))
		named->state = WATCH_ACTIVE;
	else if (DatumGetBool(SPI_getbinval(tuple, desc, 11, &isnull)))
		named->state = WATCH_DENIED;
	else
		named->state = WATCH_ENDED;
	named->spec.prefix_len = DatumGetInt32(SPI_getbinval(tuple, desc, 12,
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

/*
 * Read both tables in a transaction of its own.  The list and its elements are
 * allocated in `context`.  Waits while the tables are locked, without an open
 * transaction.
 */
static List *
read_table(MemoryContext context, Oid *store, int64 *progress)
{
	List	   *list = NIL;
	MemoryContext old;
	uint64		i;

	*progress = 0;
	StartTransactionCommand();
	while (OidIsValid(find_relation("named_watch")) &&
		   !named_lock_tables(AccessShareLock))
	{
		CommitTransactionCommand();
		progress_note();
		pg_usleep(LOCK_EVERY_USEC);
		CHECK_FOR_INTERRUPTS();
		StartTransactionCommand();
	}
	PushActiveSnapshot(GetTransactionSnapshot());
	*store = named_find_store();
	if (OidIsValid(*store) && OidIsValid(find_relation("named_watch")))
	{
		SPI_connect();
		if (SPI_execute(psprintf("SELECT channel, key, range_end, puts, deletes,"
								 " payload OPERATOR(pg_catalog.=) 'revision', prev_value,"
								 " start_revision, created_by, ended_revision IS NOT NULL,"
								 " ended_by IS NOT DISTINCT FROM 'permission'::pg_catalog.text,"
								 " %s FROM quorum.named_watch",
								 catalog_watch_prefix(declarations_installed_version())),
						true, 0) != SPI_OK_SELECT)
			elog(ERROR, "could not read the named watches");
		old = MemoryContextSwitchTo(context);
		for (i = 0; i < SPI_processed; i++)
		{
			NamedWatch *named = make_named_watch(SPI_tuptable->vals[i],
												 SPI_tuptable->tupdesc);

			if (is_valid(named))
				list = lappend(list, named);
			else
				ereport(WARNING,
						(errcode(ERRCODE_DATA_EXCEPTION),
						 errmsg("named watch \"%s\" is not valid and is ignored",
								named->channel),
						 errhint("Remove it with quorum.drop_watch().")));
		}
		MemoryContextSwitchTo(old);
		if (SPI_execute("SELECT told_revision FROM quorum.watch_progress", true,
						1) != SPI_OK_SELECT)
			elog(ERROR, "could not read the progress of named watches");
		if (SPI_processed > 0)
		{
			bool		isnull;

			*progress = DatumGetInt64(SPI_getbinval(SPI_tuptable->vals[0],
													SPI_tuptable->tupdesc, 1,
													&isnull));
		}
		SPI_finish();
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	return list;
}

/* The slot of a named watch in any state; NULL if there is none */
static SharedWatch *
find_slot(const char *channel)
{
	int			i;

	for (i = 0; i < watch_registry->high_water; i++)
	{
		SharedWatch *watch = &watch_registry->slots[i];

		if (watch->state != WATCH_FREE && watch->named &&
			strcmp(watch->channel, channel) == 0)
			return watch;
	}
	return NULL;
}

/*
 * Make a slot for every row, and free the slots without a row.  The lock must
 * be held.  Returns the number of watches for which there was no slot.
 *
 * PENDING slots are left alone.  Their transaction has not yet committed, or
 * has not yet updated the registry.  It will increment named_generation when
 * it does, and the rows are then read again.
 */
static int
make_slots(List *rows, Oid store, int64 progress)
{
	int			missing = 0;
	int			i;
	ListCell   *lc;

	for (i = 0; i < watch_registry->high_water; i++)
	{
		SharedWatch *watch = &watch_registry->slots[i];
		bool		found = false;

		if (!watch->named || watch->state == WATCH_FREE ||
			watch->state == WATCH_PENDING)
			continue;
		foreach(lc, rows)
		{
			NamedWatch *named = lfirst(lc);

			if (strcmp(named->channel, watch->channel) == 0)
			{
				found = true;
				break;
			}
		}
		if (!found || watch->store != store)
			registry_free(watch);
	}

	foreach(lc, rows)
	{
		NamedWatch *named = lfirst(lc);
		SharedWatch *watch;

		if (find_slot(named->channel) != NULL)
			continue;
		named->spec.told_revision = Max(named->spec.told_revision, progress);
		watch = registry_add(&named->spec, named->channel, true, store);
		if (watch == NULL)
		{
			missing++;
			continue;
		}
		watch->role = named->role;
		watch->state = named->state;
	}
	return missing;
}

/*
 * named_load() -- see named.h.
 *
 * The tables are read without the registry's lock.  If a named watch was
 * created or dropped meanwhile, they are read again.
 */
uint64
named_load(int64 *progress)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum named watches",
												  ALLOCSET_DEFAULT_SIZES);
	uint64		generation;
	int			missing = 0;
	bool		done = false;

	do
	{
		Oid			store;
		List	   *rows;

		CHECK_FOR_INTERRUPTS();
		registry_lock(LW_SHARED);
		generation = watch_registry->named_generation;
		registry_unlock();

		rows = read_table(context, &store, progress);

		registry_lock(LW_EXCLUSIVE);
		if (generation == watch_registry->named_generation)
		{
			missing = make_slots(rows, store, *progress);
			done = true;
		}
		registry_unlock();
		MemoryContextReset(context);
	} while (!done);

	MemoryContextDelete(context);
	if (missing > 0)
		ereport(WARNING,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errmsg_plural("%d named watch is not served",
							   "%d named watches are not served", missing,
							   missing),
				 errdetail("All %d places for watches are in use.",
						   watch_registry->nslots),
				 errhint("Raise \"pg_quorum.max_watches\" and restart the server.")));
	return generation;
}

/*
 * named_least_told() -- the revision up to which all named watches in the
 * registry have received their events; PG_INT64_MAX if there are none.
 * *most is the highest revision of any.
 */
int64
named_least_told(int64 *most)
{
	int64		revision = PG_INT64_MAX;
	int			i;

	*most = 0;
	registry_lock(LW_SHARED);
	for (i = 0; i < watch_registry->high_water; i++)
	{
		const SharedWatch *watch = &watch_registry->slots[i];

		if (watch->named &&
			(watch->state == WATCH_PENDING || watch->state == WATCH_ACTIVE))
		{
			revision = Min(revision, watch->told_revision);
			*most = Max(*most, watch->told_revision);
		}
	}
	registry_unlock();
	return revision;
}

/*
 * named_save_progress() -- save the revision up to which all named watches
 * have received their events.  Returns the revision that was saved.
 *
 * That is an earlier one if there is a watch that the caller does not know yet,
 * for example because its transaction has not committed.
 */
int64
named_save_progress(int64 revision)
{
	Oid			types[1] = {INT8OID};
	Datum		values[1];
	int64		most;
	int64		least_told = named_least_told(&most);

	revision = Min(revision, least_told);
	values[0] = Int64GetDatum(revision);
	PushActiveSnapshot(GetTransactionSnapshot());
	execute_as_owner("UPDATE quorum.watch_progress SET told_revision = $1",
					 1, types, values, NULL);
	PopActiveSnapshot();
	return revision;
}

/*
 * The rows that the notifier changes.  It does not wait for a session that has
 * dropped a watch and not committed yet, since all watches would wait too.  If
 * that session rolls back, the row lacks the change, and the notifier finds out
 * again when the server has been restarted.
 */
#define UNLOCKED_ROWS(condition) \
	" WHERE channel OPERATOR(pg_catalog.=) ANY (ARRAY(SELECT channel" \
	" FROM quorum.named_watch WHERE " condition " FOR UPDATE SKIP LOCKED))"

/*
 * named_go_back() -- the store was replaced by an older one: no named watch
 * begins after this revision.
 */
void
named_go_back(int64 revision)
{
	Oid			types[1] = {INT8OID};
	Datum		values[1];

	values[0] = Int64GetDatum(revision);
	PushActiveSnapshot(GetTransactionSnapshot());
	execute_as_owner("UPDATE quorum.named_watch SET start_revision = $1"
					 UNLOCKED_ROWS("start_revision OPERATOR(pg_catalog.>) $1"),
					 1, types, values, NULL);
	PopActiveSnapshot();
}

/*
 * named_save_end() -- record that a named watch has ended.  The reason is
 * "compaction" if it has missed events, and "permission" if it is no longer
 * permitted.
 */
void
named_save_end(const char *channel, int64 revision, const char *reason)
{
	Oid			types[3] = {NAMEOID, INT8OID, TEXTOID};
	Datum		values[3];
	NameData	name;

	namestrcpy(&name, channel);
	values[0] = NameGetDatum(&name);
	values[1] = Int64GetDatum(revision);
	values[2] = CStringGetTextDatum(reason);
	PushActiveSnapshot(GetTransactionSnapshot());
	execute_as_owner("UPDATE quorum.named_watch SET ended_revision = $2, ended_by = $3"
					 UNLOCKED_ROWS("channel OPERATOR(pg_catalog.=) $1"),
					 3, types, values, NULL);
	PopActiveSnapshot();
}
