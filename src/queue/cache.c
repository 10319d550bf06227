/*-------------------------------------------------------------------------
 *
 * cache.c
 *	  A process's sorted copies of the queues that it has read last.
 *
 * A scan of a queue visits all its keys, and the old versions that no compaction
 * has removed or archived.  Polls ask for the same queues again and again, each
 * for many keys.  So a session keeps the keys in the order of their tokens, and
 * reads only the events since its last look.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/cache.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/rel.h"

#include "migration/entry_rules.h"
#include "queue/cache.h"
#include "store/auth/access.h"
#include "store/leases/admission.h"
#include "store/read/events.h"
#include "store/read/meta.h"
#include "store/read/range.h"

#define CACHED_QUEUES			32

/*
 * The change of an existing key costs a linear search.  So many of those take
 * about as long as a scan of the store.
 */
#define MAX_SEARCHES			256

/* Below this capacity, a scan of the holders costs less than their copy */
#define MIN_CAPACITY			32

typedef struct CachedKey
{
	ProtobufCBinaryData key;
	int64		token;
	QueueTerms	terms;			/* for a caller with a capacity above 1 */
	int64		permits_sum;	/* of this key and all before it */
	int64		least_capacity; /* of the same keys */
	QueueKeyKind kind;
} CachedKey;

struct CachedQueue
{
	MemoryContext context;		/* of prefix and keys; NULL if never used */
	uint64		last_used;		/* a value of QueueCache.reads */

	/* What it is a copy of */
	ProtobufCBinaryData prefix;
	Oid			store_oid;
	uint32		store_generation;
	bool		ignores_capacities; /* see EntryRules */
	int64		revision;		/* 0: the entry is not valid */

	double		scan_cost;		/* versions that a scan would visit, about */
	int			searches;		/* since it began to apply events */

	int			nkeys;
	int			max_keys;
	CachedKey  *keys;			/* by token */
	const CachedKey *first_foreign; /* NULL if there is none */
};

struct QueueCache
{
	MemoryContext context;
	QueueSkipUnchanged skip_unchanged;
	uint64		reads;			/* calls of queue_cache_read() */
	CachedQueue queues[CACHED_QUEUES];
};

QueueCache *
queue_cache_create(MemoryContext context, QueueSkipUnchanged skip_unchanged)
{
	QueueCache *cache = MemoryContextAllocZero(context, sizeof(QueueCache));

	cache->context = context;
	cache->skip_unchanged = skip_unchanged;
	return cache;
}

/* ---------- the array of keys ---------- */

static void
set_version(const CachedQueue *queue, CachedKey *key,
			const Mvccpb__KeyValue *kv)
{
	key->token = kv->create_revision;
	key->terms = admission_terms(queue->ignores_capacities,
								 ADMISSION_ANY_CAPACITY, kv->lease, kv->value);
	key->kind = queue_key_kind(queue->prefix, kv);
}

/* StoreKvVisit: append a key to a CachedQueue */
static bool
append_key(const Mvccpb__KeyValue *kv, void *arg)
{
	CachedQueue *queue = arg;
	CachedKey  *key;

	if (queue->nkeys == queue->max_keys)
	{
		queue->max_keys *= 2;
		queue->keys = repalloc(queue->keys,
							   queue->max_keys * sizeof(CachedKey));
	}
	key = &queue->keys[queue->nkeys];
	key->key = bytes_copy_in(queue->context, kv->key);
	set_version(queue, key, kv);
	queue->nkeys++;
	return true;
}

/* The index of a key, or -1 */
static int
find_key(const CachedQueue *queue, ProtobufCBinaryData key)
{
	for (int i = 0; i < queue->nkeys; i++)
	{
		if (bytes_same(queue->keys[i].key, key))
			return i;
	}
	return -1;
}

static void
remove_key(CachedQueue *queue, int index)
{
	pfree(queue->keys[index].key.data);
	queue->nkeys--;
	memmove(&queue->keys[index], &queue->keys[index + 1],
			(queue->nkeys - index) * sizeof(CachedKey));
}

