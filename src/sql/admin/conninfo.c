/*-------------------------------------------------------------------------
 *
 * conninfo.c
 *	  Connection strings without passwords.
 * Views, log rows and messages show connection strings only in this form.
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/conninfo.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "libpq-fe.h"

#include "sql/sql.h"

/* Append a value, quoted as libpq expects it where necessary */
static void
append_value(StringInfo buf, const char *value)
{
	if (*value != '\0' && strpbrk(value, " \t\n\r\f\v'\\") == NULL)
	{
		appendStringInfoString(buf, value);
		return;
	}
	appendStringInfoChar(buf, '\'');
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(buf, '\\');
		appendStringInfoChar(buf, *value);
	}
	appendStringInfoChar(buf, '\'');
}

/*
 * Does the option hold a secret?  libpq marks such options with dispchar '*',
 * for connection dialogs.
 */
static bool
is_secret(const PQconninfoOption *option)
{
	return option->dispchar != NULL && *option->dispchar == '*';
}

/* Remove "user:password@" from an http or https URL */
static char *
peer_url_public(const char *url)
{
	const char *host = strstr(url, "://") + strlen("://");
	size_t		authority = strcspn(host, "/?#");
	const char *at;

	for (at = host + authority; at > host && at[-1] != '@'; at--)
		;
	return psprintf("%.*s%s", (int) (host - url), url, at);
}

/*
 * sql_conninfo_public() -- see sql.h.
 */
char *
sql_conninfo_public(const char *conninfo)
{
	PQconninfoOption *options;
	PQconninfoOption *option;
	StringInfoData buf;

	if (strncmp(conninfo, "http://", 7) == 0 ||
		strncmp(conninfo, "https://", 8) == 0)
		return peer_url_public(conninfo);

	options = PQconninfoParse(conninfo, NULL);
	if (options == NULL)
		return NULL;

	initStringInfo(&buf);
	for (option = options; option->keyword != NULL; option++)
	{
		if (option->val == NULL || is_secret(option))
			continue;
		appendStringInfo(&buf, "%s%s=", buf.len > 0 ? " " : "",
						 option->keyword);
		append_value(&buf, option->val);
	}
	PQconninfoFree(options);
	return buf.data;
}
