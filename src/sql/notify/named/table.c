/*-------------------------------------------------------------------------
 *
 * table.c
 *	  The named watches that are rows of quorum.named_watch.
 *
 * The table belongs to the owner of the extension.  Users change it only
 * through this file, which acts as that owner, as foreign key checks do.
 * Row-level security without a policy keeps out the role pg_write_all_data.
 *
 * It is read like a catalog.  A query would fix the snapshot of a transaction
 * that has only run LISTEN, and would not see later rows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/table.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "sql/notify/named/table.h"
#include "util/bytes.h"
#include "util/reason.h"

/*
 * The name proves nothing.  While the extension does not exist, whoever may
 * create schemas can give it to a table of their own.
 */
Oid
named_table_oid(void)
{
	Oid			schema = get_namespace_oid("quorum", true);
	Oid			extension;

	if (!OidIsValid(schema))
		return InvalidOid;
	extension = get_extension_oid("pg_quorum", true);
	if (!OidIsValid(extension) ||
		getExtensionOfObject(NamespaceRelationId, schema) != extension)
		return InvalidOid;
	return get_relname_relid("named_watch", schema);
}

static Relation
open_table(LOCKMODE mode)
{
	Oid			table = named_table_oid();

	return OidIsValid(table) ? try_relation_open(table, mode) : NULL;
}

/* By name, since updates of the extension add and drop columns; 0 if absent */
static Datum
column(Relation table, HeapTuple row, const char *name)
{
	TupleDesc	desc = RelationGetDescr(table);
	int			number = SPI_fnumber(desc, name);
	bool		isnull;

	return number > 0 ? heap_getattr(row, number, desc, &isnull) : (Datum) 0;
}

static ProtobufCBinaryData
bytes_column(Relation table, HeapTuple row, const char *name)
{
	ProtobufCBinaryData bytes = bytes_of_datum(column(table, row, name));

	return bytes_copy(bytes.data, bytes.len);
}

static char *
name_column(Relation table, HeapTuple row, const char *name)
{
	return pstrdup(NameStr(*DatumGetName(column(table, row, name))));
}

Quorum__NamedWatch *
named_table_decode(Relation table, HeapTuple row)
{
	Quorum__NamedWatch *watch = palloc(sizeof(*watch));
	char	   *payload = TextDatumGetCString(column(table, row, "payload"));

	quorum__named_watch__init(watch);
	watch->channel = name_column(table, row, "channel");
	watch->key = bytes_column(table, row, "key");
	watch->range_end = bytes_column(table, row, "range_end");
	watch->no_put = !DatumGetBool(column(table, row, "puts"));
	watch->no_delete = !DatumGetBool(column(table, row, "deletes"));
	watch->only_revision = strcmp(payload, "revision") == 0;
	watch->prev_value = DatumGetBool(column(table, row, "prev_value"));
	watch->prefix_length = DatumGetUInt32(column(table, row, "prefix_length"));
	watch->start_revision = DatumGetInt64(column(table, row, "start_revision"));
	watch->created_by = name_column(table, row, "created_by");
	return watch;
}

List *
named_table_read(const char *channel)
{
	Relation	table = open_table(AccessShareLock);
	List	   *watches = NIL;
	NameData	name;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	if (table == NULL)
		return NIL;
	namestrcpy(&name, channel != NULL ? channel : "");
	ScanKeyInit(&key, SPI_fnumber(RelationGetDescr(table), "channel"),
				BTEqualStrategyNumber, F_NAMEEQ, NameGetDatum(&name));
	scan = systable_beginscan(table, InvalidOid, false, NULL,
							  channel != NULL ? 1 : 0, &key);
	while ((row = systable_getnext(scan)) != NULL)
		watches = lappend(watches, named_table_decode(table, row));
	systable_endscan(scan);
	relation_close(table, AccessShareLock);
	return watches;
}

/* The lock keeps the extension's names until the transaction ends */
static Oid
lock_for_owner(void)
{
	Relation	table = open_table(RowExclusiveLock);
	Oid			owner;

	if (table == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_TABLE),
				 errreason("no_store"),
				 errmsg("relation \"%s\" does not exist",
						"quorum.named_watch")));
	owner = table->rd_rel->relowner;
	relation_close(table, NoLock);
	return owner;
}

/* Execute a statement as the table's owner.  Has it changed a row? */
static bool
execute_as_owner(const char *query, int nargs, Oid *types, Datum *values)
{
	Oid			owner = lock_for_owner();
	Oid			user;
	int			context;
	int			result;
	bool		changed;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(owner, context | SECURITY_LOCAL_USERID_CHANGE |
						   SECURITY_NOFORCE_RLS);
	SPI_connect();
	result = SPI_execute_with_args(query, nargs, types, values, NULL, false, 0);
	if (result < 0)
		elog(ERROR, "could not execute \"%s\": %s", query,
			 SPI_result_code_string(result));
	changed = SPI_processed > 0;
	SPI_finish();
	SetUserIdAndSecContext(user, context);
	return changed;
}

static Datum
name_datum(const char *name)
{
	return DirectFunctionCall1(namein, CStringGetDatum(name));
}

bool
named_table_insert(const Quorum__NamedWatch *watch)
{
	Oid			types[] = {NAMEOID, BYTEAOID, BYTEAOID, BOOLOID, BOOLOID,
	TEXTOID, BOOLOID, INT8OID, NAMEOID, INT4OID};
	Datum		values[] = {
		name_datum(watch->channel),
		bytes_datum(watch->key.data, watch->key.len),
		bytes_datum(watch->range_end.data, watch->range_end.len),
		BoolGetDatum(!watch->no_put),
		BoolGetDatum(!watch->no_delete),
		CStringGetTextDatum(watch->only_revision ? "revision" : "event"),
		BoolGetDatum(watch->prev_value),
		Int64GetDatum(watch->start_revision),
		name_datum(watch->created_by),
		Int32GetDatum((int32) watch->prefix_length)
	};

	return execute_as_owner("INSERT INTO quorum.named_watch (channel, key,"
							" range_end, puts, deletes, payload, prev_value,"
							" start_revision, created_by, prefix_length)"
							" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)"
							" ON CONFLICT DO NOTHING",
							lengthof(types), types, values);
}

bool
named_table_delete(const char *channel)
{
	Oid			type = NAMEOID;
	Datum		value = name_datum(channel);

	return execute_as_owner("DELETE FROM quorum.named_watch"
							" WHERE channel OPERATOR(pg_catalog.=) $1",
							1, &type, &value);
}
