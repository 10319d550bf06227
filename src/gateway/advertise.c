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
 *	  src/gateway/advertise.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include "gateway/advertise.h"
#include "address/address.h"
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

/* Get the interface's address as text, if other machines can use it */
static bool
interface_address(const struct ifaddrs *interface, int family,
				  char text[INET6_ADDRSTRLEN])
{
	const void *address = interface->ifa_addr;
	const struct sockaddr_in *v4 = address;
	const struct sockaddr_in6 *v6 = address;

	if (address == NULL || interface->ifa_addr->sa_family != family ||
		(interface->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) != IFF_RUNNING)
		return false;
	if (family == AF_INET)
		return inet_ntop(family, &v4->sin_addr, text, INET6_ADDRSTRLEN) != NULL;
	return !IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr) &&
		inet_ntop(family, &v6->sin6_addr, text, INET6_ADDRSTRLEN) != NULL;
}

/* Add the URL with each address of this machine, or else with the loopback */
static int
add_interfaces(ClientUrl *urls, int n, ClientUrl *url, int family)
{
	struct ifaddrs *interfaces = NULL;
	const struct ifaddrs *interface;
	char		host[INET6_ADDRSTRLEN];
	bool		found = false;

	if (getifaddrs(&interfaces) != 0)
		interfaces = NULL;
	for (interface = interfaces; interface != NULL;
		 interface = interface->ifa_next)
	{
		if (!interface_address(interface, family, host))
			continue;
		url_set_host(url, host);
		n = urls_add(urls, n, url);
		found = true;
	}
	if (interfaces != NULL)
		freeifaddrs(interfaces);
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
advertised_urls(const char *conninfo, ClientUrl *urls)
{
	ClientUrl	given[URLS_MAX];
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
	return n;
}
