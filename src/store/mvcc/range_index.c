/*-------------------------------------------------------------------------
 *
 * range_index.c
 *	  An index of key ranges that finds all ranges which contain a key.
 *
 * It is an interval tree: a binary tree of the ranges, ordered by their first
 * keys.  Each node also knows which range of its subtree ends last.  A search
 * skips a subtree if that end is not after the key, and skips everything to
 * the right of a node that starts after the key.  It takes O(log n + hits) for
 * ranges that do not nest deeply.
 *
 * Many thousand ranges are added and removed one by one, so the tree must stay
 * balanced.  It is a treap: each node has a random priority, and no child has
 * a higher priority than its parent.  The expected depth is logarithmic for
 * any set of ranges, because clients cannot know the priorities.
 *
 * A single key k is the range [k, k\0), which contains no other key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/range_index.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"

#include "store/mvcc/encoding.h"
#include "store/mvcc/range_index.h"

static uint64 versions = 0;

/*
 * The end of a range.  For a single key it is the key followed by a zero byte.
 */
typedef struct RangeEnd
{
	const char *bytes;
	uint32		len;
	bool		zero;			/* a zero byte follows after bytes */
	bool		open;			/* the range has no end */
} RangeEnd;

static void
node_end(const RangeNode *node, RangeEnd *end)
{
	end->bytes = node->end;
	end->len = node->end_len;
	end->zero = end->open = false;
	if (node->end_len == 0)
	{
		end->bytes = node->key;
		end->len = node->key_len;
		end->zero = true;
	}
	else if (node->end_len == 1 && node->end[0] == '\0')
		end->open = true;
}

static int
compare_ends(const RangeEnd *a, const RangeEnd *b)
{
	int			cmp;

	if (a->open || b->open)
		return (int) a->open - (int) b->open;
	cmp = memcmp(a->bytes, b->bytes, Min(a->len, b->len));
	if (cmp != 0)
		return cmp;
	if (a->len == b->len)
		return (int) a->zero - (int) b->zero;

	/*
	 * One is a prefix of the other.  If a zero byte follows the shorter one,
	 * it is compared with the next byte of the longer one.
	 */
	if (a->len < b->len)
	{
		if (a->zero && b->bytes[a->len] == '\0')
			return a->len + 1 < b->len || b->zero ? -1 : 0;
		return -1;
	}
	return -compare_ends(b, a);
}

/* Is the key before the end of the range? */
static bool
before_end(const char *key, uint32 key_len, const RangeNode *node)
{
	RangeEnd	end;
	int			cmp;

	node_end(node, &end);
	if (end.open)
		return true;
	cmp = bytes_compare(key, key_len, end.bytes, end.len);
	return end.zero ? cmp <= 0 : cmp < 0;
}

/*
 * range_node_set
 *		Set the range of a node.  See range_index.h.
 */
void
range_node_set(RangeNode *node, const char *key, uint32 key_len,
			   const char *end, uint32 end_len)
{
	node->left = node->right = NULL;
	node->last = node;
	node->key = key;
	node->key_len = key_len;
	node->end = end;
	node->end_len = end_len;
	node->priority = pg_prng_uint32(&pg_global_prng_state);
}

/* ----------------------------------------------------------------
 *	The tree
 * ----------------------------------------------------------------
 */

/*
 * The order of the nodes.  Nodes with equal keys are ordered by address, so
 * that a deletion finds its node.
 */
static bool
is_before(const RangeNode *a, const RangeNode *b)
{
	int			cmp = bytes_compare(a->key, a->key_len, b->key, b->key_len);

	return cmp != 0 ? cmp < 0 : (uintptr_t) a < (uintptr_t) b;
}

static void
consider_last(RangeNode *node, RangeNode *child)
{
	RangeEnd	end;
	RangeEnd	child_end;

	if (child == NULL)
		return;
	node_end(node->last, &end);
	node_end(child->last, &child_end);
	if (compare_ends(&child_end, &end) > 0)
		node->last = child->last;
}

static void
find_last(RangeNode *node)
{
	node->last = node;
	consider_last(node, node->left);
	consider_last(node, node->right);
}

