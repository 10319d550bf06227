/*-------------------------------------------------------------------------
 *
 * arguments.c
 *	  Arguments that many SQL functions share.
 *
 * None of the functions is STRICT.  A NULL key or value is an error.  A NULL
 * in an optional argument stands for the argument's default, so that a caller
 * can always pass all arguments.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/arguments.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "util/bytes.h"
#include "member/member.h"
#include "member/usage/timed_call.h"
#include "sql.h"
#include "sql/mixed_encodings.h"
#include "sql/prefixed.h"
#include "sql/request_limits.h"

#include "util/compat.h"

/*
 * A key of this length is refused, and as the end of a range it lies between
 * the same keys as any longer one that begins with it.  So no more of an
 * argument is read, which may expand to a gigabyte.
 */
#define KEY_BYTES_READ		((size_t) 2 * STORE_MAX_KEY_BYTES)

void
sql_require_argument(FunctionCallInfo fcinfo, int argno, const char *name)
{
	if (unlikely(PG_ARGISNULL(argno)))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must not be null", name)));
}

/* At most max_len bytes of an argument that is not null */
static ProtobufCBinaryData
key_head(FunctionCallInfo fcinfo, int argno, size_t max_len)
{
	ProtobufCBinaryData key = sql_datum_head(PG_GETARG_DATUM(argno), max_len);

	text_check_argument(fcinfo, argno, key);
	return key;
}

ProtobufCBinaryData
sql_arg_plain_key(FunctionCallInfo fcinfo, int argno)
{
	sql_require_argument(fcinfo, argno, "key");
	return key_head(fcinfo, argno, SIZE_MAX);
}

ProtobufCBinaryData
sql_arg_key(FunctionCallInfo fcinfo, int argno)
{
	ProtobufCBinaryData key;

	sql_require_argument(fcinfo, argno, "key");
	key = prefix_add(prefix_current(), key_head(fcinfo, argno, KEY_BYTES_READ));
	timed_call_note_key(key);
	return key;
}

ProtobufCBinaryData
sql_arg_value(FunctionCallInfo fcinfo, int argno, SqlForm form)
{
	if (form != SQL_ANY && !PG_ARGISNULL(argno))
		sql_check_request_bytes(sql_datum_length(PG_GETARG_DATUM(argno)));
	return sql_arg_unlimited_value(fcinfo, argno, form);
}

bool
sql_arg_bool(FunctionCallInfo fcinfo, int argno)
{
	return !PG_ARGISNULL(argno) && PG_GETARG_BOOL(argno);
}

int64
sql_arg_int64(FunctionCallInfo fcinfo, int argno)
{
	return PG_ARGISNULL(argno) ? 0 : PG_GETARG_INT64(argno);
}

void
sql_refuse_no_revision(int64 revision, const char *name)
{
	if (revision < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must not be negative", name),
				 errdetail("A write has the revision %d until its transaction commits.",
						   SQL_NO_REVISION),
				 errhint("Commit, and call quorum.last_commit_revision().  Or make the write a statement of its own, outside of a transaction block.")));
}

/* Do users pass a revision in the argument with this name? */
static bool
is_revision(const char *name)
{
	return strstr(name, "revision") != NULL || strcmp(name, "since") == 0 ||
		strcmp(name, "until") == 0;
}

int64
sql_arg_count(FunctionCallInfo fcinfo, int argno, const char *name)
{
	int64		value = sql_arg_int64(fcinfo, argno);

	if (likely(value >= 0))
		return value;
	if (is_revision(name))
		sql_refuse_no_revision(value, name);
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("%s must not be negative", name)));
	return 0;					/* keep the compiler quiet */
}

char *
sql_arg_string(FunctionCallInfo fcinfo, int argno)
{
	return PG_ARGISNULL(argno) ? NULL :
		text_to_cstring(PG_GETARG_TEXT_PP(argno));
}

/*
 * A boolean that was meant for "prefix" arrives as text from drivers that send
 * no types.  delete('cache/', 'true') would remove the keys of others.
 */
static void
refuse_boolean_end(FunctionCallInfo fcinfo, int argno, ProtobufCBinaryData end)
{
	Oid		   *types;
	int			count;

	if (!bytes_same(end, bytes_of_string("true")) &&
		!bytes_same(end, bytes_of_string("false")))
		return;
	(void) get_func_signature(fcinfo->flinfo->fn_oid, &types, &count);
	if (types[argno] == TEXTOID)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("range_end must not be a boolean"),
				 errhint("Write prefix => true for the keys with a prefix.  For a range that ends at this key, pass both keys as bytea.")));
}

/* Read a range without a prefix, and at most max_len bytes of each end */
static void
read_range(FunctionCallInfo fcinfo, int key_argno, int end_argno,
		   size_t max_len, ProtobufCBinaryData *key,
		   ProtobufCBinaryData *range_end)
{
	bool		prefix = sql_arg_bool(fcinfo, end_argno + 1);

	sql_require_argument(fcinfo, key_argno, "key");
	*key = key_head(fcinfo, key_argno, max_len);
	*range_end = bytes_of(NULL, 0);

	if (!PG_ARGISNULL(end_argno))
	{
		if (prefix)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("range_end and prefix cannot be given together")));
		*range_end = key_head(fcinfo, end_argno, max_len);
		if (range_end->len == 0)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("range_end must not be empty"),
					 errhint("Leave range_end out for the key alone; in the bytea form '\\x00' is a range without end.")));
		refuse_boolean_end(fcinfo, end_argno, *range_end);
	}
	else if (prefix && key->len == 0)
	{
		/* a zero byte is the smallest key, and as range_end means "no end" */
		*key = *range_end = bytes_copy("", 1);
	}
	else if (prefix)
	{
		uint32		len;

		range_end->data = (uint8_t *)
			store_prefix_end((const char *) key->data, (uint32) key->len, &len);
		range_end->len = len;
	}
}

