/*-------------------------------------------------------------------------
 *
 * conninfo.c
 *	  Parses and checks conninfos, and etcd's peer URLs.
 *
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

#include <arpa/inet.h>

#include "lib/stringinfo.h"

#include "address/conninfo.h"
#include "util/trim.h"

#define DIGITS		"0123456789"

/* Of host names and addresses.  Lists and socket directories have others. */
#define HOST_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS ".-_:%"

/* libpq's values of sslmode; each is stricter than the one before */
static const char *const sslmodes[] = {
	"disable", "allow", "prefer", "require", "verify-ca", "verify-full"
};

bool
conninfo_is_url(const char *text)
{
	return pg_strncasecmp(text, "http://", 7) == 0 ||
		pg_strncasecmp(text, "https://", 8) == 0;
}

List *
conninfo_split(const char *text)
{
	List	   *parts = NIL;
	bool		urls = conninfo_is_url(text);

	for (;;)
	{
		size_t		len = urls ? strcspn(text, ",") : strlen(text);

		parts = lappend(parts, pnstrdup(text, len));
		if (text[len] == '\0')
			return parts;
		text += len + 1;
	}
}

/*
 * Append the host and the port of a URL to libpq's lists.
 *
 * The URL must have the form scheme://host[:port][/], where an IPv6 address is
 * in brackets.  Returns false if it has another form.
 */
static bool
append_url(StringInfo hosts, StringInfo ports, const char *url)
{
	const char *host = strstr(url, "://") + 3;
	bool		bracketed = *host == '[';
	const char *rest;
	size_t		host_len;
	size_t		port_len = 0;

	host += bracketed;
	host_len = strcspn(host, bracketed ? "]" : ":/");
	rest = host + host_len;
	if (host_len == 0 || strspn(host, HOST_CHARS) < host_len ||
		(bracketed && *rest++ != ']'))
		return false;
	if (*rest == ':')
	{
		port_len = strspn(++rest, DIGITS);
		if (port_len == 0)
			return false;
	}
	if (hosts->len > 0)
	{
		appendStringInfoChar(hosts, ',');
		appendStringInfoChar(ports, ',');
	}
	appendBinaryStringInfo(hosts, host, (int) host_len);
	appendBinaryStringInfo(ports, rest, (int) port_len);
	return rest[port_len] == '\0' || strcmp(rest + port_len, "/") == 0;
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
		const char *url = lfirst(lc);

		if (!conninfo_is_url(url) || !append_url(&hosts, &ports, url))
			return NULL;
		tls |= url[4] != ':';
	}
	return psprintf("host='%s'%s%s%s", hosts.data,
					ports.len > 0 ? " port=" : "", ports.data,
					tls ? " sslmode=verify-full" : "");
}

PQconninfoOption *
conninfo_parse(const char *text)
{
	if (conninfo_is_url(text))
		text = conninfo_from_urls(text);
	return text == NULL ? NULL : PQconninfoParse(text, NULL);
}

bool
conninfo_host_is_valid(const char *host)
{
	struct in6_addr unused;

	if (host[0] == '\0' || host[strspn(host, HOST_CHARS)] != '\0')
		return false;
	/* only an IPv6 address has colons; its zone follows a percent sign */
	return strchr(host, ':') == NULL ||
		inet_pton(AF_INET6, pnstrdup(host, strcspn(host, "%")), &unused) == 1;
}

bool
conninfo_port_is_valid(const char *port)
{
	long		number = strtol(port, NULL, 10);

	/* empty means the default */
	return port[0] == '\0' ||
		(port[strspn(port, DIGITS)] == '\0' && number >= 1 && number <= 65535);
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
		conninfo_host_is_valid(host);
}

static bool
all_elements(const char *list, bool (*is_valid) (const char *))
{
	for (;;)
	{
		size_t		len = strcspn(list, ",");

		if (!is_valid(pnstrdup(list, len)))
			return false;
		if (list[len] == '\0')
			return true;
		list += len + 1;
	}
}

/* libpq looks at these values only when it connects */
static const char *
value_problem(const char *keyword, const char *value)
{
	if ((strcmp(keyword, "host") == 0 || strcmp(keyword, "hostaddr") == 0) &&
		!all_elements(value, is_host_or_socket))
		return "A host is a name, or an IP address without brackets and port.";
	if (strcmp(keyword, "port") == 0 &&
		!all_elements(value, conninfo_port_is_valid))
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
		return conninfo_is_url(text) ?
			"A URL has the form http://host:port or https://host:port, an IPv6 address being in brackets." :
			"It is not a valid connection string of libpq.";
	if (!conninfo_is_url(text) && strncmp(text, "postgres://", 11) != 0 &&
		strncmp(text, "postgresql://", 13) != 0)
		problem = separator_problem(text);
	for (o = options; o->keyword != NULL && problem == NULL; o++)
	{
		if (o->val != NULL)
			problem = value_problem(o->keyword, o->val);
	}
	PQconninfoFree(options);
	return problem;
}
