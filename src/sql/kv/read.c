/*-------------------------------------------------------------------------
 *
 * read.c
 *	  SQL functions that read keys, revisions and history.
 *
 * A linearizable read waits for a read barrier and then reads this member's
 * store.  A serializable read omits the barrier.  So does one of the snapshot
 * that a transaction above READ COMMITTED has.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "util/bytes.h"
#include "json/pbjson.h"
#include "member/admission/seats.h"
#include "member/member.h"
#include "migration/catalog.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "util/recode.h"
#include "sql/commit/guarded.h"
#include "sql/kv/stand_in.h"
#include "sql/mixed_encodings.h"
#include "sql/sql.h"
#include "sql/commit/pending.h"

#include "store/command.h"
#include "store/read/meta.h"
#include "util/compat.h"

/* Read one key for get() and get_kv(); NULL if it does not exist */
static Mvccpb__KeyValue *
get_one(FunctionCallInfo fcinfo)
{
	ProtobufCBinaryData key = sql_arg_key(fcinfo, 0);
	int64		revision = sql_arg_count(fcinfo, 1, "revision");
	bool		serializable = sql_arg_bool(fcinfo, 2);
	int64		max_staleness = sql_arg_max_staleness(fcinfo, 3, serializable);
	int64		snapshot = revision > 0 ? 0 : snapshot_revision_for(fcinfo);
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreError	error;
	Relation	store;

	store = guarded_begin_read(snapshot, serializable, max_staleness);
	error = pending_get(store, key, revision, snapshot, &kv, &info);
	sql_end_read(store);
	guarded_check_read(snapshot, error, info.revision, info.compacted_revision);
	return kv;
}

/* get(key, revision, serializable, max_staleness) */
static Datum
get_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Mvccpb__KeyValue *kv = get_one(fcinfo);

	if (kv == NULL)
		PG_RETURN_NULL();
	return sql_bytes_datum(&kv->value, form);
}
KEY_FORMS(get)

/* get_kv(key, revision, serializable, max_staleness) */
static Datum
get_kv_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Mvccpb__KeyValue *kv = get_one(fcinfo);

	if (kv == NULL)
		PG_RETURN_NULL();
	return sql_kv_datum(fcinfo, kv, form);
}
KEY_FORMS(get_kv)

/* Execute a request of range() or count(); visit can be NULL */
static int64
read_range(FunctionCallInfo fcinfo, const Etcdserverpb__RangeRequest *request,
		   int staleness_argno, StoreKvVisit visit, void *arg)
{
	int64		max_staleness = sql_arg_max_staleness(fcinfo, staleness_argno,
													  request->serializable);
	int64		snapshot = request->revision > 0 ? 0 :
		snapshot_revision_for(fcinfo);
	StoreError	error = store_validate_range(request);
	StoreRangeInfo info = {0};
	Relation	store;

	sql_check(error, &info);
	seats_watch_read();
	store = guarded_begin_read(snapshot, request->serializable, max_staleness);
	error = pending_range(store, sql_caller(store), request, snapshot,
						  request->count_only, visit, arg, &info);
	sql_end_read(store);
	guarded_check_read(snapshot, error, info.revision, info.compacted_revision);
	return info.count;
}

/*
 * range(key, range_end, prefix, revision, max_rows, sort_by, descending,
 * keys_only, min_mod_revision, max_mod_revision, min_create_revision,
 * max_create_revision, serializable, max_staleness)
 */
static Datum
range_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	SqlRowSink	sink;

	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	sql_arg_range_options(fcinfo, 3, &request);
	sql_sink_begin(&sink, fcinfo, form);
	sink.keys_only = request.keys_only;
	(void) read_range(fcinfo, &request, 13, sql_sink_kv, &sink);
	sql_sink_end(&sink);
	return (Datum) 0;
}
KEY_FORMS(range)

/* count(key, range_end, prefix, revision, serializable, max_staleness) */
PROXY_FUNCTION(static, count_range)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	request.revision = sql_arg_count(fcinfo, 3, "revision");
	request.serializable = sql_arg_bool(fcinfo, 4);
	request.count_only = true;
	PG_RETURN_INT64(read_range(fcinfo, &request, 5, NULL, NULL));
}

