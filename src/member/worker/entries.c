/*-------------------------------------------------------------------------
 *
 * entries.c
 *	  Cache of the newest log entries, in the raft worker's memory.
 *
 * New entries are sent to every peer and applied here soon after they are
 * written.  The cache avoids reading them back from the log's pages each time.
 * It is a ring buffer of entries with consecutive indexes.  Older entries are
 * read from the log (logring_read()).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/entries.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/worker/entries.h"
#include "member/state/worker_state.h"
#include "settings/settings.h"

/* The oldest entries are dropped when the cache exceeds one of these limits */
#define ENTRIES_KEEP_BYTES		(2 * entries_window())
#define ENTRIES_KEEP_COUNT		65536

/* Above this, those that are applied.  Only a slow follower needs them. */
#define ENTRIES_APPLIED_BYTES	((Size) 2 * 1024 * 1024)

/* Entries are freed in their order, so whole blocks become free */
#define BLOCK_BYTES				((Size) 64 * 1024)

typedef struct Entries
{
	LogEntry   *ring;
	uint64		capacity;		/* a power of two */
	uint64		first;			/* index of the oldest entry, if count > 0 */
	uint64		count;
	Size		bytes;
	MemoryContext data;
} Entries;

Entries *
entries_create(void)
{
	Entries    *cache = palloc0(sizeof(Entries));

	cache->capacity = 1024;
	cache->ring = palloc(cache->capacity * sizeof(LogEntry));
	cache->data = GenerationContextCreate(worker->context,
										  "pg_quorum log entries", 0,
										  BLOCK_BYTES, BLOCK_BYTES);
	return cache;
}

static inline LogEntry *
at(Entries *cache, uint64 index)
{
	return &cache->ring[index & (cache->capacity - 1)];
}

static void
drop(Entries *cache, LogEntry *entry)
{
	cache->bytes -= entry->size;
	if (entry->data != NULL)
		pfree(unconstify(char *, entry->data));
}

static void
grow(Entries *cache)
{
	uint64		old_capacity = cache->capacity;
	LogEntry   *old = cache->ring;
	uint64		i;

	cache->capacity *= 2;
	cache->ring = MemoryContextAllocHuge(worker->context,
										 cache->capacity * sizeof(LogEntry));
	for (i = cache->first; i < cache->first + cache->count; i++)
		*at(cache, i) = old[i & (old_capacity - 1)];
	pfree(old);
}

/*
 * Add an entry; its data is copied.  Cached entries with this or a higher
 * index are dropped first.  If the index does not follow the last one, the
 * cache is emptied.
 */
void
entries_append(uint64 index, uint64 term, uint8 type, const char *data,
			   uint32 size)
{
	Entries    *cache = worker->entries;
	LogEntry   *entry;

	while (cache->count > 0 && cache->first + cache->count > index)
	{
		drop(cache, at(cache, cache->first + cache->count - 1));
		cache->count--;
	}
	if (cache->count > 0 && cache->first + cache->count < index)
		entries_clear();
	if (cache->count == 0)
		cache->first = index;
	if (cache->count == cache->capacity)
		grow(cache);

	entry = at(cache, index);
	entry->index = index;
	entry->term = term;
	entry->type = type;
	entry->size = size;
	entry->data = NULL;
	if (size > 0)
	{
		char	   *copy = MemoryContextAlloc(cache->data, size);

		memcpy(copy, data, size);
		entry->data = copy;
	}
	cache->bytes += size;
	cache->count++;
}

/*
 * Get an entry, valid until the next entries_append() or entries_trim().
 * Returns NULL if it is not in the cache.
 */
const LogEntry *
entries_get(uint64 index)
{
	Entries    *cache = worker->entries;

	if (cache->count == 0 || index < cache->first ||
		index >= cache->first + cache->count)
		return NULL;
	return at(cache, index);
}

/*
 * The bytes of entries that may be under way to a follower.  A member with a
 * small queue has little memory.
 */
Size
entries_window(void)
{
	return (Size) Min(setting_queue_size, 16 * 1024) * 1024;
}

/* Drop the oldest entry */
static void
drop_first(Entries *cache)
{
	drop(cache, at(cache, cache->first));
	cache->first++;
	cache->count--;
}

/*
 * Drop the oldest entries until the cache is within its limits.  All entries
 * must have been written to the log.
 */
void
entries_trim(void)
{
	Entries    *cache = worker->entries;

	while (cache->bytes > ENTRIES_KEEP_BYTES ||
		   cache->count > ENTRIES_KEEP_COUNT ||
		   (cache->bytes > ENTRIES_APPLIED_BYTES &&
			cache->first <= worker->applied))
		drop_first(cache);
}

void
entries_clear(void)
{
	Entries    *cache = worker->entries;

	while (cache->count > 0)
		drop_first(cache);
}
