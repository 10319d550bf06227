/*-------------------------------------------------------------------------
 *
 * dump.c
 *	  Takes a member's store through pg_dump and pg_restore.
 *
 * pg_dump saves no table of an extension but its configuration tables.  Ours,
 * information_schema.pg_quorum_store, never has a row.  The query with which
 * pg_dump reads it adds those of quorum_dump_rows(), and its trigger imports
 * the rows that a restore inserts.
 *
 * The rows are an empty one, the chunks of a snapshot file, and NULL.  After
 * "pg_dump --inserts" each is a transaction, so the file is collected for the
 * session.
 *
 * Every member's dump has the store, or a job would stop saving it when a
 * cluster of one grows.  A restore takes it only into an empty store.
 *
 * The dump of a proxy instead has a row that marks the restored database
 * (member/process/proxy_mark.c), and then one for each named watch.  Were their
 * table a configuration table, only its owner could dump the database.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_type_d.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/buffile.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "declarations/privilege.h"
#include "declarations/table_privilege.h"
#include "member/member.h"
#include "member/process/proxy_mark.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "settings/settings.h"
#include "sql/copy/export.h"
#include "sql/copy/import.h"
#include "sql/notify/named/changes.h"
#include "sql/notify/named/table.h"
#include "sql/sql.h"
#include "sql/utility/last_copy.h"
#include "storage/am.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/bytes.h"
#include "util/compat.h"
#include "util/pbmem.h"
#include "util/reason.h"

#define PROXY_ROW	"proxy"
#define WATCH_ROW	"watch"		/* before a packed NamedWatch */

#define OMIT_IN_DUMP \
	"To leave the store out, give pg_dump --exclude-table-data=information_schema.pg_quorum_store."
#define OMIT_IN_RESTORE \
	"To leave the store out, give pg_restore --exclude-schema=information_schema."

static bool
may_use_schema(void)
{
	return DatumGetBool(DirectFunctionCall2(has_schema_privilege_name,
											CStringGetTextDatum("quorum"),
											CStringGetTextDatum("USAGE")));
}

static bool
is_of_proxy(void)
{
	return setting_is_proxy || proxy_mark_read(true) == MARK_PRESENT;
}

/* Could the role list or create this watch with that function? */
static bool
may_handle_watch(const Quorum__NamedWatch *watch, const char *function)
{
	return may_use_schema() && function_is_granted(function, GetUserId()) &&
		(setting_prefix[0] == '\0' || superuser() ||
		 prefix_covers_range(proxy_known_prefix(prefix_own()), watch->key,
							 watch->range_end));
}

static bool
has_users_or_roles(Relation store)
{
	struct StoreAuthItem *items;
	int			count;

	(void) store_read_state(store, &items, &count);
	return count > 0;
}

/* ----------------------------------------------------------------
 *	The dump
 * ----------------------------------------------------------------
 */

static bool
is_removed(void)
{
	MemberStatus status;

	if (!storage_preloaded())
		return false;
	member_get_status(&status);
	return status.cause == CAUSE_REMOVED;
}

/* Has this database a store that is worth saving? */
static bool
has_store(void)
{
	Relation	store;
	bool		is_used;

	if (!last_copy_may_be_here() || is_removed())
		return false;
	store = member_open_store_if_any();
	if (store == NULL)
		return false;
	is_used = last_copy_is_used(store);
	sql_end_read(store);
	return is_used;
}

static bool
is_alone(void)
{
	Relation	store = member_open_store();
	bool		alone = last_copy_is_alone(store);

	sql_end_read(store);
	return alone;
}

/*
 * Without users, whose passwords are secret, the file tells no more than
 * quorum.mvcc.  So the role of an application can go on making its dumps.
 */
static bool
may_dump(Relation store)
{
	if (!may_use_schema() ||
		store_check_admin(store, sql_caller(store)) != STORE_OK)
		return false;
	return function_is_granted("export", GetUserId()) ||
		(table_is_granted(RelationGetRelid(store), GetUserId(), ACL_SELECT) &&
		 !has_users_or_roles(store));
}

