/*-------------------------------------------------------------------------
 *
 * url.c
 *	  Parses and writes the URLs of members and of the gateway.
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

#include "address/url.h"

#define SEPARATORS		",; \t\r\n"
#define DIGITS		"0123456789"

/* Of host names and addresses.  Lists and socket directories have others. */
#define HOST_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS ".-_:%"

bool
host_is_valid(const char *host)
{
	struct in6_addr unused;

	if (host[0] == '\0' || host[strspn(host, HOST_CHARS)] != '\0')
		return false;
	/* only an IPv6 address has colons; its zone follows a percent sign */
	return strchr(host, ':') == NULL ||
		inet_pton(AF_INET6, pnstrdup(host, strcspn(host, "%")), &unused) == 1;
}

bool
host_is_name(const char *host)
{
	return host_is_valid(host) && strpbrk(host, ":%") == NULL &&
		host[0] != '.' && host[0] != '-' &&
		host[strspn(host, DIGITS ".")] != '\0';
}

bool
port_is_valid(const char *port)
{
	long		number = strtol(port, NULL, 10);

	/* empty means the default */
	return port[0] == '\0' ||
		(port[strspn(port, DIGITS)] == '\0' && number >= 1 && number <= 65535);
}

bool
url_is_http(const char *text)
{
	return pg_strncasecmp(text, "http://", 7) == 0 ||
		pg_strncasecmp(text, "https://", 8) == 0;
}

bool
url_split(const char *text, UrlParts *url)
{
	bool		brackets;
	size_t		len;

	if (!url_is_http(text))
		return false;
	url->tls = text[4] != ':';
	text += strlen(url->tls ? "https://" : "http://");
	brackets = *text == '[';
	text += brackets;
	len = strcspn(text, brackets ? "]" : ":/");
	if (len == 0 || strspn(text, HOST_CHARS) < len ||
		(brackets && text[len] != ']'))
		return false;
	url->host = pnstrdup(text, len);
	text += len + brackets;
	url->port = *text == ':' ? pnstrdup(text + 1, strspn(text + 1, DIGITS)) :
		NULL;
	url->rest = url->port != NULL ? text + 1 + strlen(url->port) : text;
	return true;
}

char *
url_join(bool tls, const char *host, const char *port)
{
	return psprintf(strchr(host, ':') != NULL ? "%s://[%s]:%s" : "%s://%s:%s",
					tls ? "https" : "http", host, port);
}

char *
url_without_user(const char *url)
{
	const char *host = strstr(url, "://") + strlen("://");
	size_t		authority = strcspn(host, "/?#");
	const char *at;

	for (at = host + authority; at > host && at[-1] != '@'; at--)
		;
	return psprintf("%.*s%s", (int) (host - url), url, at);
}

/* As in etcd, all that follows the scheme is the path of the socket */
static const char *
parse_unix(const char *path, bool tls, ClientUrl *url)
{
	if (path[0] == '\0')
		return "The URL of a Unix socket has a path, as in \"unix:///run/etcd.sock\".";
	if (strlen(path) >= sizeof(((struct sockaddr_un *) NULL)->sun_path))
		return "The path of a Unix socket is too long.";
	url->tls = tls;
	url->is_unix = true;
	strlcpy(url->host, path, sizeof(url->host));
	snprintf(url->text, sizeof(url->text), "%s://%s", tls ? "unixs" : "unix",
			 url->host);
	return NULL;
}

static const char *
parse_one(const char *text, ClientUrl *url)
{
	UrlParts	parts;

	memset(url, 0, sizeof(*url));
	if (strlen(text) >= URL_MAX_BYTES)
		return "A URL is too long.";
	if (pg_strncasecmp(text, "unix://", 7) == 0)
		return parse_unix(text + 7, false, url);
	if (pg_strncasecmp(text, "unixs://", 8) == 0)
		return parse_unix(text + 8, true, url);
	if (!url_is_http(text))
		return "A URL begins with \"http://\" or \"https://\", or for a Unix socket with \"unix://\" or \"unixs://\".";
	if (!url_split(text, &parts) || !host_is_valid(parts.host))
		return "A URL has a host, an IPv6 address being in brackets.";
	if (parts.port == NULL)
		return "A URL has a port, as in \"http://127.0.0.1:2379\".";
	/* 0 is no port, but lets the kernel choose one */
	if (parts.port[0] == '\0' || strtol(parts.port, NULL, 10) > PG_UINT16_MAX)
		return "The port of a URL is a number from 1 to 65535.";
	if (url_has_path(&parts))
		return "A URL has no path.";
	url->tls = parts.tls;
	url->port = (int) strtol(parts.port, NULL, 10);
	url_set_host(url, parts.host);
	return NULL;
}

void
url_set_host(ClientUrl *url, const char *host)
{
	if (pg_strcasecmp(host, "localhost") == 0)
		host = "localhost";
	strlcpy(url->host, host, sizeof(url->host));
	strlcpy(url->text, url_join(url->tls, host, psprintf("%d", url->port)),
			sizeof(url->text));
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
			parse_one(pnstrdup(text, end - text), &url);
		if (*problem != NULL)
			return -1;
		n = urls_add(urls, n, &url);
		text = end;
	}
}

bool
address_parse(const char *host, int port, struct sockaddr_storage *address,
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
		(void) address_parse("127.0.0.1", url->port, &addresses[0],
							 &lengths[0]);
		(void) address_parse("::1", url->port, &addresses[1], &lengths[1]);
		return 2;
	}
	return address_parse(url->host, url->port, &addresses[0], &lengths[0]) ? 1 :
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
