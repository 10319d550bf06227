/*-------------------------------------------------------------------------
 *
 * url.h
 *	  Parses and writes the URLs of members and of the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/url.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ADDRESS_URL_H
#define PGQ_ADDRESS_URL_H

#include <sys/socket.h>

#define URLS_MAX		16
#define URL_MAX_BYTES	256

/* Is this a host name or an IP address, and nothing else? */
extern bool host_is_valid(const char *host);

/* Is this a host name, and not an IP address, be it a malformed one? */
extern bool host_is_name(const char *host);
extern bool port_is_valid(const char *port);

/* Does the text begin with http:// or https://, in upper or lower case? */
extern bool url_is_http(const char *text);

/* http[s]://host[:port]rest, where an IPv6 address is in brackets */
typedef struct UrlParts
{
	bool		tls;
	char	   *host;			/* without brackets */
	char	   *port;			/* digits, perhaps none; NULL without colon */
	const char *rest;
} UrlParts;

#define url_has_path(u)	((u)->rest[0] != '\0' && strcmp((u)->rest, "/") != 0)

/* False without such a scheme and a host.  Host and port are palloc'd. */
extern bool url_split(const char *text, UrlParts *url);
extern char *url_join(bool tls, const char *host, const char *port);

/* Remove "user:password@" from any text for which url_is_http() holds */
extern char *url_without_user(const char *url);

/* A URL on which clients reach the gateway */
typedef struct ClientUrl
{
	char		text[URL_MAX_BYTES];	/* in the usual spelling */
	bool		tls;
	bool		is_unix;		/* a Unix socket, whose path is in host */
	char		host[URL_MAX_BYTES];	/* without brackets */
	int			port;
} ClientUrl;

/*
 * Parse a list such as "http://host:port,https://[::1]:port".  urls must have
 * room for URLS_MAX elements.  Returns their number, or -1 and an error text
 * (a constant) in *problem.  A URL that is repeated counts once.
 */
extern int	urls_parse(const char *text, ClientUrl *urls, const char **problem);

/* Append a URL to the n of a list, unless it has it or is full; the new n */
extern int	urls_add(ClientUrl *urls, int n, const ClientUrl *url);

/* Change the host, and the text with it */
extern void url_set_host(ClientUrl *url, const char *host);

/*
 * Get the addresses of a Unix socket, or of a URL whose host is an IP address
 * or "localhost".  Names are not looked up.  Returns the number of addresses; 0
 * for any other name.
 */
extern int	url_addresses(const ClientUrl *url,
						  struct sockaddr_storage *addresses,
						  socklen_t *lengths, int max);

/* False if the host is no IP address, or has a zone */
extern bool address_parse(const char *host, int port,
						  struct sockaddr_storage *address, socklen_t *len);
extern bool address_is_loopback(const struct sockaddr_storage *address);
extern bool address_is_wildcard(const struct sockaddr_storage *address);

#endif							/* PGQ_ADDRESS_URL_H */
