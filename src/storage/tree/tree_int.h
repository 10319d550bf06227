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

/* Contents of the meta page.  New fields may only be added at the end. */
typedef struct TreeMeta
{
	uint32		magic;
	uint32		version;
	uint64		last_incarnation;	/* last one that was assigned */
	BlockNumber end;			/* blocks from here on were never used */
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
} TreeMeta;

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
extern int	tree_remove_leaf(TreeWriter *w, Buffer leaf,
							 const TreeChange *changes, int nchanges);

/* tree_garbage.c */
extern void tree_collect(TreeWriter *w, int max_pages);

#endif							/* PGQ_TREE_INT_H */
