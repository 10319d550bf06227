/*-------------------------------------------------------------------------
 *
 * mixed_encodings.c
 *	  Refuses text that would mean something else on other members.
 *
 * A member stores text in the encoding of its database, and nothing records
 * which that was.  So members that differ would read each other's values wrongly,
 * and would each grant a lock of one name.  While they differ, those with UTF8
 * go on, and those with SQL_ASCII, which take the bytes of their clients.  For
 * the others only ASCII is text.  Anything can still be used as bytea.
 *
 * A proxy finds nothing ambiguous; its member refuses for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/mixed_encodings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "mb/pg_wchar.h"
#include "utils/lsyscache.h"

#include "json/pbjson.h"
#include "member/reports/naming.h"
#include "proxy/proxy.h"
#include "sql/mixed_encodings.h"
#include "storage/am.h"
#include "util/reason.h"

static bool
may_differ(int encoding)
{
	return encoding != PG_UTF8 && encoding != PG_SQL_ASCII &&
		!setting_is_proxy && storage_preloaded();
}

static bool
members_differ(void)
{
	NamingDifferences differences;

	naming_get_differences(&differences);
	for (int i = 0; i < differences.count; i++)
	{
		if (differences.items[i].kind == NAMING_KIND(ENCODING))
			return true;
	}
	return false;
}

static bool
is_ascii(ProtobufCBinaryData bytes)
{
	for (size_t i = 0; i < bytes.len; i++)
	{
		if (IS_HIGHBIT_SET(bytes.data[i]))
			return false;
	}
	return true;
}

static void
refuse(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_UNTRANSLATABLE_CHARACTER),
			 errreason("invalid_argument"),
			 errmsg("text must be ASCII while the members have different encodings"),
			 errdetail("On this member, which has %s, it would mean something else than on others.",
					   GetDatabaseEncodingName()),
			 errhint("Use a member with the encoding UTF8, and replace this one by such a member.  The functions for bytea work here too.")));
}

bool
text_is_only_ascii(int encoding)
{
	return may_differ(encoding) && members_differ();
}

bool
text_is_ambiguous(ProtobufCBinaryData bytes)
{
	return may_differ(GetDatabaseEncoding()) && !proxy_is_on() &&
		!is_ascii(bytes) && members_differ();
}

bool
text_is_readable(ProtobufCBinaryData bytes)
{
	return pbjson_is_text(bytes.data, bytes.len) && !text_is_ambiguous(bytes);
}

void
text_require_unambiguous(ProtobufCBinaryData bytes)
{
	if (text_is_ambiguous(bytes))
		refuse();
}

void
text_check_argument(FunctionCallInfo fcinfo, int argno,
					ProtobufCBinaryData bytes)
{
	Oid			type;

	if (!text_is_ambiguous(bytes))
		return;
	type = get_fn_expr_argtype(fcinfo->flinfo, argno);
	if (!OidIsValid(type) || getBaseType(type) != BYTEAOID)
		refuse();
}

void
text_check_json(const char *json)
{
	if (proxy_is_on() || !text_is_only_ascii(GetDatabaseEncoding()))
		return;
	for (const char *c = json; *c != '\0'; c++)
	{
		if (IS_HIGHBIT_SET(*c))
			refuse();
		if (c[0] == '\\' && c[1] == '\\')
			c++;
		else if (c[0] == '\\' && c[1] == 'u' &&
				 (strncmp(c + 2, "00", 2) != 0 || c[4] > '7'))
			refuse();
	}
}
