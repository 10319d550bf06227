/*-------------------------------------------------------------------------
 *
 * attempt.c
 *	  What tells a repeated call of acquire() from the call of another holder.
 *
 * A name cannot do that: two runs of one job have the same.  So each call is an
 * attempt of its own, unless its holder ends in "#" and a UUID.  A UUID without
 * the "#" does not count, because some platforms use one as the host name.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/attempt.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/fmgrprotos.h"

#include "sql/locks/attempt.h"
#include "sql/locks/leased.h"
#include "sql/request_limits.h"

/* An x stands for a hexadecimal digit */
#define ID_PATTERN		"#xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
#define ID_BYTES		(sizeof(ID_PATTERN) - 1)

static bool
ends_in_id(ProtobufCBinaryData name)
{
	if (name.len < ID_BYTES)
		return false;
	for (size_t i = 0; i < ID_BYTES; i++)
	{
		uint8		byte = name.data[name.len - ID_BYTES + i];
		uint8		wanted = (uint8) ID_PATTERN[i];

		if (wanted == 'x' ? !isxdigit(byte) : byte != wanted)
			return false;
	}
	return true;
}

static char *
new_uuid(void)
{
	/* fmgr has no direct call without arguments; this one is ignored */
	Datum		uuid = DirectFunctionCall1(gen_random_uuid, (Datum) 0);

	return DatumGetCString(DirectFunctionCall1(uuid_out, uuid));
}

Attempt
attempt_from_arg(FunctionCallInfo fcinfo, int argno)
{
	Attempt		attempt;
	ProtobufCBinaryData given;
	size_t		label_len;

	sql_require_argument(fcinfo, argno, "holder");
	given = sql_datum_head(PG_GETARG_DATUM(argno),
						   LEASED_MAX_NAME_BYTES + ID_BYTES + 1);
	attempt.repeatable = ends_in_id(given);
	label_len = attempt.repeatable ? given.len - ID_BYTES : given.len;
	attempt.holder = leased_name(pnstrdup((char *) given.data, label_len),
								 "holder");
	if (attempt.repeatable)
		attempt.name = pnstrdup((char *) given.data, given.len);
	else
		attempt.name = psprintf("%s#%s", attempt.holder, new_uuid());
	return attempt;
}