/* Set the sums, the minima and first_foreign, after the keys have changed. */
static void
compute_sums(CachedQueue *queue)
{
	int64		sum = 0;
	int64		least = ADMISSION_ANY_CAPACITY;

	queue->first_foreign = NULL;
	for (int i = 0; i < queue->nkeys; i++)
	{
		CachedKey  *key = &queue->keys[i];

		sum += key->terms.permits;
		key->permits_sum = sum;
		least = Min(least, key->terms.capacity);
		key->least_capacity = least;
		if (key->kind != QUEUE_KEY_REGULAR && queue->first_foreign == NULL)
			queue->first_foreign = key;
	}
}

/* ---------- reading the store ---------- */

static bool
ignores_capacities(Relation store)
{
	return entry_rules(store_read_meta(store))->ignores_capacities;
}

/* StoreEventVisit: update a CachedQueue, or stop if it needs a scan */
static bool
apply_event(const Mvccpb__Event *event, void *arg)
{
	CachedQueue *queue = arg;
	int			index;

	queue->scan_cost++;

	/* a new key has the highest token */
	if (event->kv->version == 1)
		return append_key(event->kv, queue);

	queue->searches++;
	if (queue->searches > MAX_SEARCHES)
		return false;
	index = find_key(queue, event->kv->key);
	if (index < 0)
		return false;
	if (event->type == MVCCPB__EVENT__EVENT_TYPE__PUT)
		set_version(queue, &queue->keys[index], event->kv);
	else
		remove_key(queue, index);
	return true;
}

/*
 * Bring a copy from revision "after" to "until" by the events between them.
 * Returns false if that is impossible, or if a scan is cheaper.
 */
static bool
apply_events(const QueueCache *cache, CachedQueue *queue, Relation store,
			 int64 after, int64 until)
{
	ProtobufCBinaryData prefix = queue->prefix;
	ProtobufCBinaryData end = queue_end(prefix);
	KeyGroups	groups = key_groups_of_range((char *) prefix.data, prefix.len,
											 (char *) end.data, end.len);
	int64		latest;
	int64		compacted;
	int64		applied;
	StoreError	error;

	store_read_revisions(store, &latest, &compacted);
	if (after > until || after < compacted)
		return false;
	after = cache->skip_unchanged(after, groups);
	if (after >= until)
		return true;

	/* the revision index has the changes of all keys, not only of this queue */
	if ((double) (until - after) > queue->scan_cost)
		return false;
	queue->searches = 0;
	error = store_events(store, NULL, (char *) prefix.data, prefix.len,
						 (char *) end.data, end.len, after, until, false, 0,
						 apply_event, queue, &applied);
	return error == STORE_OK && applied == until;
}

static int
compare_tokens(const void *a, const void *b)
{
	int64		token_a = ((const CachedKey *) a)->token;
	int64		token_b = ((const CachedKey *) b)->token;

	if (token_a == token_b)
		return 0;
	return token_a < token_b ? -1 : 1;
}

/* Replace the contents of an entry by a scan of the store. */
static StoreError
load_keys(const QueueCache *cache, CachedQueue *queue, Relation store,
		  ProtobufCBinaryData prefix, int64 revision)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	StoreError	error;

	if (queue->context == NULL)
		queue->context = AllocSetContextCreate(cache->context,
											   "pg_quorum queue",
											   ALLOCSET_SMALL_SIZES);
	MemoryContextReset(queue->context);
	queue->prefix = bytes_copy_in(queue->context, prefix);
	queue->ignores_capacities = ignores_capacities(store);
	queue->nkeys = 0;
	queue->max_keys = 4;
	queue->keys = MemoryContextAlloc(queue->context,
									 queue->max_keys * sizeof(CachedKey));

	range.key = prefix;
	range.range_end = queue_end(prefix);
	range.revision = revision;
	error = store_range(store, NULL, &range, false, append_key, queue, &info);
	if (error != STORE_OK)
		return error;
	qsort(queue->keys, queue->nkeys, sizeof(CachedKey), compare_tokens);
	return store_estimate(store, NULL, &range, &queue->scan_cost);
}

