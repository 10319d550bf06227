/*-------------------------------------------------------------------------
 *
 * txn.h
 *	  Transactions: compares, checks, execution.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/txn.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_TXN_H
#define PGQ_STORE_TXN_H

#include "store/mvcc/view.h"

/*
 * Maximum nesting of transactions.  It limits every recursion over a request.
 * etcd's rule for the number of operations leads to the same limit with its
 * default of 128 operations.
 */
#define STORE_MAX_TXN_DEPTH		130

/*
 * The worker of each member evaluates the compares of a transaction that
 * writes, and serves no other request meanwhile.  A small request can compare
 * all keys some thousand times.  So when the compares have read this many keys,
 * they may not read another range, and the transaction is refused.
 *
 * A single range may have any number of keys.  A value that is compared counts
 * as another key for each STORE_TXN_KEY_BYTES.  Reads of single keys have a
 * limit of their own: a small request can read the same large value thousands
 * of times.  All members must have the same limits.
 */
#define STORE_MAX_TXN_KEYS		1000000
#define STORE_TXN_KEY_BYTES		8192
#define STORE_MAX_TXN_BYTES		(INT64CONST(2) * 1024 * 1024 * 1024)

/*
 * What the ranges of a transaction that writes may read while the worker
 * applies it: items of the tree, and bytes of values.  This is enough for some
 * thirty single keys, and takes about as long as a few puts.  The client's
 * process reads the other ranges; see deferred.c.
 */
#define STORE_TXN_RANGE_ITEMS	256
#define STORE_TXN_RANGE_BYTES	(64 * 1024)

/* The limits that tests can lower; the first is STORE_MAX_RESULT_BYTES */
extern Size store_max_result_bytes;
extern int64 store_max_txn_keys;
extern int64 store_txn_range_items;

/*
 * Where the result of a command is collected, and how large it is so far.
 * The size of a result must never decide whether a command is carried out.  So
 * when the limit is passed, the rest of the result is left out, and the caller
 * reports at the end that there is none.
 */
typedef struct ResultSpace
{
	MemoryContext context;
	Size		bytes;
	bool		too_large;

	/* ranges that are left to the client's process */
	Quorum__DeferredRange **deferred;
	size_t		ndeferred;
	size_t		max_deferred;
	int64		deferred_history;	/* see Quorum__Result */
} ResultSpace;

extern void result_space_init(ResultSpace *space, MemoryContext context);

/* The operations that only the writer can execute */
typedef struct TxnWriter
{
	StoreError	(*check_put) (void *arg,
							  const Etcdserverpb__PutRequest *request);
	/* response is NULL if no response is wanted */
	void		(*put) (void *arg, const Etcdserverpb__PutRequest *request,
						Etcdserverpb__PutResponse *response);
	void		(*delete_range) (void *arg,
								 const Etcdserverpb__DeleteRangeRequest *request,
								 Etcdserverpb__DeleteRangeResponse *response);
	void	   *arg;
	const int64 *changes;		/* that the transaction has made so far */
} TxnWriter;

extern Etcdserverpb__ResponseHeader *make_header(MemoryContext context,
												 int64 revision);

/*
 * A growing array of key-value pairs in a result.  result_add_kv() copies a
 * pair into it.  It returns false if the result has become too large; the pair
 * is then not added.
 */
typedef struct ResultKvs
{
	ResultSpace *space;
	size_t	   *n;
	Mvccpb__KeyValue ***kvs;
	size_t		max;
} ResultKvs;

extern Mvccpb__KeyValue *result_copy_version(ResultSpace *space,
											 const KeyVersion *version);
extern bool result_add_kv(ResultKvs *kvs, const KeyVersion *version);

/* The part that deferred.c needs too */
extern bool txn_read_range(StoreView *view,
						   const Etcdserverpb__RangeRequest *request,
						   ResultSpace *space,
						   Etcdserverpb__RangeResponse *response);

/* The parts that txn_slices.c needs too */
extern bool txn_compare(const Etcdserverpb__Compare *compare,
						const KeyVersion *version);
extern bool txn_compare_none(const Etcdserverpb__Compare *compare);
extern void version_of_kv(const Mvccpb__KeyValue *kv, KeyVersion *version);

/* overlap.c */
extern bool txn_writes_overlap(StoreView *view,
							   const Etcdserverpb__TxnRequest *txn);

extern StoreError txn_run(StoreView *view, const TxnWriter *writer,
						  const Etcdserverpb__TxnRequest *request,
						  ResultSpace *space,
						  Etcdserverpb__TxnResponse *response);

/*
 * What a transaction may have, with all that are nested in it: compares and
 * operations, and ranges among them.  Neither is a limit for a transaction
 * without nested ones.
 */
#define MAX_TXN_PARTS(max_ops)	(64 * (int64) (max_ops))
#define MAX_TXN_RANGES(max_ops)	(3 * (int64) (max_ops))

#endif							/* PGQ_STORE_TXN_H */
