/*-------------------------------------------------------------------------
 *
 * url.h
 *	  Parses the URLs on which clients reach the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/url.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_URL_H
#define PGQ_GATEWAY_URL_H

#include <sys/socket.h>

#define URLS_MAX		16
#define URL_MAX_BYTES	256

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

extern bool address_is_loopback(const struct sockaddr_storage *address);
extern bool address_is_wildcard(const struct sockaddr_storage *address);

#endif							/* PGQ_GATEWAY_URL_H */