/* The entry of this queue, or else the least recently used one, invalidated */
static CachedQueue *
find_entry(QueueCache *cache, Relation store, ProtobufCBinaryData prefix)
{
	uint32		generation = store_generation(store);
	CachedQueue *victim = &cache->queues[0];

	for (int i = 0; i < CACHED_QUEUES; i++)
	{
		CachedQueue *queue = &cache->queues[i];

		if (queue->revision != 0 && bytes_same(queue->prefix, prefix) &&
			queue->store_oid == RelationGetRelid(store) &&
			queue->store_generation == generation)
			return queue;
		if (queue->last_used < victim->last_used)
			victim = queue;
	}
	victim->revision = 0;
	victim->store_oid = RelationGetRelid(store);
	victim->store_generation = generation;
	return victim;
}

StoreError
queue_cache_read(QueueCache *cache, Relation store, ProtobufCBinaryData prefix,
				 int64 revision, const CachedQueue **queue)
{
	CachedQueue *entry = find_entry(cache, store, prefix);
	int64		cached_revision = entry->revision;

	Assert(revision > 0);
	/* a new cluster version makes no revision */
	if (entry->ignores_capacities && !ignores_capacities(store))
		cached_revision = 0;
	*queue = NULL;
	cache->reads++;
	entry->last_used = cache->reads;
	if (cached_revision != revision)
	{
		bool		updated = false;

		/* an ERROR must not leave a half-changed entry valid */
		entry->revision = 0;
		if (cached_revision != 0)
			updated = apply_events(cache, entry, store, cached_revision,
								   revision);
		if (!updated)
		{
			StoreError	error = load_keys(cache, entry, store, prefix, revision);

			if (error != STORE_OK)
				return error;
		}
		compute_sums(entry);
		entry->revision = revision;
	}
	*queue = entry;
	return STORE_OK;
}

/* ---------- questions to a copy ---------- */

ProtobufCBinaryData
cached_queue_first(const CachedQueue *queue)
{
	if (queue->nkeys == 0)
		return bytes_of(NULL, 0);
	return queue->keys[0].key;
}

static int
count_older_keys(const CachedQueue *queue, int64 token)
{
	int			low = 0;
	int			high = queue->nkeys;

	while (low < high)
	{
		int			middle = (low + high) / 2;

		if (queue->keys[middle].token < token)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

QueuePosition
cached_queue_position(const CachedQueue *queue, int64 token, int64 capacity)
{
	int			older = count_older_keys(queue, token);
	QueuePosition position = {
		.token = token,
		.capacity = capacity,
		.limit = capacity,
		.ignores_capacities = queue->ignores_capacities
	};

	if (!admission_uses_values(capacity))
		position.permits_ahead = older;
	else if (older > 0)
	{
		position.permits_ahead = queue->keys[older - 1].permits_sum;
		position.limit = Min(capacity, queue->keys[older - 1].least_capacity);
	}
	return position;
}

bool
cached_queue_is_blocked(const CachedQueue *queue, int64 token,
						QueueForeignKeys *foreign)
{
	const CachedKey *key = queue->first_foreign;

	if (key == NULL || key->token >= token)
		return false;
	memset(foreign, 0, sizeof(QueueForeignKeys));
	queue_note_foreign(foreign, key->kind,
					   bytes_copy(key->key.data, key->key.len));
	return true;
}

bool
queue_cache_has_room(QueueCache *cache, Relation store,
					 const StoreCaller *caller, ProtobufCBinaryData prefix,
					 int64 revision, int64 token, int64 capacity, int64 permits)
{
	ProtobufCBinaryData end;
	const CachedQueue *queue;
	QueueForeignKeys foreign = {0};
	QueuePosition position;

	if (capacity < MIN_CAPACITY)
		return false;
	end = queue_end(prefix);
	if (store_check_access(store, caller, STORE_READ, (char *) prefix.data,
						   prefix.len, (char *) end.data, end.len) != STORE_OK ||
		queue_cache_read(cache, store, prefix, revision, &queue) != STORE_OK ||
		cached_queue_is_blocked(queue, token, &foreign))
		return false;
	position = cached_queue_position(queue, token, capacity);
	return admission_excess(position.limit, position.permits_ahead,
							permits) == 0;
}
