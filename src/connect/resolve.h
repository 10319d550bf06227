/*-------------------------------------------------------------------------
 *
 * resolve.h
 *	  Looking up host names without waiting for the name server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/connect/resolve.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CONNECT_RESOLVE_H
#define PGQ_CONNECT_RESOLVE_H

#include "nodes/pg_list.h"

#include "util/clock.h"

#define RESOLVE_MAX_ADDRESSES	8
#define RESOLVE_ADDRESS_SIZE	64

/* The addresses of a host as text, in the order in which to try them */
typedef struct HostAddresses
{
	int			n;
	char		text[RESOLVE_MAX_ADDRESSES][RESOLVE_ADDRESS_SIZE];
	int			error;			/* of the last lookup, for gai_strerror() */
} HostAddresses;

extern Size resolve_shmem_size(void);
extern void resolve_shmem_init(void);

/* Is this an address or a socket directory, which need no lookup? */
extern bool resolve_is_address(const char *host);

/*
 * Get the addresses of a host.  Returns false if they are not known yet: then
 * call again soon, with the same asked_at, the time of the first call.
 *
 * While the name server fails or is silent, the result is what it said last.
 * If it has never said anything, addresses->n is 0.
 */
extern bool resolve_lookup(const char *host, ClockTime asked_at,
						   HostAddresses *addresses);

/* Take no earlier answer as fresh.  Its addresses stay known. */
extern void resolve_expire(void);

/* The names whose last lookup has given this address.  Asks no name server. */
extern List *resolve_names_of(const char *address);

/* This address of the host works: list it first from now on */
extern void resolve_prefer(const char *host, const char *address);

#endif							/* PGQ_CONNECT_RESOLVE_H */
