/*-------------------------------------------------------------------------
 *
 * etcd_rules.h
 *	  Verifying certificates by the rules of etcd.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/etcd_rules.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ETCD_RULES_H
#define PGQ_MEMBER_ETCD_RULES_H

/* Why a chain of certificates was refused */
typedef struct ChainRefusal
{
	int			error;			/* X509_V_OK: none was */
	bool		of_client;		/* else a server has shown it */
	bool		of_authority;	/* the error is not in its first certificate */
	bool		named_as_issuer;	/* that one only seems to be self-signed */
} ChainRefusal;

/* From now on, all TLS of this process and of its children follows the rules */
extern void etcd_rules_install(void);

/* Return the last refusal in this process, and forget it */
extern ChainRefusal etcd_rules_take_refusal(void);

#endif							/* PGQ_MEMBER_ETCD_RULES_H */
