/*-------------------------------------------------------------------------
 *
 * address.h
 *	  Addresses of members: conninfos and etcd's peer URLs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/address.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ADDRESS_ADDRESS_H
#define PGQ_ADDRESS_ADDRESS_H

#include "nodes/pg_list.h"

/* The longest address that a user may give to a member */
#define MEMBER_CONNINFO_LEN		1024

/*
 * The options of a conninfo that form an address.  An option that is not set is
 * NULL.
 */
typedef struct Address
{
	char	   *host;
	char	   *hostaddr;
	char	   *port;
	char	   *sslmode;
} Address;

/* The text with the scheme of a URL in lower case, palloc'd */
extern char *address_normalize(const char *conninfo);

/* Read the address in a conninfo or URL; false if that is invalid */
extern bool address_read(const char *conninfo, Address *address);

/* The address in a conninfo, without all other options, palloc'd */
extern char *address_of(const char *conninfo);

/* May a user give this address to a member?  Else *option may say why */
extern bool address_is_valid(const char *conninfo, char **option);

/* The address with these peer URLs of etcd, palloc'd; NULL if it is invalid */
extern char *address_from_urls(char *const *urls, size_t n);

/* Convert a conninfo to URLs, palloc'd; NIL if it names no host */
extern List *address_to_urls(const char *conninfo);

/* Have both conninfos or lists of URLs a host and port in common? */
extern bool address_equals(const char *a, const char *b);

#endif							/* PGQ_ADDRESS_ADDRESS_H */