static void
require_dumper(void)
{
	Relation	store = member_open_store();

	if (!may_dump(store))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to dump the store of pg_quorum"),
				 errdetail("This database has the store, which its dump must not lack."),
				 errhint("Dump as a superuser, or as a role that may call quorum.export().  " OMIT_IN_DUMP)));
	sql_end_read(store);
}

/* The errors of a read do not know how to get a dump all the same */
static void
name_way_out(void *arg)
{
	errcontext("dump of the store of pg_quorum.  For this member's own state, which may be old, set PGOPTIONS='-c pg_quorum.keys_consistency=serializable'.  " OMIT_IN_DUMP);
}

/*
 * The only member has no stale state.  Any other fails without a quorum, since
 * pg_dump would not show a warning.
 */
static ExportRun *
begin_export(void)
{
	ErrorContextCallback callback = {error_context_stack, name_way_out, NULL};
	bool		serializable = is_alone() ||
		setting_keys_consistency != KEYS_LINEARIZABLE;
	ExportRun  *run;

	if (!serializable)
		error_context_stack = &callback;
	run = export_begin(serializable, true);
	error_context_stack = callback.previous;
	return run;
}

static ExportRun *
begin_dump(void)
{
	ExportRun  *run;

	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("standby"),
				 errmsg("cannot dump the store of pg_quorum on a standby"),
				 errdetail("The primary could remove versions of keys while they are read."),
				 errhint("Dump the primary.  " OMIT_IN_DUMP)));
	require_dumper();
	run = begin_export();
	require_dumper();			/* a user may have been added meanwhile */
	return run;
}

static void *
watch_row(const Quorum__NamedWatch *watch)
{
	size_t		len;
	char	   *packed = pb_pack(&watch->base, &len);
	ProtobufCBinaryData row = bytes_concat(bytes_of_string(WATCH_ROW), packed,
										   len);

	return DatumGetPointer(bytes_datum(row.data, row.len));
}

/* A list of bytea */
static List *
rows_of_proxy(void)
{
	List	   *rows = list_make1(cstring_to_text(PROXY_ROW));
	ListCell   *cell;

	foreach(cell, named_table_read(NULL))
	{
		if (!named_watch_is_valid(lfirst(cell)))
			continue;
		if (!may_handle_watch(lfirst(cell), "scan_watches"))
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
					 errmsg("permission denied to dump a named watch of pg_quorum"),
					 errhint("Dump as a superuser, or as a role with quorum_reader whose prefix has the watched keys.")));
		rows = lappend(rows, watch_row(lfirst(cell)));
	}
	return rows;
}

/* At most one of them is set */
typedef struct Dump
{
	ExportRun  *store;
	List	   *proxy_rows;
} Dump;

/* quorum_dump_rows() */
PG_FUNCTION_INFO_V1(quorum_dump_rows);
Datum
quorum_dump_rows(PG_FUNCTION_ARGS)
{
	FuncCallContext *funcctx;
	Dump	   *dump;
	bytea	   *chunk;

	if (SRF_IS_FIRSTCALL())
	{
		MemoryContext old_context;

		funcctx = SRF_FIRSTCALL_INIT();
		old_context = MemoryContextSwitchTo(funcctx->multi_call_memory_ctx);
		funcctx->user_fctx = dump = palloc0(sizeof(Dump));
		if (has_store())
			dump->store = begin_dump();
		else if (is_of_proxy())
			dump->proxy_rows = rows_of_proxy();
		MemoryContextSwitchTo(old_context);
	}
	funcctx = SRF_PERCALL_SETUP();
	dump = funcctx->user_fctx;
	if ((int) funcctx->call_cntr < list_length(dump->proxy_rows))
	{
		chunk = list_nth(dump->proxy_rows, (int) funcctx->call_cntr);
		SRF_RETURN_NEXT(funcctx, PointerGetDatum(chunk));
	}
	if (dump->store == NULL)
		SRF_RETURN_DONE(funcctx);
	if (funcctx->call_cntr == 0)
		SRF_RETURN_NEXT(funcctx, CStringGetTextDatum(""));
	chunk = export_next(dump->store);
	if (chunk != NULL)
		SRF_RETURN_NEXT(funcctx, PointerGetDatum(chunk));
	dump->store = NULL;
	SRF_RETURN_NEXT_NULL(funcctx);
}

