/*-------------------------------------------------------------------------
 *
 * scan.h
 *	  Reading a queue once, to learn what is ahead of one key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/scan.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_SCAN_H
#define PGQ_QUEUE_SCAN_H

#include "nodes/pg_list.h"

#include "queue/keys.h"
#include "store/read/range.h"

/* A slice of so many microseconds reads everything */
#define QUEUE_WHOLE				PG_INT32_MAX

/* What a scan has found so far.  A key is empty if there is no such key. */
typedef struct QueueSummary
{
	int64		revision;		/* of the store that was read */
	bool		done;			/* all keys were seen */
	bool		present;		/* one of them has the scan's token */
	Mvccpb__KeyValue own;		/* its key, lease and value, if own_wanted */

	/* The rest is about the keys that are older than the token. */
	int64		permits;		/* their sum */
	int64		most_permits;	/* of a single key */
	int64		least_capacity; /* 0 if there is no such key */
	ProtobufCBinaryData first;	/* the oldest key */
	int64		first_token;
	ProtobufCBinaryData last;	/* the newest key */
	int64		last_token;
	QueueForeignKeys foreign;
} QueueSummary;

typedef struct QueueScan
{
	MemoryContext context;		/* of the read and the summary's keys */
	Etcdserverpb__RangeRequest request;
	int64		token;			/* create revision of the key, or QUEUE_END */
	int64		capacity;
	bool		ignores_capacities; /* see EntryRules; set by a slice */
	bool		own_wanted;		/* copy the key that has the token */
	StoreRangeRead *read;		/* NULL: the next slice begins anew */
	QueueSummary seen;
} QueueScan;

/*
 * Prepare to read the queue with this prefix, which must stay valid.  The scan
 * allocates in the memory context that is current now.
 */
extern void queue_scan_init(QueueScan *scan, ProtobufCBinaryData prefix,
							int64 token, int64 capacity);

/*
 * Read on for about usec microseconds, and add to scan->seen.  A scan that was
 * done or stopped, or that a compaction has overtaken, begins anew at the
 * latest revision.  Returns the store's refusal, or STORE_OK.
 */
extern StoreError queue_scan_slice(QueueScan *scan, Relation store,
								   const StoreCaller *caller, int usec);

/* End the read that is in progress, if any.  scan->seen stays valid. */
extern void queue_scan_stop(QueueScan *scan);

/*
 * Like queue_scan_slice().  If the scan is done then, *first is the oldest key
 * with its value, in the current memory context, or NULL for an empty queue.
 */
extern StoreError queue_scan_first(QueueScan *scan, Relation store,
								   const StoreCaller *caller, int usec,
								   Mvccpb__KeyValue **first);

/*
 * How many of the keys seen so far must at least be deleted before the scan's
 * key is admitted, if it wants so many permits.  0: they leave room for it.
 */
extern uint32 queue_deletions_needed(const QueueScan *scan, int64 permits);

#endif							/* PGQ_QUEUE_SCAN_H */
