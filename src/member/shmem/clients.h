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

#include "member/shmem/known_client.h"
#include "util/clock.h"

typedef struct ClientCounts
{
	uint64		refusals[REFUSAL_KINDS];	/* since the server's start */
	uint32		unlisted;		/* connections for which there is no room */
	uint32		digests;		/* new entries with one, since the start */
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
