/*-------------------------------------------------------------------------
 *
 * tree_overflow.c
 *	  Long values of the B+tree: chains of overflow pages.
 *
 * A chain is written before the item that refers to it, and from its end to
 * its beginning, so that it is a valid list at any moment.  Until the item is
 * written, the meta page refers to the chain as pending.  The record that
 * writes the item to its leaf removes this reference.  If a crash or an error
 * leaves a pending chain, the next writer frees it.
 *
 * All pages of a chain have the same incarnation, which is also stored in the
 * item.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_overflow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "tree_int.h"

/*
 * Write a value to a new overflow chain.  The chain is returned in w->chain
 * and is pending.
 */
void
tree_chain_write(TreeWriter *w, const char *value, uint32 size)
{
	uint32		left = tree_chain_pages(size);
	uint64		incarnation = 0;

	Assert(size > 0 && !w->have_chain);
	Assert(tree_writer_meta(w)->pending_head == InvalidBlockNumber);

	w->chain.size = size;
	while (left > 0)
	{
		PageLog		log;
		TreeMeta   *meta;

		CHECK_FOR_INTERRUPTS();
		pagelog_begin(&log, w->rel);
		meta = tree_change_meta(w, &log);
		do
		{
			Size		offset = (Size) (left - 1) * TREE_OVERFLOW_ROOM;
			Size		bytes = Min(size - offset, TREE_OVERFLOW_ROOM);
			Page		page;
			PageRef		ref;

			ref = tree_allocate(w, &log, TREE_PAGE_OVERFLOW, 0, incarnation,
								&page);
			incarnation = ref.incarnation;
			memcpy(PageGetContents(page), value + offset, bytes);
			((PageHeader) page)->pd_lower = TREE_PAGE_START + bytes;
			tree_opaque(page)->right = meta->pending_head;
			tree_opaque(page)->right_incarnation = incarnation;
			if (meta->pending_tail == InvalidBlockNumber)
				meta->pending_tail = ref.block;
			meta->pending_head = ref.block;
			meta->pending_count++;
			left--;
		} while (left > 0 && log.npages +
				 tree_allocation_pages(w, &log) <= PAGELOG_MAX_PAGES);
		w->lsn = pagelog_finish(&log);
	}
	w->chain.head = tree_writer_meta(w)->pending_head;
	w->chain.tail = tree_writer_meta(w)->pending_tail;
	incarnation_set(w->chain.incarnation, incarnation);
	w->have_chain = true;
}

/* Free the pending chain, if there is one: no item refers to it. */
void
tree_chain_drop_pending(TreeWriter *w)
{
	TreeMeta   *meta = tree_writer_meta(w);
	PageLog		log;
	OverflowRef chain;
	Buffer		tail;

	if (meta->pending_head == InvalidBlockNumber)
		return;

	chain.size = meta->pending_count * TREE_OVERFLOW_ROOM;
	chain.head = meta->pending_head;
	chain.tail = meta->pending_tail;
	tail = storage_read(w->rel, chain.tail);
	incarnation_set(chain.incarnation,
					tree_opaque(BufferGetPage(tail))->incarnation);
	ReleaseBuffer(tail);

	pagelog_begin(&log, w->rel);
	tree_free_chain(w, &log, &chain);
	meta = tree_change_meta(w, &log);
	meta->pending_head = InvalidBlockNumber;
	meta->pending_tail = InvalidBlockNumber;
	meta->pending_count = 0;
	w->lsn = pagelog_finish(&log);
	w->have_chain = false;
}

/*
 * reader: copy the first size bytes of a long value.  False if the pages have
 * been reused meanwhile.  Then the item was changed, moved or removed, and
 * must be looked up again.
 */
bool
tree_chain_read(Relation rel, const OverflowRef *chain, uint32 size,
				char *value)
{
	PageRef		ref;
	uint32		done = 0;

	ref.block = chain->head;
	ref.incarnation = incarnation_get(chain->incarnation);
	while (done < size)
	{
		uint32		bytes = Min(chain->size - done, TREE_OVERFLOW_ROOM);
		Buffer		buffer;
		Page		page;

		CHECK_FOR_INTERRUPTS();
		if (ref.block == InvalidBlockNumber)
			return false;
		buffer = tree_follow(rel, ref, NULL);
		if (!BufferIsValid(buffer))
			return false;
		page = BufferGetPage(buffer);
		if (!(tree_opaque(page)->flags & TREE_PAGE_OVERFLOW) ||
			(tree_opaque(page)->hint != 0 &&
			 tree_opaque(page)->hint != done / TREE_OVERFLOW_ROOM + 1) ||
			((PageHeader) page)->pd_lower != TREE_PAGE_START + bytes)
		{
			UnlockReleaseBuffer(buffer);
			return false;
		}
		memcpy(value + done, PageGetContents(page), Min(bytes, size - done));
		ref.block = tree_opaque(page)->right;
		UnlockReleaseBuffer(buffer);
		done += bytes;
	}
	return true;
}
