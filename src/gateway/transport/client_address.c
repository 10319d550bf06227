/*-------------------------------------------------------------------------
 *
 * client_address.c
 *	  The addresses from which clients connect: a hash table.
 *
 * Addresses of IPv6 count as the same if their first 64 bits are, because a
 * single machine can use all addresses of such a network.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/client_address.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include "common/hashfn.h"

#include "gateway/transport/client_address.h"

#define BUCKETS			1024

/* Addresses of IPv6 that begin with these bits are never those of a client */
#define IPV4_PREFIX		UINT64CONST(0xffffffff00000000)

static dlist_head buckets[BUCKETS];

ClientHost
client_host_of(const struct sockaddr_storage *from)
{
	ClientHost	host = {0};

	if (from != NULL && from->ss_family == AF_INET)
		memcpy(&host.bytes, &((const struct sockaddr_in *) from)->sin_addr,
			   sizeof(struct in_addr));
	else if (from != NULL && from->ss_family == AF_INET6)
		host.bytes = ((const struct sockaddr_in6 *) from)->sin6_addr;
	else
		return host;
	host.family = from->ss_family;
	return host;
}

const char *
client_host_text(const ClientHost *host, char *text)
{
	return host->family == AF_UNSPEC ? "[local]" :
		inet_ntop(host->family, &host->bytes, text, INET6_ADDRSTRLEN);
}

static uint64
key_of(const struct sockaddr_storage *address)
{
	uint64		key = 0;

	if (address != NULL && address->ss_family == AF_INET)
		return IPV4_PREFIX |
			((const struct sockaddr_in *) address)->sin_addr.s_addr;
	if (address != NULL && address->ss_family == AF_INET6)
		memcpy(&key, &((const struct sockaddr_in6 *) address)->sin6_addr,
			   sizeof(key));
	return key;
}

/* The seed prevents clients from choosing addresses with the same hash */
static dlist_head *
bucket_of(uint64 key)
{
	static uint64 seed = 0;
	dlist_head *bucket;

	if (seed == 0 && !pg_strong_random(&seed, sizeof(seed)))
		seed = 1;
	bucket = &buckets[hash_bytes_extended((unsigned char *) &key, sizeof(key),
										  seed) % BUCKETS];
	if (bucket->head.next == NULL)
		dlist_init(bucket);
	return bucket;
}

ClientAddress *
client_address_find(const struct sockaddr_storage *from)
{
	uint64		key = key_of(from);
	dlist_iter	iter;

	dlist_foreach(iter, bucket_of(key))
	{
		ClientAddress *client = dlist_container(ClientAddress, node, iter.cur);

		if (client->key == key)
			return client;
	}
	return NULL;
}

ClientAddress *
client_address_add(const struct sockaddr_storage *from)
{
	ClientAddress *client = client_address_find(from);

	if (client == NULL)
	{
		client = calloc(1, sizeof(ClientAddress));
		if (client == NULL)
			return NULL;
		client->key = key_of(from);
		dlist_init(&client->idle);
		dlist_push_tail(bucket_of(client->key), &client->node);
	}
	client->connections++;
	return client;
}

void
client_address_remove(ClientAddress *client)
{
	if (--client->connections > 0)
		return;
	Assert(dlist_is_empty(&client->idle));
	dlist_delete(&client->node);
	free(client);
}
