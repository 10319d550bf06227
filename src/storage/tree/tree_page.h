/*-------------------------------------------------------------------------
 *
 * tree_page.h
 *	  The pages of the B+tree: layout, and operations within one page.
 *
 * Every page is a standard PostgreSQL page:
 *
 *		page header | slots -> ... free space ... <- tuples | TreeOpaque
 *
 * A slot is the 16-bit offset of a tuple.  Slots are in key order, tuples are
 * not.  A slot has half the size of a line pointer.  This saves WAL, because
 * an insert shifts the slots after it, and all shifted bytes are logged.
 *
 * The space of a removed tuple stays where it is and is counted in "dead".
 * When an insert needs the space, the page is rewritten.  Moving tuples at
 * each removal would log most of the page each time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_page.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TREE_PAGE_H
#define PGQ_TREE_PAGE_H

#include "storage/bufpage.h"

#include "tree.h"

/*
 * A reference to a page.  Each time a block is taken into use, it gets a new
 * incarnation number, which is never used again in this relation.  A reference
 * to an earlier use of the block can therefore be recognized.
 */
typedef struct PageRef
{
	BlockNumber block;
	uint64		incarnation;
} PageRef;

typedef struct TreeOpaque
{
	uint64		incarnation;	/* incarnation of this use of the block */
	uint64		right_incarnation;
	BlockNumber right;			/* right sibling; or next page of an overflow
								 * chain or of the free list */
	uint16		flags;			/* TREE_PAGE_* */
	uint16		level;			/* 0 for leaves */
	uint16		high;			/* offset of the high key; 0 on the rightmost
								 * page */
	uint16		dead;			/* bytes of removed tuples */
	uint16		hint;			/* where the last inserts went; see
								 * tree_page.c.  Of an overflow page that was
								 * moved: its position, from 1 */
	uint16		page_id;		/* TREE_PAGE_ID, the page's last two bytes */
} TreeOpaque;

#define TREE_PAGE_ID			0xFB71

#define TREE_PAGE_META			0x0001
#define TREE_PAGE_NODE			0x0002	/* a leaf or an inner page */
#define TREE_PAGE_OVERFLOW		0x0004	/* part of a long value */
#define TREE_PAGE_FREE			0x0008	/* part of the free list */
#define TREE_PAGE_SPLIT			0x0010	/* the right sibling has no downlink
										 * yet */
#define TREE_PAGE_GARBAGE		0x0020	/* page of a replaced tree that is
										 * being freed */

#define TREE_OPAQUE_SIZE		MAXALIGN(sizeof(TreeOpaque))
#define TREE_PAGE_START			MAXALIGN(SizeOfPageHeaderData)
#define TREE_PAGE_ROOM			(BLCKSZ - TREE_PAGE_START - TREE_OPAQUE_SIZE)

/* Bytes of a long value on one overflow page */
#define TREE_OVERFLOW_ROOM		TREE_PAGE_ROOM

/*
 * Maximum size of a tuple.  A page always has room for a high key and two
 * tuples of this size.  So every page that is too full can be split, and both
 * halves then have room.
 */
#define TREE_MAX_TUPLE			((TREE_PAGE_ROOM / 3 - sizeof(uint16)) & ~1)

/* Maximum number of free blocks that a page of the free list can list */
#define TREE_MAX_FREE_BLOCKS	((int) (TREE_PAGE_ROOM / sizeof(BlockNumber)))

/* Longer values are stored on overflow pages */
#define TREE_MAX_INLINE_VALUE	(BLCKSZ / 4)

/*
 * A tuple.  After this header come the key's major and minor number (each left
 * out if it is zero), the key's bytes, and the payload.  The payload is the
 * value or an OverflowRef on a leaf, and a Downlink on an inner page.  A high
 * key has none.
 */
typedef struct TreeTuple
{
	uint16		size;			/* of the whole tuple, not rounded up */
	uint16		key_len;
	uint8		space;
	uint8		flags;			/* TREE_TUPLE_* */
	char		data[FLEXIBLE_ARRAY_MEMBER];
} TreeTuple;

#define TREE_TUPLE_MAJOR		0x01	/* major number present */
#define TREE_TUPLE_MINOR		0x02	/* minor number present */
#define TREE_TUPLE_OVERFLOW		0x04	/* payload is an OverflowRef */

#define TREE_TUPLE_HEADER		offsetof(TreeTuple, data)

/* Maximum number of tuples on a page */
#define TREE_MAX_COUNT \
	(TREE_PAGE_ROOM / (TREE_TUPLE_HEADER + sizeof(uint16)))

/* Stored without alignment, so it must be copied with memcpy() */
typedef struct Downlink
{
	BlockNumber block;
	uint32		incarnation[2];
} Downlink;

typedef struct OverflowRef
{
	uint32		size;			/* of the value */
	BlockNumber head;			/* first page of the overflow chain */
	BlockNumber tail;			/* last page */
	uint32		incarnation[2]; /* the same for all pages of the chain */
} OverflowRef;

StaticAssertDecl(TREE_TUPLE_HEADER + 2 * sizeof(uint64) + TREE_MAX_KEY_BYTES +
				 sizeof(OverflowRef) <= TREE_MAX_TUPLE,
				 "an item with the longest key must fit in a tuple");

static inline uint64
incarnation_get(const uint32 *parts)
{
	return ((uint64) parts[1] << 32) | parts[0];
}

static inline void
incarnation_set(uint32 *parts, uint64 incarnation)
{
	parts[0] = (uint32) incarnation;
	parts[1] = (uint32) (incarnation >> 32);
}

