/*-------------------------------------------------------------------------
 *
 * prefix.c
 *	  The setting quorum.prefix: where the keys of a session are in the store.
 *
 * To set it takes a privilege.  Otherwise the caller of a SECURITY DEFINER
 * function, a view or a policy could choose the keys that it reads and writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/prefix.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "settings/prefix.h"
#include "settings/prefix_catalog.h"
#include "util/reason.h"

#define MAX_DATABASE_BYTES		(3 * (NAMEDATALEN - 1))

char	   *setting_prefix = "";
char	   *prefix_of_role = NULL;
ProtobufCBinaryData (*prefix_hook) (ProtobufCBinaryData own) = NULL;

/* What ALTER DATABASE or ALTER ROLE IN DATABASE gave this session, or NULL */
static char *prefix_of_database = NULL;

static bool
is_placeholder(const char *text)
{
	return strncmp(text, PREFIX_PLACEHOLDER, strlen(PREFIX_PLACEHOLDER)) == 0;
}

/*
 * ASCII means the same in all encodings.  Without a separator at the end, "app"
 * would contain the keys of "app2".
 */
static const char *
problem_of(const char *prefix)
{
	size_t		len = 0;
	const char *p = prefix;

	while (*p != '\0')
	{
		if (is_placeholder(p))
		{
			p += strlen(PREFIX_PLACEHOLDER);
			len += MAX_DATABASE_BYTES;
			continue;
		}
		if (*p == '{' || *p == '}')
			return "The only placeholder is " PREFIX_PLACEHOLDER ".";
		if (*p <= ' ' || *p > '~' || *p == '"' || *p == '\\')
			return "A prefix consists of visible ASCII characters, without double quotes and backslashes.";
		p++;
		len++;
	}
	if (len > MAX_PREFIX_BYTES)
		return "The prefix is too long.";
	if (len > 0 && p[-1] != '/' && p[-1] != ':')
		return "A prefix must end with \"/\" or \":\".";
	return NULL;
}

bool
prefix_is_valid(const char *prefix)
{
	return problem_of(prefix) == NULL;
}

void
prefix_require_valid(const char *prefix)
{
	const char *problem = problem_of(prefix);

	if (problem != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"%s\" is not a valid prefix", prefix),
				 errdetail("%s", problem)));
}

static bool
check_prefix(char **newval, void **extra, GucSource source)
{
	const char *problem = problem_of(*newval);

	if (problem != NULL)
	{
		GUC_check_errdetail("%s", problem);
		return false;
	}
	/* only this hook is told the source; the one that counts comes first */
	if (prefix_of_role == NULL &&
		(source == PGC_S_DATABASE_USER || source == PGC_S_USER))
		prefix_of_role = MemoryContextStrdup(TopMemoryContext, *newval);
	if (prefix_of_database == NULL &&
		(source == PGC_S_DATABASE_USER || source == PGC_S_DATABASE))
		prefix_of_database = MemoryContextStrdup(TopMemoryContext, *newval);
	return true;
}

void
prefix_define(void)
{
	DefineCustomStringVariable(PREFIX_SETTING,
							   "Sets the prefix that all keys of a session have in the store.",
							   PREFIX_PLACEHOLDER " stands for the name of the database.",
							   &setting_prefix, "", PGC_SUSET, 0,
							   check_prefix, NULL, NULL);
}

/*
 * A role's prefix takes precedence over the database's, and is the same in all
 * databases.  But one that may have all keys may have any prefix.
 */
bool
prefix_is_of_database(void)
{
	return strstr(setting_prefix, PREFIX_PLACEHOLDER) != NULL ||
		(prefix_of_database != NULL &&
		 (prefix_of_database[0] == '\0' ||
		  strcmp(prefix_of_database, setting_prefix) == 0));
}

ProtobufCBinaryData
prefix_in_database(const char *value, const char *database)
{
	StringInfoData prefix;
	const char *placeholder;

	initStringInfo(&prefix);
	while ((placeholder = strstr(value, PREFIX_PLACEHOLDER)) != NULL)
	{
		appendBinaryStringInfo(&prefix, value, (int) (placeholder - value));
		prefix_append_name(&prefix, database);
		value = placeholder + strlen(PREFIX_PLACEHOLDER);
	}
	appendStringInfoString(&prefix, value);
	return bytes_of(prefix.data, prefix.len);
}

