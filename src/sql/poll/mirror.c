/*-------------------------------------------------------------------------
 *
 * mirror.c
 *	  A session's copies of the queues that it has read last.
 *
 * A scan of a queue visits all its keys, and those that have left it since the
 * last compaction.  Polls ask for the same queues again and again.  So a
 * session keeps their keys in the order of tokens, and reads only the events
 * since.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/mirror.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/shmem/revision.h"
#include "sql/locks/queue.h"
#include "sql/poll/items.h"
#include "sql/poll/mirror.h"
#include "store/read/meta.h"

#define MIRRORS					32

/* A change of a known key passes over all keys.  So many cost about a scan. */
#define MAX_PASSES				256

struct Mirror
{
	MemoryContext context;
	ProtobufCBinaryData prefix;
	uint64		used;			/* number of the call that last wanted it */
	uint64		store;			/* WatchHistory.id */
	uint32		generation;		/* of that store */
	int			passes;			/* while it catches up */
	int64		revision;		/* 0: the keys are not valid */
	double		versions;		/* about so many would a scan visit */
	int			nkeys;
	int			max_keys;
	MirrorKey  *keys;
	const MirrorKey *blocker;	/* the oldest key that blocks */
};

static Mirror mirrors[MIRRORS];

static void
describe(MirrorKey *key, const Mvccpb__KeyValue *kv)
{
	key->token = kv->create_revision;
	key->lease = kv->lease;
	key->permits = store_queue_permits((char *) kv->value.data, kv->value.len);
	key->blocks = kv->lease == 0 ||
		(kv->lease < 0 && !store_queue_key_is_of(kv->key, kv->lease));
}

/* StoreKvVisit */
static bool
append_key(const Mvccpb__KeyValue *kv, void *arg)
{
	Mirror	   *mirror = arg;

	if (mirror->nkeys == mirror->max_keys)
	{
		mirror->max_keys *= 2;
		mirror->keys = repalloc(mirror->keys,
								mirror->max_keys * sizeof(MirrorKey));
	}
	mirror->keys[mirror->nkeys].key = bytes_copy_in(mirror->context, kv->key);
	describe(&mirror->keys[mirror->nkeys++], kv);
	return true;
}

/* StoreEventVisit */
static bool
apply_event(const Mvccpb__Event *event, void *arg)
{
	Mirror	   *mirror = arg;
	MirrorKey  *end = mirror->keys + mirror->nkeys;
	MirrorKey  *key = mirror->keys;

	mirror->versions++;
	if (event->kv->version == 1)
		return append_key(event->kv, mirror);
	if (++mirror->passes > MAX_PASSES)
		return false;
	while (key < end && !bytes_same(key->key, event->kv->key))
		key++;
	if (key == end)
		return false;
	if (watch_kind_of(event) == WATCH_PUT)
		describe(key, event->kv);
	else
	{
		pfree(key->key.data);
		memmove(key, key + 1, (end - key - 1) * sizeof(MirrorKey));
		mirror->nkeys--;
	}
	return true;
}

/* Apply the events after a revision, unless a scan is cheaper, or necessary */
static bool
catch_up(Mirror *mirror, const WatchSource *source, int64 after)
{
	ProtobufCBinaryData prefix = mirror->prefix;
	ProtobufCBinaryData end = queue_end(prefix);
	KeyGroups	groups = key_groups_of_range((char *) prefix.data, prefix.len,
											 (char *) end.data, end.len);

	if (after > source->revision || after < source->compacted)
		return false;
	after = member_skip_unchanged(after, groups);
	if (after >= source->revision)
		return true;
	mirror->passes = 0;
	return (double) (source->revision - after) <= mirror->versions &&
		store_events(source->tree, NULL, (char *) prefix.data, prefix.len,
					 (char *) end.data, end.len, after, source->revision, false,
					 0, apply_event, mirror, &after) == STORE_OK &&
		after == source->revision;
}

