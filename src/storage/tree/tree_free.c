/*-------------------------------------------------------------------------
 *
 * tree_free.c
 *	  Free pages of the B+tree.
 *
 * The free list starts at free_head on the meta page and is linked by the
 * field "right".  It contains two kinds of pages.  The pages of a long value
 * are put on the list as a whole chain and keep their contents.  Other pages
 * are initialized when they are put on the list, and can list the block
 * numbers of further free pages.
 *
 * Usually a tree page is freed by adding its block number to the first page of
 * the free list; the page itself is not changed.  This matters when most of a
 * store is removed at once: the pages have been read, but they need not be
 * logged and written.  If the first page of the list is full, or is part of a
 * long value, the freed page becomes the new first page of the list.
 *
 * A reader may therefore reach a freed page that still has its old contents.
 * This is harmless.  No link leads to the page after it was freed, so the
 * reader must have started before that.  It sees the contents at the moment
 * when the page was freed.  The links on the page were valid at that moment
 * too, so the same is true for the next page that it visits.  Once the block
 * is in use again, its new incarnation tells the reader to start again.
 *
 * The writer must not use such a page.  It remembers leaves from one call to
 * the next (tree_write.c), but forgets them when a page of the tree has been
 * freed.  TreeRoot.identity shows this: it changes with each freed page.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_free.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "tree_int.h"

/*
 * Read the first page of the free list, which must not be empty; the buffer is
 * returned pinned
 */
static Buffer
read_head(TreeWriter *w, TreeMeta *meta)
{
	Buffer		buffer = storage_read(w->rel, meta->free_head);
	Page		page = BufferGetPage(buffer);

	if (PageIsNew(page) || tree_opaque(page)->page_id != TREE_PAGE_ID ||
		!(tree_opaque(page)->flags & (TREE_PAGE_FREE | TREE_PAGE_OVERFLOW)))
		pagelog_corrupted(w->rel, meta->free_head,
						  "a page on the free list is not free");
	return buffer;
}

/*
 * Maximum number of pages that the next tree_allocate() will add to a record
 * which already contains the meta page.
 */
int
tree_allocation_pages(TreeWriter *w, PageLog *log)
{
	TreeMeta   *meta = tree_change_meta(w, log);
	int			pages = 1;

	if (meta->free_head != InvalidBlockNumber)
	{
		Buffer		head = read_head(w, meta);

		if (tree_free_count(BufferGetPage(head)) > 0 &&
			!pagelog_includes(log, head))
			pages++;
		ReleaseBuffer(head);
	}
	return pages;
}

/* Take a page from the free list; returns its block number */
static BlockNumber
take_free(TreeWriter *w, PageLog *log, TreeMeta *meta, Page *page)
{
	Buffer		head = read_head(w, meta);
	Page		list = pagelog_take_page(log, head);
	int			count = tree_free_count(list);
	BlockNumber block;

	meta->free_count--;
	if (count > 0)
	{
		block = tree_free_blocks(list)[count - 1];
		((PageHeader) list)->pd_lower -= sizeof(BlockNumber);
		if (block < TREE_FIRST_BLOCK || block >= meta->end)
			pagelog_corrupted(w->rel, meta->free_head,
							  "a page on the free list names an invalid block");
		*page = pagelog_ring_page(log, w->rel, block, TREE_OPAQUE_SIZE,
								  w->ring);
		return block;
	}

	block = meta->free_head;
	meta->free_head = tree_opaque(list)->right;

	/*
	 * Free pages are scattered over the file.  Read the next one ahead, since
	 * it is needed to find the one after it
	 */
	if (meta->free_head != InvalidBlockNumber)
		(void) PrefetchBuffer(w->rel, MAIN_FORKNUM, meta->free_head);
	*page = pagelog_overwrite(log, head, TREE_OPAQUE_SIZE);
	return block;
}

/*
 * Allocate and initialize a page, as part of a record.  incarnation is that of
 * the new page; 0 assigns a new one.
 */