void
sql_arg_plain_range(FunctionCallInfo fcinfo, int key_argno, int end_argno,
					ProtobufCBinaryData *key, ProtobufCBinaryData *range_end)
{
	read_range(fcinfo, key_argno, end_argno, SIZE_MAX, key, range_end);
}

void
sql_arg_range(FunctionCallInfo fcinfo, int key_argno, int end_argno,
			  ProtobufCBinaryData *key, ProtobufCBinaryData *range_end)
{
	read_range(fcinfo, key_argno, end_argno, KEY_BYTES_READ, key, range_end);
	if (prefix_is_set())
		prefix_add_to_range(prefix_current(), key, range_end);
	timed_call_note_key(*key);
}

static double
interval_usec(const Interval *interval)
{
	return interval->time +
		(interval->day + interval->month * (double) DAYS_PER_MONTH) *
		USECS_PER_DAY;
}

int
sql_arg_timeout(FunctionCallInfo fcinfo, int argno)
{
	double		ms;

	if (PG_ARGISNULL(argno))
		return -1;
	ms = interval_usec(PG_GETARG_INTERVAL_P(argno)) / 1000;
	if (ms < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("timeout must not be negative")));
	return (int) Min(ms, (double) PG_INT32_MAX);
}

int64
sql_interval_seconds(const Interval *interval)
{
	double		seconds = interval_usec(interval) / USECS_PER_SEC;

	/* limit to just above the maximum, to avoid an overflow of int64 */
	return (int64) ceil(Max(Min(seconds, STORE_MAX_LEASE_TTL + 1.0), -1.0));
}

int64
sql_arg_ttl(FunctionCallInfo fcinfo, int argno, int64 default_ttl)
{
	int64		ttl;

	if (PG_ARGISNULL(argno))
		return default_ttl;
	ttl = sql_interval_seconds(PG_GETARG_INTERVAL_P(argno));
	if (ttl <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("time to live of a lease must be positive")));
	return Max(ttl, member_min_lease_ttl());
}

int64
sql_arg_max_staleness(FunctionCallInfo fcinfo, int argno, bool serializable)
{
	double		us;

	if (PG_ARGISNULL(argno))
		return -1;
	if (serializable)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("serializable and max_staleness cannot be given together"),
				 errdetail("A serializable read takes this member's state however old it is.")));
	us = interval_usec(PG_GETARG_INTERVAL_P(argno));
	if (us < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("max_staleness must not be negative")));
	return us < (double) PG_INT64_MAX ? (int64) us : PG_INT64_MAX - 1;
}

/* Parse sort_by, the name of a column of quorum.kv */
static Etcdserverpb__RangeRequest__SortTarget
sort_target(FunctionCallInfo fcinfo, int argno)
{
	static const struct
	{
		const char *name;
		Etcdserverpb__RangeRequest__SortTarget target;
	}			targets[] =
	{
		{"key", ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY},
		{"version", ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VERSION},
		{"create_revision", ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE},
		{"mod_revision", ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD},
		{"value", ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE},
	};
	char	   *name;
	int			i;

	if (PG_ARGISNULL(argno))
		return ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY;
	name = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	for (i = 0; i < (int) lengthof(targets); i++)
	{
		if (strcmp(targets[i].name, name) == 0)
			return targets[i].target;
	}
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for sort_by", name),
			 errhint("Valid values are \"key\", \"version\", \"create_revision\", \"mod_revision\" and \"value\".")));
}

void
sql_arg_range_options(FunctionCallInfo fcinfo, int first_argno,
					  Etcdserverpb__RangeRequest *request)
{
	bool		descending = sql_arg_bool(fcinfo, first_argno + 3);

	request->revision = sql_arg_count(fcinfo, first_argno, "revision");
	request->limit = sql_arg_count(fcinfo, first_argno + 1, "max_rows");
	request->sort_target = sort_target(fcinfo, first_argno + 2);
	if (descending)
		request->sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	else if (request->sort_target !=
			 ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY)
		request->sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
	request->keys_only = sql_arg_bool(fcinfo, first_argno + 4);
	request->min_mod_revision = sql_arg_count(fcinfo, first_argno + 5,
											  "min_mod_revision");
	request->max_mod_revision = sql_arg_count(fcinfo, first_argno + 6,
											  "max_mod_revision");
	request->min_create_revision = sql_arg_count(fcinfo, first_argno + 7,
												 "min_create_revision");
	request->max_create_revision = sql_arg_count(fcinfo, first_argno + 8,
												 "max_create_revision");
	request->serializable = sql_arg_bool(fcinfo, first_argno + 9);
}
