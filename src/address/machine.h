/*-------------------------------------------------------------------------
 *
 * machine.h
 *	  The addresses and the name of this machine.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/machine.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ADDRESS_MACHINE_H
#define PGQ_ADDRESS_MACHINE_H

#include <netinet/in.h>

#define MACHINE_ADDRESSES_MAX	64

typedef struct MachineAddress
{
	int			family;
	bool		has_link;		/* on an interface that leads to a network */
	char		text[INET6_ADDRSTRLEN];
} MachineAddress;

/*
 * Get the addresses that other machines can use, so neither loopback nor
 * link-local ones.  Returns their number, at most MACHINE_ADDRESSES_MAX.
 */
extern int	machine_addresses(MachineAddress *addresses);

/*
 * A lookup of this name has given this address.  Does the name stand for the
 * machine as a whole, although the address is a loopback one?
 */
extern bool machine_is_named(const char *name, const char *address);

#endif							/* PGQ_ADDRESS_MACHINE_H */
