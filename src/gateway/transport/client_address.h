/*-------------------------------------------------------------------------
 *
 * client_address.h
 *	  The addresses from which clients connect.
 *
 * The connections of an address are counted, so that no address can take all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/client_address.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CLIENT_ADDRESS_H
#define PGQ_GATEWAY_CLIENT_ADDRESS_H

#include <netinet/in.h>

#include "lib/ilist.h"

struct sockaddr_storage;

/* The whole address, for the log.  That of a Unix socket is all zeros. */
typedef struct ClientHost
{
	int			family;
	struct in6_addr bytes;
} ClientHost;

extern ClientHost client_host_of(const struct sockaddr_storage *from);

/* "text" has room for INET6_ADDRSTRLEN bytes */
extern const char *client_host_text(const ClientHost *host, char *text);

typedef struct ClientAddress
{
	dlist_node	node;			/* in a bucket of the hash table */
	uint64		key;
	uint32		connections;
	dlist_head	idle;			/* its idle connections; conn_idle.c */
	uint32		named;			/* those that are busy for a named application */
	uint32		in_line;		/* those with answers that wait; claim.c */
} ClientAddress;

/* NULL if there is no connection from this address */
extern ClientAddress *client_address_find(const struct sockaddr_storage *from);

/*
 * Count one more connection from an address, or one less.  An address of NULL
 * stands for a connection without a socket.  Returns NULL if there is no
 * memory.
 */
extern ClientAddress *client_address_add(const struct sockaddr_storage *from);
extern void client_address_remove(ClientAddress *client);

#endif							/* PGQ_GATEWAY_CLIENT_ADDRESS_H */
