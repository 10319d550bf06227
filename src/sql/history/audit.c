/*-------------------------------------------------------------------------
 *
 * audit.c
 *	  audit(), blame() and revision_at(): when, and by whom.
 *
 * The first two add two columns to the rows of history() and range().  So a
 * caller learns the author of a revision only with a key that the revision has
 * changed, and that the caller may read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/audit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "json/pbjson.h"
#include "member/admission/seats.h"
#include "proxy/proxy.h"
#include "sql/history/history.h"
#include "store/command.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"
#include "util/reason.h"

#define PROVENANCE_COLUMNS		2

typedef struct Audit
{
	SqlRowSink	sink;
	Relation	store;
	ProvenanceReader *reader;	/* NULL before the first row */
} Audit;

/* A user of etcd's API can have any bytes in its name */
static Datum
author_datum(ProtobufCBinaryData author)
{
	if (pbjson_is_text(author.data, author.len))
		return bytes_datum(author.data, author.len);
	return DirectFunctionCall2(binary_encode, bytes_datum(author.data, author.len),
							   CStringGetTextDatum("escape"));
}

/* Fills the first columns, and switches to the memory of the row */
static MemoryContext
begin_row(Audit *audit, int64 revision, ProvenanceOf of, Datum *values, bool *isnull)
{
	const Provenance *found;
	MemoryContext old = MemoryContextSwitchTo(MemoryContextGetParent(audit->sink.row_context));

	if (audit->reader == NULL)
		audit->reader = provenance_begin(store_read_meta(audit->store));
	MemoryContextSwitchTo(audit->sink.row_context);
	found = provenance_find(audit->reader, audit->store, revision, of);
	isnull[0] = isnull[1] = found == NULL;
	values[0] = found != NULL ? TimestampTzGetDatum(found->time) : 0;
	values[1] = found != NULL ? author_datum(found->author) : 0;
	return old;
}

static bool
end_row(Audit *audit, MemoryContext old, Datum *values, bool *isnull)
{
	sql_sink_row(&audit->sink, values, isnull);
	MemoryContextSwitchTo(old);
	MemoryContextReset(audit->sink.row_context);
	return true;
}

/* StoreEventVisit */
static bool
add_event(const Mvccpb__Event *event, void *arg)
{
	Audit	   *audit = arg;
	Datum		values[PROVENANCE_COLUMNS + SQL_EVENT_COLUMNS];
	bool		isnull[PROVENANCE_COLUMNS + SQL_EVENT_COLUMNS];
	MemoryContext old = begin_row(audit, event->kv->mod_revision,
								  PROVENANCE_OF_CHANGE, values, isnull);

	sql_event_values(event, audit->sink.form, values + PROVENANCE_COLUMNS,
					 isnull + PROVENANCE_COLUMNS);
	return end_row(audit, old, values, isnull);
}

/* StoreKvVisit */
static bool
add_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	Audit	   *audit = arg;
	Datum		values[PROVENANCE_COLUMNS + SQL_KV_COLUMNS];
	bool		isnull[PROVENANCE_COLUMNS + SQL_KV_COLUMNS];
	MemoryContext old = begin_row(audit, kv->mod_revision, PROVENANCE_OF_VALUE,
								  values, isnull);

	sql_kv_values(kv, audit->sink.form, false, values + PROVENANCE_COLUMNS,
				  isnull + PROVENANCE_COLUMNS);
	return end_row(audit, old, values, isnull);
}

/* audit(key, range_end, prefix, since, until, max_rows, serializable) */
static Datum
audit_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Audit		audit = {0};

	sql_sink_begin(&audit.sink, fcinfo, form);
	history_read(fcinfo, &audit.store, add_event, &audit);
	sql_sink_end(&audit.sink);
	return (Datum) 0;
}

KEY_FORMS(audit)

/* blame(key, range_end, prefix, revision, max_rows, serializable) */
static Datum
blame_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	Audit		audit = {0};
	StoreError	error;

	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	request.revision = sql_arg_count(fcinfo, 3, "revision");
	request.limit = sql_arg_count(fcinfo, 4, "max_rows");
	sql_check(store_validate_range(&request), &info);
	sql_sink_begin(&audit.sink, fcinfo, form);
	seats_watch_read();
	audit.store = sql_begin_read(sql_arg_bool(fcinfo, 5));
	error = store_range(audit.store, sql_caller(audit.store), &request, false,
						add_kv, &audit, &info);
	sql_end_read(audit.store);
	sql_check(error, &info);
	sql_sink_end(&audit.sink);
	return (Datum) 0;
}

KEY_FORMS(blame)

static void
refuse_early_time(TimestampTz time, TimestampTz first)
{
	char	   *wanted = pstrdup(timestamptz_to_str(time));

	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errreason("compacted"),
			 errmsg("history does not reach back to %s", wanted),
			 first == DT_NOEND ?
			 errdetail("Revisions have no times until all members are upgraded.") :
			 errdetail("The earliest time that can be read is %s.", timestamptz_to_str(first)),
			 errhint("An earlier state of keys can come from a backup, with \"pg_quorum revert\".")));
}

static void
refuse_wrong_clock(TimestampTz next)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("wrong_clock"),
			 errmsg("revision for this time is not known"),
			 errdetail("The next revision has the time %s, which is in the future for this member.",
					   timestamptz_to_str(next)),
			 errhint("Check the clocks of the members.  quorum.audit() shows the revisions.")));
}

/*
 * revision_at(at, serializable)
 *
 * It never returns NULL or 0, since as a revision these mean the present.
 */
SQL_FUNCTION(quorum_revision_at)
{
	Relation	store;
	RevisionAt	found;

	sql_require_argument(fcinfo, 0, "at");
	store = sql_begin_read(sql_arg_bool(fcinfo, 1));
	found = provenance_revision_at(provenance_begin(store_read_meta(store)), store,
								   PG_GETARG_TIMESTAMPTZ(0));
	sql_end_read(store);
	if (found.revision == 0)
		refuse_early_time(PG_GETARG_TIMESTAMPTZ(0), found.next_time);
	if (found.is_doubtful)
		refuse_wrong_clock(found.next_time);
	PG_RETURN_INT64(found.revision);
}