/* Split a tree into the nodes before and after a node. */
static void
split(RangeNode *tree, const RangeNode *node, RangeNode **left,
	  RangeNode **right)
{
	if (tree == NULL)
		*left = *right = NULL;
	else if (is_before(tree, node))
	{
		split(tree->right, node, &tree->right, right);
		*left = tree;
		find_last(tree);
	}
	else
	{
		split(tree->left, node, left, &tree->left);
		*right = tree;
		find_last(tree);
	}
}

/* Join two trees.  All nodes of left must be before those of right. */
static RangeNode *
join(RangeNode *left, RangeNode *right)
{
	if (left == NULL)
		return right;
	if (right == NULL)
		return left;
	if (left->priority > right->priority)
	{
		left->right = join(left->right, right);
		find_last(left);
		return left;
	}
	right->left = join(left, right->left);
	find_last(right);
	return right;
}

static RangeNode *
insert_into(RangeNode *tree, RangeNode *node)
{
	if (tree == NULL || node->priority > tree->priority)
	{
		split(tree, node, &node->left, &node->right);
		find_last(node);
		return node;
	}
	if (is_before(node, tree))
		tree->left = insert_into(tree->left, node);
	else
		tree->right = insert_into(tree->right, node);
	consider_last(tree, node);
	return tree;
}

static RangeNode *
delete_from(RangeNode *tree, RangeNode *node)
{
	Assert(tree != NULL);
	if (tree == node)
		return join(node->left, node->right);
	if (is_before(node, tree))
		tree->left = delete_from(tree->left, node);
	else
		tree->right = delete_from(tree->right, node);
	if (tree->last == node)
		find_last(tree);
	return tree;
}

/*
 * range_index_insert
 *		Add a range to the index.
 */
void
range_index_insert(RangeIndex *index, RangeNode *node)
{
	node->left = node->right = NULL;
	node->last = node;
	index->root = insert_into(index->root, node);
	index->version = ++versions;
}

/*
 * range_index_delete
 *		Remove a range from the index.
 */
void
range_index_delete(RangeIndex *index, RangeNode *node)
{
	index->root = delete_from(index->root, node);
	index->version = ++versions;
	node->left = node->right = NULL;
	node->last = node;
}

/* ----------------------------------------------------------------
 *	Searching
 * ----------------------------------------------------------------
 */

/* Search a subtree.  Returns false if hit() has returned false. */
static bool
search_subtree(RangeNode *node, const char *key, uint32 key_len,
			   RangeIndexHit hit, void *arg)
{
	while (node != NULL && before_end(key, key_len, node->last))
	{
		if (!search_subtree(node->left, key, key_len, hit, arg))
			return false;
		if (bytes_compare(node->key, node->key_len, key, key_len) > 0)
			return true;
		if (before_end(key, key_len, node) && !hit(node, arg))
			return false;
		node = node->right;
	}
	return true;
}

/*
 * range_index_search
 *		Find the ranges that contain a key.  See range_index.h.
 */
void
range_index_search(const RangeIndex *index, const char *key, uint32 key_len,
				   RangeIndexHit hit, void *arg)
{
	(void) search_subtree(index->root, key, key_len, hit, arg);
}

/*
 * range_index_hull
 *		The smallest range that contains all ranges.  See range_index.h.
 */
void
range_index_hull(const RangeIndex *index, RangeNode *hull)
{
	const RangeNode *first = index->root;
	RangeEnd	end;

	Assert(index->root != NULL);
	while (first->left != NULL)
		first = first->left;
	hull->key = first->key;
	hull->key_len = first->key_len;

	node_end(index->root->last, &end);
	if (end.open)
	{
		hull->end = "";			/* the zero byte of "" means an open end */
		hull->end_len = 1;
	}
	else if (end.zero &&
			 bytes_equal(end.bytes, end.len, hull->key, hull->key_len))
	{
		hull->end = "";
		hull->end_len = 0;
	}
	else if (end.zero)
	{
		char	   *bytes = palloc(end.len + 1);

		memcpy(bytes, end.bytes, end.len);
		bytes[end.len] = '\0';
		hull->end = bytes;
		hull->end_len = end.len + 1;
	}
	else
	{
		hull->end = end.bytes;
		hull->end_len = end.len;
	}
}
