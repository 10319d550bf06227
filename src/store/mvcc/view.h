/*-------------------------------------------------------------------------
 *
 * view.h
 *	  Keys and values as of a revision, from the tree and an overlay.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/view.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_VIEW_H
#define PGQ_STORE_VIEW_H

#include "util/clock.h"
#include "store/mvcc/dead_keys.h"
#include "store/mvcc/overlay.h"
#include "store/read/range.h"
#include "store/writer.h"

typedef struct StoreView
{
	Relation	tree;
	KeySet		set;			/* that contains the keys */
	Overlay    *overlay;		/* NULL for a reader */
	DeadKeys   *dead_keys;		/* NULL for a reader */
	int64		latest;			/* the revision that 0 stands for */
	/* for a trial: the highest revision that is read from the tree, or 0 */
	int64		tree_latest;
	int64		current;		/* highest revision that a request may name */
	int64		compacted;		/* lowest revision that a request may name */
	bool		corrupt;		/* for a reader: is the CORRUPT alarm active? */
	MetaHead	head;			/* for a reader: the meta of the view */
	StorePoll	poll;			/* may be NULL */
	void	   *poll_arg;
	bool		polling;		/* it is running */

	/*
	 * For a reader: of the revision that it reads at, only so many changes are
	 * visible.  0: all.
	 */
	int64		changes;

	/*
	 * What scans may still read, if limited is set.  A scan that would read
	 * more sets exceeded and ends.  Its result must not be used.
	 */
	bool		limited;
	bool		exceeded;
	int64		items_left;
	int64		bytes_left;		/* of values */

	/* For reads in slices: a scan stops at this time.  0 means no limit. */
	ClockTime	slice_ends;
} StoreView;

typedef struct ViewScan ViewScan;

/* Number of items between two calls of view_poll() */
#define VIEW_POLL_ITEMS			128

extern void view_poll(StoreView *view);

/* A scan has read so many more items.  It may wait, or raise an ERROR. */
extern void (*view_scan_hook) (int items);

extern bool view_lookup(StoreView *view, const char *key, uint32 key_len,
						int64 revision, bool want_value, KeyVersion *version);

extern ViewScan *view_scan_begin(StoreView *view, const KeyRange *range,
								 int64 revision);
extern bool view_scan_next(ViewScan *scan, bool want_value,
						   KeyVersion *version);
extern bool view_scan_stopped(const ViewScan *scan, const char **key,
							  uint32 *key_len);
extern void view_scan_end(ViewScan *scan);

/* Count items that a scan reads.  Returns false if there are too many. */
static inline bool
view_may_read(StoreView *view, int n)
{
	if (likely(!view->limited))
		return true;
	view->items_left -= n;
	if (view->items_left < 0)
		view->exceeded = true;
	return !view->exceeded;
}

static inline bool
view_slice_is_over(const StoreView *view)
{
	return view->slice_ends != 0 && clock_now() >= view->slice_ends;
}

extern StoreError view_check_revision(const StoreView *view, int64 revision);

/* range_slices.c */
extern bool view_range(StoreView *view,
					   const Etcdserverpb__RangeRequest *request,
					   bool need_count, Size max_sort_bytes,
					   StoreKvVisit visit, void *arg,
					   int64 *count, bool *more);

#endif							/* PGQ_STORE_VIEW_H */