PageRef
tree_allocate(TreeWriter *w, PageLog *log, uint16 flags, uint16 level,
			  uint64 incarnation, Page *page)
{
	TreeMeta   *meta = tree_change_meta(w, log);
	PageRef		ref;

	if (meta->free_head != InvalidBlockNumber)
		ref.block = take_free(w, log, meta, page);
	else
	{
		ref.block = meta->end;
		if (ref.block >= w->file_blocks)
			w->file_blocks = RelationGetNumberOfBlocks(w->rel);
		if (ref.block >= w->file_blocks)
			w->file_blocks = extend_relation(w->rel, ref.block + 1);
		meta->end++;
		*page = pagelog_ring_page(log, w->rel, ref.block, TREE_OPAQUE_SIZE,
								  w->ring);
	}
	ref.incarnation = incarnation != 0 ? incarnation : ++meta->last_incarnation;
	tree_page_init(*page, flags, level, ref.incarnation);
	return ref;
}

/*
 * Add a block number to the first page of the free list.  False if that page
 * cannot take it
 */
static bool
note_free(TreeWriter *w, PageLog *log, TreeMeta *meta, BlockNumber block)
{
	Buffer		head;
	Page		page;

	if (meta->free_head == InvalidBlockNumber)
		return false;
	head = read_head(w, meta);
	page = BufferGetPage(head);
	if (!(tree_opaque(page)->flags & TREE_PAGE_FREE) ||
		tree_free_count(page) >= TREE_MAX_FREE_BLOCKS)
	{
		ReleaseBuffer(head);
		return false;
	}
	page = pagelog_take_page(log, head);
	tree_free_blocks(page)[tree_free_count(page)] = block;
	((PageHeader) page)->pd_lower += sizeof(BlockNumber);
	return true;
}

/* Initialize a page as part of the free list; its old contents are lost */
static void
init_free(Page page, uint64 incarnation, TreeMeta *meta)
{
	tree_page_init(page, TREE_PAGE_FREE, 0, incarnation);
	tree_opaque(page)->right = meta->free_head;
}

/*
 * Free a page to which no link leads any more, as part of a record.  This adds
 * the meta page and one other page to the record.  The caller keeps the pin.
 */
void
tree_free_page(TreeWriter *w, PageLog *log, Buffer buffer)
{
	TreeMeta   *meta = tree_change_meta(w, log);
	BlockNumber block = BufferGetBlockNumber(buffer);

	meta->free_count++;
	meta->roots[w->tree].identity = ++meta->last_incarnation;
	if (!note_free(w, log, meta, block))
	{
		init_free(pagelog_overwrite(log, buffer, TREE_OPAQUE_SIZE),
				  tree_opaque(BufferGetPage(buffer))->incarnation, meta);
		meta->free_head = block;
	}
}

/*
 * Put an overflow chain on the free list, as part of a record.  The chain is
 * linked by the same field as the free list, so only its last page must be
 * changed.  A reader that is still reading the chain finds the old contents
 * until a page is used again.
 */
void
tree_free_chain(TreeWriter *w, PageLog *log, const OverflowRef *chain)
{
	TreeMeta   *meta = tree_change_meta(w, log);
	Buffer		tail = storage_read(w->rel, chain->tail);
	PageRef		ref;

	ref.block = chain->tail;
	ref.incarnation = incarnation_get(chain->incarnation);
	if (!tree_page_is(w->rel, BufferGetPage(tail), ref) ||
		!(tree_opaque(BufferGetPage(tail))->flags & TREE_PAGE_OVERFLOW))
		pagelog_corrupted(w->rel, ref.block,
						  "the last page of a long value is not where it should be");
	init_free(pagelog_reuse_page(log, tail, TREE_OPAQUE_SIZE), ref.incarnation,
			  meta);
	meta->free_head = chain->head;
	meta->free_count += tree_chain_pages(chain->size);
}

/* Number of pages in an overflow chain for size bytes */
uint32
tree_chain_pages(uint32 size)
{
	return (size + TREE_OVERFLOW_ROOM - 1) / TREE_OVERFLOW_ROOM;
}
