/*-------------------------------------------------------------------------
 *
 * clients.h
 *	  The clients of this member, and their certificates.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/clients.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CLIENTS_H
#define PGQ_MEMBER_CLIENTS_H

#include "nodes/pg_list.h"
#include "pgtime.h"

#include "util/clock.h"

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
	REFUSAL_NO_CERTIFICATE = 6
} Refusal;

#define REFUSAL_KINDS			(REFUSAL_NO_CERTIFICATE + 1)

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

typedef struct ClientCounts
{
	uint64		refusals[REFUSAL_KINDS];	/* since the server's start */
	uint32		unlisted;		/* connections for which there is no room */
} ClientCounts;

/* Stands for a connection that is counted; never 0 */
typedef int ClientTicket;

extern Size clients_shmem_size(void);
extern void clients_shmem_init(void);

/*
 * Count a connection, until clients_leave() or the end of this process.  A
 * ticket of 0 is ignored.  These three raise no error.
 */
extern ClientTicket clients_enter(const KnownClient *client);
extern void clients_leave(ClientTicket ticket);
extern void clients_refuse(const KnownClient *client, Refusal refusal);

/* Another member has accepted a new certificate */
extern void clients_hear_of(const ClientArrival *arrival);

/* Copies of those that are connected, or were here in the last minutes */
extern List *clients_list(void);
extern void clients_get_report(ClientReport *report);
extern ClientCounts clients_get_counts(void);

/* Is it accepted with a certificate that should have been renewed by now? */
extern bool client_expires_soon(const KnownClient *client);

/* The word for programs; NULL for REFUSAL_NONE */
extern const char *refusal_name(Refusal refusal);

#endif							/* PGQ_MEMBER_CLIENTS_H */
