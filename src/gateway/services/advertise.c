/*-------------------------------------------------------------------------
 *
 * advertise.c
 *	  The URLs that clients are told to use.
 *
 * A client that is told 0.0.0.0 or [::] connects to its own machine.  So such a
 * wildcard is replaced: by the host at which the other members reach this one,
 * or else by the addresses of this machine.  No name is looked up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/advertise.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/services/advertise.h"
#include "address/address.h"
#include "address/machine.h"
#include "settings/settings.h"

/* The address family of a wildcard URL; AF_UNSPEC if it is none */
static int
wildcard_family(const ClientUrl *url)
{
	struct sockaddr_storage addresses[2];
	socklen_t	lengths[2];

	if (url_addresses(url, addresses, lengths, 2) == 1 &&
		address_is_wildcard(&addresses[0]))
		return addresses[0].ss_family;
	return AF_UNSPEC;
}

/* Can other machines reach a wildcard of this family by this URL? */
static bool
leads_here(const ClientUrl *url, int family)
{
	struct sockaddr_storage addresses[2];
	socklen_t	lengths[2];

	/* a name; or an IPv6 address with a zone, which only this machine knows */
	if (url_addresses(url, addresses, lengths, 2) == 0)
		return strchr(url->host, ':') == NULL;
	return addresses[0].ss_family == family &&
		!address_is_loopback(&addresses[0]) &&
		!address_is_wildcard(&addresses[0]);
}

/* Add the URL with each address of this machine, or else with the loopback */
static int
add_interfaces(ClientUrl *urls, int n, ClientUrl *url, int family)
{
	MachineAddress addresses[MACHINE_ADDRESSES_MAX];
	int			count = machine_addresses(addresses);
	bool		found = false;

	for (int i = 0; i < count; i++)
	{
		if (addresses[i].family != family || !addresses[i].has_link)
			continue;
		url_set_host(url, addresses[i].text);
		n = urls_add(urls, n, url);
		found = true;
	}
	if (found)
		return n;
	url_set_host(url, family == AF_INET ? "127.0.0.1" : "::1");
	return urls_add(urls, n, url);
}

/*
 * The URLs on which clients are served; their number.  Unix sockets are left
 * out if there are others, because clients of all machines get the list.
 */
static int
listen_urls(ClientUrl *urls)
{
	const char *problem;
	int			all = urls_parse(setting_listen_client_urls, urls, &problem);
	int			n = 0;

	for (int i = 0; i < all; i++)
	{
		if (!urls[i].is_unix)
			urls[n++] = urls[i];
	}
	return n > 0 ? n : all;
}

int
advertised_urls(const char *conninfo, char **texts)
{
	ClientUrl	given[URLS_MAX];
	ClientUrl	urls[URLS_MAX];
	const char *problem;
	int			n_given = urls_parse(setting_advertise_client_urls, given,
									 &problem);
	Address		own;
	bool		has_host;
	int			n = 0;
	int			i;

	if (n_given == 0)
		n_given = listen_urls(given);
	has_host = address_read(conninfo, &own) && own.host != NULL &&
		host_is_valid(own.host);
	for (i = 0; i < n_given; i++)
	{
		ClientUrl  *url = &given[i];
		int			family = wildcard_family(url);

		if (family != AF_UNSPEC && has_host)
			url_set_host(url, own.host);
		if (family == AF_UNSPEC || leads_here(url, family))
			n = urls_add(urls, n, url);
		else
			n = add_interfaces(urls, n, url, family);
	}
	for (i = 0; i < n; i++)
		texts[i] = pstrdup(urls[i].text);
	return n;
}