static int
compare_tokens(const void *a, const void *b)
{
	const MirrorKey *x = a;
	const MirrorKey *y = b;

	return (x->token > y->token) - (x->token < y->token);
}

static bool
scan(Mirror *mirror, ProtobufCBinaryData prefix, const WatchSource *source)
{
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	StoreError	error;

	if (mirror->context == NULL)
		mirror->context = AllocSetContextCreate(TopMemoryContext,
												"pg_quorum queue",
												ALLOCSET_SMALL_SIZES);
	MemoryContextReset(mirror->context);
	mirror->prefix = bytes_copy_in(mirror->context, prefix);
	mirror->nkeys = 0;
	mirror->max_keys = 4;
	mirror->keys = MemoryContextAlloc(mirror->context,
									  mirror->max_keys * sizeof(MirrorKey));
	range.key = prefix;
	range.range_end = queue_end(prefix);
	range.revision = source->revision;
	error = store_range(source->tree, NULL, &range, false, append_key, mirror,
						&info);
	if (error == STORE_OK)
		error = store_estimate(source->tree, NULL, &range, &mirror->versions);
	qsort(mirror->keys, mirror->nkeys, sizeof(MirrorKey), compare_tokens);
	return poll_read_holds(error);
}

static void
sum_up(Mirror *mirror)
{
	int64		permits = 0;

	mirror->blocker = NULL;
	for (int i = 0; i < mirror->nkeys; i++)
	{
		MirrorKey  *key = &mirror->keys[i];

		key->permits_so_far = permits += key->permits;
		if (key->blocks && mirror->blocker == NULL)
			mirror->blocker = key;
	}
}

/* The mirror of this queue, or else the least recently used one, emptied */
static Mirror *
find_mirror(ProtobufCBinaryData prefix, const WatchSource *source)
{
	uint32		generation = store_generation(source->tree);
	Mirror	   *oldest = mirrors;

	for (Mirror *mirror = mirrors; mirror < mirrors + MIRRORS; mirror++)
	{
		if (mirror->revision != 0 && bytes_same(mirror->prefix, prefix) &&
			mirror->store == source->history.id &&
			mirror->generation == generation)
			return mirror;
		if (mirror->used < oldest->used)
			oldest = mirror;
	}
	oldest->revision = 0;
	oldest->store = source->history.id;
	oldest->generation = generation;
	return oldest;
}

const Mirror *
mirror_of(ProtobufCBinaryData prefix, const WatchSource *source)
{
	static uint64 calls = 0;
	Mirror	   *mirror = find_mirror(prefix, source);
	int64		after = mirror->revision;

	mirror->used = ++calls;
	if (after == source->revision)
		return mirror;
	mirror->revision = 0;		/* in case of an error */
	if ((after == 0 || !catch_up(mirror, source, after)) &&
		!scan(mirror, prefix, source))
		return NULL;
	sum_up(mirror);
	mirror->revision = source->revision;
	return mirror;
}

static int
count_older(const Mirror *mirror, int64 token)
{
	int			low = 0;
	int			high = mirror->nkeys;

	while (low < high)
	{
		int			middle = (low + high) / 2;

		if (mirror->keys[middle].token < token)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const MirrorKey *
mirror_first(const Mirror *mirror)
{
	return mirror->nkeys > 0 ? mirror->keys : NULL;
}

int64
mirror_excess(const Mirror *mirror, int64 token, int64 capacity)
{
	const MirrorKey *blocker = mirror->blocker;
	int			older = count_older(mirror, token);

	if (blocker != NULL && blocker->token < token)
		queue_require_leases(blocker->lease == 0 ?
							 &(QueueSight) {.unleased = blocker->key} :
							 &(QueueSight) {.marker = blocker->key}, "lock");
	if (capacity == 1 || older == 0)
		return older;
	return Max(mirror->keys[older - 1].permits_so_far + 1 - capacity, 0);
}
