/*-------------------------------------------------------------------------
 *
 * revocations.h
 *	  Which certificates of clients are withdrawn.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/revocations.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REVOCATIONS_H
#define PGQ_MEMBER_REVOCATIONS_H

#include "nodes/pg_list.h"

struct x509_st;

typedef struct ClientCertificate
{
	char		name[NAMEDATALEN];	/* empty if it has none that fits */
	int64		stamp;
} ClientCertificate;

/* The certificate may be NULL.  These two raise no error. */
extern ClientCertificate revocations_identify(struct x509_st *certificate);
extern bool revocations_refuse(List *revocations,
							   const ClientCertificate *certificate);

/* The stamp for another revocation of this name */
extern int64 revocations_next_stamp(List *revocations, const char *name);

#endif							/* PGQ_MEMBER_REVOCATIONS_H */
