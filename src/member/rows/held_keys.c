/*-------------------------------------------------------------------------
 *
 * held_keys.c
 *	  Which rows the lasting claims of this session have.
 *
 * A loop that changes one row must not claim it again and again.  Each claim
 * takes a round trip and memory of the leader, and slows the next ones down.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/held_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/hsearch.h"

#include "member/rows/held_keys.h"
#include "member/rows/row_claim.h"

/*
 * It counts only while its grant is held, so no end of a claim must remove it
 */
typedef struct HeldKey
{
	int64		hash;			/* the key of the hash table */
	RowMode		mode;
	int64		grant;
} HeldKey;

static HTAB *keys = NULL;
static int64 first_grant;		/* that the table has; the others end before
								 * it */

static bool
is_covered(const RowLock *lock)
{
	int64		hash = row_claim_hash(lock->key);
	const HeldKey *key = hash_search(keys, &hash, HASH_FIND, NULL);

	return key != NULL && key->mode >= lock->mode &&
		row_claim_holds_grant(key->grant);
}

static void
begin_table(void)
{
	HASHCTL		control = {.keysize = sizeof(int64),
	.entrysize = sizeof(HeldKey)};

	hash_destroy(keys);
	keys = NULL;				/* in case of an error */
	keys = hash_create("pg_quorum held rows", 16, &control,
					   HASH_ELEM | HASH_BLOBS);
	first_grant = row_claim_last_grant();
}

void
held_keys_add(const RowLockList *rows)
{
	if (keys == NULL || !row_claim_holds_grant(first_grant))
		begin_table();
	for (int i = 0; i < rows->count; i++)
	{
		const RowLock *lock = &rows->locks[i];
		HeldKey		key = {row_claim_hash(lock->key), lock->mode,
		row_claim_last_grant()};

		if (lock->mode != ROW_AWAIT && !is_covered(lock))
			*(HeldKey *) hash_search(keys, &key.hash, HASH_ENTER, NULL) = key;
	}
}

bool
held_keys_cover(const RowLockList *rows)
{
	for (int i = 0; keys != NULL && i < rows->count; i++)
	{
		if (!is_covered(&rows->locks[i]))
			return false;
	}
	return keys != NULL;
}
