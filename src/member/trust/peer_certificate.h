/*-------------------------------------------------------------------------
 *
 * peer_certificate.h
 *	  Which certificates other members may have.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_certificate.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PEER_CERTIFICATE_H
#define PGQ_MEMBER_PEER_CERTIFICATE_H

#include "libpq-fe.h"

struct Port;

/* For each client that pg_hba.conf has accepted; may raise FATAL */
extern void peer_certificate_check_login(const struct Port *port);

/* What is wrong with the certificate of this member; NULL if nothing is */
extern const char *peer_certificate_of_server(PGconn *conn);

/* Why pg_quorum.peer_crl_file refuses the client of this session, or NULL */
struct ssl_st;
extern const char *peer_certificate_revocation(const struct ssl_st *ssl);

#endif							/* PGQ_MEMBER_PEER_CERTIFICATE_H */
