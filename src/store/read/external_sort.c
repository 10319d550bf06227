/*-------------------------------------------------------------------------
 *
 * external_sort.c
 *	  Sorts a range that does not fit into memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/external_sort.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/tuplesort.h"
#include "utils/typcache.h"

#include "store/read/external_sort.h"

typedef enum SortColumn
{
	COLUMN_KEY,
	COLUMN_VALUE,
	COLUMN_CREATE_REVISION,
	COLUMN_MOD_REVISION,
	COLUMN_VERSION,
	COLUMN_LEASE,
	SORT_COLUMNS
} SortColumn;

static const SortColumn column_of_target[] = {
	[ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY] = COLUMN_KEY,
	[ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VERSION] = COLUMN_VERSION,
	[ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE] = COLUMN_CREATE_REVISION,
	[ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD] = COLUMN_MOD_REVISION,
	[ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE] = COLUMN_VALUE
};

struct ExternalSort
{
	Tuplesortstate *tuples;
	TupleTableSlot *slot;
};

static Oid
type_of(SortColumn column)
{
	return column <= COLUMN_VALUE ? BYTEAOID : INT8OID;
}

static TupleDesc
describe_columns(void)
{
	List	   *columns = NIL;

	for (int i = 0; i < SORT_COLUMNS; i++)
		columns = lappend(columns, makeNullConst(type_of(i), -1, InvalidOid));
	return ExecTypeFromExprList(columns);
}

static Oid
sort_operator(SortColumn column, bool descending)
{
	const TypeCacheEntry *type =
		lookup_type_cache(type_of(column), TYPECACHE_LT_OPR | TYPECACHE_GT_OPR);

	return descending ? type->gt_opr : type->lt_opr;
}

ExternalSort *
external_sort_begin(const Etcdserverpb__RangeRequest *request)
{
	ExternalSort *sort = palloc(sizeof(ExternalSort));
	TupleDesc	desc = describe_columns();
	SortColumn	target = column_of_target[request->sort_target];
	bool		descending = request->sort_order ==
		ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	AttrNumber	columns[] = {target + 1, COLUMN_KEY + 1};
	Oid			operators[] = {sort_operator(target, descending),
	sort_operator(COLUMN_KEY, false)};
	Oid			collations[] = {InvalidOid, InvalidOid};
	bool		nulls_first[] = {false, false};

	sort->slot = MakeSingleTupleTableSlot(desc, &TTSOpsMinimalTuple);
	sort->tuples = tuplesort_begin_heap(desc, lengthof(columns), columns,
										operators, collations, nulls_first,
										work_mem, NULL, TUPLESORT_NONE);
	return sort;
}

void
external_sort_add(ExternalSort *sort, const KeyVersion *version)
{
	Datum	   *values = ExecClearTuple(sort->slot)->tts_values;

	memset(sort->slot->tts_isnull, 0, SORT_COLUMNS * sizeof(bool));
	values[COLUMN_KEY] = bytes_datum(version->key, version->key_len);
	values[COLUMN_VALUE] = bytes_datum(version->value, version->value_len);
	values[COLUMN_CREATE_REVISION] = Int64GetDatum(version->create_revision);
	values[COLUMN_MOD_REVISION] = Int64GetDatum(version->revision);
	values[COLUMN_VERSION] = Int64GetDatum(version->version);
	values[COLUMN_LEASE] = Int64GetDatum(version->lease);
	tuplesort_puttupleslot(sort->tuples, ExecStoreVirtualTuple(sort->slot));
	pfree(DatumGetPointer(values[COLUMN_KEY]));
	pfree(DatumGetPointer(values[COLUMN_VALUE]));
}

void
external_sort_perform(ExternalSort *sort)
{
	tuplesort_performsort(sort->tuples);
}

bool
external_sort_next(ExternalSort *sort, KeyVersion *version)
{
	const Datum *values = sort->slot->tts_values;
	ProtobufCBinaryData key;
	ProtobufCBinaryData value;

	if (!tuplesort_gettupleslot(sort->tuples, true, false, sort->slot, NULL))
		return false;
	slot_getallattrs(sort->slot);
	key = bytes_of_datum(values[COLUMN_KEY]);
	value = bytes_of_datum(values[COLUMN_VALUE]);
	*version = (KeyVersion) {
		.key = (const char *) key.data,
		.key_len = key.len,
		.value = (const char *) value.data,
		.value_len = value.len,
		.create_revision = DatumGetInt64(values[COLUMN_CREATE_REVISION]),
		.revision = DatumGetInt64(values[COLUMN_MOD_REVISION]),
		.version = DatumGetInt64(values[COLUMN_VERSION]),
		.lease = DatumGetInt64(values[COLUMN_LEASE])
	};
	return true;
}

void
external_sort_end(ExternalSort *sort)
{
	ExecDropSingleTupleTableSlot(sort->slot);
	tuplesort_end(sort->tuples);
	pfree(sort);
}
