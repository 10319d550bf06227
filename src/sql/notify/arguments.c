/*-------------------------------------------------------------------------
 *
 * arguments.c
 *	  Arguments of the SQL functions for watches.
 *
 * Keys are text or bytea.  Both have the same layout, so one C function serves
 * both forms.  The bytes point into the argument, or into a detoasted copy in
 * the current memory context.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/arguments.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "common/string.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "util/bytes.h"
#include "sql/notify/arguments.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

#include "util/compat.h"

/*
 * argument_range() -- read the arguments key, range_end and prefix, which
 * start at argno.
 */
void
argument_range(FunctionCallInfo fcinfo, int argno, WatchRange *range)
{
	ProtobufCBinaryData key;
	ProtobufCBinaryData end;

	sql_arg_range(fcinfo, argno, argno + 1, &key, &end);
	if (key.len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	if (key.len > WATCH_MAX_KEY_BYTES || end.len > WATCH_MAX_KEY_BYTES)
		sql_raise(STORE_KEY_TOO_LARGE, 0, 0);

	range->key = (const char *) key.data;
	range->key_len = (uint32) key.len;
	range->end = end.len > 0 ? (const char *) end.data : "";
	range->end_len = (uint32) end.len;
}

/* Only the member knows whether it must refuse a key (mixed_encodings.c) */
static void
let_member_check(const char *key, int encoding)
{
	if (encoding != PG_UTF8 && !pg_is_ascii(key))
		proxy_execute("SELECT quorum.count($1::text, serializable => true)",
					  1, &key, PROXY_READ, NULL, NULL);
}

/*
 * argument_range() for text on a proxy.  The relay names the range in bytes, so
 * nobody else would convert it to the encoding of the member.
 */
static void
converted_range(FunctionCallInfo fcinfo, int argno, WatchRange *range)
{
	LOCAL_FCINFO(converted, 3);
	int			encoding = proxy_member_encoding();
	int			i;

	InitFunctionCallInfoData(*converted, NULL, 3, InvalidOid, NULL, NULL);
	memcpy(converted->args, &fcinfo->args[argno], 3 * sizeof(NullableDatum));
	for (i = 0; i < 2; i++)
	{
		char	   *key;

		if (converted->args[i].isnull)
			continue;
		key = TextDatumGetCString(converted->args[i].value);
		if (i == 0)
			let_member_check(key, encoding);
		key = pg_server_to_any(key, strlen(key), encoding);
		converted->args[i].value = CStringGetTextDatum(key);
	}
	argument_range(converted, 0, range);
}

/*
 * argument_watch_range() -- like argument_range(), but refuse a range that
 * contains no key, since its watch would never receive an event.
 */
void
argument_watch_range(FunctionCallInfo fcinfo, int argno, WatchRange *range)
{
	if (proxy_is_on() && get_fn_expr_argtype(fcinfo->flinfo, argno) == TEXTOID)
		converted_range(fcinfo, argno, range);
	else
		argument_range(fcinfo, argno, range);
	if (watch_range_is_empty(range))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("range to watch is empty"),
				 errdetail("range_end must be greater than key.")));
}

/*
 * argument_kinds() -- read the argument events: 'PUT', 'DELETE', or null for
 * both.
 */
int
argument_kinds(FunctionCallInfo fcinfo, int argno)
{
	char	   *kind;

	if (PG_ARGISNULL(argno))
		return WATCH_ALL;
	kind = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (pg_strcasecmp(kind, "PUT") == 0)
		return WATCH_PUT;
	if (pg_strcasecmp(kind, "DELETE") == 0)
		return WATCH_DELETE;
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for events", kind),
			 errhint("Valid values are \"PUT\", \"DELETE\", and null for both.")));
	return 0;					/* keep compiler quiet */
}
