/*-------------------------------------------------------------------------
 *
 * origin.c
 *	  Which web pages may send requests, and to which host names.
 *
 * A browser sends requests of any page to any address that it can reach, which
 * includes the loopback interface.  It names the page's origin in the header
 * Origin, at least for every request that is not a GET.  Other clients do not
 * send this header.  So a request with an origin that is not listed is refused
 * before it has any effect.
 *
 * A page can also have the name of its own host resolve to the gateway's
 * address.  The list of host names protects from that.
 *
 * The console is a page whose origin is the gateway itself.  It needs no entry
 * in the list, but may request only what it uses.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/origin.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>

#include "gateway/call/origin.h"
#include "settings/settings.h"

#define SEPARATORS	",; \t\r\n"

/*
 * Does a list with commas contain the text?  Case does not matter, as in host
 * names and schemes.
 */
static bool
list_has(const char *list, const char *text, size_t len)
{
	while (*list != '\0')
	{
		size_t		item = strcspn(list, SEPARATORS);

		if (item == len && len > 0 && pg_strncasecmp(list, text, len) == 0)
			return true;
		list += item;
		list += strspn(list, SEPARATORS);
	}
	return false;
}

static bool
list_allows(const char *list, const char *text, size_t len)
{
	return list_has(list, "*", 1) || list_has(list, text, len);
}

bool
origin_is_allowed(const char *origin, size_t len)
{
	return list_allows(setting_cors, origin, len);
}

bool
host_is_allowed(const char *host, size_t len)
{
	const char *colon = NULL;
	size_t		i;

	/* cut off the port; the colons of an IPv6 address are in brackets */
	for (i = 0; i < len; i++)
	{
		if (host[i] == ':')
			colon = host + i;
		else if (host[i] == ']')
			colon = NULL;
	}
	if (colon != NULL)
		len = colon - host;
	if (len > 2 && host[0] == '[' && host[len - 1] == ']')
	{
		if (list_allows(setting_host_whitelist, host, len))
			return true;
		host++;
		len -= 2;
	}
	return list_allows(setting_host_whitelist, host, len);
}

/*
 * Is this a host that no other site can have resolve to the gateway: an IP
 * address, localhost, or a name that the operator has listed?
 */
static bool
host_is_known(const char *host)
{
	size_t		len = strcspn(host, ":");
	char		name[INET_ADDRSTRLEN];
	struct in_addr address;

	if (host[0] == '[' || list_has("localhost", host, len) ||
		list_has(setting_host_whitelist, host, len))
		return true;
	if (len >= sizeof(name))
		return false;
	strlcpy(name, host, len + 1);
	return inet_pton(AF_INET, name, &address) == 1;
}

/*
 * Was the page with this origin served by this gateway?  It is not enough that
 * the origin has the host of the request, because any site can have its name
 * resolve to the gateway's address.  With TLS, the certificate proves the name.
 */
bool
origin_is_own(const char *origin, const char *host, bool encrypted)
{
	const char *scheme = encrypted ? "https://" : "http://";

	if (strncmp(origin, scheme, strlen(scheme)) != 0 ||
		pg_strcasecmp(origin + strlen(scheme), host) != 0)
		return false;
	return encrypted || host_is_known(host) ||
		list_has(setting_advertise_client_urls, origin, strlen(origin)) ||
		list_has(setting_listen_client_urls, origin, strlen(origin)) ||
		list_has(setting_listen_client_http_urls, origin, strlen(origin));
}

/* Does the console use this path, in its present mode? */
bool
console_may_request(const char *path)
{
	static const char *const reads[] = {
		"/v3/auth/authenticate", "/v3/auth/role/get", "/v3/auth/role/list",
		"/v3/auth/status", "/v3/auth/user/get", "/v3/auth/user/list",
		"/v3/cluster/member/list", "/v3/kv/range", "/v3/lease/leases",
		"/v3/lease/timetolive", "/v3/pg_quorum/changes", "/v3/pg_quorum/diagnose",
		"/v3/pg_quorum/logins", "/v3/pg_quorum/logout",
		"/v3/pg_quorum/revision_at", "/v3/watch"
	};

	if (setting_console == CONSOLE_OFF)
		return false;
	for (size_t i = 0; i < lengthof(reads); i++)
	{
		if (strcmp(path, reads[i]) == 0)
			return true;
	}
	return strncmp(path, CONSOLE_PATH, strlen(CONSOLE_PATH)) == 0 ||
		(setting_console == CONSOLE_EDIT && strcmp(path, "/v3/kv/txn") == 0);
}
