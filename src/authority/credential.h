/*-------------------------------------------------------------------------
 *
 * credential.h
 *	  What identifies a certificate of the cluster's own authority.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/credential.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_AUTHORITY_CREDENTIAL_H
#define PGQ_AUTHORITY_CREDENTIAL_H

#include "common/sha2.h"

struct x509_st;
struct stack_st_X509;

/* So many vouchers of a member's certificate count; also in Certificates.pm */
#define VOUCHERS_MAX	8

typedef struct Credential
{
	bool		is_member;
	int			ndigests;		/* 0: no certificate of the own authority */

	/*
	 * Of a client's certificate.  For a member: of its key, of the key that
	 * has vouched for that, and so on.
	 */
	uint8		digests[1 + VOUCHERS_MAX][PG_SHA256_DIGEST_LENGTH];
} Credential;

/* For a chain that OpenSSL has verified, or NULL.  These two raise no error. */
extern Credential credential_of_chain(const struct stack_st_X509 *chain);

/* For a certificate that is taken to be of the own authority */
extern Credential credential_of(struct x509_st *certificate);

/* This member's certificate, or NULL if the command has not made the member */
extern struct x509_st *credential_own_certificate(void);

/*
 * Vouch for a key.  Returns the vouchers for its certificate, separated by
 * spaces; none if this member's key is not in the command's folder.
 */
extern char *credential_vouch(const uint8 *digest);

#endif							/* PGQ_AUTHORITY_CREDENTIAL_H */