/* ----------------------------------------------------------------
 *	The restore
 * ----------------------------------------------------------------
 */

/* What has arrived of the file.  After an error it stays until the next one. */
static BufFile *arrived;
static uint64 arrived_bytes;

static void
forget_arrived(void)
{
	BufFile    *file = arrived;

	arrived = NULL;
	arrived_bytes = 0;
	if (file != NULL)
		BufFileClose(file);
}

static void
require_importer(void)
{
	if (!may_use_schema() || !function_is_granted("import", GetUserId()))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to restore the store of pg_quorum"),
				 errhint("Restore as a superuser, or as a role that may call quorum.import().  " OMIT_IN_RESTORE)));
}

/* The import would refuse these too, but with hints for its own arguments */
static void
require_empty_store(Relation table)
{
	Relation	store;

	if (!last_copy_may_be_here())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_store"),
				 errmsg("the dump has a store of pg_quorum, but this database keeps none"),
				 errhint("Restore it on a member, into the database that pg_quorum.database names.  " OMIT_IN_RESTORE)));
	if (table->rd_createSubid != InvalidSubTransactionId)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_store"),
				 errmsg("cannot restore the store of pg_quorum in the transaction that creates the extension"),
				 errhint("Run CREATE EXTENSION pg_quorum before, or restore without --single-transaction.")));
	sql_require_writable("import");
	store = sql_begin_import_read(false);
	if (store_read_meta(store)->live_keys > 0 || has_users_or_roles(store))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("import_not_empty"),
				 errmsg("cannot restore a dump into a store of pg_quorum that is not empty"),
				 errdetail("The store stays as it is."),
				 last_copy_is_alone(store) ?
				 errhint("To replace it, run pg_restore --clean with PGOPTIONS='-c pg_quorum.allow_drop=on'.  " OMIT_IN_RESTORE) :
				 errhint("Restore it into a new cluster.  " OMIT_IN_RESTORE)));
	sql_end_read(store);
}

static void
begin_restore(Relation table)
{
	MemoryContext old_context;

	forget_arrived();
	require_empty_store(table);
	old_context = MemoryContextSwitchTo(TopMemoryContext);
	arrived = BufFileCreateTemp(true);
	MemoryContextSwitchTo(old_context);
}

static void
refuse_dump(const char *wrong)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
			 errreason("import_damaged"),
			 errmsg("the store of pg_quorum in the dump is damaged"),
			 errdetail_internal("%s", wrong)));
}

