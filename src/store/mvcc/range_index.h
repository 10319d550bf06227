/*-------------------------------------------------------------------------
 *
 * range_index.h
 *	  An index of key ranges that finds all ranges which contain a key.
 *
 * Used to find the watches to which a changed key must be reported.  Apart
 * from palloc and random numbers it does not depend on PostgreSQL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/range_index.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_RANGE_INDEX_H
#define PGQ_STORE_RANGE_INDEX_H

/*
 * A range in etcd's form, as a node of an index: an empty end means the single
 * key, the end "\0" all keys from key on.  Callers embed the node in a struct
 * of their own.  It does not own the bytes of key and end.
 */
typedef struct RangeNode
{
	struct RangeNode *left;
	struct RangeNode *right;
	struct RangeNode *last;		/* the range in this subtree that ends last */
	const char *key;
	const char *end;
	uint32		key_len;
	uint32		end_len;
	uint32		priority;
} RangeNode;

typedef struct RangeIndex
{
	RangeNode  *root;			/* NULL: the index is empty */
	uint64		version;		/* rises with each change; no other index of
								 * this process has the same */
} RangeIndex;

/* Set the range of a node that is not in an index */
extern void range_node_set(RangeNode *node, const char *key, uint32 key_len,
						   const char *end, uint32 end_len);

/*
 * Add or remove a range.  Both take time logarithmic in the number of ranges.
 * Several nodes with the same range are allowed.
 */
extern void range_index_insert(RangeIndex *index, RangeNode *node);
extern void range_index_delete(RangeIndex *index, RangeNode *node);

/*
 * Call hit for every range that contains the key, ordered by the first keys of
 * the ranges, until it returns false.  hit must not change the index.
 */
typedef bool (*RangeIndexHit) (RangeNode *node, void *arg);
extern void range_index_search(const RangeIndex *index, const char *key,
							   uint32 key_len, RangeIndexHit hit, void *arg);

/*
 * Set key and end of *hull to the smallest range that contains all ranges of
 * the index, which must not be empty.  The bytes belong to the index or are
 * palloc'd.
 */
extern void range_index_hull(const RangeIndex *index, RangeNode *hull);

#endif							/* PGQ_STORE_RANGE_INDEX_H */
