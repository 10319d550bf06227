/*-------------------------------------------------------------------------
 *
 * machine.c
 *	  The addresses and the name of this machine.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/machine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/utsname.h>

#include "address/machine.h"
#include "address/url.h"

/* What Debian's installer writes into /etc/hosts for the machine's name */
#define DEBIANS_OWN_ADDRESS		"127.0.1.1"

/* Get the interface's address as text, if other machines can use it */
static bool
interface_address(const struct ifaddrs *interface, char *text)
{
	const void *address = interface->ifa_addr;
	const struct sockaddr_in *v4 = address;
	const struct sockaddr_in6 *v6 = address;

	if (address == NULL || (interface->ifa_flags & IFF_UP) == 0)
		return false;
	if (interface->ifa_addr->sa_family == AF_INET)
		return !address_is_loopback(address) &&
			inet_ntop(AF_INET, &v4->sin_addr, text, INET6_ADDRSTRLEN) != NULL;
	return interface->ifa_addr->sa_family == AF_INET6 &&
		!address_is_loopback(address) &&
		!IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr) &&
		inet_ntop(AF_INET6, &v6->sin6_addr, text, INET6_ADDRSTRLEN) != NULL;
}

int
machine_addresses(MachineAddress *addresses)
{
	struct ifaddrs *interfaces;
	int			n = 0;

	if (getifaddrs(&interfaces) != 0)
		return 0;
	for (const struct ifaddrs *each = interfaces;
		 each != NULL && n < MACHINE_ADDRESSES_MAX; each = each->ifa_next)
	{
		if (!interface_address(each, addresses[n].text))
			continue;
		addresses[n].family = each->ifa_addr->sa_family;
		addresses[n].has_link =
			(each->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING;
		n++;
	}
	freeifaddrs(interfaces);
	return n;
}

/* Are two names the same up to their first dots? */
static bool
begin_alike(const char *a, const char *b)
{
	size_t		len = strcspn(a, ".");

	return len == strcspn(b, ".") && pg_strncasecmp(a, b, len) == 0;
}

/*
 * Any other name that leads to the loopback was put there on purpose.  The
 * command has the same rule (Address.pm).
 */
bool
machine_is_named(const char *name, const char *address)
{
	struct utsname own;

	if (begin_alike(name, "localhost") ||
		(strncmp(address, "127.", 4) != 0 && strcmp(address, "::1") != 0))
		return false;
	return strcmp(address, DEBIANS_OWN_ADDRESS) == 0 ||
		(uname(&own) == 0 && begin_alike(name, own.nodename));
}
