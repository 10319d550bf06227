/*-------------------------------------------------------------------------
 *
 * dead_keys.h
 *	  Stretches of the key space in which the tree has only deleted keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/dead_keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_DEAD_KEYS_H
#define PGQ_STORE_DEAD_KEYS_H

/* A scan reports a stretch after this many deleted keys in succession */
#define DEAD_KEYS_STEP		32

typedef struct DeadKeys DeadKeys;

extern DeadKeys *dead_keys_create(void);
extern void dead_keys_reset(DeadKeys *dead);
extern bool dead_keys_add(DeadKeys *dead, const char *first, uint32 first_len,
						  char *last, uint32 *last_len);

#endif							/* PGQ_STORE_DEAD_KEYS_H */
