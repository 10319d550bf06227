/*-------------------------------------------------------------------------
 *
 * tree_int.h
 *	  Declarations shared by the files of the B+tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TREE_INT_H
#define PGQ_TREE_INT_H

#include "storage/bufmgr.h"

#include "storage/extend.h"
#include "storage/pagelog.h"
#include "tree.h"
#include "storage/recent.h"
#include "tree_page.h"

#define TREE_MAGIC				0x74517071
#define TREE_VERSION			1
#define TREE_META_BLOCK			0
#define TREE_FIRST_BLOCK		1	/* first block after the meta page */
#define TREE_COUNT				2	/* number of TreeId values */

/* Maximum number of replaced trees whose pages are not freed yet */
#define TREE_MAX_GARBAGE		16

typedef struct TreeRoot
{
	BlockNumber block;			/* InvalidBlockNumber: there is no such tree */
	uint32		level;
	uint64		incarnation;
	uint64		identity;		/* changes whenever a page of the tree is
								 * freed; no value is used twice */
} TreeRoot;

/*
 * A tree whose pages are being freed, level by level from the root: the next
 * page of the current level, and the leftmost page of the level below it (once
 * known).
 */
typedef struct TreeGarbage
{
	BlockNumber next;
	BlockNumber below;
} TreeGarbage;

/* A list like the free list; head and tail are valid unless it is empty */
typedef struct TreeList
{
	BlockNumber head;
	BlockNumber tail;
	uint32		count;
} TreeList;

/* Free pages that a shrink has taken off the free list; else all zeroes */
typedef struct TreeSorted
{
	BlockNumber limit;			/* where the file is to end */
	TreeList	low;			/* before that */
	TreeList	high;			/* from there on */
	BlockNumber spare;			/* target, then source of a move; 0: none */
} TreeSorted;

/* Contents of the meta page.  New fields may only be added at the end. */
typedef struct TreeMeta
{
	uint32		magic;
	uint32		version;
	uint64		last_incarnation;	/* last one that was assigned */
	BlockNumber end;			/* blocks from here on are not in use */
	BlockNumber free_head;		/* free list (tree_free.c) */
	uint32		free_count;
	uint32		garbage_count;

	/*
	 * An overflow chain that is being written and does not belong to an item
	 * yet.  If the writer is interrupted, the next one frees it
	 */
	BlockNumber pending_head;
	BlockNumber pending_tail;
	uint32		pending_count;
	uint32		host_len;
	TreeRoot	roots[TREE_COUNT];
	TreeGarbage garbage[TREE_MAX_GARBAGE];
	char		host[TREE_MAX_META_BYTES];
	uint32		generation;		/* how often the main tree was replaced */
	TreeSorted	sorted;
} TreeMeta;

/* The number of blocks that are not free */
static inline BlockNumber
tree_pages_in_use(const TreeMeta *meta)
{
	return meta->end - meta->free_count - meta->sorted.low.count -
		meta->sorted.high.count - (meta->sorted.spare != 0 ? 1 : 0);
}

/* Are all blocks from the limit of a shrink on free, and sorted? */
static inline bool
tree_is_vacated(const TreeMeta *meta)
{
	return meta->sorted.limit + meta->sorted.high.count == meta->end;
}

static inline TreeMeta *
tree_meta(Page page)
{
	return (TreeMeta *) PageGetContents(page);
}

/* State of one call of a writer function; on the stack */
typedef struct TreeWriter
{
	Relation	rel;
	TreeId		tree;
	Buffer		meta_buffer;	/* pinned */
	BlockNumber file_blocks;	/* length of the file, as far as known */
	XLogRecPtr	lsn;			/* LSN of the last record */
	BufferAccessStrategy ring;	/* for the leaves of the current change */
	bool		have_chain;		/* the overflow chain for the current change
								 * has been written */
	OverflowRef chain;
} TreeWriter;

static inline Buffer
tree_writer_read(TreeWriter *w, BlockNumber block, uint16 level)
{
	if (level > 0 || w->ring == NULL)
		return recent_read(w->rel, block);
	return storage_read_ring(w->rel, block, w->ring);
}

/* tree_meta.c */
extern Buffer tree_read_meta_page(Relation rel, int lock);
extern BlockNumber tree_end(Page meta);
extern void tree_writer_begin(TreeWriter *w, Relation rel, TreeId tree);
extern void tree_writer_end(TreeWriter *w);
extern TreeMeta *tree_writer_meta(TreeWriter *w);
extern TreeMeta *tree_change_meta(TreeWriter *w, PageLog *log);
extern void tree_set_host_meta(TreeMeta *meta, const void *host, uint32 len);
extern void tree_add_garbage(TreeWriter *w, TreeMeta *meta, TreeRoot *root);
extern void tree_start_over(TreeWriter *w, PageLog *log);
extern void tree_ensure_root(TreeWriter *w);

/* tree_free.c */
extern int	tree_allocation_pages(TreeWriter *w, PageLog *log);
extern PageRef tree_allocate(TreeWriter *w, PageLog *log, uint16 flags,
							 uint16 level, uint64 incarnation, Page *page);
extern void tree_free_page(TreeWriter *w, PageLog *log, Buffer buffer);
extern void tree_free_chain(TreeWriter *w, PageLog *log,
							const OverflowRef *chain);
extern uint32 tree_chain_pages(uint32 size);
extern void tree_read_ahead(TreeWriter *w, BlockNumber block, BlockNumber next);
extern void tree_sort_begin(TreeWriter *w, BlockNumber limit);
extern void tree_sort_some(TreeWriter *w);
extern bool tree_sort_end(TreeWriter *w);
extern void tree_take_spare(TreeWriter *w);
extern void tree_return_spare(TreeWriter *w);

/* tree_move.c */
extern void tree_move_node(TreeWriter *w, Buffer buffer, Buffer left,
						   const TreeKey *low);
extern BlockNumber tree_move_overflow(TreeWriter *w, Buffer buffer,
									  uint32 position, BlockNumber previous,
									  Buffer leaf, int slot);

/* tree_write.c */
extern BufferAccessStrategy tree_ring_for(uint8 space);

/* tree_overflow.c */
extern void tree_chain_write(TreeWriter *w, const char *value, uint32 size);
extern void tree_chain_drop_pending(TreeWriter *w);
extern bool tree_chain_read(Relation rel, const OverflowRef *chain, uint32 size,
							char *value);

/* tree_search.c */
extern bool tree_page_is(Relation rel, Page page, PageRef ref);
extern Buffer tree_follow(Relation rel, PageRef ref, BufferAccessStrategy ring);
extern Buffer tree_descend(Relation rel, TreeId tree, const TreeKey *key);

/* tree_split.c */
extern Buffer tree_writer_find(TreeWriter *w, const TreeKey *key, uint16 level);
extern void tree_split(TreeWriter *w, Buffer buffer, const TreeKey *incoming);

/* tree_merge.c */
extern void tree_merge(TreeWriter *w, const TreeKey *key);
extern bool tree_pack(TreeWriter *w, const TreeKey *key);
extern int	tree_remove_leaf(TreeWriter *w, Buffer leaf,
							 const TreeChange *changes, int nchanges);

/* tree_garbage.c */
extern void tree_collect(TreeWriter *w, int max_pages);

#endif							/* PGQ_TREE_INT_H */
