/*-------------------------------------------------------------------------
 *
 * overlap.c
 *	  Finds out whether a transaction could write a key twice.
 *
 * A transaction must not put the same key twice, and must not both put and
 * delete a key, in branches that can run together (checkIntervals in etcd).
 * The two branches of a transaction never run together.  As in etcd, a put in
 * a nested transaction is checked against the deletes of the outer level and
 * of earlier nested transactions, but not of later ones.  So a nested put
 * before a nested delete of the same key is allowed, and both are executed in
 * that order.  Unlike etcd, a delete with range_end "\0" counts as an interval
 * without an end; etcd treats it as an empty interval in this check.
 *
 * These rules are the same as the following one.  List the writes of the
 * transaction: for each list of operations first the deletes, then the writes
 * of the nested transactions, then the puts.  Of a nested transaction, the
 * writes of the branch "success" come first.  Then a put is refused if there is
 * a write of its key before it, except in the other branch of the same
 * transaction.
 *
 * Make a second list that differs only in that the branch "failure" comes
 * first.  Two writes have the same order in both lists if their branches can
 * run together, and otherwise not.  So a put is refused if a write of its key
 * is before it in both lists.
 *
 * The code goes through the first list, and notes for each key the lowest
 * position in the second list that a write of it has had so far.  A delete
 * concerns an interval of the sorted keys, so the lowest positions are in a
 * segment tree.  For n writes this takes O(n log n), however they are nested.
 * The raft worker of each member does it, so that matters.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/overlap.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "store/mvcc/txn.h"

/* Number of steps between two calls of view_poll() */
#define POLL_STEPS		1024

/* End of a chain */
#define NO_WRITE		(-1)

/* A put or a delete; its place in the array is that in the first list */
typedef struct Write
{
	const Etcdserverpb__RequestOp *op;
	int			next;			/* in the second list */
	int			second;			/* position in the second list */
	/* the keys that it writes: from first_key to before end_key */
	int			first_key;
	int			end_key;
} Write;

/* A key that is put */
typedef struct PutKey
{
	const char *data;
	uint32		len;
	int			write;
} PutKey;

typedef struct Overlap
{
	StoreView  *view;			/* NULL if nobody needs to be polled */
	uint32		steps;
	Write	   *writes;
	int			nwrites;
	int			max_writes;
	int			nputs;
} Overlap;

/* A part of the second list */
typedef struct Chain
{
	int			first;
	int			last;
} Chain;

/* Must be called for each step of the work */
static inline void
step(Overlap *overlap)
{
	if (++overlap->steps % POLL_STEPS != 0)
		return;
	if (overlap->view != NULL)
		view_poll(overlap->view);
	else
		CHECK_FOR_INTERRUPTS();
}

static void *
alloc_array(int n, Size element)
{
	return MemoryContextAllocHuge(CurrentMemoryContext, Max(n, 1) * element);
}

/* ----------------------------------------------------------------
 *	The two lists
 * ----------------------------------------------------------------
 */

static void
chain_append(Overlap *overlap, Chain *chain, Chain part)
{
	if (part.first == NO_WRITE)
		return;
	if (chain->first == NO_WRITE)
		chain->first = part.first;
	else
		overlap->writes[chain->last].next = part.first;
	chain->last = part.last;
}

static void
add_write(Overlap *overlap, Chain *chain, const Etcdserverpb__RequestOp *op)
{
	Chain		part = {overlap->nwrites, overlap->nwrites};
	Write	   *write;

	overlap->writes = array_grow(overlap->writes, overlap->nwrites,
								 &overlap->max_writes, sizeof(Write));
	write = &overlap->writes[overlap->nwrites++];
	write->op = op;
	write->next = NO_WRITE;
	chain_append(overlap, chain, part);
}

static Chain list_txn(Overlap *overlap, const Etcdserverpb__TxnRequest *txn);

