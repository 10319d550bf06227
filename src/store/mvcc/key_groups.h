/*-------------------------------------------------------------------------
 *
 * key_groups.h
 *	  Groups of keys, so that a change wakes only those who may wait for it.
 *
 * The group of a key follows from its first component: what comes before the
 * first slash after its first byte, or the whole key.  So all keys below
 * "config/" are in one group.  There are 32 groups, and a set of them is a bit
 * mask.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/key_groups.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_KEY_GROUPS_H
#define PGQ_STORE_KEY_GROUPS_H

typedef uint32 KeyGroups;

#define KEY_GROUPS				32
#define ALL_KEY_GROUPS			PG_UINT32_MAX

extern KeyGroups key_groups_of_key(const char *key, uint32 key_len);

/*
 * The groups of the keys in a range, possibly more.  Without an end, the range
 * is the key alone.
 */
extern KeyGroups key_groups_of_range(const char *key, uint32 key_len,
									 const char *end, uint32 end_len);

#endif							/* PGQ_STORE_KEY_GROUPS_H */
