/*-------------------------------------------------------------------------
 *
 * token.h
 *	  Tokens, with which authenticated clients identify themselves.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/token.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TOKEN_H
#define PGQ_GATEWAY_TOKEN_H

#include "datatype/timestamp.h"
#include "utils/relcache.h"

#include "member/shmem/usage.h"

/* Longer tokens are refused.  A user name has at most 2 kB */
#define AUTH_TOKEN_MAX_BYTES		8192

typedef struct TokenBearer
{
	char	   *user;			/* allocated in the current memory context */
	uint64		auth_revision;	/* auth revision for the request; see
								 * StoreCaller */
} TokenBearer;

/* Is pg_quorum.auth_token empty?  Then only certificates name a user. */
extern bool tokens_are_off(void);

/*
 * Is a key needed to issue and to check tokens, but this member has none yet?
 * That is so for a moment after its start, and after authentication was
 * enabled.
 */
extern bool token_key_is_missing(Relation store);

/* Does a simple token claim a change of users that this store lacks? */
extern bool token_is_ahead(Relation store, const char *token);

/*
 * Find the user of a token.  Returns false if the token is invalid or has
 * expired.  auth_revision is the present one of the store.  Raises an ERROR
 * only if the store is damaged or memory runs out.
 */
extern bool token_check(Relation store, const char *token, uint64 auth_revision,
						TokenBearer *bearer);

/*
 * The application of a token that was accepted recently, or APPLICATION_UNNAMED.
 * This is no check: the token may have ended since.
 */
extern Application token_recent_application(const char *token);

/*
 * End a token that token_check() has accepted, on all members.  Returns false
 * for a JWT, which outlasts the members' memory, and so cannot be ended.
 */
extern bool token_end(const char *token);

/*
 * Issue a token for a user who has authenticated with the password that
 * belongs to this verifier.  It is palloc'd.  NULL if tokens are only verified
 * here, not issued.
 */
extern char *token_issue(const char *user, const char *verifier,
						 size_t verifier_len, uint64 auth_revision);

/* Read the settings and the files that they name, at the start and later */
extern void token_reload(void);

/*
 * Read the key files again if they have changed.  If they are wrong, as they
 * are when only one of two has been replaced, the previous keys stay in use.
 */
extern void token_follow_files(void);

/* What is wrong with the keys, or "" */
extern const char *token_problem(void);

#endif							/* PGQ_GATEWAY_TOKEN_H */
