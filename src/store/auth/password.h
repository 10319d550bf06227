/*-------------------------------------------------------------------------
 *
 * password.h
 *	  Passwords of the store's users and their SCRAM-SHA-256 verifiers.
 *
 * For the SQL functions and the gateway.  The raft worker may call only
 * password_verifier_is_valid(); the other functions take long on purpose.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/password.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PASSWORD_H
#define PGQ_STORE_PASSWORD_H

#include "store/store.h"

/* PostgreSQL's clients do not accept longer passwords. */
#define PASSWORD_MAX_BYTES	1024

/*
 * Maximum number of iterations in a verifier.  The check of a password runs all
 * of them, and nothing can interrupt it.  In the gateway worker all clients
 * wait meanwhile.  PostgreSQL's default is 4096; this many take about 80
 * milliseconds.
 */
#define PASSWORD_MAX_ITERATIONS	100000

/*
 * Is this a SCRAM-SHA-256 verifier, a bcrypt hash, or both with a space between
 * them, and does a check take an acceptable time?  Of a SCRAM-SHA-256 verifier
 * only the beginning is looked at: with one that is damaged behind it nobody
 * can log in.  Callable in any process.
 */
extern bool password_verifier_is_valid(const char *verifier, size_t len);

/*
 * The bcrypt hash in a verifier.  Sets *part_len to 0 if there is none.
 * Callable in any process.
 */
extern const char *password_bcrypt_part(const char *verifier, size_t len,
										size_t *part_len);

/*
 * Make the verifier of a password, palloc'd.  A string that already is a
 * SCRAM-SHA-256 verifier is returned unchanged.  Raises ERROR 22023
 * (invalid_parameter_value) for an empty password, one longer than
 * PASSWORD_MAX_BYTES, an MD5 hash, and a verifier with too many iterations.
 */
extern char *password_verifier(const char *password);

/*
 * The same, but the text is always taken as a password, even if it is empty or
 * looks like a verifier.  It may have at most PASSWORD_MAX_BYTES.
 */
extern char *password_verifier_of_text(const char *password);

/* The other one that a user has during a planned change, or NULL */
extern const char *password_next_verifier(const Authpb__User *user);

/*
 * Check the password of a user of the store.  Returns STORE_OK,
 * STORE_AUTH_FAILED or STORE_AUTH_NOT_ENABLED.  STORE_AUTH_FAILED means a
 * wrong password, an unknown user or a user without a password; all three take
 * the same time.  The check takes longer only during a planned change, and for
 * users with nothing but a bcrypt hash, as it does in etcd.  *auth_revision is
 * set to the auth revision for which a token may be issued.
 *
 * The check takes some milliseconds of CPU time; with a bcrypt hash of etcd,
 * about 50.  If verifier is not NULL, *verifier is set to the verifier that
 * matched the password, palloc'd.
 */
extern StoreError password_authenticate(Relation store, const char *user,
										const char *password,
										uint64 *auth_revision,
										const char **verifier);

/* A palloc'd verifier of SCRAM-SHA-256 whose password nobody knows */
extern char *password_unknown_verifier(void);

#endif							/* PGQ_STORE_PASSWORD_H */
