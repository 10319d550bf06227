/*-------------------------------------------------------------------------
 *
 * conninfo.c
 *	  Reads, checks and writes conninfos.
 *
 * libpq parses them.  etcd's peer URLs are converted to a conninfo first.
 * libpq's error messages are not passed on, because they may contain a
 * password.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/conninfo.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/conninfo.h"
#include "util/trim.h"

/* libpq's values of sslmode; each is stricter than the one before */
static const char *const sslmodes[] = {
	"disable", "allow", "prefer", "require", "verify-ca", "verify-full"
};

List *
conninfo_items(const char *list)
{
	List	   *items = NIL;

	while (list != NULL)
	{
		size_t		len = strcspn(list, ",");

		items = lappend(items, pnstrdup(list, len));
		list = list[len] == ',' ? list + len + 1 : NULL;
	}
	return items;
}

List *
conninfo_split(const char *text)
{
	return url_is_http(text) ? conninfo_items(text) :
		list_make1(pstrdup(text));
}

List *
conninfo_list(const char *text)
{
	List	   *conninfos = NIL;

	for (;;)
	{
		text += strspn(text, "; \t\n");
		if (*text == '\0')
			return conninfos;
		conninfos = lappend(conninfos, pnstrdup(text, strcspn(text, ";")));
		text += strcspn(text, ";");
	}
}

/*
 * Convert URLs to a conninfo, palloc'd; NULL if one is invalid.  If one has
 * https, the conninfo requires TLS and a certificate that matches the host.
 */
static char *
conninfo_from_urls(const char *text)
{
	StringInfoData hosts;
	StringInfoData ports;
	bool		tls = false;
	ListCell   *lc;

	initStringInfo(&hosts);
	initStringInfo(&ports);
	foreach(lc, conninfo_split(text))
	{
		const char *comma = hosts.len > 0 ? "," : "";
		UrlParts	url;

		if (!url_split(lfirst(lc), &url) || url_has_path(&url) ||
			(url.port != NULL && url.port[0] == '\0'))
			return NULL;
		appendStringInfo(&hosts, "%s%s", comma, url.host);
		appendStringInfo(&ports, "%s%s", comma,
						 url.port != NULL ? url.port : "");
		tls |= url.tls;
	}
	return psprintf("host='%s'%s%s%s", hosts.data,
					ports.len > 0 ? " port=" : "", ports.data,
					tls ? " sslmode=verify-full" : "");
}

PQconninfoOption *
conninfo_parse(const char *text)
{
	PQconninfoOption *all;
	PQconninfoOption *given;
	int			n = 0;

	if (url_is_http(text))
		text = conninfo_from_urls(text);
	all = text != NULL ? PQconninfoParse(text, NULL) : NULL;
	if (all == NULL)
		return NULL;
	for (const PQconninfoOption *o = all; o->keyword != NULL; o++)
		n += o->val != NULL;
	given = palloc0((n + 1) * sizeof(*given));
	for (PQconninfoOption *o = all, *to = given; o->keyword != NULL; o++)
	{
		if (o->val == NULL)
			continue;
		to->keyword = pstrdup(o->keyword);
		to->val = pstrdup(o->val);
		to->dispchar = pstrdup(o->dispchar);
		to++;
	}
	PQconninfoFree(all);
	return given;
}

char *
conninfo_value(const PQconninfoOption *options, const char *keyword)
{
	for (; options->keyword != NULL; options++)
		if (strcmp(options->keyword, keyword) == 0)
			return options->val;
	return NULL;
}

void
conninfo_append(StringInfo buf, const char *keyword, const char *value,
				bool always_quote)
{
	const char *quote = always_quote || value[0] == '\0' ||
		strpbrk(value, BLANKS "'\\") != NULL ? "'" : "";

	appendStringInfo(buf, "%s%s=%s", buf->len > 0 ? " " : "", keyword, quote);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(buf, '\\');
		appendStringInfoChar(buf, *value);
	}
	appendStringInfoString(buf, quote);
}

char *
conninfo_public(const char *text)
{
	const PQconninfoOption *o;
	StringInfoData buf;

	if (strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0)
		return url_without_user(text);
	o = url_is_http(text) ? NULL : conninfo_parse(text);
	if (o == NULL)
		return NULL;
	initStringInfo(&buf);
	for (; o->keyword != NULL; o++)
		if (!conninfo_is_secret(o))
			conninfo_append(&buf, o->keyword, o->val, false);
	return buf.data;
}

