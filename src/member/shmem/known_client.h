/*-------------------------------------------------------------------------
 *
 * known_client.h
 *	  What a member knows of a client, and tells the others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/known_client.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_KNOWN_CLIENT_H
#define PGQ_MEMBER_KNOWN_CLIENT_H

#include "common/sha2.h"
#include "pgtime.h"

#define CLIENT_NAME_LEN			128
#define CLIENT_ADDRESS_LEN		46	/* INET6_ADDRSTRLEN */
#define CLIENT_ISSUER_LEN		41	/* 20 bytes in hexadecimal */

/* So many of each travel with a member's report */
#define CLIENT_TROUBLES			4
#define CLIENT_ARRIVALS			8

/* Why a client was refused.  The numbers are sent to other members. */
typedef enum Refusal
{
	REFUSAL_NONE = 0,
	REFUSAL_OTHER = 1,
	REFUSAL_EXPIRED = 2,
	REFUSAL_NOT_YET_VALID = 3,
	REFUSAL_REVOKED = 4,
	REFUSAL_UNKNOWN_AUTHORITY = 5,
	REFUSAL_NO_CERTIFICATE = 6,
	REFUSAL_UNRECORDED = 7
} Refusal;

#define REFUSAL_KINDS			(REFUSAL_UNRECORDED + 1)

/*
 * All who show one certificate at one interface, or who show none from one
 * address.  The texts are printable ASCII without a double quote.
 */
typedef struct KnownClient
{
	char		name[CLIENT_NAME_LEN];	/* common name, or empty */
	char		address[CLIENT_ADDRESS_LEN];	/* of the latest attempt */
	char		issuer[CLIENT_ISSUER_LEN];	/* key identifier of the trusted
											 * authority, or empty */
	uint64		fingerprint;	/* 0: it has no certificate */
	pg_time_t	expires;		/* the earliest end in its chain */
	pg_time_t	renew_from;		/* from then on, that end is near */
	bool		uses_sql;		/* else etcd's API */
	bool		is_proven;		/* a trusted authority has signed the name */
	Refusal		refusal;		/* of the latest attempt */
	uint32		connections;

	/* for a client of the cluster's own authority; in no report */
	bool		has_digest;
	uint8		digest[PG_SHA256_DIGEST_LENGTH];
} KnownClient;

/* A certificate that is new on a member, and so may replace another */
typedef struct ClientArrival
{
	uint64		fingerprint;
	uint32		name;			/* a hash of it */
	uint32		place;			/* a hash of the address and the interface */
} ClientArrival;

/* What a member tells the others of its clients */
typedef struct ClientReport
{
	/* those that are refused or expire soon, the most urgent first */
	int			ntroubles;
	uint32		left_off;		/* further ones */
	KnownClient troubles[CLIENT_TROUBLES];

	/* those of the last seconds */
	int			narrivals;
	ClientArrival arrivals[CLIENT_ARRIVALS];
} ClientReport;

#endif							/* PGQ_MEMBER_KNOWN_CLIENT_H */