/* A BoltInput */
static void
read_arrived(uint64 offset, void *bytes, size_t len, void *arg)
{
	if (BufFileSeek(arrived, 0, (off_t) offset, SEEK_SET) != 0 ||
		BufFileRead(arrived, bytes, len) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read from a temporary file")));
}

static void
end_restore(void)
{
	LOCAL_FCINFO(defaults, FUNC_MAX_ARGS);
	const char *wrong = load_check_digest(arrived_bytes, read_arrived, NULL);
	Load	   *load = NULL;
	ImportRun  *run;

	if (wrong == NULL)
		load = load_open_snapshot(arrived_bytes, read_arrived, NULL, &wrong);
	if (load == NULL)
		refuse_dump(wrong);

	/* as quorum.import(everything => true), which replaces nothing */
	InitFunctionCallInfoData(*defaults, NULL, FUNC_MAX_ARGS, InvalidOid, NULL,
							 NULL);
	for (int i = 0; i < FUNC_MAX_ARGS; i++)
		defaults->args[i].isnull = true;
	run = import_create(defaults, 0, 2);
	run->everything = true;
	import_load(run, load);
	forget_arrived();
}

/* A store that is in use must not be put out of service by a restore */
static void
restore_proxy_row(void)
{
	Relation	store;
	bool		is_in_use = false;

	if (is_of_proxy())
		return;
	require_importer();
	store = last_copy_may_be_here() ? member_open_store_if_any() : NULL;
	if (store != NULL)
	{
		is_in_use = last_copy_is_used(store) ||
			(store_is_formatted(store) && !last_copy_is_alone(store));
		sql_end_read(store);
	}
	if (is_in_use)
		ereport(WARNING,
				(errmsg("the dump is of a proxy, but this database has a store of pg_quorum"),
				 errdetail("It keeps its own keys and locks.")));
	else
		proxy_mark_write();
	CommandCounterIncrement();
}

static bool
is_text(const char *name)
{
	return pg_verifymbstr(name, (int) strlen(name), true);
}

/* A watch that the database has already stays as it is */
static void
restore_watch_row(const char *packed, size_t len)
{
	Quorum__NamedWatch *watch = (Quorum__NamedWatch *)
		pb_unpack(&quorum__named_watch__descriptor, packed, len);

	/* a member would pass it on to another cluster than the proxy's */
	if (!is_of_proxy())
		return;
	if (watch == NULL || !named_watch_is_valid(watch) ||
		!is_text(watch->channel) || !is_text(watch->created_by))
		refuse_dump("A named watch is not valid in this database.");
	if (!may_handle_watch(watch, "create_watch"))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to restore the watch \"%s\"",
						watch->channel),
				 errhint("Restore as a superuser, or as a role that may create it.  " OMIT_IN_RESTORE)));
	if (named_table_insert(watch) && setting_is_proxy)
		named_changes_note_row();
}

/*
 * quorum.restore_dump_row(): trigger before each inserted row, which it skips
 */
PG_FUNCTION_INFO_V1(quorum_restore_dump_row);
Datum
quorum_restore_dump_row(PG_FUNCTION_ARGS)
{
	TriggerData *trigger = (TriggerData *) fcinfo->context;
	bytea	   *chunk;
	Datum		value;
	bool		isnull;

	if (!CALLED_AS_TRIGGER(fcinfo) || trigger->tg_trigtuple == NULL ||
		SPI_gettypeid(RelationGetDescr(trigger->tg_relation), 1) != BYTEAOID)
		ereport(ERROR,
				(errcode(ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED),
				 errmsg("function \"%s\" must be the trigger of table \"%s\"",
						"quorum.restore_dump_row", "pg_quorum_store")));
	value = heap_getattr(trigger->tg_trigtuple, 1,
						 RelationGetDescr(trigger->tg_relation), &isnull);
	chunk = isnull ? NULL : DatumGetByteaPP(value);
	if (chunk != NULL && arrived == NULL &&
		bytes_are(VARDATA_ANY(chunk), VARSIZE_ANY_EXHDR(chunk), PROXY_ROW))
	{
		restore_proxy_row();
		return PointerGetDatum(NULL);
	}
	if (chunk != NULL && arrived == NULL &&
		VARSIZE_ANY_EXHDR(chunk) > strlen(WATCH_ROW) &&
		memcmp(VARDATA_ANY(chunk), WATCH_ROW, strlen(WATCH_ROW)) == 0)
	{
		restore_watch_row(VARDATA_ANY(chunk) + strlen(WATCH_ROW),
						  VARSIZE_ANY_EXHDR(chunk) - strlen(WATCH_ROW));
		return PointerGetDatum(NULL);
	}

	require_importer();
	if (chunk != NULL && VARSIZE_ANY_EXHDR(chunk) == 0)
		begin_restore(trigger->tg_relation);
	else if (arrived == NULL)
		refuse_dump("Its first row is missing, or was refused.");
	else if (chunk == NULL)
		end_restore();
	else
	{
		BufFileWrite(arrived, VARDATA_ANY(chunk), VARSIZE_ANY_EXHDR(chunk));
		arrived_bytes += VARSIZE_ANY_EXHDR(chunk);
	}
	return PointerGetDatum(NULL);
}
