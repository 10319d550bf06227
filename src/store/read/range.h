/*-------------------------------------------------------------------------
 *
 * range.h
 *	  Keys, ranges and read-only transactions, for readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/range.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_RANGE_H
#define PGQ_STORE_RANGE_H

#include "store/store.h"

/*
 * Called for each key, in the requested order.  The memory is valid only
 * during the call.  Returns false to stop.
 */
typedef bool (*StoreKvVisit) (const Mvccpb__KeyValue *kv, void *arg);

typedef struct StoreRangeInfo
{
	int64		revision;		/* current revision at the time of the read */
	int64		compacted_revision;
	/* keys in the range, without limit and filters */
	int64		count;
	bool		more;			/* the limit has cut off the result */
} StoreRangeInfo;

/*
 * Read a range with all of etcd's options (sort, filters, limit, keys_only,
 * count_only, revision).
 *
 * Without a sort, keys are passed to visit as they are read, and memory use
 * does not grow with the result.  etcd's count is the number of all keys in
 * the range, whatever the limit.  Pass need_count false to spare that.
 *
 * Returns STORE_COMPACTED or STORE_FUTURE_REVISION with revision and
 * compacted_revision set in *info.  If a compaction removes versions that the
 * read needs, a read of the latest revision starts again if nothing has been
 * visited yet; otherwise it fails with STORE_COMPACTED.
 */
extern StoreError store_range(Relation tree, const StoreCaller *caller,
							  const Etcdserverpb__RangeRequest *request,
							  bool need_count, StoreKvVisit visit, void *arg,
							  StoreRangeInfo *info);

/*
 * The same in slices, for a process that must not block for long.  All slices
 * read at the same revision: that of the first slice, unless the request names
 * one.  Without a sort, memory use does not grow with the result.  The request
 * must stay valid until store_range_end().
 */
typedef struct StoreRangeRead StoreRangeRead;

typedef enum StoreRangeState
{
	STORE_RANGE_MORE,			/* call store_range_slice() again */
	/* likewise, but discard what was visited: the read has started over */
	STORE_RANGE_AGAIN,
	STORE_RANGE_DONE
} StoreRangeState;

/*
 * Begin a read in slices, in the current memory context.  The caller, of which
 * a copy is made, needs permission when the first slice is read, and again
 * whenever the read starts over, since it then sees newer keys.  If
 * again_allowed is
 * true, a read of the latest revision starts over when a compaction has
 * removed versions that it needs; otherwise it fails with STORE_COMPACTED.
 */
extern StoreRangeRead *store_range_begin(const StoreCaller *caller,
										 const Etcdserverpb__RangeRequest *request,
										 bool need_count, bool again_allowed);

/*
 * The same for a range that a transaction has left to the client's process
 * (Quorum__Result.deferred).  *deferred must stay valid until the end.
 */
extern StoreRangeRead *store_range_begin_deferred(const Quorum__DeferredRange *deferred);

/*
 * Run one slice of about usec microseconds.  *state is set only if the result
 * is STORE_OK.  visit may return false to end the slice after this key; the
 * next slice continues with the key after it.
 */
extern StoreError store_range_slice(StoreRangeRead *read, Relation tree,
									int usec, StoreKvVisit visit, void *arg,
									StoreRangeState *state);

/*
 * All fields are valid after STORE_RANGE_DONE.  revision and
 * compacted_revision are valid after every slice.
 */
extern const StoreRangeInfo *store_range_info(const StoreRangeRead *read);

/* Bytes of memory held for sorting */
extern Size store_range_memory(const StoreRangeRead *read);
extern void store_range_end(StoreRangeRead *read);

/*
 * Read one key.  *kv is palloc'd in the current memory context, NULL if there
 * is no such key.
 */
extern StoreError store_get(Relation tree, const StoreCaller *caller,
							const char *key, uint32 key_len,
							int64 revision, Mvccpb__KeyValue **kv,
							StoreRangeInfo *info);

/*
 * Estimate the number of stored versions in an interval of keys that is not
 * empty.  Old versions and tombstones count, so there can be far fewer keys.
 * Fails if the caller may not read all of them, since the number tells which
 * keys exist.
 */
extern StoreError store_estimate(Relation tree, const StoreCaller *caller,
								 const Etcdserverpb__RangeRequest *request,
								 double *versions);

/* Evaluate a transaction that only reads */
extern StoreError store_read_txn(Relation tree, const StoreCaller *caller,
								 const Etcdserverpb__TxnRequest *txn,
								 Quorum__Result **result);

/* The same as of a revision that is not in the future; 0 is the latest */
extern StoreError store_read_txn_at(Relation tree, const StoreCaller *caller,
									const Etcdserverpb__TxnRequest *txn,
									int64 revision, Quorum__Result **result);

/*
 * The same in slices, all of which read at the revision of the first one.
 *
 * begin() is called before the keys of each range, and end() after them; of
 * "info", only count and more are valid.  The slice ends when kv() returns
 * false.  After STORE_RANGE_AGAIN, everything that was visited must be
 * discarded.  The request must stay valid until store_txn_read_end().
 */
typedef struct StoreTxnVisitor
{
	void		(*begin) (void *arg);
	StoreKvVisit kv;
	void		(*end) (const StoreRangeInfo *info, void *arg);
	void	   *arg;
} StoreTxnVisitor;

typedef struct StoreTxnRead StoreTxnRead;

extern StoreTxnRead *store_txn_read_begin(const StoreCaller *caller,
										  const Etcdserverpb__TxnRequest *txn,
										  const StoreTxnVisitor *visitor);
extern StoreError store_txn_read_slice(StoreTxnRead *read, Relation tree,
									   int usec, StoreRangeState *state);

/* Valid from the first call of begin(), or after STORE_RANGE_DONE */
extern int64 store_txn_read_revision(const StoreTxnRead *read);
extern bool store_txn_read_succeeded(const StoreTxnRead *read);

/* Bytes of memory held for sorting */
extern Size store_txn_read_memory(const StoreTxnRead *read);
extern void store_txn_read_end(StoreTxnRead *read);

/*
 * Read all ranges that a transaction has left to the client's process, and
 * complete the result with them, in the current memory context.  Until then
 * compaction must not remove what result->deferred_history needs.  If the
 * result becomes too large, its error is set to STORE_DONE_RESULT_TOO_LARGE.
 */
extern void store_read_deferred(Relation tree, Quorum__Result *result);

/*
 * Does this response stand for the next range of Quorum__Result.deferred?  For
 * callers that read them in slices.
 */
extern bool store_range_is_deferred(const Etcdserverpb__ResponseOp *op);

#endif							/* PGQ_STORE_RANGE_H */
