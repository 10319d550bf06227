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
#ifndef PGQ_MEMBER_ADDRESS_H
#define PGQ_MEMBER_ADDRESS_H

#include "libpq-fe.h"
#include "nodes/pg_list.h"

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

/* Parse a conninfo or URL; NULL if it is invalid */
extern PQconninfoOption *address_parse(const char *conninfo);

/* The text with the scheme of a URL in lower case, palloc'd */
extern char *address_normalize(const char *conninfo);

/* Read the address in a conninfo or URL; false if that is invalid */
extern bool address_read(const char *conninfo, Address *address);

/* The address in a conninfo, without all other options, palloc'd */
extern char *address_of(const char *conninfo);

/* The members in pg_quorum.initial_cluster, with their addresses only */
extern List *address_initial_members(void);
extern List *address_use_configured(List *members);

/* May a user give this address to a member?  Else *option may say why */
extern bool address_is_valid(const char *conninfo, char **option);

/* The address with these peer URLs of etcd, palloc'd; NULL if it is invalid */
extern char *address_from_urls(char *const *urls, size_t n);

/* Convert a conninfo to URLs, palloc'd; NIL if it names no host */
extern List *address_to_urls(const char *conninfo);

/* Have both conninfos or lists of URLs a host and port in common? */
extern bool address_equals(const char *a, const char *b);

/* The stricter of two values of sslmode; both may be NULL */
extern const char *address_stricter_sslmode(const char *a, const char *b);

#endif							/* PGQ_MEMBER_ADDRESS_H */
