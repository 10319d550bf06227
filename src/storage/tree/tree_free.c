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
 * While the file shrinks, free pages are sorted into two more lists of the same
 * form: those that stay, and those to be cut off.  Allocations use the latter
 * only when there are no others.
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

/* The most blocks that one record sorts */
#define SORT_AT_ONCE	256

/* So far ahead are the pages of a chain requested, if they are adjacent */
#define READ_AHEAD		32

/* Read a page of a list of free pages; the buffer is returned pinned */
static Buffer
read_head(TreeWriter *w, BlockNumber block)
{
	Buffer		buffer = storage_read(w->rel, block);
	Page		page = BufferGetPage(buffer);

	if (PageIsNew(page) || tree_opaque(page)->page_id != TREE_PAGE_ID ||
		!(tree_opaque(page)->flags & (TREE_PAGE_FREE | TREE_PAGE_OVERFLOW)))
		pagelog_corrupted(w->rel, block,
						  "a page on the free list is not free");
	return buffer;
}

/* The head and *count of the list to allocate from; NULL if all are empty */
static BlockNumber *
choose_list(TreeMeta *meta, uint32 **count)
{
	TreeList   *list = &meta->sorted.low;

	if (list->count == 0 && meta->free_head != InvalidBlockNumber)
	{
		*count = &meta->free_count;
		return &meta->free_head;
	}
	if (list->count == 0)
		list = &meta->sorted.high;
	*count = &list->count;
	return list->count > 0 ? &list->head : NULL;
}

/* Remove the last block that the working copy of page "head" lists */
static BlockNumber
take_listed(TreeWriter *w, BlockNumber head, Page list)
{
	BlockNumber block = tree_free_blocks(list)[tree_free_count(list) - 1];

	((PageHeader) list)->pd_lower -= sizeof(BlockNumber);
	if (block < TREE_FIRST_BLOCK || block >= tree_writer_meta(w)->end)
		pagelog_corrupted(w->rel, head,
						  "a page on the free list names an invalid block");
	return block;
}

/*
 * Maximum number of pages that the next tree_allocate() will add to a record
 * which already contains the meta page.
 */
int
tree_allocation_pages(TreeWriter *w, PageLog *log)
{
	uint32	   *count;
	BlockNumber *first = choose_list(tree_change_meta(w, log), &count);
	int			pages = 1;

	if (first != NULL)
	{
		Buffer		head = read_head(w, *first);

		if (tree_free_count(BufferGetPage(head)) > 0 &&
			!pagelog_includes(log, head))
			pages++;
		ReleaseBuffer(head);
	}
	return pages;
}

