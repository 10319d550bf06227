/*-------------------------------------------------------------------------
 *
 * known_keys.h
 *	  A large set of keys that can forget some of them, without long pauses.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/known_keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_KNOWN_KEYS_H
#define PGQ_STORE_KNOWN_KEYS_H

typedef struct KnownKey
{
	const char *key;
	uint32		key_len;
	int64		kept_revision;	/* of its newest version as of the target */
	int64		kept_sub;
} KnownKey;

typedef struct KnownKeys KnownKeys;

/* Create an empty set, in a context of its own below the current one */
extern KnownKeys *known_keys_create(void);

/*
 * Find a key.  Returns the set's copy, or NULL if it is not in the set.
 */
extern const KnownKey *known_keys_find(const KnownKeys *keys, KnownKey key);

/*
 * Add a key that is not in the set.  Its bytes must come from
 * known_keys_copy().
 */
extern void known_keys_add(KnownKeys *keys, KnownKey key);

/* Copy the bytes of a key to memory that lasts until the set forgets the key */
extern KnownKey known_keys_copy(KnownKeys *keys, KnownKey key);

/*
 * Remove keys, and free the copies of their bytes, until the set uses at most
 * max bytes
 */
extern void known_keys_trim(KnownKeys *keys, Size max);

#endif							/* PGQ_STORE_KNOWN_KEYS_H */
