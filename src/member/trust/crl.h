/*-------------------------------------------------------------------------
 *
 * crl.h
 *	  Certificate revocation lists, as etcd uses them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/crl.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CRL_H
#define PGQ_MEMBER_CRL_H

#include <openssl/x509.h>

typedef STACK_OF(X509_CRL)
CrlFile;

/* Read lists in PEM, or one in DER.  NULL if there is none, or a damaged one */
extern CrlFile *crl_read(const char *path);

/* NULL is fine */
extern void crl_free(CrlFile *file);

/*
 * Is a certificate revoked, in a client's verified chain or among those that it
 * has sent?  Both may be NULL.
 */
extern bool crl_revokes(CrlFile *file, STACK_OF(X509) *chain,
						STACK_OF(X509) *sent);

#endif							/* PGQ_MEMBER_CRL_H */
