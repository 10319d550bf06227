/*-------------------------------------------------------------------------
 *
 * simple.h
 *	  Simple tokens, which every member can verify.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/simple.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_SIMPLE_H
#define PGQ_GATEWAY_SIMPLE_H

#include "datatype/timestamp.h"
#include "utils/relcache.h"

/* Issue a token for the user who has this password verifier.  It is palloc'd */
extern char *simple_issue(const char *user, const char *verifier,
						  size_t verifier_len, uint64 auth_revision);

/* The auth revision at which a token says that it was issued; or 0 */
extern uint64 simple_claimed_revision(const char *token);

/*
 * Verify a token.  Sets the user (palloc'd) and the time at which it was
 * issued.  Also returns false if the user does not exist (yet) in this
 * member's store.
 */
extern bool simple_check(Relation store, const char *token, size_t len,
						 char **user, TimestampTz *issued);

#endif							/* PGQ_GATEWAY_SIMPLE_H */
