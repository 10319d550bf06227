/*-------------------------------------------------------------------------
 *
 * bcrypt.h
 *	  The bcrypt hashes of passwords that etcd stores.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/bcrypt.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_BCRYPT_H
#define PGQ_STORE_BCRYPT_H

/* Length of a hash */
#define BCRYPT_BYTES		60

/* bcrypt ignores what comes after this many bytes of a password. */
#define BCRYPT_MAX_PASSWORD	72

/*
 * Are these bytes a hash whose check takes an acceptable time?  Callable in any
 * process.
 */
extern bool bcrypt_is_valid(const char *hash, size_t len);

/*
 * The hash of a password, palloc'd; NULL if the system's library cannot make
 * one.
 */
extern char *bcrypt_hash(const char *password);

/* Does the hash, which must be valid, fit the password? */
extern bool bcrypt_matches(const char *password, const char *hash);

#endif							/* PGQ_STORE_BCRYPT_H */
