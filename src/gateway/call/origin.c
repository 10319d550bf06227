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
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/origin.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/origin.h"
#include "settings/settings.h"

#define SEPARATORS	",; \t\r\n"

/*
 * Does a list with commas contain the text, or "*"?  Case does not matter, as
 * in host names and schemes.
 */
static bool
list_allows(const char *list, const char *text, size_t len)
{
	while (*list != '\0')
	{
		size_t		item = strcspn(list, SEPARATORS);

		if ((item == 1 && *list == '*') ||
			(item == len && len > 0 && pg_strncasecmp(list, text, len) == 0))
			return true;
		list += item;
		list += strspn(list, SEPARATORS);
	}
	return false;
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
