/*-------------------------------------------------------------------------
 *
 * token_setting.h
 *	  Parses the setting pg_quorum.auth_token.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/token_setting.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TOKEN_SETTING_H
#define PGQ_GATEWAY_TOKEN_SETTING_H

#define TOKEN_PATH_BYTES	1024

typedef enum JwtFamily
{
	JWT_HMAC,					/* HS */
	JWT_RSA,					/* RS */
	JWT_RSA_PSS,				/* PS */
	JWT_ECDSA,					/* ES */
	JWT_EDDSA
} JwtFamily;

/* A signing method, named as in RFC 7518 */
typedef struct JwtMethod
{
	const char *name;			/* "RS256" */
	JwtFamily	family;
	const char *digest;			/* OpenSSL's name of the digest; NULL for
								 * EdDSA */
	int			key_bits;		/* size of the elliptic curve, else 0 */
} JwtMethod;

typedef struct TokenSetting
{
	bool		none;			/* no tokens are issued or accepted */
	const JwtMethod *method;	/* NULL: simple tokens */
	char		public_key[TOKEN_PATH_BYTES];	/* path of the key file; empty:
												 * not given */
	char		private_key[TOKEN_PATH_BYTES];
	long		ttl;			/* lifetime of a JWT, in s */
} TokenSetting;

/*
 * Parse "", "simple" or "jwt,sign-method=...,pub-key=...,priv-key=...,ttl=...".
 * Returns NULL and fills *setting, or returns an error text.  Does not read
 * the key files.
 */
extern const char *token_setting_parse(const char *text, TokenSetting *setting);

#endif							/* PGQ_GATEWAY_TOKEN_SETTING_H */
