/*-------------------------------------------------------------------------
 *
 * rows.c
 *	  Convert keys, values and events to SQL values and rows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/rows.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "util/bytes.h"
#include "json/pbjson.h"
#include "settings/prefix.h"
#include "sql.h"
#include "sql/mixed_encodings.h"

#include "util/compat.h"

/*
 * sql_bytes_datum() -- see sql.h.
 */
Datum
sql_bytes_datum(const ProtobufCBinaryData *bytes, SqlForm form)
{
	if (form == SQL_TEXT && unlikely(!pbjson_is_text(bytes->data, bytes->len)))
		ereport(ERROR,
				(errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				 errmsg("key or value is not text in the database encoding"),
				 errhint("Use the form of the function that takes and returns bytea.")));
	if (form == SQL_TEXT)
		text_require_unambiguous(*bytes);
	return bytes_datum(bytes->data, bytes->len);
}

/*
 * sql_result_desc() -- see sql.h.
 */
TupleDesc
sql_result_desc(FunctionCallInfo fcinfo)
{
	FmgrInfo   *flinfo = fcinfo->flinfo;

	if (flinfo->fn_extra == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(flinfo->fn_mcxt);
		TupleDesc	desc;

		if (get_call_result_type(fcinfo, NULL, &desc) != TYPEFUNC_COMPOSITE)
			elog(ERROR, "function %u must return a composite type",
				 flinfo->fn_oid);
		flinfo->fn_extra = BlessTupleDesc(desc);
		MemoryContextSwitchTo(old);
	}
	return flinfo->fn_extra;
}

void
row_add_if(SqlRow *row, bool known, Datum value)
{
	Assert(row->n < (int) lengthof(row->values));
	row->values[row->n] = value;
	row->isnull[row->n++] = !known;
}

void
row_add_text(SqlRow *row, const char *text)
{
	row_add_if(row, text != NULL, text != NULL ? CStringGetTextDatum(text) : 0);
}

Datum
row_result(FunctionCallInfo fcinfo, SqlRow *row)
{
	Assert(sql_result_desc(fcinfo)->natts <= row->n);
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo),
											 row->values, row->isnull));
}

Datum
sql_text_array(const List *texts)
{
	Datum	   *elements = palloc(list_length(texts) * sizeof(Datum));

	for (int i = 0; i < list_length(texts); i++)
		elements[i] = CStringGetTextDatum(list_nth(texts, i));
	return PointerGetDatum(construct_array(elements, list_length(texts),
										   TEXTOID, -1, false, TYPALIGN_INT));
}

char *
sql_id_text(uint64 id)
{
	return id == 0 ? NULL : psprintf("%016llx", (unsigned long long) id);
}

/* A key of the store by the name that it has in this session */
static Datum
key_datum(ProtobufCBinaryData key, SqlForm form)
{
	key = prefix_remove(prefix_current(), key);
	return sql_bytes_datum(&key, form);
}

void
sql_kv_values(const Mvccpb__KeyValue *kv, SqlForm form, bool keys_only,
			  Datum *values, bool *isnull)
{
	memset(isnull, 0, SQL_KV_COLUMNS * sizeof(bool));
	values[0] = key_datum(kv->key, form);
	isnull[1] = keys_only;
	values[1] = keys_only ? 0 : sql_bytes_datum(&kv->value, form);
	values[2] = Int64GetDatum(sql_shown_revision(kv->create_revision));
	values[3] = Int64GetDatum(sql_shown_revision(kv->mod_revision));
	values[4] = Int64GetDatum(kv->version);
	values[5] = Int64GetDatum(kv->lease);
}

Datum
sql_kv_datum(FunctionCallInfo fcinfo, const Mvccpb__KeyValue *kv, SqlForm form)
{
	Datum		values[SQL_KV_COLUMNS];
	bool		isnull[SQL_KV_COLUMNS];

	sql_kv_values(kv, form, false, values, isnull);
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo), values,
											 isnull));
}

void
sql_event_values(const Mvccpb__Event *event, SqlForm form, Datum *values,
				 bool *isnull)
{
	const Mvccpb__KeyValue *kv = event->kv;
	bool		is_delete = event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE;

	memset(isnull, 0, SQL_EVENT_COLUMNS * sizeof(bool));
	values[0] = CStringGetTextDatum(is_delete ? "DELETE" : "PUT");
	values[1] = key_datum(kv->key, form);
	isnull[2] = is_delete;
	values[2] = is_delete ? 0 : sql_bytes_datum(&kv->value, form);
	values[3] = Int64GetDatum(kv->create_revision);
	values[4] = Int64GetDatum(kv->mod_revision);
	values[5] = Int64GetDatum(kv->version);
	values[6] = Int64GetDatum(kv->lease);
	isnull[7] = event->prev_kv == NULL;
	values[7] = isnull[7] ? 0 : sql_bytes_datum(&event->prev_kv->value, form);
}

static void
sink_begin(SqlRowSink *sink, FunctionCallInfo fcinfo, SqlForm form, int flags)
{
	memset(sink, 0, sizeof(*sink));
	InitMaterializedSRF(fcinfo, flags);
	sink->rsinfo = (ReturnSetInfo *) fcinfo->resultinfo;
	sink->form = form;
	sink->row_context = AllocSetContextCreate(CurrentMemoryContext,
											  "pg_quorum row",
											  ALLOCSET_DEFAULT_SIZES);
}

void
sql_sink_begin(SqlRowSink *sink, FunctionCallInfo fcinfo, SqlForm form)
{
	sink_begin(sink, fcinfo, form, 0);
}

void
sql_sink_begin_scalar(SqlRowSink *sink, FunctionCallInfo fcinfo, SqlForm form)
{
	sink_begin(sink, fcinfo, form, MAT_SRF_USE_EXPECTED_DESC);
}

void
sql_sink_row(SqlRowSink *sink, Datum *values, bool *isnull)
{
	tuplestore_putvalues(sink->rsinfo->setResult, sink->rsinfo->setDesc, values,
						 isnull);
	sink->rows++;
}

void
sql_sink_end(SqlRowSink *sink)
{
	MemoryContextDelete(sink->row_context);
}

bool
sql_sink_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	SqlRowSink *sink = arg;
	MemoryContext old = MemoryContextSwitchTo(sink->row_context);
	Datum		values[SQL_KV_COLUMNS];
	bool		isnull[SQL_KV_COLUMNS];

	sql_kv_values(kv, sink->form, sink->keys_only, values, isnull);
	sql_sink_row(sink, values, isnull);
	MemoryContextSwitchTo(old);
	MemoryContextReset(sink->row_context);
	return true;
}

bool
sql_sink_event(const Mvccpb__Event *event, void *arg)
{
	SqlRowSink *sink = arg;
	MemoryContext old = MemoryContextSwitchTo(sink->row_context);
	Datum		values[SQL_EVENT_COLUMNS];
	bool		isnull[SQL_EVENT_COLUMNS];

	sql_event_values(event, sink->form, values, isnull);
	sql_sink_row(sink, values, isnull);
	MemoryContextSwitchTo(old);
	MemoryContextReset(sink->row_context);
	return true;
}
