/*-------------------------------------------------------------------------
 *
 * request_limits.c
 *	  Refuse a request that is too large, before memory is spent on it.
 *
 * These checks refuse only what store_validate() would refuse later.  It has
 * the exact rules, but needs the complete request.
 *
 * The limits that count for a proxy are those of its member.  The proxy asks
 * for them only when a request is unusually large.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/request_limits.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/detoast.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/mixed_encodings.h"
#include "sql/request_limits.h"
#include "sql/sql.h"
#include "store/mvcc/txn.h"
#include "util/as_text.h"
#include "util/bytes.h"
#include "util/pbmem.h"

size_t
sql_datum_length(Datum datum)
{
	return toast_raw_datum_size(datum) - VARHDRSZ;
}

ProtobufCBinaryData
sql_datum_head(Datum datum, size_t max_len)
{
	if (sql_datum_length(datum) > max_len)
		datum = PointerGetDatum(PG_DETOAST_DATUM_SLICE(datum, 0, max_len));
	return bytes_of_datum(datum);
}

ProtobufCBinaryData
sql_arg_unlimited_value(FunctionCallInfo fcinfo, int argno, SqlForm form)
{
	ProtobufCBinaryData value;

	sql_require_argument(fcinfo, argno, "value");
	value = bytes_of_datum(form == SQL_ANY ?
						   PointerGetDatum(argument_as_text(fcinfo, argno)) :
						   PG_GETARG_DATUM(argno));
	text_check_argument(fcinfo, argno, value);
	return value;
}

/* The value of an integer setting on the member that executes the request */
static int
member_setting(const char *name, int value_here)
{
	int64		value = value_here;

	if (proxy_is_on())
		proxy_execute("SELECT setting FROM pg_catalog.pg_settings WHERE name = $1",
					  1, &name, PROXY_READ, proxy_take_bigint, &value);
	return (int) value;
}

/* Like sql_raise(), which would name the limit of a proxy itself */
static void
raise_limit(StoreError error, int limit)
{
	const char *unit = error == STORE_TOO_MANY_OPS ? "operations" : "bytes";

	sql_raise_because(error, psprintf("The limit is %d %s.", limit, unit));
}

static void
check_txn_parts(int64 parts)
{
	int			max_ops;

	if (parts <= MAX_TXN_PARTS(setting_max_txn_ops))
		return;
	max_ops = member_setting("pg_quorum.max_txn_ops", setting_max_txn_ops);
	if (parts > MAX_TXN_PARTS(max_ops))
		raise_limit(STORE_TOO_MANY_OPS, max_ops);
}

size_t
sql_count_txn_parts(const ProtobufCMessageDescriptor *descriptor,
					ProtobufCBinaryData packed)
{
	size_t		compares = pb_count(descriptor, packed,
									&etcdserverpb__compare__descriptor);
	size_t		operations = pb_count(descriptor, packed,
									  &etcdserverpb__request_op__descriptor);

	check_txn_parts((int64) (compares + operations));
	return compares + operations;
}

void *
sql_unpack_request(const ProtobufCMessageDescriptor *descriptor,
				   ProtobufCBinaryData packed)
{
	ProtobufCMessage *request;

	(void) sql_count_txn_parts(descriptor, packed);
	request = pb_unpack_known(descriptor, packed.data, packed.len);
	/* a valid message fails only if it is nested too deeply */
	if (request == NULL)
		sql_raise(STORE_TOO_MANY_OPS, 0, 0);
	return request;
}

void
sql_check_request_bytes(size_t bytes)
{
	size_t		max_bytes = proxy_is_on() ? SETTING_REQUEST_BYTES_MAX :
		setting_max_request_bytes;

	if (bytes > max_bytes)
		raise_limit(STORE_REQUEST_TOO_LARGE,
					member_setting("pg_quorum.max_request_bytes",
								   setting_max_request_bytes));
}
