/*-------------------------------------------------------------------------
 *
 * scan.h
 *	  Reading a queue: what is before a place in it.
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

#include "store/read/range.h"
#include "util/bytes.h"

/* The token of a place behind all keys */
#define QUEUE_END				PG_INT64_MAX

/* A slice of so many microseconds reads everything */
#define QUEUE_WHOLE				PG_INT32_MAX

/* What a scan has found so far.  A key is empty if there is no such key. */
typedef struct QueueSight
{
	int64		revision;		/* of the store that was read */
	bool		done;			/* all keys were seen */
	bool		present;		/* one of them has the token */
	Mvccpb__KeyValue own;		/* its key, lease and value, if wanted */

	/* The rest is about the keys that are older than the token. */
	int64		permits;
	int64		most_permits;	/* of a single key */
	int64		first_token;
	int64		last_token;
	ProtobufCBinaryData first;	/* the oldest key */
	ProtobufCBinaryData last;	/* the newest one */
	ProtobufCBinaryData unleased;	/* one without a lease */
	ProtobufCBinaryData marker; /* one of once() or confirm() */
	List	   *names;			/* see QueueScan.names_wanted */
} QueueSight;

typedef struct QueueScan
{
	MemoryContext context;		/* of the read and the keys */
	Etcdserverpb__RangeRequest request;
	int64		token;
	int64		capacity;		/* 1: each key counts as one permit */
	/* so many keys are listed, as ProtobufCBinaryData without the prefix */
	int64		names_wanted;
	bool		own_wanted;
	StoreRangeRead *read;		/* NULL: the next slice begins anew */
	QueueSight	seen;
} QueueScan;

/* The end of the range with this prefix; palloc'd */
extern ProtobufCBinaryData queue_end(ProtobufCBinaryData prefix);

/* The key of a lease in the queue with this prefix; palloc'd */
extern ProtobufCBinaryData queue_key(ProtobufCBinaryData prefix, int64 lease);

/*
 * Prepare to read the queue with this prefix, which must stay valid.  The scan
 * allocates in the memory context that is current now.
 */
extern void queue_scan_init(QueueScan *scan, ProtobufCBinaryData prefix,
							int64 token, int64 capacity);

/*
 * Read on for about usec microseconds.  A scan that was done or stopped, or
 * that a compaction has overtaken, begins anew at the latest revision.
 */
extern StoreError queue_scan_slice(QueueScan *scan, Relation store,
								   const StoreCaller *caller, int usec);
extern void queue_scan_stop(QueueScan *scan);

/*
 * The same, and if the scan is done, *first is the oldest key with its value,
 * in the current memory context.  It is NULL if the queue is empty.
 */
extern StoreError queue_scan_first(QueueScan *scan, Relation store,
								   const StoreCaller *caller, int usec,
								   Mvccpb__KeyValue **first);

/*
 * How many of the keys that were seen must at least go before a place that
 * wants so many permits is admitted.  0: there is room for it.
 */
extern uint32 queue_must_go(const QueueScan *scan, int64 permits);

#endif							/* PGQ_QUEUE_SCAN_H */
