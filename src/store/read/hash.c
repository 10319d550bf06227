/*-------------------------------------------------------------------------
 *
 * hash.c
 *	  The hashes by which members compare their states.
 *
 * The hash of the history covers, in key order, what every member must have
 * at a revision: the versions made after the compacted revision and up to this
 * revision, and of each key the newest version that is not newer than the
 * compacted revision, unless it is a tombstone.  Versions that physical
 * compaction has yet to remove are left out.
 *
 * The hash of the state covers what a compaction at the revision would leave:
 * of each key the newest version, unless it is a tombstone.  So it does not
 * depend on the compacted revision.
 *
 * Both are a CRC-32C over fields of fixed width in big-endian order, so they
 * are the same on every architecture and in every version.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/hash.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "port/pg_crc32c.h"
#include "utils/memutils.h"

#include "util/clock.h"
#include "store/read/read.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/read/hash.h"

static void
hash_number(pg_crc32c *crc, uint64 number)
{
	uint64		bytes = pg_hton64(number);

	COMP_CRC32C(*crc, &bytes, sizeof(bytes));
}

static void
hash_version(pg_crc32c *crc, const KeyVersion *version)
{
	hash_number(crc, version->key_len);
	COMP_CRC32C(*crc, version->key, version->key_len);
	hash_number(crc, version->tombstone ? 1 : 0);
	hash_number(crc, version->revision);
	hash_number(crc, version->sub);
	hash_number(crc, version->create_revision);
	hash_number(crc, version->version);
	hash_number(crc, version->lease);
	hash_number(crc, version->value_len);
	COMP_CRC32C(*crc, version->value, version->value_len);
}

/*
 * A hash begins with these bytes, so that it is not 0 if there are no keys.
 * JSON leaves out a hash of 0.  etcd's begins with the same.
 */
#define HASH_PREFIX			"key"

/* Check the clock once for this many versions */
#define CLOCK_EVERY			64

/* State of a hash computation */
struct StoreHash
{
	MemoryContext context;		/* of its own */
	int64		wanted;			/* requested revision; 0: the current one */
	bool		history;		/* of the history, not of the state */
	int64		revision;
	int64		compacted;
	uint32		generation;		/* of the store */
	KeySet		set;
	/* of the versions up to here, only the newest of each key is hashed */
	int64		floor;
	/* false: the next step starts from the beginning */
	bool		running;
	pg_crc32c	crc;
	char		key[TREE_MAX_KEY_BYTES];	/* of the last version seen */
	uint32		key_len;
	/* a version of this key at or below floor was seen */
	bool		old_seen;
	/* position to continue at; points to next_key */
	TreeKey		next;
	char		next_key[TREE_MAX_KEY_BYTES];
};

StoreHash *
store_hash_begin(int64 revision, bool history)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum hash",
												  ALLOCSET_SMALL_SIZES);
	StoreHash  *hash = MemoryContextAllocZero(context, sizeof(StoreHash));

	hash->context = context;
	hash->wanted = revision;
	hash->history = history;
	return hash;
}

void
store_hash_end(StoreHash *hash)
{
	MemoryContextDelete(hash->context);
}

/*
 * Set the revisions for which the hash is computed, and start at the first key
 */
static StoreError
begin_hash(StoreHash *hash, Relation tree)
{
	MetaHead	head;

	read_head(tree, &head);
	hash->generation = head.generation;
	hash->set = head.set;
	hash->compacted = head.compacted_revision;
	hash->revision = hash->wanted > 0 ? hash->wanted : head.revision;
	if (hash->wanted > head.revision)
		return STORE_FUTURE_REVISION;
	if (hash->revision < hash->compacted)
		return STORE_COMPACTED;
	hash->floor = hash->history ? hash->compacted : hash->revision;
	INIT_CRC32C(hash->crc);
	COMP_CRC32C(hash->crc, HASH_PREFIX, strlen(HASH_PREFIX));
	hash->key_len = 0;
	hash->old_seen = false;
	number_tree_key(&hash->next, space_in_set(SPACE_KEY, hash->set), 0, 0);
	hash->running = true;
	return STORE_OK;
}

/*
 * Is this version part of the hash?  Of the versions at or below the floor,
 * only the newest of each key is.
 */
