/*-------------------------------------------------------------------------
 *
 * keys_scan.h
 *	  The state of a scan of quorum.keys, for the files that execute it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_scan.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_KEYS_SCAN_H
#define PGQ_SQL_KEYS_SCAN_H

#include "utils/array.h"
#include "utils/hsearch.h"
#include "utils/tuplestore.h"

#include "util/clock.h"
#include "transaction/reads.h"
#include "sql/keys/keys.h"
#include "sql/sql.h"
#include "store/auth/access.h"

/* Rows in the first batch, which may be all that is wanted, and in others */
#define FIRST_BATCH				20
#define BATCH					500
#define BATCH_BYTES				(1024 * 1024)

typedef struct KeysRow
{
	Datum		values[KEYS_COLUMNS];
	bool		isnull[KEYS_COLUMNS];
} KeysRow;

typedef struct KeysPrefetch KeysPrefetch;

typedef struct KeysScan
{
	/* the plan */
	List	   *conditions;		/* KeysCondition */
	List	   *values;			/* ExprState */
	bool		byte_order;
	bool		descending;
	bool		needed[KEYS_COLUMNS + 1];
	bool		needs_ctid;
	bool		keys_only;

	ProtobufCBinaryData prefix; /* quorum.prefix when the query began */
	KeysSnapshot *snapshot;
	int64		keys_read;		/* for EXPLAIN ANALYZE */
	HTAB	   *locked;			/* for keys_lock.c; can be NULL */

	/* for keys_count.c */
	bool		may_count;
	int64		counted;		/* keys that are not returned as rows */

	/* for keys_guard.c */
	ScanState  *node;
	Quorum__Span *sought;		/* one range, or single keys */
	int			nsought;
	bool		is_target;		/* of an UPDATE or DELETE */
	bool		skips_locked;
	bool		noted;
	Read	   *open_read;

	/* on a proxy */
	KeysPrefetch *prefetch;		/* in a join; can be NULL */
	int64		round_trips;	/* for EXPLAIN ANALYZE */
	int			member_encoding;
	bool		converts;		/* text, from and to that encoding */
	int			first_fetch;	/* rows; 0: all */
	int64		last_fetch;		/* the limit of the last one */
	ProtobufCBinaryData fetched;	/* the last key; empty before the first */
	bool		unsorted;		/* a conversion may have changed the order */

	/* what the conditions allow, for this scan */
	bool		started;		/* the range is known */
	MemoryContext context;		/* of all that follows, but the batch */
	Etcdserverpb__RangeRequest request;
	ProtobufCBinaryData *keys;	/* a list of keys instead of the range */
	int			nkeys;
	int			next_key;
	StorePermissions *permissions;

	/* on a member, a role with limited permissions reads a range in parts */
	bool		in_parts;
	Etcdserverpb__RangeRequest whole;
	int			next_part;

	/* on a member, a descending range becomes one list after the other */
	Etcdserverpb__RangeRequest unlisted;	/* the rest; no key: none */
	MemoryContext list_context;

	/* the rows that have been read and not been returned yet */
	StoreRangeRead *read;
	ClockTime	began;			/* time of the first read, or 0 */
	bool		returned;		/* any row */
	bool		finished;		/* everything has been read */
	MemoryContext batch_context;
	KeysRow    *rows;
	int			max_rows;
	int			nrows;
	int			nread;			/* with keys that are not in rows[] */
	int			next_row;
	Size		bytes;
	Tuplestorestate *spool;
	Tuplestorestate *not_text;
	TupleTableSlot *stored;		/* last row from one of the tuplestores */
	TupleDesc	desc;
} KeysScan;

/*
 * keys_scan.c: the rows of those keys that exist in a query's snapshot, as a
 * list of HeapTuple.  They count as read by the target of an UPDATE.  Leaves
 * its garbage in the current memory context, and changes the array.
 */
extern List *keys_look_up(KeysSnapshot *snapshot, TupleDesc desc,
						  ProtobufCBinaryData *keys, int nkeys);

/* keys_rows.c */
extern bool keys_convert(ProtobufCBinaryData *text, int from, int to);
extern void keys_set_row(const KeysScan *scan, const Mvccpb__KeyValue *kv,
						 KeysRow *row);
extern bool keys_have_room(const KeysScan *scan);
extern bool keys_add_row(const Mvccpb__KeyValue *kv, void *arg);
extern void keys_forget_rows(KeysScan *scan);

/*
 * keys_range.c
 *
 * keys_of_array() sets *keys to the distinct elements of an array of text or
 * bytea, in the order of keys_compare(), and returns their number.  They can
 * point into the array.  keys_create_hash() makes a table whose entries begin
 * with a key, whose bytes it does not copy.
 */
extern int	keys_compare(const void *a, const void *b);
extern HTAB *keys_create_hash(const char *name, Size entry_size,
							  MemoryContext context);
extern int	keys_of_array(KeysScan *scan, ArrayType *array,
						  ProtobufCBinaryData **keys);
extern ProtobufCBinaryData keys_after(ProtobufCBinaryData key);
extern void keys_set_range(ForeignScanState *node, KeysScan *scan);
extern void keys_add_prefix(KeysScan *scan);
extern bool keys_next_part(KeysScan *scan);

/*
 * keys_guard.c, in this order: when the node is made; when its range is known,
 * still without the prefix; after a read, unless "noted"; when it has returned
 * all rows that are used so far.
 */
extern void keys_guard_begin(KeysScan *scan, ScanState *node);
extern void keys_guard_start(KeysScan *scan);
extern void keys_guard_note(KeysScan *scan);
extern void keys_guard_stop(KeysScan *scan);

/* keys_lock.c: the newest version of a row, or NULL; sets *revision of the store */
extern HeapTuple keys_newest_row(const KeysSnapshot *snapshot, TupleDesc desc,
								 ProtobufCBinaryData key, int64 *revision);

/* keys_lock.c: ERROR 40001, for a row that has changed since it was read */
extern void keys_raise_changed(void);

/* keys_read.c */
extern void keys_read_batch(KeysScan *scan);
extern void keys_read_rest(KeysScan *scan);

/* Takes a key that a member has sent.  NULL: forget those that came before. */
typedef void (*KeysFetchVisit) (KeysScan *scan, const Mvccpb__KeyValue *kv);

/* keys_fetch.c */
extern void keys_set_encoding(KeysScan *scan);
extern void keys_fetch(KeysScan *scan, bool rest);
extern void keys_fetch_list(KeysScan *scan, const ProtobufCBinaryData *keys,
							int nkeys, KeysFetchVisit visit);

/*
 * keys_prefetch.c
 *
 * keys_prefetch_create() allocates in the current memory context.
 * keys_prefetched() finishes the scan of a single key with what was fetched for
 * many.  It returns false if the scan must fetch its rows itself.
 */
extern KeysPrefetch *keys_prefetch_create(ParamExecData *upcoming);
extern bool keys_prefetched(KeysScan *scan);

#endif							/* PGQ_SQL_KEYS_SCAN_H */
