/*-------------------------------------------------------------------------
 *
 * history.c
 *	  history(): the changes of keys between two revisions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/proxy.h"
#include "sql/history/history.h"
#include "store/read/meta.h"

/* max_rows never splits a revision, or the next page would miss the rest. */
void
history_read(FunctionCallInfo fcinfo, Relation *store, StoreEventVisit visit,
			 void *arg)
{
	ProtobufCBinaryData key;
	ProtobufCBinaryData end;
	int64		since;
	int64		until;
	int64		max_rows;
	int64		next_after;
	Quorum__StoreMeta *meta;
	StoreError	error;

	sql_arg_range(fcinfo, 0, 1, &key, &end);
	if (key.len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	since = sql_arg_count(fcinfo, 3, "since");
	until = sql_arg_count(fcinfo, 4, "until");
	max_rows = sql_arg_count(fcinfo, 5, "max_rows");

	*store = sql_begin_read(sql_arg_bool(fcinfo, 6));
	meta = store_read_meta(*store);
	if (since == 0)
		since = Max(meta->compacted_revision - 1, 0);
	if (since > meta->revision || until > meta->revision)
		error = STORE_FUTURE_REVISION;
	else
		error = store_events(*store, sql_caller(*store),
							 (const char *) key.data, (uint32) key.len,
							 (const char *) end.data, (uint32) end.len,
							 since, until, true, max_rows, visit, arg, &next_after);
	sql_end_read(*store);
	if (error != STORE_OK)
		sql_raise(error, meta->revision, meta->compacted_revision);
}

/* history(key, range_end, prefix, since, until, max_rows, serializable) */
static Datum
history_form(FunctionCallInfo fcinfo, SqlForm form)
{
	SqlRowSink	sink;
	Relation	store;

	sql_sink_begin(&sink, fcinfo, form);
	history_read(fcinfo, &store, sql_sink_event, &sink);
	sql_sink_end(&sink);
	return (Datum) 0;
}

KEY_FORMS(history)