PG_FUNCTION_INFO_V1(quorum_count);
Datum
quorum_count(PG_FUNCTION_ARGS)
{
	if (catalog_shares_count_symbol(fcinfo->flinfo->fn_oid))
		return quorum_count_form(fcinfo);
	return count_range(fcinfo);
}

static Quorum__StoreMeta *
read_meta(bool serializable)
{
	Relation	store = sql_begin_read(serializable);
	Quorum__StoreMeta *meta = store_read_meta(store);

	sql_end_read(store);
	return meta;
}

/*
 * revision(serializable)
 *
 * A wait from a revision beyond the snapshot would miss changes that the
 * transaction's reads do not show.
 */
SQL_FUNCTION(quorum_revision)
{
	int64		snapshot = snapshot_revision_for(fcinfo);

	if (snapshot != 0)
		PG_RETURN_INT64(snapshot);
	PG_RETURN_INT64(read_meta(sql_arg_bool(fcinfo, 0))->revision);
}

/* compacted_revision(serializable) */
SQL_FUNCTION(quorum_compacted_revision)
{
	PG_RETURN_INT64(read_meta(sql_arg_bool(fcinfo, 0))->compacted_revision);
}

/* read_barrier(timeout): later reads see at least the returned revision */
SQL_FUNCTION(quorum_read_barrier)
{
	int			timeout = sql_arg_timeout(fcinfo, 0);

	sql_require_member();
	member_read_barrier(timeout);
	/* this is also how a proxy asks for changed keys */
	if (reads_current()->asked != NIL)
		reads_answer_proxy(guarded_find_changes(read_set.asked));
	snapshot_release();
	PG_RETURN_INT64(read_meta(true)->revision);
}

/*
 * recode(bytea): for the text columns that a view makes of a member's bytes
 *
 * It does not connect, since quorum.watches must work while no member does.  It
 * is a stand-in for as_text(), so that a grant of that function opens the views.
 */
PG_FUNCTION_INFO_V1(quorum_recode);
Datum
quorum_recode(PG_FUNCTION_ARGS)
{
	ProtobufCBinaryData bytes = bytes_of_datum(PG_GETARG_DATUM(0));
	int			own = GetDatabaseEncoding();
	int			stored = proxy_is_on() ? proxy_known_encoding() : own;
	Oid			type = BYTEAOID;
	Oid			as_text = stand_in_original(fcinfo, "as_text", &type, 1);
	const char *text;

	if (!pgq_may_execute(as_text, GetUserId()))
		stand_in_refuse(as_text);
	if (text_is_ambiguous(bytes))
		PG_RETURN_NULL();
	if (stored == own || stored == PG_SQL_ASCII || own == PG_SQL_ASCII)
		return PG_GETARG_DATUM(0);
	if (stored < 0 && recode_ascii_length(bytes.data, bytes.len) < bytes.len)
		PG_RETURN_NULL();
	text = recode(bytes.data, bytes.len, stored, own);
	if (text == NULL)
		PG_RETURN_NULL();
	return bytes_datum(text, strlen(text));
}

/* as_text(bytea): NULL if the bytes are not text in the database encoding */
PG_FUNCTION_INFO_V1(quorum_as_text);
Datum
quorum_as_text(PG_FUNCTION_ARGS)
{
	bytea	   *bytes = PG_GETARG_BYTEA_PP(0);

	if (!pbjson_is_text(VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes)))
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text_with_len(VARDATA_ANY(bytes),
											  VARSIZE_ANY_EXHDR(bytes)));
}

/* as_jsonb(bytea): NULL if the bytes are not valid JSON */
PG_FUNCTION_INFO_V1(quorum_as_jsonb);
Datum
quorum_as_jsonb(PG_FUNCTION_ARGS)
{
	bytea	   *bytes = PG_GETARG_BYTEA_PP(0);
	Jsonb	   *json = json_try_parse(VARDATA_ANY(bytes),
									  VARSIZE_ANY_EXHDR(bytes));

	if (json == NULL)
		PG_RETURN_NULL();
	PG_RETURN_JSONB_P(json);
}
