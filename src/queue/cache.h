/*-------------------------------------------------------------------------
 *
 * cache.h
 *	  A process's sorted copies of the queues that it has read last.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/cache.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_CACHE_H
#define PGQ_QUEUE_CACHE_H

#include "queue/keys.h"
#include "queue/position.h"
#include "store/mvcc/key_groups.h"

typedef struct QueueCache QueueCache;
typedef struct CachedQueue CachedQueue;

/*
 * Returns a revision, not less than "after", up to which no key of these groups
 * has changed since "after".  It does not read the store.
 */
typedef int64 (*QueueSkipUnchanged) (int64 after, KeyGroups groups);

/* An empty cache, which lives in this memory context */
extern QueueCache *queue_cache_create(MemoryContext context,
									  QueueSkipUnchanged skip_unchanged);

/*
 * Set *queue to the queue with this prefix as of a revision.  It is valid until
 * the next call.  No permissions are checked.
 *
 * Returns the store's refusal, with *queue NULL; for example STORE_COMPACTED if
 * the revision is gone.
 */
extern StoreError queue_cache_read(QueueCache *cache, Relation store,
								   ProtobufCBinaryData prefix, int64 revision,
								   const CachedQueue **queue);

/*
 * Does the copy show room for so many permits of the key with this token, or of
 * a new one?  False also if a scan should decide: for a small capacity, and where
 * it would report an error.
 */
extern bool queue_cache_has_room(QueueCache *cache, Relation store,
								 const StoreCaller *caller,
								 ProtobufCBinaryData prefix, int64 revision,
								 int64 token, int64 capacity, int64 permits);

/* The oldest key; empty if the queue is */
extern ProtobufCBinaryData cached_queue_first(const CachedQueue *queue);

/* The position of the key with this token, or with QUEUE_END of a new key */
extern QueuePosition cached_queue_position(const CachedQueue *queue,
										   int64 token, int64 capacity);

/*
 * Is a foreign key older than this token?  If so, *foreign gets a palloc'd copy
 * of the oldest one.
 */
extern bool cached_queue_is_blocked(const CachedQueue *queue, int64 token,
									QueueForeignKeys *foreign);

#endif							/* PGQ_QUEUE_CACHE_H */
