/*-------------------------------------------------------------------------
 *
 * client_identity.h
 *	  Describes a client by its socket and its certificates.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/client_identity.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CLIENT_IDENTITY_H
#define PGQ_MEMBER_CLIENT_IDENTITY_H

#include "member/shmem/clients.h"

struct Port;
struct stack_st_X509;

/*
 * The chain begins with the client's own certificate, and is NULL if it has
 * shown none.  is_proven: the signatures in it are verified.  These two raise
 * no error.
 */
extern KnownClient client_identify(int socket,
								   const struct stack_st_X509 *chain,
								   bool is_proven);

/* The client of an SQL session */
extern KnownClient client_of_session(const struct Port *port);

#endif							/* PGQ_MEMBER_CLIENT_IDENTITY_H */
