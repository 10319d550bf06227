/*-------------------------------------------------------------------------
 *
 * secret_hash.h
 *	  A hash function for tables whose keys a client can choose.
 *
 * A client that knows the hash function can choose keys that collide.  Each
 * access then takes as long as a walk through the whole table, in a process
 * that serves all clients.  So this function depends on a random number.
 *
 * Each source file has a number of its own in each process.  So a hash must not
 * be stored or passed on, and the state of the store must not depend on the
 * order of such a table.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/secret_hash.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SECRET_HASH_H
#define PGQ_SECRET_HASH_H

#include "common/hashfn.h"
#include "common/pg_prng.h"

static inline uint64
hash_secret(void)
{
	static uint64 secret = 0;

	/* PostgreSQL seeds this generator from a strong source in each process */
	if (unlikely(secret == 0))
		secret = pg_prng_uint64(&pg_global_prng_state) | 1;
	return secret;
}

/* The hash of some bytes.  Raises no error. */
static inline uint32
secret_hash(const void *bytes, size_t len)
{
	return (uint32) hash_bytes_extended(bytes, (int) len, hash_secret());
}

/*
 * The same for the id of a lease or a watch, in a few instructions.  The
 * multiplication by a secret odd number lets no chosen pair of ids collide more
 * often than by chance; the rest scatters consecutive ids.
 */
static inline uint32
secret_hash_id(int64 id)
{
	return murmurhash32((uint32) (((uint64) id * hash_secret()) >> 32));
}

#endif							/* PGQ_SECRET_HASH_H */
