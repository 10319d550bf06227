/*-------------------------------------------------------------------------
 *
 * jwt.h
 *	  JSON Web Tokens.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/jwt.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_JWT_H
#define PGQ_GATEWAY_JWT_H

#include "datatype/timestamp.h"

#include "settings/token_setting.h"

typedef struct JwtClaims
{
	char	   *username;		/* palloc'd */
	uint64		revision;
	TimestampTz expires;
} JwtClaims;

/*
 * Read the keys that the setting names.  Returns NULL, or an error text
 * (palloc'd); then no token is issued or accepted, unless "keep" is set and
 * there are previous keys.
 */
extern const char *jwt_load(const TokenSetting *setting, bool keep);

/*
 * Check the signature and the claims of a token.  The claims are allocated in
 * the current memory context.
 */
extern bool jwt_verify(const char *token, TimestampTz now, JwtClaims *claims);

/* Issue a token, palloc'd.  NULL if there is no key for signing. */
extern char *jwt_sign(const char *username, uint64 revision, TimestampTz now);

#endif							/* PGQ_GATEWAY_JWT_H */
