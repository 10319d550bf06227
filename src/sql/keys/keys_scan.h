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
#include "member/usage/timed_call.h"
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

/* Ranges that are not empty.  Usually they are in order, and apart. */
typedef struct KeysRanges
{
	KeysRange  *items;
	int			count;
	int			room;
} KeysRanges;

/* What the conditions of a scan allow: a list of keys, or else ranges */
typedef struct KeysSought
{
	ProtobufCBinaryData *keys;
	int			nkeys;
	KeysRanges	ranges;
} KeysSought;

/* Conditions as in KEYS_PRIVATE_CONDITIONS, and how to compute their values */
typedef struct KeysOperands
{
	List	   *conditions;
	List	   *values;			/* ExprState */
	ExprContext *econtext;
} KeysOperands;

typedef struct KeysPrefetch KeysPrefetch;
typedef struct KeysUpcoming KeysUpcoming;

typedef struct KeysScan
{
	/* the plan */
	KeysOperands operands;
	bool		byte_order;
	bool		descending;
	bool		needed[KEYS_COLUMNS + 1];
	bool		needs_ctid;
	bool		keys_only;

	ProtobufCBinaryData prefix; /* quorum.prefix when the query began */
	KeysSnapshot *snapshot;
	int64		keys_read;		/* for EXPLAIN ANALYZE */
	TimedCall	call;			/* its reads on a member */
	HTAB	   *locked;			/* for keys_lock.c; can be NULL */
	bool		tried_ahead;	/* to lock the rest of the batch */
	bool		locks_ahead;	/* it has done so with a batch */

	/* for keys_count.c */
	bool		may_count;
	int64		counted;		/* keys that are not returned as rows */

	/* for keys_guard.c */
	ScanState  *node;
	Quorum__Span *spans;		/* what is sought, with the prefix */
	int			nspans;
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
	KeysSought	sought;
	int			next_key;
	StorePermissions *permissions;

	/* on a member, the parts of the ranges that the role may read */
	bool		in_parts;
	KeysRanges	parts;
	int			next_part;
	Etcdserverpb__RangeRequest request; /* the present one */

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
extern void keys_unspool(KeysScan *scan);

/*
 * keys_range.c
 *
 * keys_create_hash() makes a table whose entries begin with a key, whose bytes
 * it does not copy.  The keys of keys_sought() are distinct, in the order of
 * keys_compare(), and can point into the operands.
 */
extern int	keys_compare(const void *a, const void *b);
extern HTAB *keys_create_hash(const char *name, Size entry_size,
							  MemoryContext context);
extern ProtobufCBinaryData keys_after(ProtobufCBinaryData key);
extern KeysSought keys_sought(const KeysScan *scan,
							  const KeysOperands *operands);
extern KeysRange keys_prefixed_range(ProtobufCBinaryData prefix,
									 KeysRange range);
extern void keys_add_prefix(KeysScan *scan);

/*
 * keys_ranges.c
 *
 * keys_add_range() appends a range unless it is empty.  keys_merge_ranges()
 * puts them in order and apart, as the last two functions need them.
 * keys_ranges_behind() leaves what a scan reads after a key.
 */
extern int	keys_compare_ranges(const void *a, const void *b);
extern bool keys_range_is_empty(KeysRange range);
extern void keys_add_range(KeysRanges *set, KeysRange range);
extern void keys_merge_ranges(KeysRanges *set);
extern Quorum__Span keys_span(KeysRange range);
extern KeysRanges keys_intersect(KeysRanges a, KeysRanges b);
extern KeysRanges keys_ranges_behind(KeysRanges set, ProtobufCBinaryData key,
									 bool descending);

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

typedef struct KeysFetch KeysFetch;

/* Takes a key that a member has sent.  NULL: forget those that came before. */
typedef void (*KeysFetchVisit) (const KeysFetch *fetch,
								const Mvccpb__KeyValue *kv);

/* One statement for the member, and who gets its rows */
struct KeysFetch
{
	KeysScan   *scan;
	KeysFetchVisit visit;
	const ProtobufCBinaryData *keys;	/* NULL: the ranges */
	int			nkeys;
	KeysRanges	ranges;
	int64		limit;			/* of their rows; 0: none */
	bool		limits_each;	/* range by itself */
	int64	   *counts;			/* if set, gets the size of each range instead */

	int64		nrows;			/* that have come */
	int			range;			/* of the row that is visited */
};

/* keys_statement.c: execute it, in the state that the query reads */
extern void keys_run_fetch(KeysFetch *fetch);

/* keys_fetch.c */
extern void keys_set_encoding(KeysScan *scan);
extern void keys_fetch(KeysScan *scan, bool rest);

/*
 * keys_prefetch.c
 *
 * keys_prefetch_create() allocates in the current memory context.
 * keys_prefetched() gives a scan its first rows from what was fetched for many.
 * It returns false if the scan must fetch its rows itself.
 */
extern KeysPrefetch *keys_prefetch_create(ParamExecData *upcoming);
extern bool keys_prefetched(KeysScan *scan);

/* Takes what a scan will have for one row.  Returns false to stop. */
typedef bool (*KeysUpcomingVisit) (const KeysOperands *operands, void *arg);

/*
 * keys_readahead.c
 *
 * The rows for which a scan is repeated have growing numbers, and
 * keys_upcoming_row() is that of the current one.  keys_visit_upcoming() visits
 * some from there on, and returns the number of the next.
 */
extern int64 keys_upcoming_row(const KeysUpcoming *upcoming);
extern int64 keys_visit_upcoming(KeysUpcoming *upcoming,
								 KeysUpcomingVisit visit, void *arg);

#endif							/* PGQ_SQL_KEYS_SCAN_H */