static void
list_ops(Overlap *overlap, Etcdserverpb__RequestOp *const *ops, size_t nops,
		 Chain *chain)
{
	size_t		i;

	for (i = 0; i < nops; i++)
	{
		step(overlap);
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE)
			add_write(overlap, chain, ops[i]);
	}
	for (i = 0; i < nops; i++)
	{
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			chain_append(overlap, chain,
						 list_txn(overlap, ops[i]->request_txn));
	}
	for (i = 0; i < nops; i++)
	{
		if (ops[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
		{
			add_write(overlap, chain, ops[i]);
			overlap->nputs++;
		}
	}
}

/*
 * Add the writes of a transaction to the first list, and return their part of
 * the second one.  STORE_MAX_TXN_DEPTH, which was checked before, limits the
 * recursion.
 */
static Chain
list_txn(Overlap *overlap, const Etcdserverpb__TxnRequest *txn)
{
	Chain		success = {NO_WRITE, NO_WRITE};
	Chain		failure = {NO_WRITE, NO_WRITE};

	list_ops(overlap, txn->success, txn->n_success, &success);
	list_ops(overlap, txn->failure, txn->n_failure, &failure);
	chain_append(overlap, &failure, success);
	return failure;
}

/* ----------------------------------------------------------------
 *	The keys
 * ----------------------------------------------------------------
 */

/* qsort_arg comparator */
static int
put_key_cmp(const void *a, const void *b, void *arg)
{
	const PutKey *x = a;
	const PutKey *y = b;

	step((Overlap *) arg);
	return bytes_compare(x->data, x->len, y->data, y->len);
}

/*
 * Sort the keys that are put, without duplicates, and number them.  Returns how
 * many there are.
 */
static int
number_put_keys(Overlap *overlap, PutKey *keys)
{
	int			n = 0;
	int			i;

	for (i = 0; i < overlap->nwrites; i++)
	{
		const Etcdserverpb__RequestOp *op = overlap->writes[i].op;

		if (op->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			continue;
		keys[n].data = (const char *) op->request_put->key.data;
		keys[n].len = op->request_put->key.len;
		keys[n++].write = i;
	}
	Assert(n == overlap->nputs);
	qsort_arg(keys, n, sizeof(PutKey), put_key_cmp, overlap);

	n = 0;
	for (i = 0; i < overlap->nputs; i++)
	{
		Write	   *write = &overlap->writes[keys[i].write];

		if (n == 0 || !bytes_equal(keys[n - 1].data, keys[n - 1].len,
								   keys[i].data, keys[i].len))
			keys[n++] = keys[i];
		write->first_key = n - 1;
		write->end_key = n;
	}
	return n;
}

/* The number of the first key that is not before this one */
static int
find_key(const PutKey *keys, int nkeys, const char *data, uint32 len)
{
	int			low = 0;
	int			high = nkeys;

	while (low < high)
	{
		int			middle = low + (high - low) / 2;

		if (bytes_compare(keys[middle].data, keys[middle].len, data, len) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Find out which of the keys a delete concerns */
static void
find_deleted_keys(Write *write, const PutKey *keys, int nkeys)
{
	const Etcdserverpb__DeleteRangeRequest *request = write->op->request_delete_range;
	KeyRange	range;

	key_range_set(&range, (const char *) request->key.data, request->key.len,
				  (const char *) request->range_end.data,
				  request->range_end.len);
	write->first_key = find_key(keys, nkeys, range.start, range.start_len);
	switch (range.kind)
	{
		case KEY_RANGE_OPEN:
			write->end_key = nkeys;
			break;
		case KEY_RANGE_INTERVAL:
			/* before first_key if the interval is empty */
			write->end_key = find_key(keys, nkeys, range.end, range.end_len);
			break;
		case KEY_RANGE_POINT:
			write->end_key = write->first_key;
			if (write->first_key < nkeys &&
				bytes_equal(keys[write->first_key].data,
							keys[write->first_key].len, range.start,
							range.start_len))
				write->end_key++;
			break;
	}
}

/* ----------------------------------------------------------------
 *	The search
 * ----------------------------------------------------------------
 */

/*
 * The lowest positions are in an array of 2 * nkeys elements: that of key i in
 * element nkeys + i, and element i stands for the keys of the elements 2 * i
 * and 2 * i + 1.
 */
static void
note_write(int *lowest, int nkeys, const Write *write)
{
	int			low = write->first_key + nkeys;
	int			high = write->end_key + nkeys;

	for (; low < high; low /= 2, high /= 2)
	{
		if (low % 2 == 1)
		{
			lowest[low] = Min(lowest[low], write->second);
			low++;
		}
		if (high % 2 == 1)
		{
			high--;
			lowest[high] = Min(lowest[high], write->second);
		}
	}
}

static bool
is_written(const int *lowest, int nkeys, const Write *put)
{
	int			i;

	for (i = put->first_key + nkeys; i > 0; i /= 2)
	{
		if (lowest[i] < put->second)
			return true;
	}
	return false;
}

/*
 * Can two operations of the list write the same key at all?  Most transactions
 * write only one.
 */
static bool
has_several_writes(Etcdserverpb__RequestOp *const *ops, size_t nops)
{
	int			writes = 0;
	size_t		i;

	for (i = 0; i < nops; i++)
	{
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			return true;
		if (ops[i]->request_case !=
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE && ++writes > 1)
			return true;
	}
	return false;
}

static bool
search(Overlap *overlap, Chain second)
{
	PutKey	   *keys = alloc_array(overlap->nputs, sizeof(PutKey));
	int			nkeys = number_put_keys(overlap, keys);
	int		   *lowest = alloc_array(2 * nkeys, sizeof(int));
	int			position = 0;
	int			i;

	for (i = second.first; i != NO_WRITE; i = overlap->writes[i].next)
		overlap->writes[i].second = position++;
	for (i = 0; i < 2 * nkeys; i++)
		lowest[i] = PG_INT32_MAX;

	for (i = 0; i < overlap->nwrites; i++)
	{
		Write	   *write = &overlap->writes[i];

		step(overlap);
		if (write->op->request_case !=
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			find_deleted_keys(write, keys, nkeys);
		else if (is_written(lowest, nkeys, write))
			return true;
		note_write(lowest, nkeys, write);
	}
	return false;
}

/*
 * txn_writes_overlap
 *		Could the transaction write a key twice?
 *
 * Its operations must be valid.  view is polled meanwhile; it may be NULL.
 */
bool
txn_writes_overlap(StoreView *view, const Etcdserverpb__TxnRequest *txn)
{
	Overlap		overlap = {0};
	MemoryContext context;
	MemoryContext old_context;
	Chain		second;
	bool		found;

	if (!has_several_writes(txn->success, txn->n_success) &&
		!has_several_writes(txn->failure, txn->n_failure))
		return false;

	context = AllocSetContextCreate(CurrentMemoryContext, "quorum write sets",
									ALLOCSET_DEFAULT_SIZES);
	old_context = MemoryContextSwitchTo(context);
	overlap.view = view;
	overlap.max_writes = 32;
	overlap.writes = alloc_array(overlap.max_writes, sizeof(Write));
	second = list_txn(&overlap, txn);
	/* deletes may overlap with each other */
	found = overlap.nputs > 0 && search(&overlap, second);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return found;
}
