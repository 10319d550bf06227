/*-------------------------------------------------------------------------
 *
 * url.c
 *	  Parses the URLs on which clients reach the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/url.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/un.h>

#include "address/conninfo.h"
#include "address/url.h"

#define SEPARATORS		",; \t\r\n"

/*
 * Parse the host; an IPv6 address must be in brackets.  Returns the text after
 * it, or NULL if it is invalid.
 */
static const char *
parse_host(const char *text, const char *end, char *host)
{
	const char *stop;

	if (text < end && *text == '[')
	{
		text++;
		stop = memchr(text, ']', end - text);
	}
	else
	{
		stop = text + strcspn(text, ":/,");
		if (stop > end)
			stop = end;
	}
	if (stop == NULL || stop == text || stop - text >= URL_MAX_BYTES)
		return NULL;
	memcpy(host, text, stop - text);
	host[stop - text] = '\0';
	return stop + (*stop == ']' ? 1 : 0);
}

/* As in etcd, all that follows the scheme is the path of the socket */
static const char *
parse_unix(const char *path, const char *end, bool tls, ClientUrl *url)
{
	if (path == end)
		return "The URL of a Unix socket has a path, as in \"unix:///run/etcd.sock\".";
	if ((size_t) (end - path) >= sizeof(((struct sockaddr_un *) NULL)->sun_path))
		return "The path of a Unix socket is too long.";
	url->tls = tls;
	url->is_unix = true;
	memcpy(url->host, path, end - path);
	snprintf(url->text, sizeof(url->text), "%s://%s", tls ? "unixs" : "unix",
			 url->host);
	return NULL;
}

static const char *
parse_one(const char *text, const char *end, ClientUrl *url)
{
	const char *at = text;
	char		host[URL_MAX_BYTES];
	int			port = 0;
	int			digits = 0;

	memset(url, 0, sizeof(*url));
	if (end - text >= URL_MAX_BYTES)
		return "A URL is too long.";
	if (pg_strncasecmp(text, "unix://", 7) == 0)
		return parse_unix(text + 7, end, false, url);
	if (pg_strncasecmp(text, "unixs://", 8) == 0)
		return parse_unix(text + 8, end, true, url);
	if (pg_strncasecmp(text, "http://", 7) == 0)
		at += 7;
	else if (pg_strncasecmp(text, "https://", 8) == 0)
	{
		url->tls = true;
		at += 8;
	}
	else
		return "A URL begins with \"http://\" or \"https://\", or for a Unix socket with \"unix://\" or \"unixs://\".";
	at = parse_host(at, end, host);
	if (at == NULL || !conninfo_host_is_valid(host))
		return "A URL has a host, an IPv6 address being in brackets.";
	if (at == end || *at != ':')
		return "A URL has a port, as in \"http://127.0.0.1:2379\".";
	for (at++; at < end && *at >= '0' && *at <= '9' &&
		 digits < 6; at++, digits++)
		port = port * 10 + (*at - '0');
	if (digits == 0 || port < 1 || port > 65535)
		return "The port of a URL is a number from 1 to 65535.";
	if (at < end && *at == '/')
		at++;
	if (at != end)
		return "A URL has no path.";
	url->port = port;
	url_set_host(url, host);
	return NULL;
}

void
url_set_host(ClientUrl *url, const char *host)
{
	bool		brackets = strchr(host, ':') != NULL;

	if (pg_strcasecmp(host, "localhost") == 0)
		host = "localhost";
	strlcpy(url->host, host, sizeof(url->host));
	snprintf(url->text, sizeof(url->text), "%s://%s%s%s:%d",
			 url->tls ? "https" : "http", brackets ? "[" : "", host,
			 brackets ? "]" : "", url->port);
}

int
urls_add(ClientUrl *urls, int n, const ClientUrl *url)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		if (strcmp(urls[i].text, url->text) == 0)
			return n;
	}
	if (n < URLS_MAX)
		urls[n++] = *url;
	return n;
}

int
urls_parse(const char *text, ClientUrl *urls, const char **problem)
{
	int			n = 0;

	for (;;)
	{
		const char *end;
		ClientUrl	url;

		text += strspn(text, SEPARATORS);
		if (*text == '\0')
			return n;
		end = text + strcspn(text, SEPARATORS);
		*problem = n == URLS_MAX ? "There are too many URLs." :
			parse_one(text, end, &url);
		if (*problem != NULL)
			return -1;
		n = urls_add(urls, n, &url);
		text = end;
	}
}

static bool
parse_address(const char *host, int port, struct sockaddr_storage *address,
			  socklen_t *len)
{
	struct sockaddr_in *v4 = (struct sockaddr_in *) address;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *) address;

	memset(address, 0, sizeof(*address));
	if (inet_pton(AF_INET, host, &v4->sin_addr) == 1)
	{
		v4->sin_family = AF_INET;
		v4->sin_port = htons(port);
		*len = sizeof(*v4);
		return true;
	}
	if (inet_pton(AF_INET6, host, &v6->sin6_addr) == 1)
	{
		v6->sin6_family = AF_INET6;
		v6->sin6_port = htons(port);
		*len = sizeof(*v6);
		return true;
	}
	return false;
}

int
url_addresses(const ClientUrl *url, struct sockaddr_storage *addresses,
			  socklen_t *lengths, int max)
{
	if (url->is_unix)
	{
		struct sockaddr_un *local = (struct sockaddr_un *) addresses;

		memset(addresses, 0, sizeof(*addresses));
		local->sun_family = AF_UNIX;
		strlcpy(local->sun_path, url->host, sizeof(local->sun_path));
		lengths[0] = sizeof(*local);
		return 1;
	}
	if (strcmp(url->host, "localhost") == 0 && max >= 2)
	{
		(void) parse_address("127.0.0.1", url->port, &addresses[0],
							 &lengths[0]);
		(void) parse_address("::1", url->port, &addresses[1], &lengths[1]);
		return 2;
	}
	return parse_address(url->host, url->port, &addresses[0], &lengths[0]) ? 1 :
		0;
}

bool
address_is_loopback(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return (ntohl(((const struct sockaddr_in *)
					   address)->sin_addr.s_addr) >> 24) == 127;
	return address->ss_family == AF_UNIX ||
		IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)
							   address)->sin6_addr);
}

bool
address_is_wildcard(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return ((const struct sockaddr_in *) address)->sin_addr.s_addr ==
			htonl(INADDR_ANY);
	return address->ss_family == AF_INET6 &&
		IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)
								  address)->sin6_addr);
}