/* Take a page from the list that begins at *first; returns its block number */
static BlockNumber
take_free(TreeWriter *w, PageLog *log, BlockNumber *first, Page *page)
{
	Buffer		head = read_head(w, *first);
	Page		list = pagelog_take_page(log, head);
	BlockNumber block;

	if (tree_free_count(list) > 0)
	{
		block = take_listed(w, *first, list);
		*page = pagelog_ring_page(log, w->rel, block, TREE_OPAQUE_SIZE,
								  w->ring);
		return block;
	}

	block = *first;
	*first = tree_opaque(list)->right;

	/*
	 * Free pages are scattered over the file.  Read the next one ahead, since
	 * it is needed to find the one after it
	 */
	if (*first != InvalidBlockNumber)
		(void) PrefetchBuffer(w->rel, MAIN_FORKNUM, *first);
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
	uint32	   *count;
	BlockNumber *first = choose_list(meta, &count);
	PageRef		ref;

	/* growing the file or evicting a page can meet a stalled disk */
	pagelog_admit_readers(log);
	if (first != NULL)
	{
		ref.block = take_free(w, log, first, page);
		(*count)--;
	}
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
note_free(TreeWriter *w, PageLog *log, BlockNumber first, BlockNumber block)
{
	Buffer		head;
	Page		page;

	if (first == InvalidBlockNumber)
		return false;
	head = read_head(w, first);
	page = pagelog_includes(log, head) ? pagelog_change(log, head) :
		BufferGetPage(head);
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
init_free(Page page, uint64 incarnation, BlockNumber first)
{
	tree_page_init(page, TREE_PAGE_FREE, 0, incarnation);
	tree_opaque(page)->right = first;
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
	if (!note_free(w, log, meta->free_head, block))
	{
		init_free(pagelog_overwrite(log, buffer, TREE_OPAQUE_SIZE),
				  tree_opaque(BufferGetPage(buffer))->incarnation,
				  meta->free_head);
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
			  meta->free_head);
	meta->free_head = chain->head;
	meta->free_count += tree_chain_pages(chain->size);
}

/* Number of pages in an overflow chain for size bytes */
uint32
tree_chain_pages(uint32 size)
{
	return (size + TREE_OVERFLOW_ROOM - 1) / TREE_OVERFLOW_ROOM;
}

/* A walk along a chain is at block, and will go on to next */
void
tree_read_ahead(TreeWriter *w, BlockNumber block, BlockNumber next)
{
	if (next == block + 1)
		next += READ_AHEAD;
	else if (next == block - 1 && next > READ_AHEAD)
		next -= READ_AHEAD;
	if (next < tree_writer_meta(w)->end)
		(void) PrefetchBuffer(w->rel, MAIN_FORKNUM, next);
}

/* ----------------------------------------------------------------
 *		Sorting free pages for a shrink
 * ----------------------------------------------------------------
 */

/*
 * Add a block to its sorted list, which adds one page to the record.  Returns
 * false if it has become the head; the record cannot add to the list then.
 */
static bool
sort_block(TreeWriter *w, PageLog *log, BlockNumber block)
{
	TreeSorted *sorted = &tree_change_meta(w, log)->sorted;
	TreeList   *list = block < sorted->limit ? &sorted->low : &sorted->high;

	if (list->count++ == 0)
	{
		list->head = InvalidBlockNumber;
		list->tail = block;
	}
	if (note_free(w, log, list->head, block))
		return true;
	init_free(pagelog_new_page(log, w->rel, block, TREE_OPAQUE_SIZE), 0,
			  list->head);
	list->head = block;
	return false;
}

/* Begin to sort the free pages into those before limit and the others */
void
tree_sort_begin(TreeWriter *w, BlockNumber limit)
{
	PageLog		log;

	Assert(tree_writer_meta(w)->sorted.limit == 0);
	pagelog_begin(&log, w->rel);
	tree_change_meta(w, &log)->sorted.limit = limit;
	w->lsn = pagelog_finish(&log);
}

/* Sort the first pages of the free list, which must not be empty */
void
tree_sort_some(TreeWriter *w)
{
	BlockNumber first = tree_writer_meta(w)->free_head;
	Buffer		head = read_head(w, first);
	Page		page = BufferGetPage(head);
	int			left = Min(tree_free_count(page), SORT_AT_ONCE);
	PageLog		log;
	TreeMeta   *meta;

	tree_read_ahead(w, first, tree_opaque(page)->right);
	pagelog_begin(&log, w->rel);
	meta = tree_change_meta(w, &log);
	if (left == 0)
	{
		meta->free_head = tree_opaque(page)->right;
		meta->free_count--;
		(void) sort_block(w, &log, first);
	}
	else
	{
		page = pagelog_change(&log, head);
		do
			meta->free_count--;
		while (sort_block(w, &log, take_listed(w, first, page)) &&
			   --left > 0 && log.npages < PAGELOG_MAX_PAGES);
	}
	w->lsn = pagelog_finish(&log);
	ReleaseBuffer(head);
}

static void
prepend_to_free_list(TreeWriter *w, PageLog *log, const TreeList *list)
{
	TreeMeta   *meta = tree_change_meta(w, log);

	if (list->count == 0)
		return;
	tree_opaque(pagelog_take_page(log, read_head(w, list->tail)))->right =
		meta->free_head;
	meta->free_head = list->head;
	meta->free_count += list->count;
}

/*
 * Make one free list again.  If all blocks from the limit on are sorted, they
 * are left out, the limit becomes the end, and the result is true.
 */
bool
tree_sort_end(TreeWriter *w)
{
	PageLog		log;
	TreeMeta   *meta;
	bool		vacated;

	if (tree_writer_meta(w)->sorted.limit == 0)
		return false;
	tree_return_spare(w);
	pagelog_begin(&log, w->rel);
	meta = tree_change_meta(w, &log);
	vacated = tree_is_vacated(meta);
	if (vacated)
		meta->end = meta->sorted.limit;
	else
		prepend_to_free_list(w, &log, &meta->sorted.high);
	prepend_to_free_list(w, &log, &meta->sorted.low);
	memset(&meta->sorted, 0, sizeof(TreeSorted));
	w->lsn = pagelog_finish(&log);
	return vacated;
}

/* Make a free page before the limit the spare one; there must be such a page */
void
tree_take_spare(TreeWriter *w)
{
	PageLog		log;
	TreeMeta   *meta;
	Page		page;

	pagelog_begin(&log, w->rel);
	meta = tree_change_meta(w, &log);
	Assert(meta->sorted.spare == 0 && meta->sorted.low.count > 0);
	meta->sorted.spare =
		tree_allocate(w, &log, TREE_PAGE_FREE, 0, 0, &page).block;
	w->lsn = pagelog_finish(&log);
}

/* Put the spare page on its list, if there is one */
void
tree_return_spare(TreeWriter *w)
{
	BlockNumber spare = tree_writer_meta(w)->sorted.spare;
	PageLog		log;

	if (spare == 0)
		return;
	pagelog_begin(&log, w->rel);
	tree_change_meta(w, &log)->sorted.spare = 0;
	(void) sort_block(w, &log, spare);
	w->lsn = pagelog_finish(&log);
}