int
conninfo_sslmode_rank(const char *sslmode)
{
	size_t		i;

	for (i = 0; sslmode != NULL && i < lengthof(sslmodes); i++)
	{
		if (strcmp(sslmode, sslmodes[i]) == 0)
			return (int) i;
	}
	return -1;
}

/* A socket directory and the default are hosts too, in a setting */
static bool
is_host_or_socket(const char *host)
{
	return host[0] == '\0' || host[0] == '/' || host[0] == '@' ||
		host_is_valid(host);
}

static bool
all_elements(const char *list, bool (*is_valid) (const char *))
{
	ListCell   *lc;

	foreach(lc, conninfo_items(list))
		if (!is_valid(lfirst(lc)))
			return false;
	return true;
}

/* libpq looks at these values only when it connects */
static const char *
value_problem(const char *keyword, const char *value)
{
	if ((strcmp(keyword, "host") == 0 || strcmp(keyword, "hostaddr") == 0) &&
		!all_elements(value, is_host_or_socket))
		return "A host is a name, or an IP address without brackets and port.";
	if (strcmp(keyword, "port") == 0 &&
		!all_elements(value, port_is_valid))
		return "A port is a number from 1 to 65535.";
	if (strcmp(keyword, "sslmode") == 0 && conninfo_sslmode_rank(value) < 0)
		return "sslmode is one of disable, allow, prefer, require, verify-ca and verify-full.";
	if (strcmp(keyword, "channel_binding") == 0 &&
		strcmp(value, "disable") != 0 && strcmp(value, "prefer") != 0 &&
		strcmp(value, "require") != 0)
		return "channel_binding is one of disable, prefer and require.";
	return NULL;
}

/* The end of a value of libpq, after its closing quote if it has quotes */
static const char *
skip_value(const char *text)
{
	bool		quoted = *text == '\'';

	for (text += quoted;
		 *text != '\0' && strchr(quoted ? "'" : BLANKS, *text) == NULL; text++)
	{
		if (*text == '\\' && text[1] != '\0')
			text++;
	}
	return *text == '\'' ? text + 1 : text;
}

/* Was a semicolon or comma in this value meant to end it? */
static bool
has_separator(const char *keyword, const char *value)
{
	const char *comma = strchr(value, ',');

	if (value[0] == '\'' || strstr(keyword, "password") != NULL)
		return false;
	if (strchr(value, ';') != NULL)
		return true;
	if (comma == NULL)
		return false;
	/* the lists of hosts and ports may have empty elements */
	return strchr(comma, '=') != NULL ||
		(comma[1] == '\0' && strncmp(keyword, "host", 4) != 0 &&
		 strcmp(keyword, "port") != 0);
}

/*
 * For libpq, "user=a;sslmode=require" is a user of that name.  This looks at
 * the text, because a repeated option replaces the earlier one in libpq's
 * result.  libpq must have accepted the text, and it must be no URI.
 */
static const char *
separator_problem(const char *text)
{
	for (text += strspn(text, BLANKS); *text != '\0';
		 text += strspn(text, BLANKS))
	{
		char	   *keyword = pnstrdup(text, strcspn(text, "=" BLANKS));
		const char *value = text + strspn(text + strlen(keyword), BLANKS) +
			strlen(keyword) + 1;

		value += strspn(value, BLANKS);
		text = skip_value(value);
		if (has_separator(keyword, pnstrdup(value, text - value)))
			return psprintf("The value of the option \"%s\" has a semicolon or comma: separate options with spaces, or put the value in quotes.",
							keyword);
	}
	return NULL;
}

const char *
conninfo_problem(const char *text)
{
	PQconninfoOption *options = conninfo_parse(text);
	const PQconninfoOption *o;
	const char *problem = NULL;

	if (options == NULL)
		return url_is_http(text) ?
			"A URL has the form http://host:port or https://host:port, an IPv6 address being in brackets." :
			"It is not a valid connection string of libpq.";
	if (!url_is_http(text) && strncmp(text, "postgres://", 11) != 0 &&
		strncmp(text, "postgresql://", 13) != 0)
		problem = separator_problem(text);
	for (o = options; o->keyword != NULL && problem == NULL; o++)
		problem = value_problem(o->keyword, o->val);
	return problem;
}