static bool
is_counted(StoreHash *hash, const KeyVersion *version)
{
	if (!bytes_equal(version->key, version->key_len, hash->key, hash->key_len))
	{
		memcpy(hash->key, version->key, version->key_len);
		hash->key_len = version->key_len;
		hash->old_seen = false;
	}
	if (version->revision > hash->revision)
		return false;
	if (version->revision <= hash->floor)
	{
		if (hash->old_seen)
			return false;
		hash->old_seen = true;
	}
	return true;
}

/* Add an item to the hash.  It has passed is_counted(). */
static void
hash_item(StoreHash *hash, Relation tree, VersionScan *scan, TreeItem *item)
{
	KeyVersion	version;

	/* what has vanished was compacted: store_hash_step() will notice */
	if (item->value == NULL && !versions_value(scan, item))
		return;
	decode_version(item, &version);
	if (value_read(tree, &version, PG_UINT32_MAX) &&
		(!version.tombstone || version.revision > hash->floor))
		hash_version(&hash->crc, &version);
}

/*
 * Continue the hash for about usec microseconds (0: to the end).  Returns true
 * at the end.  Versions that belong to the hash can be removed between two
 * steps, but only after the compacted revision has changed.
 */
static bool
hash_some(StoreHash *hash, Relation tree, int64 usec)
{
	ClockTime	began = clock_now();
	VersionScan *scan = versions_begin(tree, hash->set, Max(hash->floor, 0),
									   NULL);
	MemoryContext value_context = AllocSetContextCreate(CurrentMemoryContext,
														"quorum hash value",
														ALLOCSET_SMALL_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(value_context);
	bool		at_end = true;
	int			n = 0;
	TreeItem	item;
	KeyVersion	version;

	versions_seek(scan, &hash->next);
	while (versions_next(scan, &item) &&
		   decode_version_key(&item.key, hash->set, &version))
	{
		CHECK_FOR_INTERRUPTS();
		if (usec > 0 && ++n % CLOCK_EVERY == 0 && clock_now() - began >= usec)
		{
			memcpy(hash->next_key, item.key.data, item.key.len);
			hash->next = item.key;
			hash->next.data = hash->next_key;
			at_end = false;
			break;
		}
		if (is_counted(hash, &version))
			hash_item(hash, tree, scan, &item);
		MemoryContextReset(value_context);
	}
	MemoryContextSwitchTo(old_context);
	versions_end(scan);
	MemoryContextDelete(value_context);
	return at_end;
}

/*
 * store_hash_step
 *		Continue for about usec microseconds (0: to the end).
 *
 * If a compaction was published or the store was replaced meanwhile, the next
 * step starts from the beginning.
 */
StoreError
store_hash_step(StoreHash *hash, Relation tree, int64 usec, bool *done)
{
	MetaHead	head;

	*done = false;
	if (!hash->running)
	{
		StoreError	error = begin_hash(hash, tree);

		if (error != STORE_OK)
			return error;
	}
	if (!hash_some(hash, tree, usec))
		return STORE_OK;
	read_head(tree, &head);
	if (head.compacted_revision != hash->compacted ||
		head.generation != hash->generation)
		hash->running = false;
	else
	{
		FIN_CRC32C(hash->crc);
		*done = true;
	}
	return STORE_OK;
}

void
store_hash_result(const StoreHash *hash, uint32 *value, int64 *hash_revision,
				  int64 *compacted_revision)
{
	*value = hash->crc;
	*hash_revision = hash->revision;
	*compacted_revision = hash->compacted;
}

/*
 * store_hash_kv
 *		The hash of the history at a revision (0: the current one).  Also
 *		returns the revision and the compacted revision that it belongs to.
 */
StoreError
store_hash_kv(Relation tree, const StoreCaller *caller,
			  int64 revision, uint32 *hash,
			  int64 *hash_revision, int64 *compacted_revision)
{
	StoreError	error = store_check_admin(tree, caller);
	StoreHash  *run;
	bool		done = false;

	if (error != STORE_OK)
		return error;
	run = store_hash_begin(revision, true);
	while (error == STORE_OK && !done)
		error = store_hash_step(run, tree, 0, &done);
	store_hash_result(run, hash, hash_revision, compacted_revision);
	store_hash_end(run);
	return error;
}
