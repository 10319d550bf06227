/*-------------------------------------------------------------------------
 *
 * counter.c
 *	  SQL functions increment() and put_sequential().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/counter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/proxy.h"
#include "sql/sql.h"
#include "sql/commit/pending.h"
#include "settings/prefix.h"

/* increment(key, by) */
SQL_FUNCTION(quorum_increment)
{
	Quorum__IncrementRequest increment = QUORUM__INCREMENT_REQUEST__INIT;

	sql_require_writable("increment");
	increment.key = sql_arg_key(fcinfo, 0);
	increment.by = PG_ARGISNULL(1) ? 1 : PG_GETARG_INT64(1);

	PG_RETURN_INT64(sql_write_row(sql_call_mode(fcinfo),
								  sql_command(&increment.base),
								  increment.key, 0)->number);
}

/*
 * put_sequential(prefix, value, lease)
 *
 * The key is null if the write is sent at the commit.
 */
static Datum
put_sequential_form(FunctionCallInfo fcinfo, SqlForm key_form,
					SqlForm value_form)
{
	Quorum__PutSequentialRequest put = QUORUM__PUT_SEQUENTIAL_REQUEST__INIT;
	Quorum__Result *result;
	ProtobufCBinaryData key;

	sql_require_writable("put_sequential");
	sql_require_argument(fcinfo, 0, "prefix");
	put.prefix = sql_arg_key(fcinfo, 0);
	put.value = sql_arg_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);

	result = sql_write(sql_call_mode(fcinfo), sql_command(&put.base));
	if (result->response_case != QUORUM__RESULT__RESPONSE_KEY)
		PG_RETURN_NULL();
	key = prefix_remove(prefix_current(), result->key);
	return sql_bytes_datum(&key, key_form);
}
KEY_VALUE_FORMS(put_sequential)