static inline TreeOpaque *
tree_opaque(Page page)
{
	return (TreeOpaque *) ((char *) page + BLCKSZ - TREE_OPAQUE_SIZE);
}

static inline uint16 *
tree_slots(Page page)
{
	return (uint16 *) ((char *) page + TREE_PAGE_START);
}

static inline int
tree_count(Page page)
{
	return (((PageHeader) page)->pd_lower - TREE_PAGE_START) / sizeof(uint16);
}

static inline TreeTuple *
tree_tuple(Page page, int slot)
{
	return (TreeTuple *) ((char *) page + tree_slots(page)[slot]);
}

/* The high key; NULL on the rightmost page of a level */
static inline TreeTuple *
tree_high(Page page)
{
	uint16		high = tree_opaque(page)->high;

	return high == 0 ? NULL : (TreeTuple *) ((char *) page + high);
}

static inline bool
tree_is_leaf(Page page)
{
	return tree_opaque(page)->level == 0;
}

/* Space that a tuple takes on a page, without its slot */
static inline Size
tree_tuple_space(Size size)
{
	return TYPEALIGN(2, size);
}

static inline Size
tree_numbers_size(uint8 flags)
{
	return ((flags & TREE_TUPLE_MAJOR) ? sizeof(uint64) : 0) +
		((flags & TREE_TUPLE_MINOR) ? sizeof(uint64) : 0);
}

static inline char *
tree_payload(TreeTuple *tuple)
{
	return tuple->data + tree_numbers_size(tuple->flags) + tuple->key_len;
}

static inline Size
tree_payload_size(TreeTuple *tuple)
{
	return tuple->size - TREE_TUPLE_HEADER - tree_numbers_size(tuple->flags) -
		tuple->key_len;
}

static inline Size
tree_key_size(const TreeKey *key)
{
	return TREE_TUPLE_HEADER + (key->major != 0 ? sizeof(uint64) : 0) +
		(key->minor != 0 ? sizeof(uint64) : 0) + key->len;
}

static inline void
tree_tuple_key(const TreeTuple *tuple, TreeKey *key)
{
	const char *p = tuple->data;

	key->space = tuple->space;
	key->len = tuple->key_len;
	key->major = 0;
	key->minor = 0;
	if (tuple->flags & TREE_TUPLE_MAJOR)
	{
		memcpy(&key->major, p, sizeof(uint64));
		p += sizeof(uint64);
	}
	if (tuple->flags & TREE_TUPLE_MINOR)
	{
		memcpy(&key->minor, p, sizeof(uint64));
		p += sizeof(uint64);
	}
	key->data = p;
}

static inline PageRef
tree_child(Page page, int slot)
{
	PageRef		ref;
	Downlink	link;

	memcpy(&link, tree_payload(tree_tuple(page, slot)), sizeof(Downlink));
	ref.block = link.block;
	ref.incarnation = incarnation_get(link.incarnation);
	return ref;
}

/* The blocks listed on a page of the free list; see tree_free.c */
static inline BlockNumber *
tree_free_blocks(Page page)
{
	return (BlockNumber *) ((char *) page + TREE_PAGE_START);
}

static inline int
tree_free_count(Page page)
{
	return !(tree_opaque(page)->flags & TREE_PAGE_FREE) ? 0 :
		(((PageHeader) page)->pd_lower - TREE_PAGE_START) / sizeof(BlockNumber);
}

static inline PageRef
tree_right(Page page)
{
	PageRef		ref;

	ref.block = tree_opaque(page)->right;
	ref.incarnation = tree_opaque(page)->right_incarnation;
	return ref;
}

/* Free bytes for tuples and slots, including the space of removed tuples */
static inline Size
tree_free_space(Page page)
{
	PageHeader	header = (PageHeader) page;

	return header->pd_upper - header->pd_lower + tree_opaque(page)->dead;
}

/* Bytes used by tuples, slots and the high key */
static inline Size
tree_used_space(Page page)
{
	return TREE_PAGE_ROOM - tree_free_space(page);
}

/* A page that uses less than this should be merged with another one */
#define TREE_SPARSE_SPACE		(TREE_PAGE_ROOM / 3)

static inline bool
tree_is_sparse(Page page)
{
	return tree_used_space(page) < TREE_SPARSE_SPACE;
}

extern int	tree_compare(const TreeKey *key, const TreeTuple *tuple);
extern int	tree_find(Page page, const TreeKey *key, int from, bool *found);
extern int	tree_find_child(Page page, const TreeKey *key);

extern void tree_page_init(Page page, uint16 flags, uint16 level,
						   uint64 incarnation);
extern char *tree_page_insert(Page page, int slot, const TreeKey *key,
							  uint8 flags, Size payload_size);
extern void tree_page_remove(Page page, int slot);
extern void tree_page_compact(Page page);
extern void tree_page_truncate(Page page, int slot);
extern void tree_page_set_high(Page page, const TreeKey *high);
extern void tree_page_set_right(Page page, PageRef right);
extern void tree_page_insert_child(Page page, int slot, const TreeKey *key,
								   PageRef child);
extern void tree_page_copy(Page to, Page from, int first, int last);

extern void tree_separator(const TreeKey *left, const TreeKey *right,
						   TreeKey *separator);
extern void tree_note_insert(Page page, int slot);
extern int	tree_split_point(Page page, const TreeKey *incoming,
							 TreeKey *separator);

#endif							/* PGQ_TREE_PAGE_H */
