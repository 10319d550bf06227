/*-------------------------------------------------------------------------
 *
 * recent.h
 *	  What was computed from the texts of recently accepted tokens.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/recent.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TOKEN_RECENT_H
#define PGQ_GATEWAY_TOKEN_RECENT_H

#include "common/sha2.h"

#include "member/shmem/usage.h"

typedef struct RecentToken
{
	uint8		digest[PG_SHA256_DIGEST_LENGTH];
	bool		is_reached;		/* this member has had its auth revision */
	Application application;	/* of its user */
} RecentToken;

/* NULL if the text is not known.  Valid until the next recent_token_add(). */
extern const RecentToken *recent_token(const char *token, size_t len);

/* It may replace another one */
extern void recent_token_add(const char *token, size_t len,
							 const RecentToken *known);

#endif							/* PGQ_GATEWAY_TOKEN_RECENT_H */