void
prefix_append_name(StringInfo text, const char *name)
{
	for (const char *p = name; *p != '\0'; p++)
	{
		if ((*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') ||
			strchr("0123456789_-.", *p) != NULL)
			appendStringInfoChar(text, *p);
		else
			appendStringInfo(text, "%%%02X", (unsigned char) *p);
	}
}

/* Do the prefixes overlap because of what stands for the placeholder? */
static bool
name_leads_into(const char *own, const char *other)
{
	size_t		len = strlen(other);

	return len > strcspn(setting_prefix, "{") && strchr(other, '{') == NULL &&
		strncmp(own, other, Min(strlen(own), len)) == 0;
}

/*
 * A role can connect to most databases, and may be able to create one.  With
 * "{database}/", the name "billing" would give it the keys of the application
 * that has "billing/".  The role's own name is not of its choosing.
 */
static void
require_own_keys(const char *own, const char *database)
{
	Oid			role = GetAuthenticatedUserId();
	const char *name = GetUserNameFromId(role, false);
	ListCell   *cell;

	if (strcmp(name, database) == 0 ||
		pg_parameter_aclcheck(PREFIX_SETTING, role, ACL_SET) == ACLCHECK_OK)
		return;
	foreach(cell, prefix_catalog_list())
	{
		const CatalogPrefix *other = lfirst(cell);

		if (OidIsValid(other->role) && other->role != role &&
			name_leads_into(own, other->prefix))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("prefix_mismatch"),
					 errmsg("in database \"%s\", role \"%s\" would share keys with role \"%s\"",
							database, name,
							GetUserNameFromId(other->role, false)),
					 errdetail("Its prefix \"%s\" stands for \"%s\" here, and the other role has \"%s\".",
							   setting_prefix, own, other->prefix),
					 errhint("Use a database of another name.  If the roles are meant to share keys, run ALTER ROLE %s IN DATABASE %s SET %s = %s as a superuser, and connect again.",
							 quote_identifier(name), quote_identifier(database),
							 PREFIX_SETTING, quote_literal_cstr(own))));
	}
}

ProtobufCBinaryData
prefix_own(void)
{
	/* a database cannot be renamed while it has sessions */
	static char database[NAMEDATALEN];
	static char checked[MAX_PREFIX_BYTES + 1];
	ProtobufCBinaryData own;

	if (strchr(setting_prefix, '{') == NULL)
		return bytes_copy(setting_prefix, strlen(setting_prefix));
	if (database[0] == '\0')
		strlcpy(database, get_database_name(MyDatabaseId), sizeof(database));
	own = prefix_in_database(setting_prefix, database);
	if (strcmp(checked, setting_prefix) != 0 && IsTransactionState())
	{
		require_own_keys((const char *) own.data, database);
		strlcpy(checked, setting_prefix, sizeof(checked));
	}
	return own;
}

ProtobufCBinaryData
prefix_join(ProtobufCBinaryData outer, ProtobufCBinaryData inner)
{
	ProtobufCBinaryData both;

	if (outer.len + inner.len > MAX_PREFIX_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errreason("key_too_large"),
				 errmsg("the prefixes of the proxy's login and of its session have more than %d bytes together",
						MAX_PREFIX_BYTES)));
	both = bytes_concat(outer, inner.data, inner.len + 1);
	both.len--;					/* the zero byte */
	return both;
}

bool
prefix_covers_range(ProtobufCBinaryData prefix, ProtobufCBinaryData key,
					ProtobufCBinaryData range_end)
{
	ProtobufCBinaryData first = bytes_of("", 1);
	ProtobufCBinaryData last = first;

	prefix_add_to_range(prefix, &first, &last);
	return prefix_covers(prefix, key) &&
		(range_end.len == 0 || prefix_covers(prefix, range_end) ||
		 bytes_same(range_end, last));
}

void
prefix_add_to_range(ProtobufCBinaryData prefix, ProtobufCBinaryData *key,
					ProtobufCBinaryData *range_end)
{
	if (prefix.len == 0)
		return;
	*key = prefix_add(prefix, *key);
	if (range_end->len == 1 && range_end->data[0] == 0)
	{
		*range_end = bytes_copy(prefix.data, prefix.len);
		range_end->data[prefix.len - 1]++;
	}
	else
		*range_end = prefix_add(prefix, *range_end);
}

void
prefix_require_same(ProtobufCBinaryData prefix)
{
	if (!bytes_same(prefix, prefix_current()))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("\"%s\" has changed during the statement",
						PREFIX_SETTING),
				 errhint("Keep the prefix while a cursor is open.  A procedure that waits commits first, which ends SET LOCAL.")));
}
